//go:build interop && linux

package drill

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// operator repairs the cluster. It knows which disks are lost, and otherwise only what the tools and the manual say.
type operator struct {
	*drill
	random        *rand.Rand
	started       []*machine       // by a step of a recovery; the operator reads their logs while a command takes long
	isReading     bool             // one of those logs
	confirmations []printedCommand // of elect, to be pasted again when the cluster has healed
	election      *printedCommand  // of a recovery, while it waits for brokers that have their partitions
}

// printedCommand is a line that a tool has printed on a machine.
type printedCommand struct {
	machine *machine
	line    string
}

func newOperator(d *drill) *operator {
	return &operator{drill: d, random: rand.New(rand.NewPCG(uint64(d.seed), 2))}
}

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
	o.checkPartitions()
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
	// The limit includes the commands that the log leads to.
	o.awaitWithin(2*waitLimit, m.name()+" completes its start", func() bool {
		serves := m.serves()
		o.readLog(m)
		return serves
	})
	warnings := m.service.warnings
	m.service.warnings = nil
	for _, w := range warnings {
		o.followWarning(m, w)
	}
}

// readLog follows the fix of a service that waits, and notes its warnings.
func (o *operator) readLog(m *machine) {
	if m.service == nil || o.isReading {
		return
	}
	o.isReading = true
	defer func() { o.isReading = false }()
	news := m.service.news()
	m.service.warnings = append(m.service.warnings, printedWarning.FindAllString(news, -1)...)
	if waits := printedWait.FindAllString(news, -1); waits != nil && !hasEnded(news, waits[len(waits)-1]) {
		o.followWait(m, waits[len(waits)-1])
	}
}

// launch starts a node for a step that does not say to wait for it.
func (o *operator) launch(m *machine) {
	m.start()
	o.started = append(o.started, m)
}

func (o *operator) readStartedLogs() {
	for _, m := range o.started {
		o.readLog(m)
	}
}

var (
	printedWait    = regexp.MustCompile(`(?m)^Waiting for .*(\n  .*)*`)
	printedWarning = regexp.MustCompile(`(?m)^WARNING: .*|level=WARN .* add-controller --config .*`)
	printedAdd     = regexp.MustCompile(`kstorage quorum .* add-controller .*--replace`)
)

// hasEnded reports whether a log goes on after a wait of format.
func hasEnded(log, wait string) bool {
	_, rest, _ := strings.CutLast(log, wait)
	return strings.TrimSpace(rest) != ""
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
