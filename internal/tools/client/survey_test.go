package client

import (
	"context"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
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
			{ReplicaID: 1, LogEndOffset: now, LastFetchTimestamp: now, LastCaughtUpTimestamp: now},
			{ReplicaID: 2, LogEndOffset: offset, LastFetchTimestamp: at},
		}
		return r, nil
	})
}

// status is kstorage status.
func (k *talk) status(ctx context.Context, wait bool) (*health.Status, error) {
	verdict, err := HealthQuestion{Wait: wait}.Ask(ctx, k.Cluster)
	return verdict.Status, err
}

// An address that hangs delays the verdict, but does not change it.
func TestStatusWithSilentAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := leading(t, func(now int64) (int64, int64) { return now, now })
		k := newTalk(t, network{"c1:1": leader, "c2:1": leader, "c9:1": frozen}, "c1:1,c9:1", true)
		k.within(2 * time.Second)
		if s, err := k.status(t.Context(), false); err != nil || !s.Healthy {
			t.Errorf("%+v, %v", s, err)
		}
	})
}

// A name can stand for several servers, as that of a headless service does.
func TestEveryServerOfNameIsAsked(t *testing.T) {
	nodes := network{}
	for ip, id := range map[string]string{"10.0.0.1:1": "first", "10.0.0.2:1": "second"} {
		nodes[ip] = speaks(t, quorumAPIs, func(kmsg.Request) (kmsg.Response, error) {
			r := clusterOf(-1)
			r.ClusterID = id
			return r, nil
		})
	}
	k := newTalk(t, nodes, "service:1", true)
	lookup := func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")}, nil
	}
	k.connections.dialer = &wire.Dialer{Connect: nodes.dial, Lookup: lookup}
	k.options.Dial = k.connections.dialer.Dial
	if got := askAddresses(t.Context(), k.Cluster)(); len(got) != 2 || got[0].ClusterID == got[1].ClusterID {
		t.Errorf("%+v", got)
	}
}

func TestStatusOfVoter(t *testing.T) {
	for name, test := range map[string]struct {
		voter        fetching
		once, waited health.NodeState
	}{
		"always a little behind": {
			func(now int64) (int64, int64) { return now - now%500, now - 600 }, health.Up, health.Up},
		"never fetched":       {func(int64) (int64, int64) { return -1, -1 }, health.Down, health.Down},
		"killed a moment ago": {func(int64) (int64, int64) { return 1000, 1000 }, health.Down, health.Down},
		"killed while its Fetch waits at a Kafka leader": {
			func(now int64) (int64, int64) { return min(now-now%500, 1500), 1000 }, health.Down, health.Down},
		"catches up in 20 s": {
			func(now int64) (int64, int64) { return now, now * min(1, now/20_000) }, health.Lagging, health.Up},
	} {
		for wait, want := range map[bool]health.NodeState{false: test.once, true: test.waited} {
			synctest.Test(t, func(t *testing.T) {
				leader := leading(t, test.voter)
				s, err := newTalk(t, network{"c1:1": leader, "c2:1": leader}, "c1:1", true).status(t.Context(), wait)
				if s == nil || s.Voters[1].State != want || s.Healthy != (want == health.Up) ||
					(err != nil) != (wait && want != health.Up) {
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
			s, err := newTalk(t, network{"c1:1": proxy, "c2:1": leader}, "c1:1", true).status(t.Context(), wait)
			if s == nil || s.Healthy != wait || (err == nil) != wait {
				t.Errorf("wait %t: %+v, %v", wait, s, err)
			}
		})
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
		_, err := newTalk(t, network{"c1:1": isolated}, "c1:1", true).MetadataLog().Backup(t.Context(), nil)
		if err == nil || !strings.Contains(err.Error(), "no majority") {
			t.Error(err)
		}
	})
}
