package lostreplicas

import (
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/google/uuid"

	"kstorage/internal/base/evidence"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/storage/partitionlog"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

var (
	thisDisk  = uuid.UUID{1}
	otherDisk = uuid.UUID{2}
)

func second(n int) time.Time { return time.Unix(1_700_000_000+int64(n), 0) }

// history is what broker 1 and its directory thisDisk show of the missing replica b-0, after some events.
type history struct {
	content   content
	directory uuid.UUID // of the replica, in the metadata log
	tenure    storedlog.Tenure
}

type event func(*history)

func checkpointOf(at int, partitions ...string) evidence.Value[partitionlog.OffsetCheckpoint] {
	c := partitionlog.OffsetCheckpoint{AboveZero: map[string]bool{}, Written: second(at)}
	for _, name := range partitions {
		c.AboveZero[name] = true
	}
	return evidence.Of(c)
}

func line(at int) event { return func(h *history) { h.content.held = checkpointOf(at, "b-0") } }

func recoveryPoints(at int, partitions ...string) event {
	return func(h *history) { h.content.recoveryPoints = checkpointOf(at, partitions...) }
}

// replaced takes the replica from the broker at second 10, and gives it a new one at second 20.
func replaced(h *history) {
	h.tenure = storedlog.Tenure{Removed: second(10), OldDirectory: h.directory, Began: second(20), Assigned: second(20)}
	h.directory = metadata.UnassignedDirectory
}

// reassigned is replaced without a new topic.
func reassigned(h *history) {
	replaced(h)
	h.tenure.Reassigned = true
}

func reported(at int, directory uuid.UUID) event {
	return func(h *history) {
		h.tenure.Reported = second(at)
		h.directory = directory
	}
}

// onlyDisk has the controller fill in the directory, as it does for a broker that has only one.
func onlyDisk(h *history) { h.directory = thisDisk }

func neverReported(h *history) { h.directory = metadata.UnassignedDirectory }

func inSync(h *history) { h.tenure.CaughtUp = true }

func renamed(h *history) { h.content.Partitions = []string{"b-0.0123abcd-delete"} }

func isStaleAfter(events []event) bool {
	h := history{directory: thisDisk}
	h.content.ForData = true
	h.content.recoveryPoints = checkpointOf(5, "b-0")
	for _, happen := range events {
		happen(&h)
	}
	p := metadata.Partition{Replicas: metadata.BrokersOf(1, 2), Directories: metadata.DirectoriesOf(h.directory, uuid.Nil)}
	dir := metaprops.Dir{Properties: metaprops.Properties{DirectoryID: metaprops.DirectoryID(thisDisk)}}
	return h.content.isStale(dir, replica{topic: "b", Partition: p}, 1, h.tenure)
}

// The expected results are those in the comment of isStale, so the comment cannot drift from the code.
// TestLineOfAnEarlierReplicaShowsNoLoss in package autoformat plays such histories with real files.
func TestIsStaleFollowsItsTable(t *testing.T) {
	examples := map[string][][]event{
		"line, replaced": {
			{line(9), replaced},
			{line(9), replaced, inSync},
			{line(9), reassigned},
		},
		"line, reassigned away and back, in sync again": {
			{line(9), reassigned, inSync},
		},
		"line, unlisted by a failed start": {
			{line(9), recoveryPoints(70)},
			{replaced, line(71), recoveryPoints(140)},
		},
		"line, moved to another disk, unlisted": {
			{line(9), reported(10, otherDisk), recoveryPoints(11, "c-0")},
			{reported(8, otherDisk), line(9), recoveryPoints(10, "c-0")},
			{reported(8, otherDisk), line(9), recoveryPoints(10, "c-0"), reported(11, thisDisk)},
		},
		"replaced, line of the old replica, unlisted": {
			{replaced, line(21), recoveryPoints(22, "c-0")},
			{replaced, line(21), recoveryPoints(22)},
		},
		"line, unlisted, power failure": {
			{line(9), recoveryPoints(10, "c-0")},
			{line(9), renamed, recoveryPoints(10)},
		},
		"never replaced, line": {
			{line(9)},
			{neverReported, renamed, line(9)},
		},
		"replaced, created, line": {
			{replaced, renamed, reported(21, thisDisk), line(22)},
			{reassigned, renamed, inSync, line(22)},
		},
		"replaced while on another disk, line": {
			{reported(6, otherDisk), renamed, replaced, line(21)},
		},
		"replaced, line of the old replica, renamed, stop": {
			{replaced, line(21), renamed},
			{replaced, onlyDisk, line(21), renamed},
			{reassigned, line(21), recoveryPoints(22, "b-0"), renamed},
		},
		"replaced, renamed, unlisted, line": {
			{replaced, renamed, recoveryPoints(11), line(21)},
			{replaced, onlyDisk, renamed, line(21), recoveryPoints(22, "b-0")},
		},
	}
	source, err := os.ReadFile("offsetcheckpoints_stale.go")
	must(t, err)
	rows := regexp.MustCompile(`(?m)^//\t\d+ +(.+?)  +(yes|no)  `).FindAllStringSubmatch(string(source), -1)
	if len(rows) != len(examples) {
		t.Errorf("the table has %d histories, and the test %d", len(rows), len(examples))
	}
	for _, row := range rows {
		name, want := row[1], row[2] == "yes"
		if len(examples[name]) == 0 {
			t.Errorf("%s: the test has no example", name)
		}
		for i, events := range examples[name] {
			if got := isStaleAfter(events); got != want {
				t.Errorf("%s, example %d: stale is %v, want %v", name, i+1, got, want)
			}
		}
	}
}
