package election

import (
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/testing/tier"
)

// These tests follow the steps from outages on three brokers until all brokers run: each state that the controller can
// reach, each log on each disk, and each list of --lost-disks, true or not. The brokers start in each possible order.
//
//   - The steps end with a leader, or say that no replica is left.
//   - A record is deleted only after a warning. An election needs a warning that names the broker.
//   - No log wins that was read to be worse than another one.
//   - A numbered step gives up only a replica that was read to be no better, or that the operator has declared lost.
//   - If a topic allows unclean elections, a warning says so, and no broker starts before the last leader.
//   - Without diverged logs or a false list, no partition keeps fewer records than in the worst order of plain starts.
//     No warning excuses that. In two cases, the step that prevents a likely loss can cause an unlikely one:
//     it stops a starting broker whose empty replica of another partition could win (losesEligibility), or it turns off
//     unclean elections that were allowed only after a replica outside the ELR had started (isElectionDue).
//   - No partition ends with a worse log than if the commands had no readings.

var (
	seed    = flag.Uint64("seed", 1, "the seed of the tests that draw outages")
	samples = flag.Int("outages", 4000, "how many outages these tests draw for each kind of cluster")
)

// clusterKind has the settings that decide which states the controller can reach.
type clusterKind struct {
	withELR bool
	minISR  string
}

var (
	allKinds = []clusterKind{{true, "2"}, {false, "2"}, {true, "1"}, {true, "3"}}
	allLists = []string{"", "0", "1", "2", "0,1", "0,2", "1,2", "0,1,2"}
)

// reachable returns the states of one or two partitions with these assignments. The first partition is offline.
func (k clusterKind) reachable(t *testing.T, assignments ...[]int32) []states {
	var healthy states
	for i, replicas := range assignments {
		healthy[i] = healthyState(k.withELR, k.minISR, replicas)
	}
	all := slices.DeleteFunc(healthy.reachable(), func(c states) bool { return !c[0].isOffline() })
	if len(all) < 500 {
		t.Fatalf("the events reach only %d states", len(all))
	}
	return all
}

// eachLogs returns each way to give every broker one of the choices.
func eachLogs(choices []records) iter.Seq[logs] {
	n := len(choices)
	return func(yield func(logs) bool) {
		for i := range n * n * n {
			if !yield(logs{choices[i%n], choices[i/n%n], choices[i/n/n]}) {
				return
			}
		}
	}
}

func TestEveryOutageOfOnePartition(t *testing.T) {
	type variant struct {
		clusterKind
		lists                               int // how many of allLists
		isCombined, isUnclean, hidesSetting bool
	}
	usual := allKinds[0]
	variants := []variant{
		{clusterKind: usual, lists: tier.Count(2, 8)},
		{clusterKind: allKinds[1], lists: 8},
		{clusterKind: allKinds[2], lists: 8},
		{clusterKind: allKinds[3], lists: 2},
		{clusterKind: usual, lists: 2, isCombined: true},
		{clusterKind: usual, lists: 2, isUnclean: true},
		{clusterKind: allKinds[1], lists: 2, isUnclean: true, hidesSetting: true},
	}
	for _, v := range variants[:tier.Count(1, len(variants))] {
		t.Run(fmt.Sprintf("%+v", v), func(t *testing.T) {
			e := newEnumeration(t)
			for _, c := range v.reachable(t, allBrokers) {
				if v.isUnclean {
					c = c.afterIn(0, event{kind: allowUnclean})
				}
				if v.hidesSetting && c[0].isElectionDue() {
					continue
				}
				o := outage{states: c, isCombined: v.isCombined, hidesSetting: v.hidesSetting}
				for _, o.lost = range allLists[:v.lists] {
					for o.logs[0] = range eachLogs(allLogs) {
						e.play(o)
					}
				}
			}
		})
	}
}

// TestEveryBlackoutOfTwoPartitions has all outages in which two partitions are offline, no broker is starting, no logs
// have diverged, and nothing is declared lost. Their needs conflict most often there.
func TestEveryBlackoutOfTwoPartitions(t *testing.T) {
	tier.Long(t)
	e := newEnumeration(t)
	for _, c := range allKinds[0].reachable(t, allBrokers, []int32{1, 2, 0}) {
		if !c[1].isOffline() || len(c.brokersThat(phase.isStarting)) > 0 {
			continue
		}
		o := outage{states: c}
		for o.logs[0] = range eachLogs(linearLogs) {
			for o.logs[1] = range eachLogs(linearLogs) {
				e.play(o)
			}
		}
	}
}

// TestOutagesOfTwoPartitions draws from the other outages of two partitions, which are billions.
func TestOutagesOfTwoPartitions(t *testing.T) {
	tier.Long(t)
	for _, kind := range allKinds {
		for _, second := range [][]int32{{1, 2, 0}, {2, 1}} {
			t.Run(fmt.Sprint(kind, second), func(t *testing.T) {
				e := newEnumeration(t)
				all := kind.reachable(t, allBrokers, second)
				settled := slices.DeleteFunc(slices.Clone(all), func(c states) bool {
					return len(c.brokersThat(phase.isStarting)) > 0
				})
				random := rand.New(rand.NewPCG(*seed, 0))
				for e.played < *samples {
					if o := drawOutage(random, pick(random, all, settled)); o.isPossible() {
						e.play(o)
					}
				}
				logReplay(t)
			})
		}
	}
}

func logReplay(t *testing.T) {
	if t.Failed() {
		t.Logf("replay: go test ./internal/tools/election -run TestOutagesOf -seed=%d -outages=%d", *seed, *samples)
	}
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// drawOutage favours the outages in which the steps must keep as much as plain starts.
func drawOutage(random *rand.Rand, from []states) outage {
	o := outage{
		states:       pick(random, from...),
		lost:         pick(random, "", pick(random, allLists...), fmt.Sprint(random.IntN(3), ":", topics[0], ":0")),
		isCombined:   pick(random, false, true),
		hidesSetting: pick(random, false, false, false, true),
	}
	lost, _ := ParseLost(o.lost)
	isListTrue := pick(random, true, true, false)
	choices := pick(random, linearLogs, linearLogs, allLogs)
	for i, s := range o.states {
		for _, broker := range s.Replicas.IDs() {
			if !isListTrue || !lost.has(broker, topics[i], 0) {
				o.logs[i][broker] = pick(random, choices...)
			}
		}
		if !o.hidesSetting && pick(random, false, false, true) {
			o.states = o.states.afterIn(i, event{kind: allowUnclean})
		}
	}
	return o.in(o.states)
}

// isPossible reports whether each replica that the controller would trust in place of a leader has that leader's log.
// The leader could not have acknowledged its records otherwise.
func (o outage) isPossible() bool {
	for i, s := range o.states.all() {
		for _, broker := range slices.Concat(s.ISR.IDs(), s.ELR.IDs()) {
			leavesELR := s.phases[broker] == crashed || s.phases[broker] == startedDirty
			if !s.isOffline() && !leavesELR && o.logs[i][broker] != o.logs[i][s.Leader] {
				return false
			}
		}
	}
	return true
}

// perPartition has some records of each partition.
type perPartition [2]records

// position is where the operator stands between two steps. Many outages lead to the same one.
type position struct {
	outage
	saved         perPartition // these need not survive
	dropsReadings bool         // the operator deletes them from each command
}

type enumeration struct {
	*testing.T
	settlings
	played int
	gained int                  // the outages in which the readings save records
	kept   map[position]outcome // the results of follow
	advice map[outage]*advice   // by outage.withReadLogs
	lists  map[string]Lost
	faults map[string]int
}

func newEnumeration(t *testing.T) *enumeration {
	e := &enumeration{
		T: t, settlings: settlings{}, kept: map[position]outcome{}, advice: map[outage]*advice{},
		lists: map[string]Lost{}, faults: map[string]int{},
	}
	t.Cleanup(func() { t.Logf("%d outages, the readings help in %d, faults: %v", e.played, e.gained, e.faults) })
	return e
}

// fault shows only the first example of each kind.
func (e *enumeration) fault(kind string, example ...any) {
	e.faults[kind]++
	if e.faults[kind] == 1 {
		e.Errorf("%s: %q", kind, example)
	}
}

// play follows the steps, and compares the outcome with that of plain starts.
func (e *enumeration) play(o outage) {
	const maxRemembered = 1_000_000
	if len(e.kept)+len(e.advice) > maxRemembered {
		clear(e.kept)
		clear(e.advice)
	}
	e.played++
	result := e.follow(position{outage: o, saved: e.disowned(o)}, nil)
	if result.hasReadings {
		e.checkReadings(o, result)
	}
	if !e.isComparable(o) {
		return
	}
	for i, s := range o.states.all() {
		worst := wholeLog
		for _, winner := range s.plainWinners() {
			worst &= o.logs[i].keptBy(winner)
		}
		if worst&^result.excused[i] == 0 {
			continue
		}
		first := e.adviceFor(o.withReadLogs())
		intervenes := !first.startsBroker
		if !(s.isElectionDue() && intervenes) {
			e.fault("the steps keep fewer records than any plain starts", o, topics[i], first.text)
		}
	}
}

// disowned returns the records that the operator has wrongly declared lost, and of which nothing can be seen.
func (e *enumeration) disowned(o outage) (all perPartition) {
	lost := e.parse(o.lost)
	for i, s := range o.states.all() {
		for _, broker := range allBrokers {
			isUnseen := s.phases[broker].isDown() || (o.isCombined && s.phases[broker].isStarting())
			if isUnseen && lost.has(broker, topics[i], 0) {
				all[i] |= o.logs[i][broker]
			}
		}
	}
	return all
}

// isComparable reports whether no logs have diverged, and each replica in --lost-disks is empty.
func (e *enumeration) isComparable(o outage) bool {
	lost := e.parse(o.lost)
	for i := range o.states.all() {
		for broker, log := range o.logs[i] {
			if log&^wholeLog != 0 || (log != emptyLog && lost.has(int32(broker), topics[i], 0)) {
				return false
			}
		}
	}
	return true
}

// losesEligibility reports whether a step stops a member of a partition's ELR while it loads its logs, because it could
// win the other partition with a lost replica. Such a stop is never clean.
func (e *enumeration) losesEligibility(o outage, i int, end states) bool {
	lost := e.parse(o.lost)
	return slices.ContainsFunc(o.states[i].ELR.IDs(), func(broker int32) bool {
		isStopped := o.states.phaseOf(broker) == registered && end.phaseOf(broker) == crashed
		isLost := o.states[1-i] != nil && lost.has(broker, topics[1-i], 0)
		return isStopped && isLost && o.states[1-i].mayElect(broker)
	})
}

// outcome is where the steps lead from a position.
type outcome struct {
	left        perPartition // the records that survive in each order of the starts
	excused     perPartition // the same, but with all records of a partition after a step that losesEligibility
	hasReadings bool         // in any command on the way
}

// add takes in another order of the starts.
func (o *outcome) add(other outcome) {
	for i := range o.left {
		o.left[i] &= other.left[i]
		o.excused[i] &= other.excused[i]
	}
	o.hasReadings = o.hasReadings || other.hasReadings
}

// follow takes the steps to their end.
func (e *enumeration) follow(at position, taken []string) outcome {
	const maxSteps = 12
	if at.dropsReadings {
		at.lost = withoutReadings(at.lost)
	}
	all := perPartition{allRecords, allRecords}
	kept := outcome{left: all, excused: all, hasReadings: strings.Contains(at.lost, readingsPrefix)}
	if len(taken) > maxSteps {
		e.fault("the steps lead in a circle", at.outage, taken)
		return kept
	}
	if len(taken) > 0 {
		if known, isKnown := e.kept[at]; isKnown {
			return known
		}
	}
	a := e.adviceFor(at.withReadLogs())
	taken = append(slices.Clip(taken), a.text)
	if a.ifEmpty != nil && at.logs[0].on(a.ifEmpty...)|at.logs[1].on(a.ifEmpty...) == emptyLog {
		next := at
		next.outage = at.in(at.states.after(stop, a.ifEmpty...))
		next.lost = a.lostIfEmpty
		kept.add(e.follow(next, taken))
	}
	for _, end := range a.ends {
		next := at
		next.onlyController = a.onlyController
		next.outage = next.in(end)
		next.lost = a.lost
		for i := range end.all() {
			next.saved[i] |= at.logs[i].on(a.copied[i]...)
		}
		next.saved = e.checkStep(at.outage, a, next, taken)
		if a.isLast {
			kept.add(outcome{left: next.left(), excused: next.left()})
			continue
		}
		rest := e.follow(next, taken)
		for i := range end.all() {
			if e.losesEligibility(at.outage, i, end) {
				rest.excused[i] = allRecords
			}
		}
		kept.add(rest)
	}
	if len(taken) > 1 {
		e.kept[at] = kept
	}
	return kept
}

func (o outage) left() (all perPartition) {
	for i, s := range o.states.all() {
		all[i] = o.logs[i].keptBy(s.Leader)
	}
	return all
}

// checkStep checks what one step has done. It returns the records that need no further warning.
func (e *enumeration) checkStep(before outage, a *advice, after position, taken []string) perPartition {
	if before.hasQuorum() && !after.hasQuorum() {
		e.fault("a step stops the quorum", before, taken)
	}
	for i, s := range after.states.all() {
		old := before.states[i]
		unsaved := before.logs[i].on(allBrokers...) &^ after.saved[i]
		hasWon := !s.isOffline() && s.Leader != old.Leader
		deleted := unsaved &^ after.logs[i].on(allBrokers...)
		if hasWon { // the brokers that are down delete theirs later
			deleted |= unsaved & before.logs[i].keptBy(old.Leader) &^ before.logs[i][s.Leader]
		}
		after.saved[i] |= deleted
		failsOver := hasWon && !old.isOffline() && old.ELR.Contains(s.Leader) // to a replica that has started earlier
		isWarned := a.warnsOfStart && (a.startsBroker || failsOver)
		if deleted != 0 && !isWarned {
			e.fault("a loss without a warning, by "+strings.Fields(a.text)[0], before, taken, s)
		}
		if a.isLast && old.isOffline() && unsaved != 0 {
			e.fault("a replica is left", before, taken)
		}
		if hasWon && before.hasQuorum() {
			e.checkWinner(before, i, s.Leader, taken)
		}
	}
	return after.saved
}

func (e *enumeration) checkWinner(before outage, i int, winner int32, taken []string) {
	old := before.states[i]
	read := before.withReadLogs().logs[i]
	isBetter := func(log records) bool { return log.isBetterThan(read[winner]) }
	if old.phases[winner] == serving && slices.ContainsFunc(read[:], isBetter) {
		e.fault("a log wins that was read to be worse", before, taken)
	}
	if !old.isUnclean || before.lost != "" {
		return
	}
	last := common(slices.Concat(old.ISR.IDs(), old.LastKnownELR.IDs()), allBrokers)
	areAllDown := len(without(old.Replicas.IDs(), before.states.brokersThat(phase.isDown))) == 0
	if areAllDown && len(last) > 0 && !slices.Contains(last, winner) {
		e.fault("a broker starts before the last leader", before, taken)
	}
}

// checkGivenUp checks the replicas that the commands of the numbered steps add to --lost-disks.
func (e *enumeration) checkGivenUp(o outage, steps []Step) {
	declared := e.parse(o.lost)
	for _, step := range steps {
		list := e.parse(printed(printedLost, step.Command))
		for i, s := range o.states.all() {
			var kept, added []int32
			for _, broker := range s.Replicas.IDs() {
				if list.has(broker, topics[i], 0) && !declared.has(broker, topics[i], 0) {
					added = append(added, broker)
				} else {
					kept = append(kept, broker)
				}
			}
			for _, broker := range added {
				isAsGood := func(other int32) bool {
					return s.phases[other] == serving && !o.logs[i][broker].isBetterThan(o.logs[i][other])
				}
				isRead := s.phases[broker] == serving && s.isOffline()
				if step.Alternative == "" && !(isRead && slices.ContainsFunc(kept, isAsGood)) {
					e.fault("a numbered step gives up a replica that may be better", o, step.Text, step.Command)
				}
			}
		}
	}
}

func (e *enumeration) checkUncleanWarning(o outage, warnings []string) {
	for i, s := range o.states.all() {
		namesTopic := func(w string) bool { return strings.Contains(w, UncleanKey) && strings.Contains(w, topics[i]) }
		if s.isOffline() && (s.isUnclean || o.hidesSetting) != slices.ContainsFunc(warnings, namesTopic) {
			e.fault("a wrong warning about unclean elections", o, warnings)
		}
	}
}
