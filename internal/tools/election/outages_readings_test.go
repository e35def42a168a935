package election

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/testing/tier"
)

func withoutReadings(list string) string {
	declarations, _, _ := strings.Cut(list, readingsPrefix)
	return strings.TrimSuffix(declarations, ",")
}

// checkReadings compares an outcome with that of an operator who drops the readings. A better log has all records of a
// worse one, unless they have diverged. No leader has both then, and checkStep requires the warning to copy the loser.
func (e *enumeration) checkReadings(o outage, with outcome) {
	plain := e.follow(position{outage: o, saved: e.disowned(o), dropsReadings: true}, nil)
	for i := range o.states.all() {
		if plain.left[i].isBetterThan(with.left[i]) {
			e.fault("the readings cost records", o, topics[i], e.adviceFor(o.withReadLogs()).text)
		}
	}
	if plain.left != with.left {
		e.gained++
	}
}

// Brokers 0 and 1 stop, and each partition then waits for the other one's last leader. Without the readings, one of
// them starts, and wins with a diverged log that was read to be worse.
func TestReadingsEndMutualWait(t *testing.T) {
	c := states{healthyState(true, "2", allBrokers), healthyState(true, "2", []int32{1, 2, 0})}
	c = c.afterIn(0, event{kind: crash, broker: 0}).afterIn(1, event{kind: crash, broker: 1})
	c = c.after(crash, 2, 0, 1).after(advance, 0, 0, 0, 1, 1, 1)
	o := outage{states: c, lost: "1:orders:0"}
	o.logs = [2]logs{{emptyLog, emptyLog, shortLog}, {divergedShort, divergedLong, wholeLog}}
	e := newEnumeration(t)
	for drops, want := range map[bool]perPartition{true: {shortLog, divergedShort}, false: {shortLog, wholeLog}} {
		if got := e.follow(position{outage: o, dropsReadings: drops}, nil).left; got != want {
			t.Errorf("readings dropped: %t, records left: %04b, not %04b", drops, got, want)
		}
	}
}

// TestOutagesOfOldCommands draws outages whose first step prints readings. After each later step or accident, the
// operator pastes each command so far, and follows the steps from there.
func TestOutagesOfOldCommands(t *testing.T) {
	tier.Long(t)
	for _, second := range [][]int32{{1, 2, 0}, {2, 1}} {
		t.Run(fmt.Sprint(second), func(t *testing.T) {
			e := newEnumeration(t)
			all := slices.DeleteFunc(allKinds[0].reachable(t, allBrokers, second), func(c states) bool {
				running := c.brokersThat(func(p phase) bool { return p == serving })
				mayStop := len(running) > 1 && slices.ContainsFunc(running, c[0].LastKnownELR.Contains)
				return !mayStop || !c[1].isOffline()
			})
			random := rand.New(rand.NewPCG(*seed, 0))
			for e.played < *samples {
				o := drawOutage(random, all)
				if list := e.adviceFor(o.withReadLogs()).lost; list != withoutReadings(list) {
					e.pasteOldCommands(random, o, list)
				}
			}
			if e.gained == 0 {
				t.Error("the readings never help")
			}
			logReplay(t)
		})
	}
}

func (e *enumeration) pasteOldCommands(random *rand.Rand, o outage, first string) {
	const moves = 8
	e.play(o)
	lists := []string{first}
	for range moves {
		for _, list := range lists {
			late := o
			late.lost = list
			if late.isPossible() {
				e.play(late)
			}
		}
		if pick(random, false, true) {
			o = o.afterAccident(random)
			continue
		}
		a := e.adviceFor(o.withReadLogs())
		o.onlyController = a.onlyController
		o = o.in(pick(random, a.ends...))
		o.lost = a.lost
		if !slices.Contains(lists, a.lost) {
			lists = append(lists, a.lost)
		}
	}
}

// afterAccident returns the outage after something that no step has asked for. The replicas of a partition with a
// leader catch up first, so that an old reading is wrong.
func (o outage) afterAccident(random *rand.Rand) outage {
	for i, s := range o.states.all() {
		for _, broker := range s.Replicas.IDs() {
			if !s.isOffline() && s.phases[broker] == serving {
				o.logs[i][broker] = o.logs[i][s.Leader]
			}
		}
	}
	broker := pick(random, allBrokers...)
	return o.in(pick(random,
		o.states.after(pick(random, stop, crash), broker),
		o.states.after(advance, broker),
		o.states.after(advance, broker, broker, broker),
		o.states.afterIn(pick(random, 0, 1), event{kind: electUnclean}),
	))
}
