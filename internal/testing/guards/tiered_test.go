package guards

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/record"
	"kstorage/internal/tools/election"
)

// This file has remote storage, and what the operator does to keep it.

const tieredTopic = "orders"

func (w *world) enableRemoteStorage(l *leadership) {
	w.appendRecords(l, &record.Config{
		ResourceType: config.OfTopic, ResourceName: tieredTopic, Name: "remote.storage.enable", Value: new("true"),
	})
	topic, _ := l.node.log().last().image.TopicByName(tieredTopic)
	w.tieredID = topic.ID
}

func (s server) describeTiered(asked kmsg.DescribeConfigsRequestResource) []kmsg.DescribeConfigsResponseResourceConfig {
	if !slices.Contains(asked.ConfigNames, election.TieredKey) {
		return nil
	}
	value := strconv.FormatBool(s.n.image().IsTiered(asked.ResourceName))
	return []kmsg.DescribeConfigsResponseResourceConfig{{Name: election.TieredKey, Value: &value}}
}

// uploadRecords copies all records of a leader but the newest, which stands for its active segment.
func (w *world) uploadRecords(p partition, leader *replica) {
	if p.topic.ID == w.tieredID && leader.last.end() > 1 {
		w.uploads[p.name] = leader.last.previous
	}
}

// checkEmptyReplica judges a broker that creates a replica. It will lead that replica if there is no other.
func (w *world) checkEmptyReplica(p partition, n *node) {
	if p.Replicas.Len() == 1 {
		w.deleteUploads(p, n)
	}
}

// checkEmptyLeader judges a new leader.
func (w *world) checkEmptyLeader(p partition, leader *replica) {
	if leader.last == nil {
		w.deleteUploads(p, w.node(p.Leader))
	}
}

// deleteUploads is what a leader with an empty log does.
func (w *world) deleteUploads(p partition, n *node) {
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
	printedEmptyLeader    = regexp.MustCompile(`An empty leader would delete all remote segments of .*\. To keep them`)
	printedUnreadTiered   = regexp.MustCompile(`Only empty logs are left of .* deletes all its remote segments`)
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

// rebuildLost takes the step of elect for the partitions that have lost all replicas.
func (r *planRun) rebuildLost(text string) {
	named := r.partitionsIn(printedEmptyLeader.FindString(text))
	if len(named) == 0 {
		return
	}
	r.count("plan: a tiered partition is named")
	if r.rebuildAll(named) {
		r.changed = true
	}
}

// giveUpUnreadTiered is an operator who elects although the step could not rule out remote segments.
func (r *planRun) giveUpUnreadTiered(text string) {
	for _, p := range r.partitionsIn(printedUnreadTiered.FindString(text)) {
		r.count("plan: a partition may be tiered")
		r.lossAccepted[p.name] = true
	}
}

// rebuildAll follows the page for these partitions, or gives up all of them.
func (w *world) rebuildAll(named []partition) (rebuilt bool) {
	rebuilt = oneIn(w.random, 2)
	for _, p := range named {
		rebuilt = rebuilt && w.uploads[p.name] != nil
	}
	for _, p := range named {
		if rebuilt {
			w.rebuildOnEachBroker(p)
		} else {
			w.lossAccepted[p.name] = true
		}
	}
	return rebuilt
}

func (w *world) rebuildOnEachBroker(p partition) {
	for _, id := range p.Replicas.IDs() {
		w.stopNode(w.node(id), true)
		w.rebuild(p, w.node(id))
	}
}

func (w *world) rebuild(p partition, n *node) {
	for _, v := range n.volumes { // the page first moves out what is left of the partition
		delete(v.replicas, p.name)
		v.emptied = slices.DeleteFunc(v.emptied, func(name string) bool { return name == p.name })
		v.written = false
	}
	n.wasWorking = false
	n.volumes[n.logDirs[0]].replicas[p.name] = &replica{topicID: p.topic.ID, last: w.uploads[p.name], ledEpoch: noEpoch}
}
