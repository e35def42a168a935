package guards

import (
	"fmt"
	"iter"
	"slices"
	"strconv"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/metadata"
	"kstorage/internal/record"
)

const minISRKey = "min.insync.replicas"

// handle lets the active controller decide a request.
func (w *world) handle(l *leadership, q kmsg.Request) kmsg.Response {
	draft, response := l.controller.Handle(w.now(), l.node.log().end(), q)
	w.appendDraft(l, draft)
	return response
}

func (w *world) appendRecords(l *leadership, records ...record.Record) {
	w.appendDraft(l, l.controller.Draft(l.node.log().end(), records))
}

// serveNodes is what the active controller does in one tick.
func (w *world) serveNodes(l *leadership) {
	for l.controller.Deadline() <= w.now() { // at its exact time, because a late controller extends the sessions
		w.appendDraft(l, l.controller.Tick(l.controller.Deadline(), l.node.log().end()))
	}
	for _, n := range w.nodesWhere(func(n *node) bool { return n.leader == l && !n.extra }) {
		if n.controller {
			w.registerController(l, n)
			w.autoJoin(l, n)
		}
		if n.broker {
			w.runBroker(l, n)
		}
	}
}

// supported returns the feature ranges of a Kafka node.
func (s shape) supported() []features.Range {
	return []features.Range{
		{Name: features.MetadataVersionName, Min: int16(features.Minimum), Max: int16(s.metadataVersion())},
		{Name: features.KRaftVersionName, Max: 1},
		{Name: metadata.EligibleReplicasFeature, Max: 1},
	}
}

func (w *world) registerController(l *leadership, n *node) {
	if r := l.controller.Image().Controller(n.id); r != nil && r.IncarnationID == n.incarnation {
		return
	}
	q := kmsg.NewPtrControllerRegistrationRequest()
	q.ControllerID = n.id
	q.IncarnationID = n.incarnation
	q.Listeners = []kmsg.ControllerRegistrationRequestListener{{Name: "CONTROLLER", Host: n.host, Port: controllerPort}}
	for _, r := range w.supported() {
		q.Features = append(q.Features,
			kmsg.ControllerRegistrationRequestFeature{Name: r.Name, MinSupportedVersion: r.Min, MaxSupportedVersion: r.Max})
	}
	w.handle(l, q)
}

func (w *world) runBroker(l *leadership, n *node) {
	if n.brokerEpoch == noBrokerEpoch {
		w.registerBroker(l, n)
		return
	}
	if !n.serves && !n.isCurrent() { // it has not caught up
		return
	}
	w.createReplicas(l, n)
	response := w.handle(l, w.heartbeat(n)).(*kmsg.BrokerHeartbeatResponse)
	if response.ErrorCode != 0 { // a recovery has lost its registration
		n.brokerEpoch = noBrokerEpoch
		return
	}
	n.serves = n.serves || !response.IsFenced
}

func (w *world) registerBroker(l *leadership, n *node) {
	q := kmsg.NewPtrBrokerRegistrationRequest()
	q.Version = 4
	q.BrokerID = n.id
	q.ClusterID = n.clusterID()
	q.IncarnationID = n.incarnation
	q.Listeners = []kmsg.BrokerRegistrationRequestListener{{Name: "PLAINTEXT", Host: n.host, Port: brokerPort}}
	for _, r := range w.supported() {
		q.Features = append(q.Features,
			kmsg.BrokerRegistrationRequestFeature{Name: r.Name, MinSupportedVersion: r.Min, MaxSupportedVersion: r.Max})
	}
	q.PreviousBrokerEpoch = n.volumes[n.logDirs[0]].cleanEpoch
	for _, dir := range n.logDirs {
		q.LogDirs = append(q.LogDirs, n.volumes[dir].directoryID)
		q.PreviousBrokerEpoch = min(q.PreviousBrokerEpoch, n.volumes[dir].cleanEpoch)
	}
	if response := w.handle(l, q).(*kmsg.BrokerRegistrationResponse); response.ErrorCode == 0 {
		n.brokerEpoch = response.BrokerEpoch
	}
}

func (w *world) heartbeat(n *node) *kmsg.BrokerHeartbeatRequest {
	q := kmsg.NewPtrBrokerHeartbeatRequest()
	q.Version = 1
	q.BrokerID = n.id
	q.BrokerEpoch = n.brokerEpoch
	q.CurrentMetadataOffset = int64(n.log().end()) - 1
	return q
}

// shutDown is the controlled shutdown of a broker. It ends after two heartbeats, with or without permission.
func (w *world) shutDown(l *leadership, n *node) {
	for range 2 {
		if l.ended {
			return
		}
		q := w.heartbeat(n)
		q.WantShutdown = true
		w.handle(l, q)
		w.fetch()
		for _, other := range w.nodesWhere(func(o *node) bool { return o != n && o.serves && o.leader == l }) {
			w.handle(l, w.heartbeat(other))
		}
	}
}

// partition is a partition in an image.
type partition struct {
	metadata.Partition
	topic metadata.Topic
	name  string
}

func partitionsOf(image *metadata.Image) iter.Seq[partition] {
	return func(yield func(partition) bool) {
		for topic := range image.AllTopics() {
			for p := range image.Partitions(topic.ID) {
				if !yield(partition{*p, topic, topic.Name + "-" + strconv.Itoa(int(p.ID))}) {
					return
				}
			}
		}
	}
}

// createReplicas creates the replicas that a broker lacks, empty, and reports their directories (KIP-858).
func (w *world) createReplicas(l *leadership, n *node) {
	for p := range partitionsOf(n.image()) {
		if !p.Replicas.Contains(n.id) {
			continue
		}
		v := n.replica(p.name)
		if v == nil {
			v = n.volumes[pick(w.random, n.logDirs...)]
			v.records[p.name] = 0
		}
		if p.Directory(n.id) == v.directoryID {
			continue
		}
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
}

// createTopics creates two topics, whose three partitions begin at different brokers.
func (w *world) createTopics(l *leadership) {
	brokers := w.nodesWhere(func(n *node) bool { return n.broker })
	first := 0
	for i, name := range []string{"orders", "events"} {
		id := w.newID()
		records := []record.Record{&record.Topic{Name: name, TopicID: id}}
		for number := range int32(2 - i) {
			p := record.NewPartition(1)
			p.PartitionID = number
			p.TopicID = id
			for j := range w.replicas {
				p.Replicas = append(p.Replicas, brokers[(first+j)%len(brokers)].id)
				p.Directories = append(p.Directories, uuid.Nil)
			}
			p.ISR = p.Replicas
			p.Leader = p.Replicas[0]
			p.LeaderEpoch = 0
			p.PartitionEpoch = 0
			records = append(records, p)
			first++
		}
		w.appendRecords(l, records...)
	}
	minimum := func(kind int8, resource string) {
		value := fmt.Sprint(w.minISR)
		w.appendRecords(l, &record.Config{ResourceType: kind, ResourceName: resource, Name: minISRKey, Value: &value})
	}
	switch w.minISRFrom {
	case forTopic:
		minimum(config.OfTopic, "orders")
	case forCluster:
		minimum(config.OfServer, "")
	case forBrokers:
		for _, n := range brokers {
			minimum(config.OfServer, fmt.Sprint(n.id))
		}
	}
}

// changeMetadata commits a record, so that the nodes which do not get it fall behind.
func (w *world) changeMetadata() {
	for _, l := range w.leaderships() {
		value := fmt.Sprint(1_000_000 + w.now())
		change := &record.Config{ResourceType: config.OfTopic, ResourceName: "events", Name: "retention.ms", Value: &value}
		w.appendRecords(l, change)
	}
	w.fetch()
}

func (s shape) minISRInFiles() int {
	if s.minISRFrom == inFiles {
		return s.minISR
	}
	return 1
}

// minimum returns the min.insync.replicas that the leader of a partition applies.
func (w *world) minimum(image *metadata.Image, p partition) int {
	for _, place := range []struct {
		kind     int8
		resource string
	}{{config.OfTopic, p.topic.Name}, {config.OfServer, fmt.Sprint(p.Leader)}, {config.OfServer, ""}} {
		if text, ok := image.Config(place.kind, place.resource, minISRKey); ok {
			value, err := strconv.Atoi(text)
			must(err)
			return value
		}
	}
	return w.minISRInFiles()
}

// working returns the replicas that serve, and that know the partition's present leader. It returns none if the leader
// is not among them.
func (w *world) working(p partition) (replicas []*node) {
	for _, id := range p.Replicas.IDs() {
		n := w.node(id)
		if !n.serves || n.replica(p.name) == nil {
			continue
		}
		if known, ok := n.image().Partition(p.topic.ID, p.ID); ok && known.LeaderEpoch == p.LeaderEpoch {
			replicas = append(replicas, n)
		}
	}
	if !slices.ContainsFunc(replicas, func(n *node) bool { return n.id == p.Leader }) {
		return nil
	}
	return replicas
}

// inSync counts the working replicas in the ISR.
func (w *world) inSync(p partition) (count int) {
	for _, n := range w.working(p) {
		if p.ISR.Contains(n.id) {
			count++
		}
	}
	return count
}

// runPartitions lets the followers copy their leaders, and a producer write one record to each partition with acks=all.
func (w *world) runPartitions(l *leadership) {
	if l.committed == nil {
		return
	}
	image := l.committed.last().image
	for p := range partitionsOf(image) {
		working := w.working(p)
		if working == nil {
			continue
		}
		records := w.checkPartitionLeader(p)
		if w.followersLag {
			if p.Recovering || p.ISR.Len() > 1 {
				w.alterPartition(l, p, []int32{p.Leader})
			}
			continue
		}
		if w.inSync(p) == p.ISR.Len() && p.ISR.Len() >= w.minimum(image, p) {
			records++
			w.acknowledged[p.name] = records
		}
		isr := p.ISR.IDs()
		for _, n := range working {
			n.replica(p.name).records[p.name] = records
			if !p.ISR.Contains(n.id) && !p.Recovering && !image.Broker(n.id).Fenced {
				isr = append(isr, n.id)
			}
		}
		if p.Recovering || len(isr) > p.ISR.Len() {
			w.alterPartition(l, p, isr)
		}
	}
}

// checkPartitionLeader checks that no disk has more of the acknowledged records than the leader, and returns the
// leader's number. The others will truncate their logs to it.
func (w *world) checkPartitionLeader(p partition) int {
	records := w.node(p.Leader).replica(p.name).records[p.name]
	if records == w.acknowledged[p.name] {
		return records
	}
	for _, n := range w.nodes {
		for _, v := range n.survivingVolumes() {
			if v.records[p.name] <= records {
				continue
			}
			w.recordsLost(p, n, v.records[p.name]-records)
			v.records[p.name] = records
			v.written = false
		}
	}
	w.acknowledged[p.name] = records
	return records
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

// electUncleanly is kafka-leader-election.sh for all partitions without a leader. It reports whether one has got one.
func (w *world) electUncleanly() (elected bool) {
	for _, l := range w.leaderships() {
		before := l.node.log().end()
		for p := range partitionsOf(l.node.log().last().image) {
			if p.Leader != metadata.NoLeader {
				continue
			}
			q := kmsg.NewPtrElectLeadersRequest()
			q.Version = 2
			q.ElectionType = 1
			q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: p.topic.Name, Partitions: []int32{p.ID}}}
			w.handle(l, q)
		}
		elected = elected || l.node.log().end() > before
	}
	return elected
}
