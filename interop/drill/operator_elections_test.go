//go:build interop && linux

package drill

import (
	"regexp"
	"slices"
	"strings"
)

var (
	printedPlan       = regexp.MustCompile(`kstorage status .*--plan-elections .*`)
	printedAccept     = regexp.MustCompile(`kstorage format .*--accept-lost-replicas`)
	printedLastLeader = regexp.MustCompile(`no election is needed: broker (\d+)`)
	printedNextLeader = regexp.MustCompile(`(?m)^` + topic + `-\d+ +(\S+) `)
)

// followWait follows the fix of a format --auto that waits.
func (o *operator) followWait(m *machine, wait string) {
	o.note("%s logs:\n%s", m.name(), wait)
	line := printedPlan.FindString(wait)
	leader := printedLastLeader.FindStringSubmatch(wait)
	switch {
	case leader != nil && (line == "" || o.choosesOnly(m, line, leader[1])):
		o.succeed(m, printedAccept.FindString(wait))
	case line != "":
		o.elect(m, line)
	default:
		for _, line := range kafkaCommand.FindAllString(wait, -1) {
			o.run(m, line)
		}
	}
}

// choosesOnly reports whether a plan of elections chooses one broker for all partitions.
func (o *operator) choosesOnly(m *machine, line, broker string) bool {
	output, _ := o.run(m, line)
	rows := printedNextLeader.FindAllStringSubmatch(output, -1)
	return rows != nil && !slices.ContainsFunc(rows, func(row []string) bool { return row[1] != broker })
}

// elect runs status --plan-elections, and follows its steps. It reports false if they wait for brokers that still have
// their partitions, but cannot start yet.
func (o *operator) elect(m *machine, line string) (done bool) {
	var stopped []*machine
	o.await("the steps of the elections come to an end", func() bool {
		output, _ := o.run(m, line)
		again := strings.Contains(output, "this command again") || !strings.Contains(output, "Partitions: ")
		done = true
		for _, s := range stepsIn(output) {
			switch {
			case strings.HasPrefix(s.text, "Elect "):
				o.succeed(m, s.command)
			case strings.Contains(s.text, "restore the assignment"):
				o.restores = append(o.restores, printedCommand{m, s.command})
			case strings.HasPrefix(s.text, "Stop broker"):
				for _, broker := range o.machinesIn(s.text) {
					broker.stop(o.stopLimit(true))
					stopped = append(stopped, broker)
				}
				line = s.command
				return false
			case strings.HasPrefix(s.text, "Start broker"):
				done = o.startSurvivors(o.machinesIn(s.text))
			case strings.HasPrefix(s.text, "Only if all data disks"):
				if allOf(o.machinesIn(s.text), o.hasLostData) {
					line = s.command
				}
			case strings.HasPrefix(s.text, "Do not elect"): // a broker that has just started may respond next time
			default:
				o.Fatalf("the operator does not understand this step: %v", s)
			}
		}
		return !again || !done
	})
	for _, broker := range stopped {
		broker.start()
	}
	return done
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
		o.awaitServing(m)
	}
	return true
}

// restoreAssignments runs the steps that elections have left until all brokers are back.
func (o *operator) restoreAssignments() {
	if !allOf(o.brokers(), (*machine).serves) {
		return
	}
	for _, c := range o.restores {
		o.succeed(c.machine, c.line)
	}
	o.restores = nil
}
