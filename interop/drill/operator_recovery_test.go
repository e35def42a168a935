//go:build interop && linux

package drill

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// stopLimit is how long the operator waits for a shutdown. Without a leader, that of a combined node takes minutes,
// and the page says to kill it.
func (o *operator) stopLimit(hasLeader bool) time.Duration {
	if o.layout == combined && !hasLeader {
		return 2 * time.Second
	}
	return 90 * time.Second // systemd's default
}

var (
	printedPipe    = regexp.MustCompile(`ssh .* --from -.*`)
	printedLost    = regexp.MustCompile(`--lost [\d,]+`)
	printedDisks   = regexp.MustCompile(`--lost-disks [\d,]+`)
	printedStopped = regexp.MustCompile(`--stopped [\d,]+`)
	printedConfirm = regexp.MustCompile(`(?m)^Nothing was written\. .*:\n +(.*)`)
	printedNode    = regexp.MustCompile(`node (\d+)`)
	printedIDs     = regexp.MustCompile(`\d+(, ?\d+)*`)
)

// recoverQuorum follows docs/disaster-recovery.md on the controller that is left.
func (o *operator) recoverQuorum() {
	survivor := except(o.controllers(), o.victims())[0]
	survivor.stop(o.stopLimit(false))
	if o.static {
		survivor.configure(o.quorumSetting(survivor))
	}
	line := o.pageLine("disaster-recovery.md", `kstorage recover --config \S+`)
	output, ok := o.run(survivor, line)
	for refusals := 1; !ok; refusals++ {
		if refusals > 4 {
			o.Fatal("the fixes of recover lead in a circle")
		}
		line = o.followRefusal(line, output)
		output, ok = o.run(survivor, line)
	}

	confirmation := printedConfirm.FindStringSubmatch(output)
	if confirmation == nil {
		o.Fatal("the plan does not say how to confirm it")
	}
	pipe := line[:strings.Index(line, "kstorage recover")]
	output, ok = o.paste(survivor, pipe+confirmation[1])
	steps := stepsIn(output)
	if !ok || steps == nil {
		o.Fatal("recover does not carry out its plan")
	}
	for _, s := range steps {
		o.followStep(survivor, s.text, s.command)
	}
}

// followRefusal returns the next attempt after recover has refused a line.
func (o *operator) followRefusal(line, refusal string) string {
	lost := printedLost.FindString(refusal)
	if disks := printedDisks.FindString(refusal); disks != "" && o.lostDisks && o.loss == wholeMachine {
		lost = disks
	}
	switch {
	case printedPipe.MatchString(refusal): // this comes first, because it repeats the --lost of the line
		return printedPipe.FindString(refusal)
	case lost != "" && allOf(o.machinesIn(lost), o.isVictim):
		return line + " " + lost
	case printedStopped.MatchString(refusal):
		return line + " " + printedStopped.FindString(refusal)
	case lost != "":
		return line // it names a broker that is still starting, and the fix says to run the command again
	}
	o.Fatal("recover has refused without a way out")
	return ""
}

func allOf(machines []*machine, is func(*machine) bool) bool {
	return !slices.ContainsFunc(machines, func(m *machine) bool { return !is(m) })
}

// machinesIn returns the machines of the first list of node ids in a text.
func (o *operator) machinesIn(text string) (machines []*machine) {
	for word := range strings.SplitSeq(printedIDs.FindString(text), ",") {
		id, err := strconv.Atoi(strings.TrimSpace(word))
		o.must(err)
		machines = append(machines, o.machine(id))
	}
	return machines
}

// followStep takes one of the steps that recover has printed on the survivor.
func (o *operator) followStep(survivor *machine, text, command string) {
	o.note("step: %s", text)
	m := survivor
	if node := printedNode.FindString(text); node != "" {
		m = o.machinesIn(node)[0]
	}
	switch {
	case strings.Contains(text, "restarted during the outage"):
		for _, broker := range o.machinesIn(text) {
			if slices.Contains(o.restarted, broker) {
				broker.stop(o.stopLimit(false))
			}
		}
	case strings.HasPrefix(text, "Start node"), strings.HasPrefix(text, "Leave node"):
		o.launch(m)
	case strings.HasPrefix(text, "Restart broker"):
		for _, broker := range o.machinesIn(text) {
			broker.stop(o.stopLimit(true))
			broker.start()
			o.attend(broker)
		}
	case strings.HasPrefix(text, "Start the other brokers"), strings.Contains(text, "is stopped and has its disks"):
		o.startSurvivors(except(o.brokers(), o.victims()))
	case strings.HasPrefix(text, "Give node"), strings.HasPrefix(text, "Stop node"):
		m.stop(o.stopLimit(true))
		m.powerOn()
		o.formatAndStart(m, command)
	case strings.Contains(text, "still waits"):
		o.acceptIfWaiting(m, command)
	case strings.HasPrefix(text, "Go on only when"):
		caughtUp := regexp.MustCompile(`(?m)^` + strconv.Itoa(m.id) + ` +\S+ +up +0 `)
		o.await(text, func() bool {
			o.readStartedLogs()
			output, _ := o.run(survivor, command)
			return caughtUp.MatchString(output)
		})
	case strings.Contains(text, "the service is stopped on "):
		_, held, _ := strings.Cut(text, " stopped on ")
		for _, voter := range o.machinesIn(held) {
			voter.stop(o.stopLimit(true))
		}
	case strings.Contains(text, "set controller.quorum.voters back to "):
		_, list, _ := strings.Cut(strings.TrimSuffix(text, ", and restart the node."), " back to ")
		m.configure("controller.quorum.voters=" + list)
		m.stop(o.stopLimit(true))
		o.launch(m)
	case printedPlan.MatchString(command):
		if !o.elect(m, command) {
			o.election = &printedCommand{m, command}
		}
	case strings.Contains(command, "--partitions --wait"):
		if strings.HasPrefix(text, "Format the new disks") {
			o.replaceDisks(o.machinesIn(text))
		}
		if o.election != nil {
			o.elect(o.election.machine, o.election.line)
		}
		o.succeed(m, command)
	case strings.Contains(command, "add-controller"), strings.Contains(command, "--wait"):
		o.succeed(m, command)
	default:
		o.Fatalf("the operator does not understand this step: %s %s", text, command)
	}
}

// formatAndStart runs the format of a step, with the fixes that it prints, and starts the node.
func (o *operator) formatAndStart(m *machine, command string) {
	o.await(command, func() bool {
		output, ok := o.paste(m, command)
		waits := printedWait.FindAllString(output, -1)
		switch {
		case ok:
		case waits == nil:
			o.Fatalf("the advice fails: %s", command)
		default:
			o.followWait(m, waits[len(waits)-1])
		}
		return ok
	})
	if o.static { // there, the next step looks at the service
		m.start()
		return
	}
	o.launch(m)
}

// acceptIfWaiting runs a command if the service of a node waits in format.
func (o *operator) acceptIfWaiting(m *machine, command string) {
	waits := false
	o.await(m.name()+" waits or starts", func() bool {
		log, _ := m.service.Read()
		waits = printedWait.Match(log)
		return waits || m.serves()
	})
	if waits {
		o.succeed(m, command)
	}
	o.launch(m)
}
