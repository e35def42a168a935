package election

import (
	"errors"
	"regexp"
	"slices"
	"strings"
)

// This file has the operator of the enumeration, who reads only the text of the first step and of the warnings.

// advice is the output for an outage, as the operator understands it.
type advice struct {
	text         string
	warnsOfStart bool
	startsBroker bool       // or lets one finish its start
	isLast       bool       // the operator starts all brokers that are left
	copied       [2][]int32 // for each partition, the brokers whose files the step says to copy

	ends           []states // to which the step can lead
	onlyController [3]bool
	lost           string // the list of the next run

	ifEmpty     []int32 // the condition of the alternative
	lostIfEmpty string
}

var (
	printedBrokers = regexp.MustCompile(`brokers? ([\d,]*\d)`)
	printedCopy    = regexp.MustCompile(`can delete records of (brokers? [\d,]*\d), so first copy \w+ files of [^.]*`)
	printedVoters  = regexp.MustCompile(`its majority without nodes? ([\d,]*\d), so stop only the broker role`)
	printedNodes   = regexp.MustCompile(`nodes? ([\d,]*\d): do not elect while a broker is starting there\.`)
	printedLost    = regexp.MustCompile(`--lost-disks (\S+)`)
	printedCode    = regexp.MustCompile(`--confirm (\S+)`)
	printedTopic   = regexp.MustCompile(`^kafka-configs\.sh .*` + UncleanKey + `=false --topic (\S+)$`)
)

// printed returns the group of the first match, or "".
func printed(pattern *regexp.Regexp, text string) string {
	if match := pattern.FindStringSubmatch(text); match != nil {
		return match[1]
	}
	return ""
}

func (e *enumeration) parse(list string) Lost {
	if _, isKnown := e.lists[list]; !isKnown {
		e.lists[list] = mustParse(e.T, list)
	}
	return e.lists[list]
}

func (e *enumeration) brokersIn(pattern *regexp.Regexp, text string) []int32 {
	return e.parse(printed(pattern, text)).brokers
}

func (e *enumeration) run(o *outage, lost, code string) (Result, error) {
	return Run(e.Context(), o, e.parse(lost), code, func(int, int) {})
}

// adviceFor runs the command. The outage has only the logs that the client reads.
func (e *enumeration) adviceFor(o outage) *advice {
	if a := e.advice[o]; a != nil {
		return a
	}
	a := &advice{lost: o.lost, onlyController: o.onlyController}
	e.advice[o] = a
	result, err := e.run(&o, o.lost, "")
	a.warnsOfStart = slices.Contains(result.Risks, StartWarning)
	down := o.states.brokersThat(phase.isDown)
	switch {
	case errors.Is(err, errNoQuorum): // the script tests check that the command then warns
		a.text = "Start any node."
		a.warnsOfStart = true
		for _, broker := range down {
			e.start(a, o, broker)
		}
	case result.Done():
		a.text = "Start the rest."
		a.isLast = true
		e.start(a, o, down...)
	default:
		steps := result.Plan.Steps(Invocation{Lost: result.Lost, Outage: result.Outage})
		e.take(a, o, steps[0])
		if last := steps[len(steps)-1]; strings.HasPrefix(last.Text, "Only if") {
			a.ifEmpty = e.brokersIn(printedBrokers, last.Text)
			a.lostIfEmpty = printed(printedLost, last.Command)
		}
		e.checkGivenUp(o, steps)
		e.checkUncleanWarning(o, result.Risks)
	}
	return a
}

// start adds the states in which these brokers, and those that are already starting, can end.
func (e *enumeration) start(a *advice, o outage, brokers ...int32) {
	a.startsBroker = true
	down := common(brokers, o.states.brokersThat(phase.isDown))
	a.ends = slices.Concat(a.ends, e.settled(o.states.after(advance, down...)))
}

func (e *enumeration) take(a *advice, o outage, step Step) {
	a.text = step.Text
	if strings.HasPrefix(step.Command, "kstorage") {
		a.lost = printed(printedLost, step.Command)
	}
	for i, topic := range topics {
		if warning := printedCopy.FindString(step.Text); strings.Contains(warning, topic) {
			a.copied[i] = e.brokersIn(printedBrokers, warning)
		}
	}
	brokers := e.brokersIn(printedBrokers, step.Text)
	begins := func(words string) bool { return strings.HasPrefix(step.Text, words) }
	switch {
	case begins("Stop broker"):
		a.ends = []states{o.states.after(stop, brokers...)}
		for _, node := range e.brokersIn(printedVoters, step.Text) {
			a.onlyController[node] = true
		}
	case begins("Start broker"):
		e.start(a, o, brokers...)
	case begins("Wait until broker"):
		e.start(a, o)
	case begins("Turn off"):
		a.ends = []states{o.states.afterIn(indexOf(printed(printedTopic, step.Command)), event{kind: forbidUnclean})}
	case begins("Elect broker"):
		e.elect(a, o, step)
	default:
		e.Fatalf("the operator does not understand the step %q", step.Text)
	}
}

func (e *enumeration) elect(a *advice, o outage, step Step) {
	if unseen := common(e.brokersIn(printedNodes, step.Text), o.states.brokersThat(phase.isStarting)); len(unseen) > 0 {
		if strings.Contains(step.Text, "If one is starting, wait until") {
			e.start(a, o)
			return
		}
		a.lost = e.parse(o.lost).withoutBrokers(unseen).String()
		a.ends = []states{o.states.after(stop, unseen...)}
		for _, node := range unseen {
			a.onlyController[node] = true
		}
		return
	}
	result, err := e.run(&o, a.lost, printed(printedCode, step.Command))
	if err != nil || len(result.Elected) == 0 {
		e.fault("the election fails", o, err)
		return
	}
	if twice, err := e.run(&o, a.lost, printed(printedCode, step.Command)); err != nil || len(twice.Elected) > 0 {
		e.fault("the line elects again", o, err)
	}
	a.ends = []states{o.states}
	a.lost = result.Lost.String()
}
