//go:build interop && linux

package drill

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"kstorage/internal/testing/cluster"
)

// service is one run of a node's service.
type service struct {
	*cluster.Process
	read     int      // how many lines of the log the operator has read
	warnings []string // in those lines; the operator follows them when the server runs
}

// serviceScript is the unit of docs/systemd.md. It repeats format as Restart=on-failure does. A server that ends by
// itself is not restarted, because that fails the drill.
func (m *machine) serviceScript() string {
	if m.broker || m.drill.layout != ourControllers {
		return "until kstorage format --auto --config " + configPath + "; do sleep 1; done; " +
			"exec kafka-server-start.sh " + configPath
	}
	return fmt.Sprintf("exec kstorage start --config %s --auto --release-version %s",
		configPath, m.drill.release[:strings.LastIndex(m.drill.release, ".")])
}

// start starts the machine and its service, unless they run.
func (m *machine) start() {
	if m.service != nil {
		return
	}
	m.powerOn()
	m.drill.note("%s starts", m.name())
	fmt.Fprintf(m.log, "==== %s: the service starts\n", time.Now().Format(time.TimeOnly))
	cmd := m.command(m.serviceScript())
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	process, err := cluster.Start(m.name(), cmd, m.log)
	m.drill.must(err)
	m.service = &service{Process: process}
}

// stop is systemctl stop. It kills a server whose shutdown takes longer than limit.
func (m *machine) stop(limit time.Duration) {
	if m.service == nil {
		return
	}
	m.drill.note("%s stops", m.name())
	m.drill.must(m.service.Signal(syscall.SIGTERM))
	select {
	case <-m.service.Done():
	case <-time.After(limit):
		m.drill.note("%s is killed", m.name())
	}
	m.kill()
}

func (m *machine) kill() {
	if m.service != nil {
		m.service.Kill()
		m.service = nil
	}
}

// serves reports whether the server has completed its start.
func (m *machine) serves() bool {
	if m.service == nil {
		return false
	}
	if m.service.Ended() {
		m.drill.Fatal(m.service.Fault("has ended by itself"))
	}
	lines, _ := m.service.Lines(0)
	return slices.ContainsFunc(lines, serverStarted.MatchString)
}

func (d *drill) awaitServing(machines ...*machine) {
	d.Helper()
	for _, m := range machines {
		d.await(m.name()+" completes its start", m.serves)
	}
}

// news returns the part of the log that the operator has not read.
func (s *service) news() string {
	lines, _ := s.Lines(s.read)
	s.read += len(lines)
	return strings.Join(lines, "\n")
}
