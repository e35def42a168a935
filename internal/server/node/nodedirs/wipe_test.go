package nodedirs

import (
	"errors"
	"syscall"
	"testing"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/testing/crashdisk"
)

var oneSegment = raftlog.Config{SegmentBytes: 1 << 30, SegmentMillis: 1 << 40}

// TestLogOfStaticVoterStays: a voter that has not learned its cluster's id yet, and whose voters were taken out of its
// configuration, is refused with its log: it may be one of a majority that has committed what is in there.
func TestLogOfStaticVoterStays(t *testing.T) {
	d := files{"/d1/meta.properties": metaProperties(2, "", dirA)}.disk(t)
	log, _, err := raftlog.Open(d, "/d1/__cluster_metadata-0", oneSegment)
	if err != nil {
		t.Fatal(err)
	}
	elected := raft.Batch{Epoch: 1, Control: []raft.ControlRecord{
		raft.LeaderChange{LeaderID: 1, Voters: []raft.NodeID{1, 2}},
	}}
	if err := log.Append(raft.AppendLog{Batches: []raft.Batch{elected}, EndOffset: 1}, 0); err != nil {
		t.Fatal(err)
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		s := controllerOn("/d1")
		s.Log = oneSegment
		st, _, err := openOn(d, s)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := st.OpenLog(); err == nil {
			t.Error("the node starts")
		} else if e, ok := errors.AsType[*problem.Problem](err); !ok {
			t.Error(e)
		}
		st.Close()
	}
}

// TestLogOfRemovedVoterStays: a voter without an id whose removal is in its log may yet be one: the removal need not be
// committed.
func TestLogOfRemovedVoterStays(t *testing.T) {
	d := files{"/d1/meta.properties": metaProperties(2, "", dirA)}.disk(t)
	log, _, err := raftlog.Open(d, "/d1/__cluster_metadata-0", oneSegment)
	if err != nil {
		t.Fatal(err)
	}
	voters := []raft.Voter{
		{Key: raft.ReplicaKey{NodeID: 1, DirectoryID: dirID(dirA)}, MaxKRaftVersion: 1},
		{Key: raft.ReplicaKey{NodeID: 2, DirectoryID: dirID(dirB)}, MaxKRaftVersion: 1},
	}
	batches := []raft.Batch{
		{Epoch: 1, LastOffset: 1, Control: []raft.ControlRecord{raft.KRaftVersion{Version: 1}, raft.Voters{Voters: voters}}},
		{Epoch: 1, BaseOffset: 2, LastOffset: 2, Control: []raft.ControlRecord{raft.Voters{Voters: voters[1:]}}},
	}
	if err := errors.Join(log.Append(raft.AppendLog{Batches: batches, EndOffset: 3}, 0), log.Close()); err != nil {
		t.Fatal(err)
	}
	s := controllerOn("/d1")
	s.Log = oneSegment
	st, _, err := openOn(d, s)
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	if m, err := st.OpenLog(); err != nil || m.IsVoter || m.Recovered.LogEnd != 3 {
		t.Errorf("%+v, %v", m, err)
	}
}

// The next start completes the interrupted wipe of a log with several segments, and reports no corruption.
func TestInterruptedWipeResumes(t *testing.T) {
	const dir = "/d1/__cluster_metadata-0"
	s := controllerOn("/d1")
	s.Log = raftlog.Config{SegmentBytes: 100, SegmentMillis: 1 << 40}
	prepared := func() *crashdisk.Disk {
		d := files{"/d1/meta.properties": metaProperties(2, "", dirA)}.disk(t)
		log, _, err := raftlog.Open(d, dir, s.Log)
		if err != nil {
			t.Fatal(err)
		}
		for i := range raft.Offset(4) {
			b := record.AppendBatch(nil, record.BatchHeader{BaseOffset: int64(i), LeaderEpoch: 1},
				record.Entry{Value: make([]byte, 60)})
			batches := []raft.Batch{{BaseOffset: i, LastOffset: i, Epoch: 1, Bytes: b}}
			if err := log.Append(raft.AppendLog{Batches: batches, EndOffset: i + 1}, 0); err != nil {
				t.Fatal(err)
			}
			if _, err := log.Sync(); err != nil {
				t.Fatal(err)
			}
		}
		if err := log.Close(); err != nil {
			t.Fatal(err)
		}
		return d
	}
	start := func(d *crashdisk.Disk) (raft.Recovered, error) {
		st, _, err := openOn(d, s)
		if err != nil {
			return raft.Recovered{}, err
		}
		defer st.Close()
		m, err := st.OpenLog()
		if err == nil {
			m.Log.Close()
		}
		return m.Recovered, err
	}
	whole := prepared()
	before := whole.Steps()
	if r, err := start(whole); err != nil || !isBlank(r) {
		t.Fatal(r, err)
	}
	for step := before + 1; step <= whole.Steps(); step++ {
		d := prepared()
		d.CrashAt(step)
		if _, err := start(d); err == nil {
			continue // in close
		}
		for seed := range uint64(16) {
			if r, err := start(d.Restart(seed)); err != nil || !isBlank(r) {
				t.Fatalf("killed at step %d, %s, seed %d: %+v, %v", step, d.LastStep(), seed, r, err)
			}
		}
	}
}

// batchAt returns a segment with one record.
func batchAt(offset int64, epoch int32) string {
	header := record.BatchHeader{BaseOffset: offset, LeaderEpoch: epoch}
	return string(record.AppendBatch(nil, header, record.Entry{Value: snapshot.Encode(&record.NoOp{})}))
}

func quorumStateAt(epoch raft.Epoch) string {
	state := raft.NoQuorumState()
	state.Epoch = epoch
	return string(raftlog.AppendQuorumState(nil, state))
}

func TestObserverKeepsItsLogOnlyWithAClusterID(t *testing.T) {
	const laterSnapshot = partitionDir + "/00000000000000000000-0000000001.checkpoint"
	for name, content := range (files{
		firstSegment:                   batchAt(0, 0),
		partitionDir + "/quorum-state": quorumStateAt(3),
		laterSnapshot:                  emptySnapshot(t, snapshot.Header{LeaderEpoch: 1}),
	}) {
		for _, id := range []string{"", clusterA} {
			d := files{"/d1/meta.properties": metaProperties(2, id, dirA), name: content}.disk(t)
			if _, err := mustOpen(t, d, brokerOn("/d1")).OpenLog(); err != nil {
				t.Fatal(err)
			}
			if left, _ := d.ReadFile(name); (string(left) == content) != (id != "") {
				t.Errorf("cluster id %q: %s has %q", id, name, left)
			}
		}
	}
}

func TestFirstStartWipesNothing(t *testing.T) {
	d := crashdisk.WithFaults(crashdisk.New(), faults{"Remove " + firstSegment: syscall.EIO})
	if _, err := mustOpen(t, d, brokerOn("/d1")).OpenLog(); err != nil {
		t.Error(err)
	}
}

func TestStartStopsAtAnOldLogThatItCannotRemove(t *testing.T) {
	d := files{"/d1/meta.properties": metaProperties(2, "", dirA), firstSegment: batchAt(0, 1)}.disk(t)
	st := mustOpen(t, crashdisk.WithFaults(d, faults{"Remove " + firstSegment: syscall.EIO}), brokerOn("/d1"))
	if _, err := st.OpenLog(); !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v", err)
	}
	for fault, want := range map[error]error{syscall.EIO: syscall.EIO, syscall.ENOENT: nil} {
		st.fs = crashdisk.WithFaults(d, faults{"ReadDir " + partitionDir: fault})
		if err := st.WipeMetadataLog(); !errors.Is(err, want) {
			t.Errorf("the list fails with %v: got %v", fault, err)
		}
	}
}

// Without the snapshot, the remaining segment would look like a log that has lost its beginning.
func TestWipeRemovesTheSnapshotLast(t *testing.T) {
	const segment = partitionDir + "/00000000000000000005.log"
	const covering = partitionDir + "/00000000000000000006-0000000001.checkpoint"
	d := files{"/d1/meta.properties": metaProperties(2, "", dirA), segment: "x", covering: "x"}.disk(t)
	st := mustOpen(t, crashdisk.WithFaults(d, faults{"Remove " + segment: syscall.EIO}), brokerOn("/d1"))
	if err := st.WipeMetadataLog(); !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v", err)
	}
	if _, err := d.Stat(covering); err != nil {
		t.Error(err)
	}
}

func TestEachFailureAroundAWipeStopsTheStart(t *testing.T) {
	for step, faulted := 1, true; faulted; step++ {
		d := files{"/d1/meta.properties": metaProperties(2, "", dirA), firstSegment: batchAt(0, 1)}.disk(t)
		st := mustOpen(t, d, brokerOn("/d1"))
		d.FailAt(d.Steps()+step, syscall.EIO)
		_, err := st.OpenLog()
		faulted = d.Faulted()
		if errors.Is(err, syscall.EIO) != faulted {
			t.Errorf("step %d: got %v", step, err)
		}
	}
}
