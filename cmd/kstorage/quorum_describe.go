package main

import (
	"context"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/client"
	"kstorage/internal/errorcode"
	"kstorage/internal/health"
	"kstorage/internal/kafkaid"
)

// replica is a node of the quorum in JSON.
type replica struct {
	NodeID      int32    `json:"nodeId"`
	DirectoryID *string  `json:"directoryId"`
	Endpoints   []string `json:"endpoints"`
}

func replicaDocument(r health.Replica) replica {
	return replica{r.NodeID, errorcode.NullIfEmpty(kafkaid.Optional(r.DirectoryID)), client.EndpointTexts(r.Endpoints)}
}

func replicaDocuments(replicas []health.Replica) []replica {
	out := []replica{}
	for _, r := range replicas {
		out = append(out, replicaDocument(r))
	}
	return out
}

func (s *session) describeQuorum(ctx *urfave.Context) error {
	status := ctx.Bool("status")
	replication := ctx.Bool("replication")
	human := ctx.Bool("human-readable")
	switch {
	case !status && !replication:
		return cli.Usage("describe needs the option --status or --replication")
	case human && status:
		return cli.Usage("the option --human-readable needs --replication")
	}
	cluster, err := s.Cluster(ctx, version)
	if err != nil {
		return err
	}
	defer cluster.Close()
	q, err := cluster.Quorum().Describe(context.Background())
	if err != nil {
		return err
	}
	if !s.JSON {
		q.ClusterID = s.Field(q.ClusterID)
	}
	if status {
		return s.Result(s.statusDocument(q), client.StatusText(q))
	}
	return s.Result(s.replicationDocument(q), client.ReplicationText(q, human, s.Now()))
}

func (s *session) statusDocument(q *health.Quorum) any {
	records, millis := q.MaxFollowerLag()
	return struct {
		cli.Document
		ClusterID            string    `json:"clusterId"`
		LeaderID             int32     `json:"leaderId"`
		LeaderEpoch          int32     `json:"leaderEpoch"`
		HighWatermark        int64     `json:"highWatermark"`
		MaxFollowerLag       int64     `json:"maxFollowerLag"`
		MaxFollowerLagTimeMs int64     `json:"maxFollowerLagTimeMs"`
		Voters               []replica `json:"currentVoters"`
		Observers            []replica `json:"currentObservers"`
	}{s.Document(), q.ClusterID, q.LeaderID, q.LeaderEpoch, q.HighWatermark, records, millis,
		replicaDocuments(q.Voters), replicaDocuments(q.Observers)}
}

func (s *session) replicationDocument(q *health.Quorum) any {
	type row struct {
		replica
		LogEndOffset int64  `json:"logEndOffset"`
		Lag          int64  `json:"lag"`
		LastFetch    int64  `json:"lastFetchTimestamp"`
		LastCaughtUp int64  `json:"lastCaughtUpTimestamp"`
		Status       string `json:"status"`
	}
	rows := []row{}
	for _, r := range q.Rows() {
		rows = append(rows, row{replicaDocument(r.Replica), r.LogEndOffset, r.Lag, r.LastFetch, r.LastCaughtUp, r.Status})
	}
	return struct {
		cli.Document
		ClusterID string `json:"clusterId"`
		Replicas  []row  `json:"replicas"`
	}{s.Document(), q.ClusterID, rows}
}
