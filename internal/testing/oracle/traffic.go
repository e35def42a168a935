package oracle

import (
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// Traffic generates the requests of brokers and clients to an active controller.
type Traffic struct {
	random    *rand.Rand         // seeded anew by each call of Next
	now       raft.Millis        // of the last request
	image     *metadata.Image    // the state after all earlier requests
	processes map[int32]*process // the running brokers, by id
	kinds     []kind
}

// kind is a kind of request. make returns nil if no such request is possible now.
type kind struct {
	subject string
	weight  int // how often it comes
	make    func(*Traffic) kmsg.Request
}

// NewTraffic returns the traffic of a new cluster. If subjects are given, most requests are about them; the others
// still come, because without brokers and topics few requests are possible.
func NewTraffic(subjects ...string) *Traffic {
	t := &Traffic{processes: map[int32]*process{}}
	for _, k := range slices.Concat(
		brokerKinds, topicKinds, configKinds, accessKinds, frontKinds, featureKinds, readKinds,
	) {
		if slices.Contains(subjects, k.subject) {
			k.weight *= 10
		}
		t.kinds = append(t.kinds, k)
	}
	return t
}

// SomeSettings returns lines of server.properties that matter to topics.
func SomeSettings(random *rand.Rand) (list []string) {
	for _, line := range []string{
		"unclean.leader.election.enable=true", "min.insync.replicas=2", "auto.leader.rebalance.enable=false",
		"compression.type=zstd", "log.retention.hours=5",
	} {
		if random.IntN(4) == 0 {
			list = append(list, line)
		}
	}
	return list
}

// Subjects returns what NewTraffic takes.
func Subjects() []string {
	var list []string
	for _, k := range NewTraffic().kinds {
		list = append(list, k.subject)
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// Next returns the next request, and the time at which it comes. image is the state after all that came before it.
// Equal seeds, and equal calls before, give equal requests.
func (t *Traffic) Next(seed uint64, now raft.Millis, image *metadata.Image) (raft.Millis, kmsg.Request) {
	t.random, t.image = rand.New(rand.NewPCG(seed, 0)), image
	t.now = now + t.pause()
	if p := t.nextProcess(); p != nil && p.next <= t.now {
		t.now = max(now, p.next)
		return t.now, t.report(p)
	}
	total := 0
	for _, k := range t.kinds {
		total += k.weight
	}
	for {
		at := t.random.IntN(total)
		for _, k := range t.kinds {
			if at -= k.weight; at >= 0 {
				continue
			}
			if q := k.make(t); q != nil {
				return t.now, q
			}
			break
		}
	}
}

// pause returns the time until the next request: mostly next to nothing, now and then seconds.
func (t *Traffic) pause() raft.Millis {
	if t.oneIn(20) {
		return raft.Millis(t.random.IntN(3000))
	}
	return raft.Millis(t.random.IntN(20))
}

// oneIn reports true once in n times.
func (t *Traffic) oneIn(n int) bool { return t.random.IntN(n) == 0 }

// pick returns one of the choices.
func pick[T any](t *Traffic, choices ...T) T { return choices[t.random.IntN(len(choices))] }
