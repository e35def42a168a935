package election

import (
	"context"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/testing/tier"
)

// TestEveryOutage follows the steps from each outage of one partition with three replicas: each state that the
// controller can reach, each log on each disk, and each list of --lost-disks, true or not. The operator reads only the
// text, and copies the files that a warning names. The brokers start in each possible order.
//
//   - The steps end with a leader, or say that no replica is left.
//   - Each acknowledged record of any disk is then on the leader or in a copy.
//   - No log wins that was read to be worse than another one.
//   - A step warns only if it deletes a record in some outage that looks the same.
func TestEveryOutage(t *testing.T) {
	clusters := []struct {
		withELR bool
		minISR  string
		lists   int // how many of allLists
	}{{true, "2", tier.Count(2, 8)}, {false, "2", 8}, {true, "1", 8}, {true, "3", 2}}
	for _, c := range clusters[:tier.Count(1, len(clusters))] {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			e := &enumeration{
				T: t, followed: map[position]bool{}, advice: map[outage]*advice{}, isNeeded: map[string]bool{},
				faults: map[string]int{},
			}
			states := healthyState(c.withELR, c.minISR).offlineStates()
			if len(states) < 500 {
				t.Fatalf("the events reach only %d states", len(states))
			}
			count := 0
			for _, s := range states {
				for o := range outagesIn(s, allLists[:c.lists]) {
					e.follow(o, o.disowned(), nil)
					count++
				}
			}
			for warning, isNeeded := range e.isNeeded {
				if !isNeeded {
					e.fault("a needless warning", warning)
				}
			}
			t.Logf("%d states, %d outages, %d warnings, faults: %v", len(states), count, len(e.isNeeded), e.faults)
		})
	}
}

// records is a set of acknowledged records. Each bit stands for a range of them.
type records uint8

const (
	emptyLog      records = 0b0000
	shortLog      records = 0b0001
	wholeLog      records = 0b0011
	divergedShort records = 0b0101 // an unclean election has passed over these two
	divergedLong  records = 0b1101
)

var (
	allLogs = []records{emptyLog, shortLog, divergedShort, divergedLong, wholeLog} // the best one comes last
	logEnds = map[records]Log{
		emptyLog:      {LastEpoch: NoEpoch},
		shortLog:      {EndOffset: 60, LastEpoch: 0},
		divergedShort: {EndOffset: 80, LastEpoch: 0},
		divergedLong:  {EndOffset: 150, LastEpoch: 0},
		wholeLog:      {EndOffset: 100, LastEpoch: 2},
	}
)

// outage is the Cluster of one case.
type outage struct {
	state *state
	logs  [3]records
	lost  string // the list of --lost-disks
}

func (o outage) String() string {
	return fmt.Sprintf("%v, logs %04b, --lost-disks %q", o.state, o.logs, o.lost)
}

var allLists = []string{"", "0", "1", "2", "0,1", "0,2", "1,2", "0,1,2"}

func outagesIn(s *state, lists []string) iter.Seq[outage] {
	n := len(allLogs)
	return func(yield func(outage) bool) {
		for _, lost := range lists {
			for i := range n * n * n {
				if !yield(outage{s, [3]records{allLogs[i%n], allLogs[i/n%n], allLogs[i/n/n]}, lost}) {
					return
				}
			}
		}
	}
}

// disowned returns the records that the operator has wrongly declared lost, and of which nothing can be seen.
func (o outage) disowned() (all records) {
	for broker, phase := range o.state.phases {
		if phase.isDown() && strings.Contains(o.lost, strconv.Itoa(broker)) {
			all |= o.logs[broker]
		}
	}
	return all
}

func (o outage) recordsOf(brokers []int32) (all records) {
	for _, broker := range brokers {
		all |= o.logs[broker]
	}
	return all
}

// withReadLogs returns the outage without the logs that no client can read.
func (o outage) withReadLogs() outage {
	for broker, phase := range o.state.phases {
		if phase != serving {
			o.logs[broker] = emptyLog
		}
	}
	return o
}

// partition returns what a client sees.
func (o outage) partition() Partition {
	s := o.state
	p := Partition{Topic: "orders", Leader: s.Leader, ISR: s.ISR, ELR: s.ELR, LastKnownELR: s.LastKnownELR}
	for _, broker := range s.Replicas.IDs() {
		r := Replica{Broker: broker, Running: !s.image.Broker(broker).Fenced, Fetches: s.phases[broker].isStarting()}
		if r.Running {
			r.Log = evidence.Of(logEnds[o.logs[broker]])
		}
		p.Replicas = append(p.Replicas, r)
	}
	best, older := p.OlderLogs()
	for _, r := range older {
		r.IsPrefix = evidence.Is(o.logs[r.Broker]&^o.logs[best] == 0)
	}
	return p
}

func (o *outage) Survey(context.Context, Lost) (*Outage, error) {
	if o.state.Leader != metadata.NoLeader {
		return &Outage{}, nil
	}
	return &Outage{Partitions: []Partition{o.partition()}}, nil
}

func (o *outage) Look(_ context.Context, keys []Key) (map[Key]Partition, error) {
	return map[Key]Partition{keys[0]: o.partition()}, nil
}

func (o *outage) LookAtLogs(ctx context.Context, keys []Key) (map[Key]Partition, error) {
	return o.Look(ctx, keys)
}

func (o *outage) Reorder(_ context.Context, assignments []Assignment) (Refusals, error) {
	o.state = o.state.after(event{kind: reorderReplicas, order: metadata.BrokersOf(assignments[0].Replicas...)})
	return nil, nil
}

func (o *outage) Elect(context.Context, []Key) (Refusals, error) {
	o.state = o.state.after(event{kind: electUnclean})
	return nil, nil
}

// advice is the first step for an outage, as the operator understands it.
type advice struct {
	text   string
	seen   string   // all that the plan rests on, and the text
	copied []int32  // the brokers that the warning names
	ends   []*state // to which the step can lead; nil: no replica is left
	lost   string   // the list of the next run

	ifEmpty     []int32 // the condition of the alternative
	lostIfEmpty string
}

// position is where the operator stands between two steps. Many outages lead to the same one.
type position struct {
	outage
	saved records
}

type enumeration struct {
	*testing.T
	followed map[position]bool
	advice   map[outage]*advice // by outage.withReadLogs
	isNeeded map[string]bool    // by advice.seen, for each warning
	faults   map[string]int
}

// fault shows only the first example of each kind.
func (e *enumeration) fault(kind string, example ...any) {
	e.faults[kind]++
	if e.faults[kind] == 1 {
		e.Errorf("%s: %q", kind, example)
	}
}

// follow takes the steps to their end. The saved records need not survive.
func (e *enumeration) follow(o outage, saved records, taken []string) {
	const maxSteps = 6
	if len(taken) > maxSteps {
		e.fault("the steps lead in a circle", o, taken)
		return
	}
	if len(taken) > 0 {
		if e.followed[position{o, saved}] {
			return
		}
		defer func(p position) { e.followed[p] = true }(position{o, saved})
	}
	a := e.adviceFor(o.withReadLogs())
	taken = append(slices.Clip(taken), a.text)
	saved |= o.recordsOf(a.copied)
	if a.ends == nil && o.recordsOf(allBrokers)&^saved != 0 {
		e.fault("a replica is left", o, taken)
	}
	isAlternativeTrue := a.ifEmpty != nil && o.recordsOf(a.ifEmpty) == emptyLog
	if isAlternativeTrue {
		e.follow(outage{o.state, o.logs, a.lostIfEmpty}.withStopped(a.ifEmpty), saved, taken)
	}
	for _, end := range a.ends {
		if end.Leader == metadata.NoLeader {
			e.follow(outage{end, o.logs, a.lost}, saved, taken)
			continue
		}
		winner := o.logs[end.Leader]
		if o.recordsOf(a.copied)&^winner != 0 {
			e.isNeeded[a.seen] = true
		}
		if o.recordsOf(allBrokers)&^winner&^saved != 0 {
			e.fault("a loss without a warning, by "+strings.Fields(a.text)[0], o, taken, end)
		}
		read := o.withReadLogs().logs
		isBetter := func(log records) bool { return slices.Index(allLogs, log) > slices.Index(allLogs, winner) }
		if o.state.phases[end.Leader] == serving && slices.ContainsFunc(read[:], isBetter) {
			e.fault("a log wins that was read to be worse", o, taken, end)
		}
	}
}

func (o outage) withStopped(brokers []int32) outage {
	for _, broker := range brokers {
		o.state = o.state.after(event{kind: stop, broker: broker})
	}
	return o
}

var (
	printedBrokers = regexp.MustCompile(`brokers? ([\d,]*\d)`)
	printedWarning = regexp.MustCompile(`can delete records of brokers? ([\d,]*\d).* first copy`)
	printedLost    = regexp.MustCompile(`--lost-disks (\S+)`)
	printedCode    = regexp.MustCompile(`--confirm (\S+)`)
)

// printed returns the group of the first match, or "".
func printed(pattern *regexp.Regexp, text string) string {
	if match := pattern.FindStringSubmatch(text); match != nil {
		return match[1]
	}
	return ""
}

func (e *enumeration) brokersIn(pattern *regexp.Regexp, text string) []int32 {
	return mustParse(e.T, printed(pattern, text)).brokers
}

func (e *enumeration) adviceFor(o outage) *advice {
	if a := e.advice[o]; a != nil {
		return a
	}
	lost := mustParse(e.T, o.lost)
	steps := NewPlan([]Partition{o.partition()}, lost).Steps(Invocation{Lost: lost, Outage: &Outage{}})
	first, last := steps[0], steps[len(steps)-1]
	a := &advice{text: first.Text, copied: e.brokersIn(printedWarning, first.Text), ends: e.take(o, first), lost: o.lost}
	if first.Command != "" {
		a.lost = printed(printedLost, first.Command)
	}
	if strings.HasPrefix(last.Text, "Only if") {
		a.ifEmpty = e.brokersIn(printedBrokers, last.Text)
		a.lostIfEmpty = printed(printedLost, last.Command)
	}
	if a.copied != nil && !strings.HasPrefix(a.text, "Stop") { // a stop warns of the election that follows it
		a.seen = fmt.Sprint(o.partition(), o.lost, a.text)
		if _, isKnown := e.isNeeded[a.seen]; !isKnown {
			e.isNeeded[a.seen] = false
		}
	}
	e.advice[o] = a
	return a
}

// take returns the states to which a step can lead.
func (e *enumeration) take(o outage, step Step) []*state {
	brokers := e.brokersIn(printedBrokers, step.Text)
	begins := func(verb string) bool { return strings.HasPrefix(step.Text, verb+problem.Named(" broker", brokers)) }
	switch {
	case begins("Stop"):
		return []*state{o.withStopped(brokers).state}
	case begins("Start"):
		for _, broker := range brokers {
			o.state = o.state.after(event{kind: advance, broker: broker})
		}
		return o.state.settled()
	case begins("Wait until"):
		return o.state.settled()
	case begins("Elect"):
		lost := mustParse(e.T, printed(printedLost, step.Command))
		if result, err := Run(e.Context(), &o, lost, printed(printedCode, step.Command)); !result.Done() {
			e.fault("the election fails", o, err)
		}
		return []*state{o.state}
	case !strings.HasPrefix(step.Text, "No replica"):
		e.Fatalf("the operator does not understand the step %q", step.Text)
	}
	return nil
}
