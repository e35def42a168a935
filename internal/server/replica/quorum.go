package replica

import (
	"fmt"
	"log/slog"
	"strings"

	"kstorage/features"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// quorumState is what the core has reported about the leader and the voters.
type quorumState struct {
	self   raft.NodeID
	logger *slog.Logger

	leader      raft.LeaderChanged // the last report; its LeaderID may be raft.None
	lastLeader  raft.NodeID        // see View.LastLeader
	leaders     int                // how many this node has seen; each epoch counts
	leaderSince raft.Millis        // when this node learned of lastLeader
	awaits      []raft.NodeID      // see View.AwaitedVoters

	kraftVersion int16        // the latest one, committed or not
	voters       []int32      // likewise
	staticVoters []raft.Voter // see View.StaticVoters

	levels       []features.Level
	levelsOffset raft.Offset // the features offset at which levels was computed; raft.Unknown: levels is stale
}

func newQuorumState(self raft.NodeID, logger *slog.Logger) quorumState {
	return quorumState{
		self: self, logger: logger, lastLeader: raft.None, levelsOffset: raft.Unknown,
		leader: raft.LeaderChanged{LeaderID: raft.None, StartOffset: raft.Unknown},
	}
}

func (q *quorumState) setLeader(e raft.LeaderChanged, now raft.Millis) {
	before := q.leader
	q.leader = e
	switch {
	case e.LeaderID == raft.None:
		if before.LeaderID != raft.None {
			q.logger.Info("No leader", "epoch", e.Epoch)
		}
	case e.LeaderID != before.LeaderID || e.Epoch != before.Epoch:
		q.lastLeader, q.leaderSince = e.LeaderID, now
		q.leaders++
		q.logger.Info("Leader", "node", e.LeaderID, "epoch", e.Epoch,
			"address", e.Endpoint.Address(), "self", e.LeaderID == q.self)
	}
}

func (q *quorumState) setVoters(e raft.VotersChanged) {
	q.kraftVersion, q.voters, q.levelsOffset = e.KRaftVersion, nil, raft.Unknown
	for _, v := range e.Voters {
		q.voters = append(q.voters, int32(v.Key.NodeID))
	}
	q.staticVoters = nil
	if e.KRaftVersion == 0 {
		q.staticVoters = e.Voters
	}
	q.logger.Info("Voters", "nodes", strings.Trim(fmt.Sprint(q.voters), "[]"))
}

// finalizedLevels returns the levels of the image and kraft.version, which only control records carry.
func (q *quorumState) finalizedLevels(image *metadata.Image) []features.Level {
	if offset := image.FeaturesOffset(); offset != q.levelsOffset {
		q.levelsOffset, q.levels = offset, image.FinalizedFeatures()
		if len(q.levels) > 0 && q.kraftVersion > 0 {
			q.levels = append(q.levels, features.Level{Name: features.KRaftVersionName, Level: q.kraftVersion})
		}
	}
	return q.levels
}

// source describes where the metadata comes from.
func (q *quorumState) source() string {
	switch q.leader.LeaderID {
	case raft.None:
		return "this node's log"
	case q.self:
		return "this node, the leader"
	}
	return q.leader.Endpoint.Address()
}
