package controller

import (
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// withSecondPartition returns the topic t1 whose partitions 0 and 1 have these replicas.
func withSecondPartition(first, second []int32, minInSync string) (records []record.Record, topic uuid.UUID) {
	records = topicOf(first...)
	topic = records[0].(*record.Topic).TopicID
	p := topicOf(second...)[1].(*record.Partition)
	p.TopicID, p.PartitionID = topic, 1
	return append(records, p, configOf(config.OfTopic, "t1", minInSyncReplicas, minInSync)), topic
}

// newUnevenWorld is newEligibleWorld with two partitions. second returns the state of partition 1.
func newUnevenWorld(t *testing.T, of0, of1 []int32, minInSync string) (w *world, second func() metadata.Partition) {
	w = newWorld(t, withELR...)
	for id := int32(1); id <= 3; id++ {
		w.boot(id, 1)
	}
	records, topic := withSecondPartition(of0, of1, minInSync)
	w.append(records)
	return w, func() metadata.Partition {
		p, _ := w.c.Image().Partition(topic, 1)
		return p
	}
}

// TestSmallPartitionZeroCostsNoRecords: in Kafka 4.4.0, broker 2 is not eligible, so broker 1 leads after its crash.
func TestSmallPartitionZeroCostsNoRecords(t *testing.T) {
	w, second := newUnevenWorld(t, []int32{1}, []int32{1, 2, 3}, "2")
	w.setFenced(true, 3, 2, 1)
	w.now += 2 * testTimeout
	w.boot(1, 2)
	if p := second(); p.Leader != noLeader || p.ELR != metadata.BrokersOf(2) {
		t.Fatalf("after the crash of broker 1: leader %d, ELR %v", p.Leader, p.ELR.IDs())
	}
	w.setFenced(false, 2)
	if p := second(); p.Leader != 2 || p.Recovering {
		t.Errorf("leader %d, recovering: %t", p.Leader, p.Recovering)
	}
}

// TestSmallPartitionForgetsItsELR: once all its replicas are in sync, a partition commits records, whatever the size of
// partition 0. Broker 3 is a former replica, which a Kafka controller has left in the ELR.
func TestSmallPartitionForgetsItsELR(t *testing.T) {
	w, second := newUnevenWorld(t, []int32{1, 2, 3}, []int32{1, 2}, "3")
	topic, _ := w.c.Image().TopicByName("t1")
	left := topicOf(1, 2)[1].(*record.Partition)
	left.Version, left.TopicID, left.PartitionID = 2, topic.ID, 1
	left.Directories, left.EligibleLeaderReplicas = make([]uuid.UUID, 2), []int32{3}
	w.append([]record.Record{left})
	if code, text := w.reassign("t1", 1, []int32{2, 1}, true); code != 0 {
		t.Fatalf("error %d, %q", code, text)
	}
	if p := second(); p.ELR.Len() > 0 {
		t.Errorf("ISR %v, ELR %v", p.ISR.IDs(), p.ELR.IDs())
	}
}

// TestMinimumCountsAddingReplicas: so does the partition's leader, which then commits nothing without them.
func TestMinimumCountsAddingReplicas(t *testing.T) {
	w, second := newUnevenWorld(t, []int32{1}, []int32{1, 2}, "3")
	if code, text := w.reassign("t1", 1, []int32{1, 2, 3}, true); code != 0 {
		t.Fatalf("error %d, %q", code, text)
	}
	w.setFenced(true, 2)
	if p := second(); p.ELR != metadata.BrokersOf(2) {
		t.Errorf("ISR %v, ELR %v", p.ISR.IDs(), p.ELR.IDs())
	}
}

// TestEarlyFencingKeepsEachPartitionsMinimum: on false evidence, partition 1 would stop taking writes.
func TestEarlyFencingKeepsEachPartitionsMinimum(t *testing.T) {
	records, _ := withSecondPartition([]int32{1}, []int32{1, 2, 3}, "3")
	const want = "[reason=a partition needs 3 other ISR members, and has 2 partition=t1-1]"
	if got := newCrashWorld(t, records...).crash(1, 2, 3, 4); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
