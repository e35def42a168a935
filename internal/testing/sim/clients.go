package sim

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/metadata"
)

// maxTopics keeps images small.
const maxTopics = 4

// admin sends a request to an active controller. During a partition there may be several.
func (w *world) admin(build func(*metadata.Image) kmsg.Request) {
	var active []*process
	for _, m := range w.machines {
		if p := m.process; p != nil && p.metadata.Stats().Active && p.metadata.view.Image.MetadataVersion() != 0 {
			active = append(active, p)
		}
	}
	if len(active) == 0 {
		return
	}
	p := pick(w, active)
	q := build(p.metadata.view.Image)
	q.SetVersion(q.MaxVersion())
	p.run(func() { p.serve(&call{controllerRequest: q, server: p, ended: true}) })
}

// write sets quotas to the next numbers, repeatedly. So each write can be found in the log, and the image does not
// grow.
func (w *world) write() {
	every := w.scenario.appendEvery
	if w.healed > 0 { // a follower that gets one batch in each round trip must be able to catch up
		every = max(every, 150*millisecond)
	}
	w.after(every/2+w.micros(every), w.write)
	w.admin(func(*metadata.Image) kmsg.Request {
		q := &kmsg.AlterClientQuotasRequest{}
		for i := range 1 + w.intN(4)*w.intN(2) {
			w.writes++
			q.Entries = append(q.Entries, kmsg.AlterClientQuotasRequestEntry{
				Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new(strconv.Itoa(i))}},
				Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: float64(w.writes)}},
			})
		}
		return q
	})
}

// changeTopics creates, deletes or reassigns a topic, or elects one of its leaders.
func changeTopics(w *world) {
	w.admin(func(image *metadata.Image) kmsg.Request {
		topics := slices.Collect(image.AllTopics())
		if w.intN(maxTopics) >= len(topics) {
			return w.createTopic()
		}
		t := pick(w, topics)
		switch partition := int32(w.intN(t.Partitions)); w.intN(5) {
		case 0:
			return &kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: t.ID}}}
		case 1:
			return w.electLeader(t, partition)
		default:
			return w.reassign(t, partition)
		}
	})
}

func (w *world) createTopic() kmsg.Request {
	return &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic:         fmt.Sprint("t", w.intN(2*maxTopics)), // names come back
		NumPartitions: int32(1 + w.intN(8)), ReplicationFactor: int16(1 + w.intN(3)),
		Configs: []kmsg.CreateTopicsRequestTopicConfig{
			{Name: "min.insync.replicas", Value: new(strconv.Itoa(1 + w.intN(2)))},
			{Name: uncleanConfig, Value: new(strconv.FormatBool(w.chance(0.2)))},
		},
	}}}
}

func (w *world) electLeader(t metadata.Topic, partition int32) kmsg.Request {
	q := &kmsg.ElectLeadersRequest{
		Topics: []kmsg.ElectLeadersRequestTopic{{Topic: t.Name, Partitions: []int32{partition}}},
	}
	if w.chance(0.5) {
		q.ElectionType = uncleanElection
	}
	return q
}

// reassign moves a partition to up to three brokers. With none, it cancels a reassignment.
func (w *world) reassign(t metadata.Topic, partition int32) kmsg.Request {
	target := kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: partition}
	for _, i := range w.random.Perm(len(w.brokers))[:w.intN(4)] {
		target.Replicas = append(target.Replicas, int32(w.brokers[i].id))
	}
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{
		{Topic: t.Name, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{target}},
	}
	return q
}

// setLevel returns the upgrade or downgrade of a feature.
func setLevel(image *metadata.Image, name string, level int16) *kmsg.UpdateFeaturesRequest {
	update := kmsg.UpdateFeaturesRequestFeatureUpdate{Feature: name, MaxVersionLevel: level, UpgradeType: 1}
	if level < image.FeatureLevel(name) {
		update.UpgradeType = 2
	}
	return &kmsg.UpdateFeaturesRequest{FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{update}}
}

// upgrade asks for kraft.version 1.
func upgrade(w *world) {
	w.admin(func(image *metadata.Image) kmsg.Request {
		q := setLevel(image, features.KRaftVersionName, 1)
		q.ValidateOnly = w.chance(0.1)
		return q
	})
}

// changeFeatures upgrades to Kafka's newest level, and then turns eligible leader replicas on, and sometimes off.
func changeFeatures(w *world) {
	w.admin(func(image *metadata.Image) kmsg.Request {
		if image.MetadataVersion() != features.BaseOfKIP1262 {
			return setLevel(image, features.MetadataVersionName, int16(features.BaseOfKIP1262))
		}
		return setLevel(image, metadata.EligibleReplicasFeature, int16(min(w.intN(4), 1)))
	})
}

// changeLevel goes up to 4.4-KIP1262, or back.
func changeLevel(w *world) {
	w.admin(func(image *metadata.Image) kmsg.Request {
		return setLevel(image, features.MetadataVersionName, int16(pick(w, newestLevels)))
	})
}
