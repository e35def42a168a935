package storedlog

import (
	"slices"
	"testing"

	"kstorage/checkpoint"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/testing/crashdisk"
)

// copyAfterElections reads a static node with a quorum-state file. Its log has an election for each list of voters, in
// the epochs from 1 on.
func copyAfterElections(t *testing.T, state raft.QuorumState, elections ...[]raft.NodeID) *Copy {
	d := crashdisk.New()
	must(t, d.MkdirAll("/n", 0o755))
	meta, err := d.Create("/n/meta.properties", 0o644)
	must(t, err)
	_, err = meta.Write([]byte("version=1\nnode.id=4\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\n"))
	must(t, err, meta.Close())

	appended := raft.AppendLog{EndOffset: raft.Offset(len(elections)), Generation: 1}
	for i, voters := range elections {
		entry, err := record.ControlEntry(raft.LeaderChange{Voters: voters}.Record())
		must(t, err)
		header := record.BatchHeader{BaseOffset: int64(i), LeaderEpoch: int32(i + 1), Control: true}
		batch, err := raft.DecodeBatch(record.AppendBatch(nil, header, entry))
		must(t, err)
		appended.Batches = append(appended.Batches, batch)
	}
	log, _, err := raftlog.Open(d, "/n/"+checkpoint.MetadataDir, raftlog.Config{SegmentBytes: 1 << 20})
	must(t, err)
	must(t, log.Append(appended, 1), log.WriteQuorumState(state))
	_, err = log.Sync()
	must(t, err, log.Close())

	c, err := Read(d, "/n")
	must(t, err)
	return c
}

// Elections without a winner raise the epoch, but write no record. A recovery must get above those epochs too.
func TestHighestEpochIsThatOfAnyFile(t *testing.T) {
	for ofState, want := range map[raft.Epoch]int32{1: 2, 9: 9} {
		state := raft.NoQuorumState()
		state.Epoch = ofState
		c := copyAfterElections(t, state, []raft.NodeID{1}, []raft.NodeID{1})
		if c.Epoch != 2 || c.HighestEpoch != want {
			t.Errorf("quorum-state has epoch %d: the last epoch is %d, and the highest %d", ofState, c.Epoch, c.HighestEpoch)
		}
	}
}

// A node that has only controller.quorum.bootstrap.servers has no voters in its quorum-state file.
func TestStaticVotersOfACopy(t *testing.T) {
	for name, test := range map[string]struct {
		ofState []raft.NodeID
		want    []int32
	}{
		"from quorum-state":      {[]raft.NodeID{1, 2, 5}, []int32{1, 2, 5}},
		"from the last election": {nil, []int32{1, 2, 3}},
	} {
		state := raft.NoQuorumState()
		state.Epoch = 2
		state.Voters = test.ofState
		var got []int32
		for _, v := range copyAfterElections(t, state, []raft.NodeID{1}, []raft.NodeID{3, 1, 2}).Voters {
			got = append(got, v.NodeID)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}
