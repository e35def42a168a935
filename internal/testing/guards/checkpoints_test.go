package guards

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file has the traces that a replica leaves in its log directory, and the accidents that make them misleading.

// offsetCheckpoint is a file in which a broker lists the replicas of a directory, without the ids of their topics.
type offsetCheckpoint struct {
	replicas map[string]*replica
	written  time.Time // zero: the broker has only created the file
}

// checkpointPeriod is replica.high.watermark.checkpoint.interval.ms.
const checkpointPeriod = 5 * time.Second

// checkpointAt rewrites replication-offset-checkpoint. Kafka leaves the file of a directory without replicas alone.
func (v *volume) checkpointAt(t time.Time) {
	if len(v.replicas) > 0 {
		v.highWatermarks = offsetCheckpoint{maps.Clone(v.replicas), t}
	}
}

// checkpointAtStop leaves the file as the last periodic write has it. Only a deletion makes the time of that matter.
func (v *volume) checkpointAtStop(clean bool) {
	if clean || time.Since(v.highWatermarks.written) > checkpointPeriod || len(v.deleted) == 0 {
		v.checkpointAt(time.Now())
	}
}

// failToStart is a broker that gives up before it loads its logs, for lack of a controller or of a key store.
func (w *world) failToStart(n *node) {
	if !n.broker || n.power != stopped || !n.isFormatted() {
		return
	}
	w.pass(tickTime)
	for _, dir := range n.logDirs {
		v := n.volumes[dir]
		v.recoveryPoints = offsetCheckpoint{written: time.Now()}
		v.cleared = false
		v.locked = false
		v.written = false
	}
}

// deleteReplica renames the directory of a replica. The files stay for a minute.
func (v *volume) deleteReplica(name string) {
	v.deleted = append(v.deleted, fmt.Sprintf("%s.%032x-delete", name, len(v.deleted)))
	delete(v.replicas, name)
}

func (c offsetCheckpoint) write(dir, name string) {
	var text []byte
	if !c.written.IsZero() {
		text = fmt.Appendf(nil, "0\n%d\n", len(c.replicas))
	}
	for name, r := range c.replicas {
		text = fmt.Appendf(text, "%s %d\n", strings.Replace(name, "-", " ", 1), r.last.end())
	}
	writeFile(dir, name, text)
	must(os.Chtimes(filepath.Join(dir, name), c.written, c.written))
}

// progress is how far a broker gets with a change of its replicas before it crashes.
type progress int

const (
	onlyFetched  progress = iota // its metadata log has the change
	renamed                      // it has renamed the old directories
	checkpointed                 // it has also rewritten recovery-point-offset-checkpoint
	recreated                    // it has created the new directories
	progressSteps
)

// replaceReplicas takes replicas away and gives them back, faster than the brokers can follow. With crash, the power
// then fails.
func (w *world) replaceReplicas(take, giveBack kmsg.Request, crash bool) {
	if !w.commits() {
		return
	}
	l := w.leaderships()[0]
	brokers := w.nodesWhere(func(n *node) bool { return n.serves && n.isCurrent() })
	reached := map[*node]progress{}
	w.handle(l, take)
	w.fetch()
	for _, n := range brokers {
		reached[n] = recreated
		if crash {
			reached[n] = progress(w.random.IntN(int(progressSteps)))
		}
		for _, dir := range n.logDirs {
			n.volumes[dir].checkpointAt(time.Now().Add(-time.Second))
		}
		if reached[n] >= renamed {
			w.deleteReplicas(n, reached[n] >= checkpointed)
		}
	}
	w.handle(l, giveBack)
	w.fetch()
	for _, n := range brokers {
		if reached[n] == recreated {
			w.updateReplicas(l, n)
		}
	}
	if crash {
		w.cutPower()
	}
}

// recreateTopic deletes the topic of a partition, and creates it again on the same brokers.
func (w *world) recreateTopic(of partition, crash bool) {
	deletion := kmsg.NewPtrDeleteTopicsRequest()
	deletion.Version = 6
	deletion.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: of.topic.ID}}
	topic := kmsg.CreateTopicsRequestTopic{Topic: of.topic.Name, NumPartitions: -1, ReplicationFactor: -1}
	for p := range w.committedPartitions() {
		if p.topic.ID != of.topic.ID {
			continue
		}
		serves := func(id int32) bool { return !w.committed.last().image.Broker(id).Fenced }
		if !slices.ContainsFunc(p.Replicas.IDs(), serves) { // the controller would refuse the new topic
			return
		}
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p.ID, Replicas: p.Replicas.IDs()})
	}
	creation := kmsg.NewPtrCreateTopicsRequest()
	creation.Version = 7
	creation.Topics = []kmsg.CreateTopicsRequestTopic{topic}
	w.replaceReplicas(deletion, creation, crash)
}

// reassignAndBack takes a replica away from a broker, and gives it back.
//
// If that takes the ISR below its minimum, Kafka's controller keeps the deleted replica in the ELR, and may elect the
// empty one that follows. That loss needs no restart of the broker, so no guard has a part in it.
func (w *world) reassignAndBack(p partition, n *node, crash bool) {
	staysEligible := w.elr && p.Replicas.Len() <= w.minISR
	if p.Replicas.Len() < 2 || w.inSync(p) < p.Replicas.Len() || staysEligible {
		return
	}
	with := func(replicas []int32) kmsg.Request {
		return reassignment(p, replicas)
	}
	w.replaceReplicas(with(p.Replicas.Without(n.id).IDs()), with(p.Replicas.IDs()), crash)
}

// removeReplica is an operator who deletes the directory of a partition. The checkpoint still lists that replica.
func (w *world) removeReplica(p partition, n *node) {
	if v := n.volumeOf(p); v != nil && v.highWatermarks.replicas[p.name] == v.replica(p) {
		delete(v.replicas, p.name)
		n.wasWorking = false
		v.written = false
	}
}

// eraseReplica is a job that deletes a partition of a running broker. Kafka exits when it notices that, and first
// writes the high watermarks without the partition.
func (w *world) eraseReplica(p partition, n *node) {
	v := n.volumeOf(p)
	if v == nil || !n.serves {
		return
	}
	v.recoveryPoints = offsetCheckpoint{maps.Clone(v.replicas), time.Now()}
	v.deleted = nil // they stay for only a minute
	w.pass(tickTime)
	w.stopNode(n, false)
	w.removeReplica(p, n)
	v.checkpointAt(time.Now())
}

// partitionOn picks one of the partitions that a node has a replica of.
func (w *world) partitionOn(n *node, index int) (p partition, found bool) {
	own := slices.DeleteFunc(slices.Collect(w.committedPartitions()), func(p partition) bool {
		return !p.Replicas.Contains(n.id)
	})
	if len(own) == 0 {
		return partition{}, false
	}
	return own[index%len(own)], true
}
