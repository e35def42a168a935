package guards

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

const minISRKey = "min.insync.replicas"

// partition is a partition in an image.
type partition struct {
	metadata.Partition
	topic metadata.Topic
	name  string
}

// partitionsOf returns the partitions of an image that no longer changes. Each tick needs them several times.
func (w *world) partitionsOf(image *metadata.Image) iter.Seq[partition] {
	all, known := w.partitions[image]
	if known {
		return slices.Values(all)
	}
	for topic := range image.AllTopics() {
		for p := range image.Partitions(topic.ID) {
			all = append(all, partition{*p, topic, topic.Name + "-" + strconv.Itoa(int(p.ID))})
		}
	}
	w.partitions[image] = all
	return slices.Values(all)
}

// committedPartitions returns the partitions as the acknowledged metadata has them.
func (w *world) committedPartitions() iter.Seq[partition] {
	if w.committed == nil {
		return slices.Values([]partition{})
	}
	return w.partitionsOf(w.committed.last().image)
}

// createTopics creates two topics, whose three partitions begin at different brokers.
func (w *world) createTopics(l *leadership) {
	brokers := w.nodesWhere(func(n *node) bool { return n.broker })
	assignment := func(first int) (ids []int32) {
		for i := range w.replicas {
			ids = append(ids, brokers[(first+i)%len(brokers)].id)
		}
		return ids
	}
	ofOrders := func(number int) []int32 { return assignment(number)[:w.replicas-w.fewerReplicas[number]] }
	w.createTopic(l, "orders", ofOrders(0), ofOrders(1))
	w.createTopic(l, "events", assignment(2))
	if w.tiered {
		w.enableRemoteStorage(l)
	}
	minimum := func(kind int8, resource string, count int) {
		value := fmt.Sprint(count)
		w.appendRecords(l, &record.Config{ResourceType: kind, ResourceName: resource, Name: minISRKey, Value: &value})
	}
	switch w.minISRFrom {
	case forTopic:
		minimum(config.OfTopic, "orders", w.minISR)
	case forCluster:
		minimum(config.OfServer, "", w.minISR)
	case forBrokers:
		for _, n := range brokers {
			minimum(config.OfServer, fmt.Sprint(n.id), w.minISROf(n.id))
		}
	}
}

func (w *world) createTopic(l *leadership, name string, assignments ...[]int32) {
	id := w.newID()
	records := []record.Record{&record.Topic{Name: name, TopicID: id}}
	for number, replicas := range assignments {
		p := record.NewPartition(1)
		p.PartitionID = int32(number)
		p.TopicID = id
		p.Replicas = replicas
		p.Directories = make([]uuid.UUID, len(replicas))
		p.ISR = replicas
		p.Leader = replicas[0]
		p.LeaderEpoch = 0
		p.PartitionEpoch = 0
		records = append(records, p)
	}
	w.appendRecords(l, records...)
}

// updateReplicas deletes the replicas that a broker no longer has, creates those that it lacks, empty, and reports
// their directories (KIP-858).
func (w *world) updateReplicas(l *leadership, n *node) {
	if n.updatedTo == n.image() {
		return
	}
	n.updatedTo = n.image()
	w.deleteReplicas(n, true)
	for p := range w.partitionsOf(n.image()) {
		if !p.Replicas.Contains(n.id) {
			continue
		}
		v := n.volumeOf(p)
		if v == nil {
			w.checkEmptyReplica(p, n)
			v = n.volumes[pick(w.random, n.logDirs...)]
			v.replicas[p.name] = &replica{topicID: p.topic.ID, ledEpoch: noEpoch, refills: true}
		}
		if p.Directory(n.id) != v.directoryID {
			w.assignDirectory(l, n, p, v)
			n.updatedTo = nil // the request may get lost with its leader
		}
	}
}

// deleteReplicas deletes what a broker no longer has. Kafka then rewrites the recovery points, if it gets that far.
func (w *world) deleteReplicas(n *node, checkpoints bool) {
	assigned := map[string]uuid.UUID{}
	for p := range w.partitionsOf(n.image()) {
		if p.Replicas.Contains(n.id) {
			assigned[p.name] = p.topic.ID
		}
	}
	for _, dir := range n.logDirs {
		v := n.volumes[dir]
		for name, r := range v.replicas {
			if assigned[name] == r.topicID {
				continue
			}
			v.deleteReplica(name)
			if checkpoints {
				v.recoveryPoints = offsetCheckpoint{maps.Clone(v.replicas), time.Now()}
			}
		}
	}
}

func (w *world) assignDirectory(l *leadership, n *node, p partition, v *volume) {
	topic := kmsg.AssignReplicasToDirsRequestDirectoryTopic{
		TopicID:    p.topic.ID,
		Partitions: []kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition{{Partition: p.ID}},
	}
	w.handle(l, &kmsg.AssignReplicasToDirsRequest{
		BrokerID: n.id, BrokerEpoch: n.brokerEpoch,
		Directories: []kmsg.AssignReplicasToDirsRequestDirectory{
			{ID: v.directoryID, Topics: []kmsg.AssignReplicasToDirsRequestDirectoryTopic{topic}},
		},
	})
}

// minISROf returns the value that a node has in the place shape.minISRFrom, if that place is its own.
func (s shape) minISROf(id int32) int {
	if s.strictBroker != 0 && s.strictBroker != id {
		return 1
	}
	return s.minISR
}

func (s shape) minISRInFile(id int32) int {
	if s.minISRFrom == inFiles {
		return s.minISROf(id)
	}
	return 1
}

// minimum returns the min.insync.replicas that the leader of a partition applies.
func (w *world) minimum(image *metadata.Image, p partition) int {
	for _, place := range []struct {
		kind     int8
		resource string
	}{{config.OfTopic, p.topic.Name}, {config.OfServer, strconv.Itoa(int(p.Leader))}, {config.OfServer, ""}} {
		if text, ok := image.Config(place.kind, place.resource, minISRKey); ok {
			value, err := strconv.Atoi(text)
			must(err)
			return value
		}
	}
	return w.minISRInFile(p.Leader)
}

// works reports whether a node serves its replica of a partition, and knows the present leader.
func (n *node) works(p partition) bool {
	if !n.serves || n.replica(p) == nil {
		return false
	}
	known, ok := n.image().Partition(p.topic.ID, p.ID)
	return ok && known.LeaderEpoch == p.LeaderEpoch
}

// working returns the replicas that work. It returns none if the leader is not among them.
func (w *world) working(p partition) (replicas []*node) {
	if p.Leader == metadata.NoLeader || !w.node(p.Leader).works(p) {
		return nil
	}
	for i := range p.Replicas.Len() {
		if n := w.node(p.Replicas.At(i)); n.works(p) {
			replicas = append(replicas, n)
		}
	}
	return replicas
}

// inSync counts the working replicas in the ISR.
func (w *world) inSync(p partition) int { return countInISR(p, w.working(p)) }

func countInISR(p partition, nodes []*node) (count int) {
	for _, n := range nodes {
		if p.ISR.Contains(n.id) {
			count++
		}
	}
	return count
}

func (w *world) runPartitions(l *leadership) {
	if l.committed == nil {
		return
	}
	image := l.committed.last().image
	for p := range w.partitionsOf(image) {
		if working := w.working(p); working != nil {
			w.runPartition(l, image, p, working)
		}
	}
}

// runPartition lets a producer write one record with acks=all, and the followers copy their leader.
func (w *world) runPartition(l *leadership, image *metadata.Image, p partition, working []*node) {
	leader := w.node(p.Leader)
	own := leader.replica(p)
	if own.ledEpoch != p.LeaderEpoch {
		w.logf("%v leads %s with %d records, ISR %v, ELR %v", leader, p.name, own.last.end(), p.ISR.IDs(), p.ELR.IDs())
		w.checkPartitionLeader(p, own)
		w.checkEmptyLeader(p, own)
		own.ledEpoch = p.LeaderEpoch
	}
	if w.followersLag {
		working = []*node{leader}
	}
	if countInISR(p, working) == p.ISR.Len() && p.ISR.Len() >= w.minimum(image, p) {
		own.write(p.LeaderEpoch)
		own.last.promised = true
	}
	w.uploadRecords(p, own)
	var joining []int32
	for _, n := range working {
		r := n.replica(p)
		r.last = own.last
		r.refills = false
		r.cut = false
		if n != leader {
			r.ledEpoch = noEpoch
		}
		if !p.ISR.Contains(n.id) && !p.Recovering && !image.Broker(n.id).Fenced {
			joining = append(joining, n.id)
		}
	}
	switch {
	case w.followersLag && p.ISR.Len() > 1:
		w.alterPartition(l, p, []int32{p.Leader})
	case p.Recovering || joining != nil:
		w.alterPartition(l, p, append(p.ISR.IDs(), joining...))
	}
}

// checkPartitionLeader checks that a new leader has each acknowledged record that is left on any disk. The other
// replicas will truncate their logs to the leader's.
func (w *world) checkPartitionLeader(p partition, leader *replica) {
	for _, n := range w.nodes {
		for _, v := range n.survivingVolumes() {
			for _, kept := range v.copiesOf(p) {
				lacking := kept.last.promisesBeyond(leader.last)
				if lacking != nil {
					w.recordsLost(p, n, lacking)
				}
				for _, m := range lacking {
					m.promised = false
				}
			}
		}
	}
	delete(w.elected, p.name)
}

// writeInFlight gives a leader that is about to crash some records that no follower gets. They may outnumber all that
// the next leader writes, so the longest log need not be the best.
func (w *world) writeInFlight(n *node) {
	for p := range w.partitionsOf(n.image()) {
		if r := n.replica(p); r != nil && p.Leader == n.id && r.ledEpoch == p.LeaderEpoch {
			for range pick(w.random, 0, 1, 100) {
				r.write(p.LeaderEpoch)
			}
		}
	}
}

func (w *world) alterPartition(l *leadership, p partition, isr []int32) {
	change := kmsg.AlterPartitionRequestTopicPartition{
		Partition: p.ID, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.Epoch, NewISR: isr,
	}
	w.handle(l, &kmsg.AlterPartitionRequest{
		BrokerID: p.Leader, BrokerEpoch: w.node(p.Leader).brokerEpoch,
		Topics: []kmsg.AlterPartitionRequestTopic{
			{TopicID: p.topic.ID, Partitions: []kmsg.AlterPartitionRequestTopicPartition{change}},
		},
	})
}
