//go:build interop && linux

package drill

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"kstorage/internal/testing/cluster"
)

// operator repairs the cluster. It knows which disks are lost, and otherwise only what the tools and the manual say.
type operator struct {
	*drill
	restores []printedCommand // elections have left these until all brokers are back
	election *printedCommand  // of a recovery, while it waits for brokers that have their partitions
}

// printedCommand is a line that a tool has printed on a machine.
type printedCommand struct {
	machine *machine
	line    string
}

func newOperator(d *drill) *operator { return &operator{drill: d} }

// repair chooses the page by its first sentences: a majority of the voters is lost, or it is not.
func (o *operator) repair() {
	victims := o.victims()
	if o.reversed {
		slices.Reverse(victims)
	}
	if o.early {
		for _, m := range victims {
			m.start()
		}
	}
	if o.losesQuorum() {
		o.recoverQuorum()
	}
	o.replaceDisks(victims)
}

// replaceDisks follows docs/replace-a-disk.md for nodes whose service runs --auto: mount the new disk, and start it.
func (o *operator) replaceDisks(victims []*machine) {
	for _, m := range victims {
		m.start()
		o.attend(m)
	}
}

// attend reads the log of a service until its server runs, and does what that log says.
func (o *operator) attend(m *machine) {
	var warnings []string
	// The limit includes the commands that the log leads to.
	o.awaitWithin(2*waitLimit, m.name()+" completes its start", func() bool {
		serves := m.serves()
		news := m.service.news()
		warnings = append(warnings, printedWarning.FindAllString(news, -1)...)
		if waits := printedWait.FindAllString(news, -1); waits != nil && !hasEnded(news, waits[len(waits)-1]) {
			o.followWait(m, waits[len(waits)-1])
		}
		return serves
	})
	for _, w := range warnings {
		o.followWarning(m, w)
	}
	o.restoreAssignments()
}

var (
	printedWait    = regexp.MustCompile(`(?m)^Waiting for .*(\n  .*)*`)
	printedWarning = regexp.MustCompile(`(?m)^WARNING: .*|level=WARN .* add-controller --config .*`)
	printedAdd     = regexp.MustCompile(`kstorage quorum .* add-controller .*--replace`)
	kafkaCommand   = regexp.MustCompile(`kafka-[a-z-]+\.sh .*`)
)

// hasEnded reports whether a log goes on after a wait of format.
func hasEnded(log, wait string) bool {
	return strings.TrimSpace(log[strings.LastIndex(log, wait)+len(wait):]) != ""
}

// followWarning follows a warning of --auto about a node that now runs.
func (o *operator) followWarning(m *machine, warning string) {
	o.note("%s logs:\n%s", m.name(), warning)
	if line := printedAdd.FindString(warning); line != "" {
		o.succeed(m, line)
	}
	if line := printedPlan.FindString(warning); line != "" && !o.hasty {
		o.elect(m, line)
	}
}

// step is one of the numbered steps that a command prints.
type step struct{ text, command string }

var printedStep = regexp.MustCompile(`(?m)^ ?\d+\. (.*)\n(?: {6}(.*)\n)?`)

func stepsIn(output string) (steps []step) {
	for _, match := range printedStep.FindAllStringSubmatch(output, -1) {
		steps = append(steps, step{match[1], match[2]})
	}
	return steps
}

// run runs a line on a machine, and returns its output, and whether it has succeeded.
func (o *operator) run(m *machine, line string) (output string, ok bool) {
	o.note("%s# %s", m.name(), line)
	process, err := cluster.Start(line, m.command(line))
	o.must(err)
	ctx, cancel := context.WithTimeout(o.Context(), waitLimit)
	defer cancel()
	select {
	case <-process.Done():
	case <-ctx.Done():
		o.Fatal(process.Fault("does not end"))
	}
	code, err := process.End()
	o.must(err)
	text, _ := process.Read()
	o.note("exit code %d\n%s", code, text)
	return string(text), code == 0
}

// succeed runs a line that must succeed. The operator repeats it if it has only run out of time.
func (o *operator) succeed(m *machine, line string) (output string) {
	o.await(line, func() (ok bool) {
		began := time.Now()
		output, ok = o.run(m, line)
		if !ok && time.Since(began) < shortestTimeout {
			o.Fatalf("the advice fails: %s", line)
		}
		return ok
	})
	return output
}

// shortestTimeout is that of Kafka's admin client for one request. A command that fails earlier was refused.
const shortestTimeout = 30 * time.Second

// pageLine returns the first line of a page of the manual that matches a pattern.
func (o *operator) pageLine(page, pattern string) string {
	text, err := os.ReadFile(filepath.Join("../../docs", page))
	o.must(err)
	line := regexp.MustCompile(`(?m)^ *` + pattern + `$`).Find(text)
	if line == nil {
		o.Fatalf("%s has no line %q", page, pattern)
	}
	return strings.TrimSpace(string(line))
}
