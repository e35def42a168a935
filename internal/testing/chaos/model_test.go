//go:build linux

package chaos

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/google/uuid"

	"kstorage/internal/testing/cluster"
)

// registered is the registration of a broker id, as far as its clients can know it.
type registered struct {
	incarnation uuid.UUID // zero if there is none
	epoch       int64     // unknownEpoch if no client has received it
	floor       int64     // the last epoch that a client has received
}

const unknownEpoch = -1

// model is the active controller, as Kafka specifies it, for one broker id:
//
//   - An incarnation that registers again keeps its epoch, so this reads the epoch.
//   - Another incarnation gets an epoch higher than all before, which is an offset of the log.
//   - Only a registered broker can be unregistered.
//
// Every request writes, so every response waits until it is committed, and is true then. Heartbeats are not part of the
// model, because they only read: in Kafka too, a leader that does not know yet that it was replaced serves them with
// old state.
//
// A request without a response may take effect at any time after its call, or never.
var model = (&porcupine.NondeterministicModel{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		of := map[int32]int{}
		var parts [][]porcupine.Operation
		for _, o := range history {
			broker := o.Input.(operation).broker
			if _, ok := of[broker]; !ok {
				of[broker] = len(parts)
				parts = append(parts, nil)
			}
			parts[of[broker]] = append(parts[of[broker]], o)
		}
		return parts
	},
	Init: func() []any { return []any{registered{epoch: unknownEpoch, floor: unknownEpoch}} },
	Step: func(state, input, _ any) []any {
		s, o := state.(registered), input.(operation)
		after, ok := s.after(o)
		var states []any
		if ok {
			states = append(states, after)
		}
		if !o.responded {
			states = append(states, s)
		}
		return states
	},
}).ToModel()

// after returns the state after an operation, or false if the operation cannot have this response in state s.
func (s registered) after(o operation) (registered, bool) {
	switch {
	case o.incarnation == uuid.Nil:
		return registered{epoch: unknownEpoch, floor: s.floor}, s.incarnation != uuid.Nil
	case o.incarnation == s.incarnation && (!o.responded || s.epoch == o.epoch):
		return s, true
	case o.incarnation == s.incarnation && s.epoch != unknownEpoch:
		return s, false
	case !o.responded:
		return registered{o.incarnation, unknownEpoch, s.floor}, true
	}
	return registered{o.incarnation, o.epoch, o.epoch}, o.epoch > s.floor
}

// checkHistory checks that the history of each broker is linearizable, and that the epochs of all brokers together grow
// with time.
func checkHistory(t testing.TB, history []operation) {
	t.Helper()
	var all []porcupine.Operation
	for _, o := range history {
		p := porcupine.Operation{ClientId: o.client, Input: o, Call: int64(o.call), Return: int64(o.end)}
		if !o.responded {
			p.Return = math.MaxInt64
		}
		all = append(all, p)
	}
	for _, part := range model.Partition(all) {
		if result := porcupine.CheckOperationsTimeout(model, part, cluster.Timeout); result != porcupine.Ok {
			t.Errorf("the history of broker %d is not linearizable (%s):", part[0].Input.(operation).broker, result)
			for _, o := range part {
				t.Logf("  %+v", o.Input)
			}
		}
	}

	var ended []operation
	for _, o := range history {
		if o.responded && o.fresh {
			ended = append(ended, o)
		}
	}
	called := slices.Clone(ended)
	slices.SortFunc(ended, func(a, b operation) int { return int(a.end - b.end) })
	slices.SortFunc(called, func(a, b operation) int { return int(a.call - b.call) })
	highest := operation{epoch: -1}
	for _, o := range called {
		for ; len(ended) > 0 && ended[0].end < o.call; ended = ended[1:] {
			if ended[0].epoch > highest.epoch {
				highest = ended[0]
			}
		}
		if o.epoch <= highest.epoch {
			t.Errorf("epochs decrease: %+v completed before this call: %+v", highest, o)
		}
	}
}

// TestModel checks that the model accepts linearizable histories and rejects others.
func TestModel(t *testing.T) {
	a, b := uuid.New(), uuid.New()
	at := func(call, end time.Duration, o operation) operation {
		o.broker, o.call, o.end, o.responded = 1000, call, end, end > 0
		return o
	}
	register := func(incarnation uuid.UUID, epoch int64, call, end time.Duration) operation {
		return at(call, end, operation{incarnation: incarnation, epoch: epoch})
	}
	unregister := func(call, end time.Duration) operation { return at(call, end, operation{}) }
	for _, test := range []struct {
		reason  string
		history []operation
		want    porcupine.CheckResult
	}{
		{"one after the other", []operation{register(a, 5, 1, 2), register(a, 5, 3, 4), register(b, 9, 5, 6),
			unregister(7, 8)}, porcupine.Ok},
		{"two at once", []operation{register(a, 9, 1, 4), register(b, 5, 2, 3), register(a, 9, 5, 6)}, porcupine.Ok},
		{"an acknowledged registration is lost", []operation{register(a, 5, 1, 2), register(a, 7, 3, 4)}, porcupine.Illegal},
		{"an acknowledged registration is lost before an unregistration", []operation{register(a, 5, 1, 2), unregister(3, 4),
			unregister(5, 6)}, porcupine.Illegal},
		{"an epoch is used twice", []operation{register(a, 5, 1, 2), register(b, 5, 3, 4)}, porcupine.Illegal},
		{"an old epoch returns", []operation{register(a, 5, 1, 2), register(b, 7, 3, 4), register(a, 5, 5, 6)},
			porcupine.Illegal},
		{"an unregistration is lost", []operation{register(a, 5, 1, 2), unregister(3, 4), register(a, 5, 5, 6)},
			porcupine.Illegal},
		{"no response, but an effect", []operation{register(a, 5, 1, 2), register(b, 0, 3, 0), register(b, 8, 4, 5)},
			porcupine.Ok},
		{"no response and no effect", []operation{register(a, 5, 1, 2), register(b, 0, 3, 0), register(a, 5, 4, 5)},
			porcupine.Ok},
		{"no response, and a late effect", []operation{register(a, 5, 1, 2), unregister(3, 0), register(a, 5, 4, 5),
			register(a, 9, 6, 7)}, porcupine.Ok},
		{"no response, and an effect before the call", []operation{register(a, 5, 1, 2), register(a, 7, 3, 4),
			unregister(5, 0)}, porcupine.Illegal},
	} {
		var all []porcupine.Operation
		for _, o := range test.history {
			p := porcupine.Operation{Input: o, Call: int64(o.call), Return: int64(o.end)}
			if !o.responded {
				p.Return = math.MaxInt64
			}
			all = append(all, p)
		}
		if got := porcupine.CheckOperationsTimeout(model, all, time.Minute); got != test.want {
			t.Errorf("%s: %s, want %s", test.reason, got, test.want)
		}
	}
}
