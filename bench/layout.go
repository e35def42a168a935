//go:build bench && linux

package main

import (
	"fmt"
	"math/rand/v2"

	"github.com/google/uuid"

	"kstorage/internal/kraft/placement"
)

const (
	racks             = 3
	replicationFactor = 3
	firstBroker       = 101 // its node id
)

// topicConfigs are set on each topic.
var topicConfigs = []struct{ name, value string }{{"retention.ms", "259200000"}, {"min.insync.replicas", "2"}}

// layout is the brokers of a cluster. With many brokers, racks and disks, few partitions have the same replicas and
// directories. That costs kstorage more than regular data, because partitions with equal lists can share them.
type layout struct {
	brokers int
	disks   int // of each broker
}

var (
	largeLayout = layout{brokers: 120, disks: 8}
	smallLayout = layout{brokers: 3, disks: 8} // each broker has a replica of every partition
)

func (l layout) members() (all []placement.Broker) {
	for i := range l.brokers {
		id := int32(firstBroker + i)
		all = append(all, placement.Broker{ID: id, Rack: rackOf(id)})
	}
	return all
}

func rackOf(broker int32) string { return fmt.Sprint("zone-", broker%racks) }

// directories returns the directory ids of a broker's disks.
func (l layout) directories(broker int32) (ids []uuid.UUID) {
	for disk := range l.disks {
		ids = append(ids, idOf("directory", broker, disk))
	}
	return ids
}

// idOf returns an id that looks random, but is the same in each run.
func idOf(name ...any) uuid.UUID { return uuid.NewSHA1(uuid.Nil, fmt.Appendln(nil, name...)) }

// placer chooses the brokers of new replicas as Kafka does, and their disks at random. Each run has the same choices.
type placer struct {
	brokers     []placement.Broker
	random      *rand.Rand
	directories map[int32][]uuid.UUID
}

func newPlacer(l layout) *placer {
	p := &placer{brokers: l.members(), random: rand.New(rand.NewPCG(1, 2)), directories: map[int32][]uuid.UUID{}}
	for _, b := range p.brokers {
		p.directories[b.ID] = l.directories(b.ID)
	}
	return p
}

// place returns the replicas of each partition of a new topic.
func (p *placer) place(partitions int) [][]int32 {
	assignment, err := placement.NewCluster(p.brokers).Place(partitions, replicationFactor, p.random.IntN)
	if err != nil {
		panic(err) // each layout has enough brokers
	}
	return assignment
}

// placeOnNeighbours is place for regular data, which has only as many different assignments as brokers.
func (p *placer) placeOnNeighbours(partitions int) [][]int32 {
	assignment := make([][]int32, partitions)
	for id := range assignment {
		first := p.random.IntN(len(p.brokers))
		for i := range replicationFactor {
			assignment[id] = append(assignment[id], p.brokers[(first+i)%len(p.brokers)].ID)
		}
	}
	return assignment
}

// directory returns the directory of a broker's new replica.
func (p *placer) directory(broker int32) uuid.UUID {
	ids := p.directories[broker]
	return ids[p.random.IntN(len(ids))]
}
