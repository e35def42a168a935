//go:build interop && linux

package drill

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

var (
	printedPlan  = regexp.MustCompile(`kstorage elect .*`)
	printedAgain = regexp.MustCompile(`run this command again|to wait longer, pass --timeout`)

	printedLostDisks    = regexp.MustCompile(`Only if all data disks of (.*)\n +(.*)`)
	printedLostReplicas = regexp.MustCompile(`Only if the replicas of (.*)\n +(.*)`)
)

// followWait follows the fix of a format --auto that waits.
func (o *operator) followWait(m *machine, wait string) {
	o.note("%s logs:\n%s", m.name(), wait)
	if line := printedPlan.FindString(wait); line != "" {
		o.elect(m, line)
	}
}

// elect runs kstorage elect, and follows its steps until it succeeds. It reports false if they wait for brokers that
// still have their partitions, but cannot start yet.
func (o *operator) elect(m *machine, line string) (done bool) {
	e := &elections{operator: o, machine: m, line: line}
	o.await("the steps of the elections come to an end", func() bool {
		var output string
		output, done = e.run()
		return done || !e.follow(output)
	})
	e.startStopped()
	return done
}

// elections is the operator at the steps of elect.
type elections struct {
	*operator
	machine *machine
	line    string     // the next one to run
	stopped []*machine // for the next election
}

func (e *elections) run() (output string, ok bool) {
	if !strings.Contains(e.line, " --confirm ") {
		return e.operator.run(e.machine, e.line)
	}
	e.confirmations = append(e.confirmations, printedCommand{e.machine, e.line})
	output, ok = e.paste(e.machine, e.line)
	if !strings.Contains(output, " --confirm ") && !strings.Contains(output, "Do not start broker") {
		e.startStopped()
	}
	return output, ok
}

func (e *elections) startStopped() {
	for _, broker := range e.stopped {
		broker.start()
	}
	e.stopped = nil
}

// follow takes the steps up to the first one that stops or elects. It reports false if they must wait.
func (e *elections) follow(output string) (goesOn bool) {
	steps := stepsIn(output)
	if steps == nil && !printedAgain.MatchString(output) {
		e.Fatalf("elect has failed without a way out: %s", e.line)
	}
	ifLost := e.alternative(printedLostDisks, output)
	goesOn = true
	for _, s := range steps {
		switch {
		case ifLost != "" && strings.Contains(s.text, ", or Kafka ") && !strings.Contains(s.text, " now, "):
			// A lost broker will not start.
		case strings.HasPrefix(s.text, "Elect broker"):
			e.line = s.command
			return true
		case strings.HasPrefix(s.text, "Stop broker"):
			e.stop(s.text)
			e.line = cmp.Or(e.alternative(printedLostReplicas, output), s.command)
			return true
		case strings.HasPrefix(s.text, "Start broker"):
			goesOn = e.startSurvivors(e.machinesIn(s.text))
			e.line = s.command
		case strings.HasPrefix(s.text, "Wait until broker"):
			e.line = s.command
		case strings.HasPrefix(s.text, "Do not elect"): // a broker that has just started may respond next time
		default:
			e.Fatalf("the operator does not understand this step: %v", s)
		}
	}
	e.line = cmp.Or(ifLost, e.line)
	return goesOn
}

// alternative returns the line that gives up the replicas of some brokers, if they are really lost, or else "".
func (e *elections) alternative(printed *regexp.Regexp, output string) string {
	match := printed.FindStringSubmatch(output)
	if match == nil || !allOf(e.machinesIn(match[1]), e.hasLostData) {
		return ""
	}
	return match[2]
}

func (e *elections) stop(text string) {
	for _, broker := range e.machinesIn(text) {
		broker.stop(e.stopLimit(true))
		e.stopped = append(e.stopped, broker)
	}
}

// startSurvivors starts those of the brokers that have their partitions. It reports false if one of them has lost its
// metadata, and so needs steps of its own.
func (o *operator) startSurvivors(brokers []*machine) bool {
	for _, m := range brokers {
		if o.hasLostData(m) {
			continue
		}
		if o.isVictim(m) && !m.serves() {
			return false
		}
		m.start()
	}
	return true
}

// checkPartitions is the last look of each page. It also shows a hasty operator what is still offline.
func (o *operator) checkPartitions() {
	m := o.brokers()[0]
	output, _ := o.run(m, "kstorage status --partitions --config "+configPath)
	if line := printedPlan.FindString(output); line != "" {
		o.elect(m, line)
	}
}

// pasteOldConfirmations runs each confirming line again in a cluster that has healed.
func (o *operator) pasteOldConfirmations() {
	for _, c := range slices.Compact(o.confirmations) {
		if output, ok := o.run(c.machine, c.line); !ok || strings.Contains(output, "Elected") {
			o.Fatalf("a late paste is not harmless: %s", c.line)
		}
	}
}
