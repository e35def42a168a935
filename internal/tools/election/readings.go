package election

import (
	"hash/fnv"
	"maps"
	"slices"

	"github.com/google/uuid"
)

// A step that stops a broker for one partition also hides its logs of the others. Kafka may elect that broker as soon
// as it starts again, so the step's command carries what was read of these logs, and a later run compares them.

// reading is the end of a replica's log, as elect has read it before the broker stopped. The printed command carries it
// to the next run, which cannot ask that broker.
type reading struct {
	endOffset int64
	lastEpoch int32 // NoEpoch only if the log had no records
}

// readingKey names a replica during one outage. Only a leader changes a log, and each leader raises the leader epoch.
// So a reading that is outdated matches no replica.
type readingKey struct {
	broker      int32
	topic       uint64 // a hash of its id, because a topic that is created again has the same name and epochs
	partition   int32
	leaderEpoch int32
}

type readings map[readingKey]reading

func (p *Partition) readingKey(broker int32) readingKey {
	hash := fnv.New64a()
	hash.Write(p.TopicID[:])
	return readingKey{broker: broker, topic: hash.Sum64(), partition: p.ID, leaderEpoch: p.LeaderEpoch}
}

// of returns the reading of a replica that is down. A broker that has started again must show its own log.
func (all readings) of(p *Partition, r Replica) (read reading, exists bool) {
	if len(all) == 0 || r.Running || r.Failed || r.isStarting() {
		return reading{}, false
	}
	read, exists = all[p.readingKey(r.Broker)]
	return read, exists
}

// current returns the readings that a plan can still use.
func (all readings) current(plan Plan) readings {
	kept := readings{}
	for _, d := range plan {
		for _, r := range d.seen.Replicas {
			if read, exists := all.of(&d.seen, r); exists {
				kept[d.seen.readingKey(r.Broker)] = read
			}
		}
	}
	return kept
}

// withReadings returns a copy that also carries the logs of these running brokers, unless it declares them lost.
func (l Lost) withReadings(plan Plan, stopped []int32) Lost {
	more := readings{}
	maps.Copy(more, l.readings)
	for _, d := range plan {
		for _, r := range d.seen.Replicas {
			log, isRead := r.Log.Get()
			isComparable := isRead && !r.lacksEpoch() && !r.InOfflineDirectory && d.seen.TopicID != uuid.Nil
			if isComparable && slices.Contains(stopped, r.Broker) && !l.has(r.Broker, d.Topic, d.Partition) {
				more[d.seen.readingKey(r.Broker)] = reading{endOffset: log.EndOffset, lastEpoch: log.LastEpoch}
			}
		}
	}
	l.readings = more
	return l
}

// surpasses reports whether the best running log has each record of a reading, and more. Of two logs that end in the
// same epoch, the longer one continues the other. A longer log of another epoch may have diverged.
func (d Decision) surpasses(read reading) bool {
	running := d.seen.running()
	return slices.ContainsFunc(running, func(r Replica) bool {
		log, isRead := r.Log.Get()
		continues := read.lastEpoch == NoEpoch || read.lastEpoch == log.LastEpoch
		return isRead && continues && log.EndOffset > read.endOffset && d.includes(bestOf(running), r)
	})
}
