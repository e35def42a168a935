package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/problem"
)

// Quorum is the state of the metadata quorum, as its leader sees it.
type Quorum struct {
	ClusterID     string
	LeaderID      int32
	LeaderEpoch   int32
	HighWatermark int64
	Voters        []Replica // in the order of the answer
	Observers     []Replica
}

// Replica is a node that replicates the metadata log.
type Replica struct {
	NodeID       int32
	DirectoryID  uuid.UUID // uuid.Nil: not known, as with static voters
	LogEndOffset int64     // -1: not known
	// LastFetch is the time of its last fetch, and LastCaughtUp the last time when it had the whole log of the leader: in
	// milliseconds since the Unix epoch, by the leader's clock. -1: never, or not known.
	LastFetch, LastCaughtUp int64
	Endpoints               []Endpoint // voters only
}

// Endpoint is the address of a controller's listener.
type Endpoint struct {
	Listener, Host string
	Port           uint16
}

// metadataTopic is the topic whose partition 0 is the metadata log.
const metadataTopic = "__cluster_metadata"

// DescribeQuorum returns the state of the quorum. Who looks at it is to hear soon that it has no leader.
func (c *Cluster) DescribeQuorum(ctx context.Context) (quorum *Quorum, err error) {
	leaderless := false
	err = c.retry(ctx, "describe the quorum", func(ctx context.Context) (err error) {
		quorum, err = c.askLeader(ctx)
		waiting, ok := errors.AsType[*notReady](err)
		silence, silent := errors.AsType[*noAnswer](err) // a leader that is slow is one
		if leaderless = ok && waiting.until == 0 && (!silent || silence.later); leaderless {
			waiting.until = comingUp
		}
		return err
	})
	if leaderless && c.options.Controllers {
		err = c.withoutLeader(ctx, err)
	}
	return quorum, err
}

// withoutLeader says which controllers are missing, if a node can tell.
func (c *Cluster) withoutLeader(ctx context.Context, err error) error {
	ctx, cancel := context.WithDeadline(ctx, c.deadline)
	defer cancel()
	n, failed := c.find(ctx)
	if failed != nil {
		return err
	}
	p := &problem.Problem{What: "cannot describe the quorum: it has no leader", Where: c.reasons(err), Err: err,
		Fix: "check the logs of the controllers"}
	var silent []string
	unresolved := false
	for _, m := range n.members() {
		limited, cancel := context.WithTimeout(ctx, time.Second)
		conn, err := c.options.Dial(limited, m.Address)
		cancel()
		if err != nil {
			silent = append(silent, fmt.Sprintf("%v: %s", m, explain(unreachable(err)).why))
			unresolved = unresolved || errors.As(err, new(*net.DNSError))
			continue
		}
		conn.Close()
	}
	if silent != nil {
		p.Where = strings.Join(silent, ", ")
		p.Fix = "start these controllers\n" +
			"if their disks are lost, run kstorage check on the metadata directories that remain"
	}
	if unresolved {
		p.Fix = fixDNS
	}
	return p
}

// askLeader asks once.
func (c *Cluster) askLeader(ctx context.Context) (*Quorum, error) {
	n, err := c.responsible(ctx)
	if err != nil {
		return nil, err
	}
	answer, err := c.ask(ctx, n, describeQuorumRequest(), true)
	if err != nil {
		return nil, err
	}
	r := answer.(*kmsg.DescribeQuorumResponse)
	if err := refused(r.ErrorCode, r.ErrorMessage); err != nil {
		return nil, c.undecided(n, err)
	}
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return nil, fmt.Errorf("%v sent no response for the metadata partition", n)
	}
	p := r.Topics[0].Partitions[0]
	if err := refused(p.ErrorCode, p.ErrorMessage); err != nil {
		return nil, c.undecided(n, err)
	}
	return newQuorum(n.cluster.ClusterID, r), nil
}

func describeQuorumRequest() kmsg.Request {
	q := kmsg.NewPtrDescribeQuorumRequest()
	q.Topics = []kmsg.DescribeQuorumRequestTopic{{
		Topic: metadataTopic, Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{Partition: 0}},
	}}
	return q
}

func newQuorum(clusterID string, r *kmsg.DescribeQuorumResponse) *Quorum {
	p := r.Topics[0].Partitions[0]
	endpoints := map[int32][]Endpoint{}
	for _, n := range r.Nodes {
		for _, l := range n.Listeners {
			endpoints[n.NodeID] = append(endpoints[n.NodeID], Endpoint{l.Name, l.Host, l.Port})
		}
	}
	replicas := func(states []kmsg.DescribeQuorumResponseTopicPartitionReplicaState) []Replica {
		out := []Replica{}
		for _, s := range states {
			out = append(out, Replica{
				NodeID: s.ReplicaID, DirectoryID: s.ReplicaDirectoryID, LogEndOffset: s.LogEndOffset,
				LastFetch: s.LastFetchTimestamp, LastCaughtUp: s.LastCaughtUpTimestamp, Endpoints: endpoints[s.ReplicaID],
			})
		}
		return out
	}
	return &Quorum{
		ClusterID: clusterID, LeaderID: p.LeaderID, LeaderEpoch: p.LeaderEpoch, HighWatermark: p.HighWatermark,
		Voters: replicas(p.CurrentVoters), Observers: replicas(p.Observers),
	}
}

// Leader returns the leader. While it removes itself from the voters, it is among the observers.
func (q *Quorum) Leader() (Replica, bool) {
	all := slices.Concat(q.Voters, q.Observers)
	i := slices.IndexFunc(all, func(r Replica) bool { return r.NodeID == q.LeaderID })
	if i < 0 {
		return Replica{}, false
	}
	return all[i], true
}

// MaxFollowerLag returns how far the slowest voter is behind the leader, in records and in milliseconds. -1: not known.
func (q *Quorum) MaxFollowerLag() (records, millis int64) {
	leader, ok := q.Leader()
	if !ok || len(q.Voters) == 0 {
		return -1, -1
	}
	last := slices.MinFunc(q.Voters, func(a, b Replica) int { return cmp.Compare(a.LogEndOffset, b.LogEndOffset) })
	records = leader.LogEndOffset - last.LogEndOffset
	switch {
	case last.NodeID == leader.NodeID:
		return records, 0
	case leader.LastCaughtUp < 0 || last.LastCaughtUp < 0:
		return records, -1
	}
	return records, leader.LastCaughtUp - last.LastCaughtUp
}

// Row is a replica compared with the leader.
type Row struct {
	Replica
	Lag    int64  // in records
	Status string // Leader, Follower or Observer
}

// Rows returns the leader, then the other voters, then the observers.
func (q *Quorum) Rows() []Row {
	var rows []Row
	leader, known := q.Leader()
	add := func(r Replica, status string) {
		rows = append(rows, Row{Replica: r, Lag: leader.LogEndOffset - r.LogEndOffset, Status: status})
	}
	if known {
		add(leader, "Leader")
	}
	for _, group := range []struct {
		replicas []Replica
		status   string
	}{{q.Voters, "Follower"}, {q.Observers, "Observer"}} {
		for _, r := range group.replicas {
			if !known || r.NodeID != leader.NodeID || r.DirectoryID != leader.DirectoryID {
				add(r, group.status)
			}
		}
	}
	return rows
}

// AddController makes a controller that already follows the quorum a voter (KIP-853).
func (c *Cluster) AddController(ctx context.Context, v Controller) error {
	q := kmsg.NewPtrAddRaftVoterRequest()
	if v.ClusterID != "" { // Unlike Kafka: a directory of another cluster is refused
		q.ClusterID = &v.ClusterID
	}
	q.TimeoutMillis = int32(c.options.Settings.RequestTimeout.Milliseconds())
	q.VoterID, q.VoterDirectoryID = v.NodeID, v.DirectoryID
	for _, e := range v.Endpoints {
		q.Listeners = append(q.Listeners, kmsg.AddRaftVoterRequestListener{Name: e.Listener, Host: e.Host, Port: e.Port})
	}
	q.AckWhenCommitted = true
	err := c.change(ctx, fmt.Sprintf("add controller %d", v.NodeID), q, voterFixes)
	if p, ok := errors.AsType[*problem.Problem](err); ok && errors.Is(err, kerr.InvalidRequest) && v.ClusterID == "" {
		p.Fix = "the controller has not learned its cluster id yet, " +
			"and cannot become a voter before that: check its log"
	}
	return err
}

// RemoveController makes a voter an observer (KIP-853).
func (c *Cluster) RemoveController(ctx context.Context, id int32, directoryID uuid.UUID) error {
	q := kmsg.NewPtrRemoveRaftVoterRequest()
	q.VoterID, q.VoterDirectoryID = id, directoryID
	return c.change(ctx, fmt.Sprintf("remove controller %d", id), q, voterFixes)
}

// UnregisterController deletes the registration of a controller that is not a voter.
func (c *Cluster) UnregisterController(ctx context.Context, id int32) error {
	q := kmsg.NewPtrUnregisterControllerRequest()
	q.ControllerID = id
	return c.change(ctx, fmt.Sprintf("unregister controller %d", id), q, unregisterFixes)
}

// change sends a change. It does not repeat one whose answer was lost: the change may have been made, and the cluster
// would refuse the second one.
func (c *Cluster) change(ctx context.Context, doing string, q kmsg.Request, fixes map[*kerr.Error]string) error {
	sent := false
	err := c.retry(ctx, doing, func(ctx context.Context) error {
		n, err := c.responsible(ctx)
		if err != nil {
			return err
		}
		answer, err := c.ask(ctx, n, q, false)
		if err != nil {
			sent = !explain(err).unsent
			return err
		}
		var code int16
		var message *string
		switch r := answer.(type) {
		case *kmsg.AddRaftVoterResponse:
			code, message = r.ErrorCode, r.ErrorMessage
		case *kmsg.RemoveRaftVoterResponse:
			code, message = r.ErrorCode, r.ErrorMessage
		case *kmsg.UnregisterControllerResponse:
			code, message = r.ErrorCode, r.ErrorMessage
		}
		if err = refused(code, message); err == nil {
			return nil
		}
		failed := c.unanswered(n, err)
		if errors.Is(err, kerr.NotController) || errors.Is(err, kerr.NotLeaderForPartition) {
			return &notReady{err: failed}
		}
		kafka, _ := errors.AsType[*kerr.Error](err)
		failed.Fix = cmp.Or(fixes[kafka], failed.Fix)
		return failed
	})
	if sent {
		return maybeDone(err, "check the voters with describe --status")
	}
	return err
}

// unregisterFixes says what to do if the cluster refuses to unregister a controller.
var unregisterFixes = map[*kerr.Error]string{
	kerr.UnsupportedVersion: "check that the id is that of a registered controller that is not a voter\n" +
		"below metadata.version 4.4-IV2, the active controller must be a current kstorage",
}

// voterFixes says what to do if the cluster refuses a change.
var voterFixes = map[*kerr.Error]string{
	kerr.RequestTimedOut: "check that the controller is running and follows the leader " +
		"(describe --replication), then run the command again",
	kerr.UnsupportedVersion: "this quorum has static voters, set by controller.quorum.voters\n" +
		"to make them dynamic, run kfeatures upgrade --feature kraft.version=1",
	kerr.InconsistentClusterID: "the controller's directory belongs to a different cluster " +
		"than the bootstrap addresses",
	kerr.DuplicateVoter: "describe --status shows the voters\n" +
		"if the disk of the controller was replaced, first remove the voter with the old directory id",
	kerr.VoterNotFound: "describe --status shows the voters and their directory ids; the last voter cannot be removed",
}
