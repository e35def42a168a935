// Package placement chooses the brokers that get the replicas of new partitions, as Kafka's StripedReplicaPlacer does.
// With equal random numbers, the results are equal.
//
// Racks take turns, and so do the brokers of a rack. So leaders and replicas are spread evenly, and a partition has
// replicas in as many racks as possible. A fenced broker gets one only when its rack has no live broker left for it:
//
//	rack a: 1 2    partition 0: 3 6 2    partition 3: 4 5 1
//	rack b: 3 4    partition 1: 5 1 4    partition 4: 6 2 3
//	rack c: 5 6    partition 2: 2 3 6    partition 5: 1 4 5
//
// After as many partitions as there are live brokers, the order is shuffled, so that the leaderships of a failed broker
// do not all move to the same neighbour.
package placement

import (
	"cmp"
	"fmt"
	"slices"
)

// Broker is a broker that can get replicas: it is not shutting down, and has a log directory for them.
type Broker struct {
	ID     int32
	Rack   string // "": none, which counts as a rack too
	Fenced bool
}

// Cluster has the brokers by rack. It never changes, so it serves any number of topics.
type Cluster struct {
	racks         []rackMembers
	brokers, live int
}

// rackMembers has the sorted ids of a rack's brokers.
type rackMembers struct{ fenced, live []int32 }

// NewCluster sorts brokers into their racks. Unlike Kafka: racks go in name order, not in that of a hash map.
func NewCluster(brokers []Broker) *Cluster {
	c := &Cluster{brokers: len(brokers)}
	brokers = slices.Clone(brokers)
	slices.SortFunc(brokers, func(a, b Broker) int {
		return cmp.Or(cmp.Compare(a.Rack, b.Rack), cmp.Compare(a.ID, b.ID))
	})
	for i, b := range brokers {
		if i == 0 || b.Rack != brokers[i-1].Rack {
			c.racks = append(c.racks, rackMembers{})
		}
		members := &c.racks[len(c.racks)-1]
		if b.Fenced {
			members.fenced = append(members.fenced, b.ID)
		} else {
			members.live = append(members.live, b.ID)
			c.live++
		}
	}
	return c
}

// Len returns the number of brokers.
func (c *Cluster) Len() int { return c.brokers }

// RandomIndex returns a random number from 0 to n-1.
type RandomIndex func(n int) int

// refusal is an error of Place. Its text is Kafka's, because operators and tools search for it.
type refusal string

func (e refusal) Error() string { return string(e) }

// Place returns the brokers of each new partition, the preferred leader first.
func (c *Cluster) Place(partitions, replicas int, random RandomIndex) ([][]int32, error) {
	turns := newRackList(c, random)
	switch {
	case replicas <= 0:
		return nil, refusal(fmt.Sprintf("Invalid replication factor %d: the replication factor must be positive.", replicas))
	case c.live == 0:
		return nil, refusal("All brokers are currently fenced, or have all their log directories cordoned.")
	case replicas > c.brokers:
		return nil, refusal(fmt.Sprintf("The target replication factor of %d cannot be reached because only %d broker(s) "+
			"are registered or some brokers have all their log directories cordoned.", replicas, c.brokers))
	}
	all := make([]int32, 0, partitions*replicas)
	lists := make([][]int32, partitions)
	for i := range lists {
		all = turns.place(all, replicas)
		lists[i] = all[i*replicas : len(all) : len(all)]
	}
	return lists, nil
}

// rackList has the order in which racks take turns.
type rackList struct {
	racks  []rack
	first  int           // index of the rack that is tried first for the next leader
	live   int           // the number of unfenced brokers in all racks
	round  int           // the number of partitions since the last shuffle
	all    []*brokerList // the lists of all racks, in an order that never changes
	random RandomIndex
}

type rack struct {
	fenced, live *brokerList
}

// brokerList has the order in which the fenced or the live brokers of a rack take turns.
type brokerList struct {
	brokers []int32
	first   int // index of the broker that begins the round; advances with each round
	taken   int // brokers returned in this round, at most len(brokers)
	round   int // the last round in which next was called
}

// newRackList draws the random start of each list.
func newRackList(cluster *Cluster, random RandomIndex) *rackList {
	c := &rackList{live: cluster.live, random: random}
	for _, members := range cluster.racks {
		r := rack{
			fenced: &brokerList{brokers: slices.Clone(members.fenced)},
			live:   &brokerList{brokers: slices.Clone(members.live)},
		}
		c.racks = append(c.racks, r)
		c.all = append(c.all, r.fenced, r.live)
	}
	for _, t := range c.all {
		if len(t.brokers) > 0 {
			t.first = random(len(t.brokers))
		}
	}
	if len(c.racks) > 0 {
		c.first = random(len(c.racks))
	}
	return c
}

// place appends the brokers of one more partition to list. There must be enough brokers, and at least one live one.
func (c *rackList) place(list []int32, replicas int) []int32 {
	if c.round == c.live && c.live > 1 {
		c.reshuffle()
	}
	leading := c.first
	leader, ok := c.racks[leading].live.next(c.round)
	for !ok {
		leading = c.after(leading)
		leader, ok = c.racks[leading].live.next(c.round)
	}
	list = append(list, leader)
	had := leading // this rack had its turn
	for i := c.first; replicas > 1; i = c.after(i) {
		if i == had {
			had = -1
			continue
		}
		b, ok := c.racks[i].live.next(c.round)
		if !ok {
			b, ok = c.racks[i].fenced.next(c.round)
		}
		if ok {
			list = append(list, b)
			replicas--
		}
	}
	c.first = c.after(c.first)
	c.round++
	return list
}

func (c *rackList) after(rack int) int { return (rack + 1) % len(c.racks) }

// reshuffle shuffles the racks, and the brokers of each. Like Kafka, it keeps the turns taken in round 0 that no later
// round has reset. So a fenced broker may get a replica although a live one of its rack is free.
func (c *rackList) reshuffle() {
	shuffle(c.racks, c.random)
	for _, t := range c.all {
		shuffle(t.brokers, c.random)
	}
	c.round = 0
}

// next returns the next broker, unless all had their turn in this round.
func (t *brokerList) next(round int) (broker int32, ok bool) {
	n := len(t.brokers)
	if n == 0 {
		return 0, false
	}
	if t.round != round {
		t.round, t.taken, t.first = round, 0, (t.first+1)%n
	}
	if t.taken == n {
		return 0, false
	}
	t.taken++
	return t.brokers[(t.first+t.taken-1)%n], true
}

// shuffle draws random numbers in the same order as Java's Collections.shuffle.
func shuffle[T any](list []T, random RandomIndex) {
	for i := len(list) - 1; i > 0; i-- {
		j := random(i + 1)
		list[i], list[j] = list[j], list[i]
	}
}
