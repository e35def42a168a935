package monitor

import (
	"fmt"
	"html"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// cluster returns the state of node 1, which leads n voters. All is well, and there is one broker.
func cluster(n int) *State {
	s := &State{
		Now: now, Started: now.Add(-time.Hour), Version: "v1", NodeID: 1, Roles: "controller",
		Quorum: &Quorum{
			Status:      raft.Status{Role: raft.Leader, Epoch: 3, LeaderID: 1, LogEnd: 500, HighWatermark: 500, IsVoter: true},
			LeaderSince: now.Add(-time.Hour),
		},
		Metadata:   &Metadata{Offset: 499, Brokers: []*metadata.Broker{{ID: 10}}},
		Controller: &Controller{Active: true},
	}
	for id := n; id > 0; id-- { // a voter set has no order
		v := raft.Voter{
			Key:       raft.ReplicaKey{NodeID: raft.NodeID(id), DirectoryID: uuid.UUID{0: 1, 15: byte(id)}},
			Endpoints: []raft.Endpoint{{Listener: "CONTROLLER", Host: fmt.Sprintf("c%d", id), Port: 9093}},
		}
		s.Quorum.Voters = append(s.Quorum.Voters, v)
		s.Quorum.Replicas = append(s.Quorum.Replicas, Replica{
			Key: v.Key, Voter: true, LogEnd: 500, LastFetch: now.Add(-upFor), LastCaughtUp: now.Add(-upFor),
		})
	}
	observer := Replica{Key: raft.ReplicaKey{NodeID: 10}, LogEnd: 498, LastFetch: now, LastCaughtUp: now}
	s.Quorum.Replicas = append(s.Quorum.Replicas, observer)
	return s
}

// on makes s the state of another node. Its leader is still node 1.
func on(s *State, id raft.NodeID, roles string) {
	s.NodeID, s.Roles, s.Controller = id, roles, nil
	s.Quorum.Role, s.Quorum.IsVoter = raft.Follower, roles == "controller"
}

// dead lets voters be silent for a time.
func dead(s *State, ago time.Duration, ids ...raft.NodeID) {
	for _, id := range ids {
		r := replicaOf(s, id)
		r.LogEnd, r.LastFetch, r.LastCaughtUp = 400, now.Add(-ago), now.Add(-ago)
	}
}

// late lets voters fetch, but not the end of the log.
func late(s *State, ids ...raft.NodeID) {
	for _, id := range ids {
		r := replicaOf(s, id)
		r.LogEnd, r.LastFetch, r.LastCaughtUp = 20, now, now.Add(-time.Minute)
	}
}

func replicaOf(s *State, id raft.NodeID) *Replica {
	for i := range s.Quorum.Replicas {
		if r := &s.Quorum.Replicas[i]; r.Key.NodeID == id {
			return r
		}
	}
	panic(fmt.Sprintf("no replica %d", id))
}

// silentLeader is what a node has when its leader does not respond.
func silentLeader(s *State) {
	s.Quorum.Replicas, s.Quorum.LeaderSilent, s.Metadata.Stale = nil, 12*time.Second, true
	s.Waits = "a response from the leader, node 1 at c1:9093, silent for 12s. Check that it is running"
}

// TestStates compares what the page says first with states.txt, for each state in which an operator may find a node.
func TestStates(t *testing.T) {
	var have strings.Builder
	for _, c := range []struct {
		name   string
		voters int
		change func(*State)
	}{
		{"all well", 3, func(*State) {}},
		{"all well, on a broker", 3, func(s *State) { on(s, 10, "broker") }},
		{"one voter dead", 3, func(s *State) { dead(s, 12*time.Second, 2) }},
		{"one voter dead, on a follower", 3, func(s *State) { on(s, 3, "controller"); dead(s, time.Hour, 2) }},
		{"one voter dead since before the leader was elected", 3, func(s *State) {
			*replicaOf(s, 2) = Replica{Key: replicaOf(s, 2).Key, Voter: true, LogEnd: raft.Unknown}
		}},
		{"one voter of five dead", 5, func(s *State) { dead(s, time.Minute, 4) }},
		{"a majority dead, before the leader resigns", 3, func(s *State) { dead(s, 4*time.Second, 2, 3) }},
		{"a new leader", 3, func(s *State) {
			s.Quorum.LeaderSince = now.Add(-time.Second)
			*replicaOf(s, 2) = Replica{Key: replicaOf(s, 2).Key, Voter: true, LogEnd: raft.Unknown}
		}},
		{"one voter lags", 3, func(s *State) { late(s, 3) }},
		{"one voter of five lags", 5, func(s *State) { late(s, 3) }},
		{"one voter lags, one is dead", 3, func(s *State) { late(s, 3); dead(s, time.Minute, 2) }},
		{"no leader, on a follower", 3, func(s *State) {
			on(s, 3, "controller")
			silentLeader(s)
			s.Quorum.Role, s.Quorum.Silent = raft.Prospective, []raft.NodeID{2}
		}},
		{"no leader, on a broker", 3, func(s *State) { on(s, 10, "broker"); silentLeader(s) }},
		{"no leader, on the last one", 3, func(s *State) {
			s.Quorum.Role, s.Quorum.LeaderID, s.Quorum.Replicas, s.Metadata.Stale = raft.Candidate, raft.None, nil, true
			s.Waits = "a leader of the quorum: none found through c2:9093. Check that a majority is running"
		}},
		{"no leader yet", 3, func(s *State) {
			on(s, 3, "controller")
			s.Quorum.Role, s.Quorum.LeaderID, s.Quorum.Replicas = raft.Unattached, raft.None, nil
			s.Quorum.LeaderSince, s.Metadata = time.Time{}, &Metadata{Offset: raft.Unknown, Stale: true}
			s.Waits = "a leader of the quorum: none found through c2:9093. Check that a majority is running"
		}},
		{"the leader does not report", 3, func(s *State) { on(s, 10, "broker"); s.Quorum.Replicas = nil }},
		{"waiting for the cluster id", 3, func(s *State) {
			on(s, 11, "broker")
			s.Quorum.Replicas = append(s.Quorum.Replicas, Replica{Key: raft.ReplicaKey{NodeID: 11}, LogEnd: 500, LastFetch: now})
			s.Waits = "the cluster id: this node cannot learn it"
		}},
		{"a controller alone", 1, func(s *State) { s.Metadata.Brokers = nil }},
		{"two voters", 2, func(*State) {}},
		{"hundreds of brokers", 3, func(s *State) {
			for id := range int32(300) {
				b := &metadata.Broker{ID: 100 + id, Fenced: id%20 == 7, InControlledShutdown: id == 9}
				s.Metadata.Brokers = append(s.Metadata.Brokers, b)
			}
		}},
		{"partitions without a leader", 3, func(s *State) { s.Metadata.Partitions, s.Metadata.Offline = 30, 2 }},
		{"opening", 3, func(s *State) { s.Quorum, s.Metadata, s.Waits = nil, nil, "the recovery of its metadata log" }},
		{"a fault", 3, func(s *State) { s.Quorum, s.Metadata, s.Fault = nil, nil, "the consensus layer does not respond" }},
	} {
		s := cluster(c.voters)
		c.change(s)
		_, _, body := page(s, httptest.NewRequest("GET", "/", nil))
		top, _, _ := strings.Cut(string(body), "</section>")
		fmt.Fprintf(&have, "-- %s --\n%s\n", c.name, pageText(top))
	}
	golden(t, "states.txt", []byte(have.String()))
}

var (
	unseen = regexp.MustCompile(`(?s)<style>.*</style>|\s+`)
	ends   = regexp.MustCompile(`</(title|header|p|caption|tr)>`)
	tags   = regexp.MustCompile(`<[^>]*>`)
)

// pageText returns the texts of a page, with a line for each paragraph and for each row of a table.
func pageText(page string) string {
	page = unseen.ReplaceAllString(page, " ")
	page = strings.ReplaceAll(ends.ReplaceAllString(page, "\n"), "</t", " </t") // between cells
	page = html.UnescapeString(tags.ReplaceAllString(page, ""))
	var lines []string
	for line := range strings.Lines(page) {
		if words := strings.Fields(line); len(words) > 0 {
			lines = append(lines, strings.Join(words, " "))
		}
	}
	return strings.Join(lines, "\n")
}
