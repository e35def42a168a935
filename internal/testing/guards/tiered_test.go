package guards

import (
	"regexp"
	"slices"
	"strings"

	"kstorage/internal/config"
	"kstorage/internal/kraft/record"
)

// This file has remote storage. Only partitions without another replica use it here, because the loss of any other
// replica already makes a broker wait.

const tieredTopic = "orders"

func (w *world) enableRemoteStorage(l *leadership) {
	w.appendRecords(l, &record.Config{
		ResourceType: config.OfTopic, ResourceName: tieredTopic, Name: "remote.storage.enable", Value: new("true"),
	})
	topic, _ := l.node.log().last().image.TopicByName(tieredTopic)
	w.tieredID = topic.ID
}

// uploadRecords copies all records of a leader but the newest, which stands for its active segment.
func (w *world) uploadRecords(p partition, leader *replica) {
	if p.topic.ID == w.tieredID && leader.last.end() > 1 {
		w.uploads[p.name] = leader.last.previous
	}
}

// checkEmptyReplica judges a broker that creates a replica. As its leader, it deletes all remote segments.
func (w *world) checkEmptyReplica(p partition, n *node) {
	if p.topic.ID != w.tieredID || w.uploads[p.name] == nil {
		return
	}
	if !w.lossAccepted[p.name] {
		w.fail("%v starts %s empty, and deletes its remote segments", n, p.name)
	}
	delete(w.uploads, p.name)
}

var (
	printedRemoteSegments = regexp.MustCompile(`Kafka would delete all remote segments of .*\. To keep them`)
	printedRebuildStep    = regexp.MustCompile(`^These tiered partitions have no replica left`)
)

// rebuildOrGiveUp takes one of the ways out for tiered partitions whose disk does not return.
func (w *world) rebuildOrGiveUp(r refusal) bool {
	return w.rebuildNamed(r) || (strings.Contains(r.text, "--accept-lost-replicas") && r.node.acceptLoss())
}

// rebuildNamed reports false if the operator gives up the remote segments instead, or if the refusal names none.
func (w *world) rebuildNamed(r refusal) bool {
	named := w.partitionsIn(printedRemoteSegments.FindString(r.text))
	return len(named) > 0 && w.rebuildAll(named)
}

// rebuildAll follows the page for these partitions, or gives up all of them.
func (w *world) rebuildAll(named []partition) (rebuilt bool) {
	rebuilt = oneIn(w.random, 2)
	for _, p := range named {
		rebuilt = rebuilt && w.uploads[p.name] != nil
	}
	for _, p := range named {
		if rebuilt {
			w.rebuild(p, w.node(p.Replicas.At(0)))
		} else {
			w.lossAccepted[p.name] = true
		}
	}
	return rebuilt
}

func (w *world) rebuild(p partition, n *node) {
	for _, v := range n.volumes { // the page first moves out what is left of the partition
		v.emptied = slices.DeleteFunc(v.emptied, func(name string) bool { return name == p.name })
		v.written = false
	}
	n.wasWorking = false
	n.volumes[n.logDirs[0]].replicas[p.name] = &replica{topicID: p.topic.ID, last: w.uploads[p.name], ledEpoch: noEpoch}
}
