package node

import (
	"context"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/apis"
)

// silentVoterMillis is how long a voter may not fetch before the leader warns. Voters fetch twice a second.
const silentVoterMillis raft.Millis = 5000

// watchVoters logs when voters stop and resume fetching, while this node leads.
func (n *node) watchVoters(ctx context.Context) {
	w := voterWatch{log: n.Log}
	for wire.Sleep(ctx, time.Second) {
		now := n.clock.Now()
		response, _, err := n.raftLoop.call(ctx, "", &raft.DescribeQuorumRequest{})
		if err != nil {
			return
		}
		w.observe(now, response.(*raft.DescribeQuorumResponse).Voters) // none unless this node leads
	}
}

// voterWatch logs each change between a voter that fetches and one that is silent.
type voterWatch struct {
	log    *slog.Logger
	voters map[raft.ReplicaKey]watchedVoter // those of the last observe; empty unless this node leads
}

type watchedVoter struct {
	lastFetch raft.Millis // the later of the voter's last fetch and its first observation
	silent    bool        // the warning is logged, and the voter has not fetched since
}

func (w *voterWatch) observe(now raft.Millis, voters []raft.ReplicaState) {
	before := w.voters
	w.voters = map[raft.ReplicaKey]watchedVoter{}
	for _, r := range voters {
		v, known := before[r.Key]
		if !known {
			v.lastFetch = now
		}
		lastFetch := max(v.lastFetch, r.LastFetch)
		silent := now-lastFetch > silentVoterMillis
		if silent && !v.silent {
			w.log.Warn("Voter silent", "node", r.Key.NodeID, "silentMillis", now-lastFetch)
		} else if v.silent && !silent {
			w.log.Info("Voter fetches again", "node", r.Key.NodeID)
		}
		w.voters[r.Key] = watchedVoter{lastFetch, silent}
	}
}

// logVoterChange logs which client has changed the voters. The core decides that, not the controller.
func logVoterChange(log *slog.Logger, r *wire.Request, response kmsg.Response) {
	report := func(message string, id int32, directory [16]byte) {
		if errorcode.Of(response) == 0 {
			attrs := []slog.Attr{slog.Int("node", int(id)), slog.String("directoryId", kafkaid.String(directory))}
			log.LogAttrs(context.Background(), slog.LevelInfo, message, append(attrs, apis.Sender(r)...)...)
		}
	}
	switch q := r.Body.(type) {
	case *kmsg.AddRaftVoterRequest:
		report("Voter added", q.VoterID, q.VoterDirectoryID)
	case *kmsg.RemoveRaftVoterRequest:
		report("Voter removed", q.VoterID, q.VoterDirectoryID)
	}
}
