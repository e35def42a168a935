package client

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetching returns the time and offset of a voter's last fetch at the time now.
type fetching func(now int64) (at, offset int64)

// leading returns node 1, which leads voter 2. Its clock starts at 1000, and its high watermark is the time.
func leading(t *testing.T, voter fetching) server {
	start := time.Now()
	return speaks(t, quorumAPIs, func(q kmsg.Request) (kmsg.Response, error) {
		if q.Key() == int16(kmsg.DescribeCluster) {
			return clusterOf(1), nil
		}
		now, r := 1000+time.Since(start).Milliseconds(), quorumOf(1, 0)
		at, offset := voter(now)
		p := &r.Topics[0].Partitions[0]
		p.HighWatermark, p.CurrentVoters = now, []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{
			{ReplicaID: 1, LogEndOffset: now, LastFetchTimestamp: now},
			{ReplicaID: 2, LogEndOffset: offset, LastFetchTimestamp: at},
		}
		return r, nil
	})
}

func TestStatusOfVoter(t *testing.T) {
	for name, test := range map[string]struct {
		voter        fetching
		once, waited NodeState
	}{
		"always a little behind": {func(now int64) (int64, int64) { return now - now%500, now - 600 }, Up, Up},
		"never fetched":          {func(int64) (int64, int64) { return -1, -1 }, Down, Down},
		"killed a moment ago":    {func(int64) (int64, int64) { return 1000, 1000 }, Down, Down},
		"killed while its Fetch waits at a Kafka leader": {
			func(now int64) (int64, int64) { return min(now-now%500, 1500), 1000 }, Down, Down},
		"catches up in 20 s": {func(now int64) (int64, int64) { return now, now * min(1, now/20_000) }, Lagging, Up},
	} {
		for wait, want := range map[bool]NodeState{false: test.once, true: test.waited} {
			synctest.Test(t, func(t *testing.T) {
				s, err := newTalk(t, network{"c1:1": leading(t, test.voter)}, "c1:1", true).Status(t.Context(), wait)
				if s == nil || s.Voters[1].State != want || s.Healthy != (want == Up) || (err != nil) != (wait && want != Up) {
					t.Errorf("%s, wait %t: %+v, %v", name, wait, s, err)
				}
			})
		}
	}
}

func TestStatusWaitsThroughClosedConnections(t *testing.T) {
	for _, wait := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			start, leader := time.Now(), leading(t, func(now int64) (int64, int64) { return now, now })
			proxy := func(frame []byte) []byte {
				if time.Since(start) < 30*time.Second {
					return nil
				}
				return leader(frame)
			}
			s, err := newTalk(t, network{"c1:1": proxy}, "c1:1", true).Status(t.Context(), wait)
			if s == nil || s.Healthy != wait || (err == nil) != wait {
				t.Errorf("wait %t: %+v, %v", wait, s, err)
			}
		})
	}
}

func TestStatusOfBrokers(t *testing.T) {
	replica := func(id int32, at int64) Replica { return Replica{NodeID: id, LastFetch: at, LogEndOffset: 7} }
	q := &Quorum{LeaderID: 1, HighWatermark: 9, Voters: []Replica{replica(1, 9000)},
		Observers: []Replica{replica(5, 0), replica(4, 0), replica(4, 8900), replica(2, 9000)}}
	var fromController, fromBroker Status
	fromController.addObservers(q, []Node{{ID: 1}, {ID: 2}})
	fromBroker.addBrokers(q, []kmsg.DescribeClusterResponseBroker{
		{NodeID: 6, IsFenced: true}, {NodeID: 5}, {NodeID: 4, IsFenced: true}, {NodeID: 1},
	})
	for s, want := range map[*Status][]NodeStatus{
		&fromController: {{4, Up, 2, 100}, {5, Down, 2, 9000}},
		&fromBroker:     {{1, Up, 2, 0}, {4, Fenced, 2, 100}, {5, Down, 2, 9000}, {6, Down, -1, -1}},
	} {
		if !slices.Equal(s.Brokers, want) || !slices.Equal(s.Observers, []NodeStatus{{2, Up, 2, 0}}) {
			t.Errorf("brokers %v, want %v; observers %v", s.Brokers, want, s.Observers)
		}
	}
}

func TestBackupRefusesIsolatedLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		isolated := speaks(t, quorumAPIs, func(q kmsg.Request) (kmsg.Response, error) {
			if q.Key() == int16(kmsg.DescribeCluster) {
				return clusterOf(1), nil
			}
			r := quorumOf(1, 0)
			p := &r.Topics[0].Partitions[0]
			p.CurrentVoters = append(p.CurrentVoters, kmsg.DescribeQuorumResponseTopicPartitionReplicaState{ReplicaID: 2})
			return r, nil
		})
		_, err := newTalk(t, network{"c1:1": isolated}, "c1:1", true).Backup(t.Context(), nil)
		if err == nil || !strings.Contains(err.Error(), "no majority") {
			t.Error(err)
		}
	})
}

func TestStatusWithoutLeaderNamesMissingControllers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := newTalk(t, network{"c1:1": following(t, -1, time.Hour)}, "c1:1", true).Status(t.Context(), false)
		if s == nil || s.Healthy || err == nil || !strings.Contains(err.Error(), "node 2 at c2:1: connection refused") {
			t.Errorf("%+v, %v", s, err)
		}
	})
}
