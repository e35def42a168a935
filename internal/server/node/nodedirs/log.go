package nodedirs

import (
	"cmp"
	"errors"
	"slices"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/storage/storedlog"
)

// MetadataLog is the open metadata log, and this node's role in it.
type MetadataLog struct {
	Log         *raftlog.Log // the caller closes it
	Recovered   raft.Recovered
	IsVoter     bool
	Unformatted bool // see raft.Config
}

// OpenLog recovers the metadata log. An observer without a cluster id begins with an empty log, because its records
// may be another cluster's (KIP-1262).
func (st *Storage) OpenLog() (MetadataLog, error) {
	m, err := st.openLog()
	if err != nil {
		return MetadataLog{}, err
	}
	// These checks protect voters, so they precede a wipe.
	if err := cmp.Or(st.checkLostLog(m.Recovered), CheckVoters(st.config, m.Recovered)); err != nil {
		m.Log.Close()
		return MetadataLog{}, err
	}
	st.warnOfLostVote(m.Recovered)
	// The node's removal from the voters may be uncommitted.
	wasVoter := slices.ContainsFunc(st.config.voterSets(m.Recovered), func(set []raft.Voter) bool {
		return st.config.isVoter(set, st.DirectoryID())
	})
	if st.ClusterID() != "" || wasVoter || isBlank(m.Recovered) {
		return m, nil
	}
	if err := m.Log.Close(); err != nil {
		return MetadataLog{}, err
	}
	if err := st.WipeMetadataLog(); err != nil {
		return MetadataLog{}, err
	}
	return st.openLog()
}

func (st *Storage) openLog() (MetadataLog, error) {
	log, r, err := raftlog.Open(st.fs, st.PartitionDir(), st.config.Log)
	if corrupt, ok := errors.AsType[*raftlog.CorruptError](err); ok {
		if newer := storedlog.NewerLog(st.fs, st.PartitionDir()); newer != nil {
			return MetadataLog{}, newer
		}
		p := storedlog.CorruptLog(corrupt, cmp.Or(storedlog.FixByDeletion(st.fs, corrupt), st.fixLog()))
		p.Err = err
		return MetadataLog{}, p
	}
	if err != nil {
		return MetadataLog{}, err
	}
	sets := st.config.voterSets(r)
	voters := sets[len(sets)-1]
	return MetadataLog{
		Log: log, Recovered: r,
		IsVoter: st.config.isVoter(voters, st.DirectoryID()), Unformatted: st.isUnformattedVoter(r),
	}, nil
}

// isBlank reports whether the log has at most a zero checkpoint.
func isBlank(r raft.Recovered) bool {
	return r.LogEnd == 0 && r.QuorumState.Epoch == 0 &&
		!slices.ContainsFunc(r.Snapshots, func(s raft.Snapshot) bool { return s.ID != raft.SnapshotID{} })
}

// fixLog returns the fix for a metadata log that cannot be used.
func (st *Storage) fixLog() string {
	if st.config.IsController {
		return logdir.FixLostLog
	}
	return logdir.FixBrokerLog(st.PartitionDir())
}
