package client

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/tools/health"
)

// StatusText returns what Kafka's tool prints for --status.
func StatusText(q *health.Quorum) string {
	records, millis := q.MaxFollowerLag()
	return fmt.Sprintf(`ClusterId:              %s
LeaderId:               %d
LeaderEpoch:            %d
HighWatermark:          %d
MaxFollowerLag:         %d
MaxFollowerLagTimeMs:   %d
CurrentVoters:          %s
CurrentObservers:       %s
`, q.ClusterID, q.LeaderID, q.LeaderEpoch, q.HighWatermark, records, millis,
		replicasText(q.Voters), replicasText(q.Observers))
}

// replicasText returns replicas as Kafka's tool prints them: nearly, but not quite, JSON.
func replicasText(replicas []health.Replica) string {
	var out []string
	for _, r := range replicas {
		text := fmt.Sprintf(`{"id": %d`, r.NodeID)
		if r.DirectoryID != uuid.Nil {
			text += fmt.Sprintf(`, "directoryId": "%s"`, kafkaid.String(r.DirectoryID))
		}
		if len(r.Endpoints) > 0 {
			text += fmt.Sprintf(`, "endpoints": ["%s"]`, strings.Join(EndpointTexts(r.Endpoints), `", "`))
		}
		out = append(out, text+"}")
	}
	return "[" + strings.Join(out, ", ") + "]"
}

// EndpointTexts returns each endpoint as LISTENER://host:port.
func EndpointTexts(endpoints []raft.Endpoint) []string {
	out := []string{}
	for _, e := range endpoints {
		out = append(out, e.Listener+"://"+e.Address())
	}
	return out
}

// verb returns the beginning of a result: what has happened, or what a dry run would do.
func verb(did, doing string, dryRun bool) string {
	if dryRun {
		return "DRY RUN of " + doing
	}
	return did
}

// AddedText returns what Kafka's tool prints after it has added a controller, or for a dry run.
func (v Controller) AddedText(dryRun bool) string {
	return fmt.Sprintf("%s controller %d with directory id %s and endpoints: %s\n", verb("Added", "adding", dryRun),
		v.NodeID, kafkaid.String(v.DirectoryID), strings.Join(EndpointTexts(v.Endpoints), ", "))
}

// RemovedText returns what Kafka's tool prints after it has removed a controller, or for a dry run.
func RemovedText(nodeID int32, directoryID uuid.UUID, dryRun bool) string {
	return fmt.Sprintf("%s KRaft controller %d with directory id %s\n",
		verb("Removed", "removing", dryRun), nodeID, kafkaid.String(directoryID))
}

// UnregisteredText returns what Kafka's tool prints after it has unregistered a node, or for a dry run.
func UnregisteredText(role string, nodeID int32, dryRun bool) string {
	return fmt.Sprintf("%s %s %d\n", verb("Unregistered", "unregistering", dryRun), role, nodeID)
}

// ReplicationText returns the table that Kafka's tool prints for --replication. If human is set, times are relative to
// now.
//
// Unlike Kafka: if the leader's clock is ahead of this machine's, a time is "0 ms ago"; Kafka's tool prints no table.
func ReplicationText(q *health.Quorum, human bool, now time.Time) string {
	moment := func(millis int64) string {
		if human && millis >= 0 {
			return fmt.Sprintf("%d ms ago", max(0, now.UnixMilli()-millis))
		}
		return strconv.FormatInt(millis, 10)
	}
	table := [][]string{{
		"NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastFetchTimestamp", "LastCaughtUpTimestamp", "Status",
	}}
	for _, r := range q.Rows() {
		table = append(table, []string{
			strconv.Itoa(int(r.NodeID)), kafkaid.String(r.DirectoryID), strconv.FormatInt(r.LogEndOffset, 10),
			strconv.FormatInt(r.Lag, 10), moment(r.LastFetch), moment(r.LastCaughtUp), r.Status,
		})
	}
	widths := make([]int, len(table[0]))
	for _, row := range table {
		for i, cell := range row {
			widths[i] = max(widths[i], len(cell))
		}
	}
	var b strings.Builder
	for _, row := range table {
		for i, cell := range row {
			fmt.Fprintf(&b, "%-*s\t", widths[i], cell)
		}
		b.WriteByte('\n')
	}
	return b.String()
}
