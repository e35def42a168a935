//go:build interop && linux

package drill

import (
	"strings"
	"syscall"
	"time"

	"kstorage/internal/testing/cluster"
)

// This file has the ways in which the operator runs a line.

func (o *operator) begin(m *machine, line string) *cluster.Process {
	o.note("%s# %s", m.name(), line)
	cmd := m.command(line)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	process, err := cluster.Start(line, cmd)
	o.must(err)
	return process
}

// run runs a line on a machine, and returns its output, and whether it has succeeded.
func (o *operator) run(m *machine, line string) (output string, ok bool) {
	process := o.begin(m, line)
	for limit := time.After(waitLimit); !process.Ended(); {
		select {
		case <-process.Done():
		case <-time.After(30 * time.Second):
			o.readStartedLogs()
		case <-limit:
			o.Fatal(process.Fault("does not end"))
		}
	}
	code, err := process.End()
	o.must(err)
	text, _ := process.Read()
	o.note("exit code %d\n%s", code, text)
	return string(text), code == 0
}

// paste is run for the line of a step. The seed chooses whether the operator pastes it at once, late or twice, or
// interrupts it first. After two pastes, the operator reads only the second output.
func (o *operator) paste(m *machine, line string) (output string, ok bool) {
	switch o.random.IntN(5) {
	case 0:
		o.note("the operator is late")
		time.Sleep(10 * time.Second) // longer than a broker's session
	case 1:
		o.note("the operator pastes twice")
		o.run(m, line)
	case 2:
		o.interrupt(m, line, time.Duration(o.random.Int64N(int64(4*time.Second))))
	}
	return o.run(m, line)
}

func (o *operator) interrupt(m *machine, line string, after time.Duration) {
	process := o.begin(m, line)
	select {
	case <-process.Done():
	case <-time.After(after):
		o.note("the operator interrupts it")
		if strings.Contains(line, " --confirm ") {
			o.electWasInterrupted = true
		}
	}
	process.Kill()
}

// succeed pastes a line that must succeed. The operator repeats it if it has only run out of time.
func (o *operator) succeed(m *machine, line string) {
	output, ok := o.paste(m, line)
	o.await(line, func() bool {
		if ok {
			return true
		}
		if !strings.Contains(output, "--timeout") {
			o.Fatalf("the advice fails: %s", line)
		}
		output, ok = o.run(m, line)
		return ok
	})
}
