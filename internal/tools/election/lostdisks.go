package election

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"kstorage/internal/base/problem"
)

// Lost is the replicas that the operator declares lost, with --lost-disks. Its text is a list with commas.
// An entry is a broker, or some partitions of one topic on a broker:
//
//	2,3:orders:0:4
//
// The second form is for a broker that has lost one of several disks. Its other disks may have the best log of other
// partitions. The steps add a third form, with the readings of a broker that they stop. It gives up a replica only
// while a running log surpasses it. The zero value declares nothing.
type Lost struct {
	brokers  []int32
	replicas map[lostReplica]bool
	readings readings
}

type lostReplica struct {
	broker    int32
	topic     string
	partition int32
}

// ParseLost reads the text of a Lost.
func ParseLost(list string) (Lost, error) {
	lost := Lost{readings: readings{}}
	for entry := range strings.SplitSeq(list, ",") {
		if err := lost.addEntry(strings.TrimSpace(entry)); err != nil {
			return Lost{}, err
		}
	}
	return lost, nil
}

func (l *Lost) addEntry(entry string) error {
	if entry == "" {
		return nil
	}
	if text, found := strings.CutPrefix(entry, readingsPrefix); found {
		return l.readings.parse(text)
	}
	invalid := fmt.Errorf("%q is neither a node id nor ID:TOPIC:PARTITION", entry)
	fields := strings.Split(entry, ":")
	broker, err := strconv.ParseUint(fields[0], 10, 31)
	if err != nil {
		return invalid
	}
	if len(fields) == 1 {
		l.AddBrokers(int32(broker))
		return nil
	}
	if len(fields) == 2 || fields[1] == "" {
		return invalid
	}
	for _, field := range fields[2:] {
		partition, err := strconv.ParseUint(field, 10, 31)
		if err != nil {
			return invalid
		}
		l.AddReplica(int32(broker), fields[1], int32(partition))
	}
	return nil
}

// AddBrokers declares all replicas of these brokers lost.
func (l *Lost) AddBrokers(ids ...int32) {
	l.brokers = sorted(slices.Concat(l.brokers, ids))
}

// AddReplica declares one replica lost.
func (l *Lost) AddReplica(broker int32, topic string, partition int32) {
	if l.replicas == nil {
		l.replicas = map[lostReplica]bool{}
	}
	l.replicas[lostReplica{broker, topic, partition}] = true
}

func (l Lost) has(broker int32, topic string, partition int32) bool {
	return slices.Contains(l.brokers, broker) || l.replicas[lostReplica{broker, topic, partition}]
}

// narrowed returns a copy for the time when some running brokers may be down. Such a broker may have records again, so
// only those of its replicas stay lost in which the plan has found none.
func (l Lost) narrowed(plan Plan, running []int32) Lost {
	return l.withoutBrokers(running).with(plan, func(d Decision) []int32 {
		withoutRecords := brokersOf(slices.DeleteFunc(slices.Clone(d.seen.Replicas), Replica.hasRecords))
		return common(common(d.declared, running), withoutRecords)
	})
}

// withoutBrokers returns a copy that declares no replica of these brokers.
func (l Lost) withoutBrokers(ids []int32) Lost {
	rest := Lost{brokers: without(l.brokers, ids), replicas: maps.Clone(l.replicas), readings: maps.Clone(l.readings)}
	maps.DeleteFunc(rest.replicas, func(r lostReplica, _ bool) bool { return slices.Contains(ids, r.broker) })
	maps.DeleteFunc(rest.readings, func(k readingKey, _ reading) bool { return slices.Contains(ids, k.broker) })
	return rest
}

// with returns a copy that also declares some replicas of each partition of a plan.
func (l Lost) with(plan Plan, brokers func(Decision) []int32) Lost {
	more := Lost{brokers: l.brokers, replicas: maps.Clone(l.replicas), readings: l.readings}
	for _, d := range plan {
		for _, broker := range brokers(d) {
			more.AddReplica(broker, d.Topic, d.Partition)
		}
	}
	return more
}

// namesPartitionsOf reports whether only some replicas of a broker are declared lost.
func (l Lost) namesPartitionsOf(broker int32) bool {
	for r := range l.replicas {
		if r.broker == broker {
			return !slices.Contains(l.brokers, broker)
		}
	}
	return false
}

func (l Lost) String() string { return strings.Join(l.lists(), ",") }

// Linux refuses to start a program with an argument of 128 KiB. Under sh -c or ssh, a whole command is one argument.
const (
	listBytes = 100_000 // the length at which a list of declarations ends
	textBytes = 125_000 // the readings do not make the whole text longer than this
)

// lists returns the text in parts, each for one --lost-disks.
func (l Lost) lists() []string {
	lists := l.declarations()
	entry, _ := l.readingsEntry()
	switch {
	case entry == "":
	case lists == nil:
		lists = []string{entry}
	default:
		lists[len(lists)-1] += "," + entry
	}
	return lists
}

// readingsEntry returns the readings that fit. An omitted one only makes a later plan wait for that replica.
func (l Lost) readingsEntry() (entry string, omitted int) {
	if len(l.readings) == 0 {
		return "", 0
	}
	return l.readings.text(textBytes - len(strings.Join(l.declarations(), ",")))
}

// declarations returns the lists without the readings.
func (l Lost) declarations() (lists []string) {
	list := []byte(problem.IDs(l.brokers))
	var previous lostReplica
	for _, r := range slices.SortedFunc(maps.Keys(l.replicas), compareLostReplicas) {
		if len(list) >= listBytes {
			lists = append(lists, string(list))
			list = nil
		}
		switch {
		case len(list) == 0:
			list = fmt.Appendf(list, "%d:%s", r.broker, r.topic)
		case r.broker != previous.broker, r.topic != previous.topic:
			list = fmt.Appendf(list, ",%d:%s", r.broker, r.topic)
		}
		list = fmt.Appendf(list, ":%d", r.partition)
		previous = r
	}
	if len(list) > 0 {
		lists = append(lists, string(list))
	}
	return lists
}

func compareLostReplicas(a, b lostReplica) int {
	return cmp.Or(cmp.Compare(a.broker, b.broker), cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
}
