package raft

import (
	"fmt"
	"testing"
)

func startedCluster(t *testing.T, voters int) *cluster {
	cl := newCluster(t.Fatalf)
	for id := range NodeID(voters) {
		cl.addNode(id+1, voters, nil, false)
	}
	for _, n := range cl.nodes {
		cl.start(n)
	}
	cl.tick(3000, true)
	return cl
}

// The fsyncs of all voters take the same time, and end at different moments. No disk is better than the leader's.
func TestEquallySlowDisksKeepTheLeader(t *testing.T) {
	const step = 100
	for _, fsync := range []int{500, 1000, 1900} {
		for offset := 0; offset < fsync; offset += 300 {
			t.Run(fmt.Sprint(fsync, "ms, ", offset, "ms apart"), func(t *testing.T) {
				cl := startedCluster(t, 3)
				for now := 0; now < 20_000; now += step {
					cl.appendTo(cl.node(1), 1)
					for i, n := range cl.nodes {
						n.hold = true
						if (now+i*offset)%fsync == 0 {
							cl.sync(n)
						}
					}
					cl.tick(step, true)
				}
				if s := cl.node(1).core.Status(); s.Role != Leader || s.Epoch != 1 || s.HighWatermark < 10 {
					t.Errorf("%v of epoch %d, high watermark %d", s.Role, s.Epoch, s.HighWatermark)
				}
			})
		}
	}
}

// A leader that has waited long for its fsync does not resign because the followers finish theirs a moment earlier.
func TestLeaderOutlastsSharedStall(t *testing.T) {
	l := inRole(t, "leader")
	end := l.core.Status().LogEnd
	fetch := func(offset Offset, epoch Epoch, millis Millis) {
		for ; millis > 0; millis -= 500 {
			l.now += 500
			for _, id := range []NodeID{2, 3} {
				l.ask(&FetchRequest{Replica: ReplicaKey{NodeID: id}, Epoch: 3, FetchOffset: offset, LastFetchedEpoch: epoch})
			}
		}
	}
	fetch(end-1, 2, 10_000)
	fetch(end, 3, 2500)
	if l.core.Role() != Leader {
		t.Fatal("the leader resigns although the followers were as slow")
	}
	fetch(end, 3, 1000)
	if l.core.Role() != Resigned {
		t.Errorf("the node is %v although the followers have been ahead for 3 s", l.core.Role())
	}
}

func TestHangingFsyncShowsAsLag(t *testing.T) {
	l := newLone(t, func(cfg *Config, _ *Recovered) { cfg.StaticVoters = cfg.StaticVoters[:1] })
	l.step(Tick{})
	appended, _ := effect[AppendLog](l)
	own := func() ReplicaState { return l.ask(&DescribeQuorumRequest{}).(*DescribeQuorumResponse).Voters[0] }
	l.after(1999)
	if own().LogEnd != 11 || own().LastCaughtUp != l.now {
		t.Errorf("during an ordinary fsync: %+v", own())
	}
	l.after(1)
	if own().LogEnd != 10 || own().LastCaughtUp != 1000 {
		t.Errorf("during a hanging fsync: %+v", own())
	}
	l.step(Synced{appended.EndOffset, appended.Generation})
	if own().LogEnd != 11 || own().LastCaughtUp != l.now {
		t.Errorf("after the fsync: %+v", own())
	}
}

// The followers commit without the leader, and an election on their disks takes 19.5 s. So it waits that long first.
func TestLeaderResignsToSlowFollowersUnderLoad(t *testing.T) {
	l := inRole(t, "leader")
	start := l.now
	for ; l.core.Role() == Leader; l.now += 1500 {
		if l.now-start > 25_000 {
			t.Fatal("the leader does not resign")
		}
		end := l.core.log.end
		l.ask(&AppendRequest{Batch{BaseOffset: end, LastOffset: end, Epoch: 3, Bytes: []byte{0}}})
		for _, id := range []NodeID{2, 3} {
			l.ask(&FetchRequest{Replica: ReplicaKey{NodeID: id}, Epoch: 3, FetchOffset: end, LastFetchedEpoch: 3})
		}
	}
	if l.now-start < 19_500 {
		t.Errorf("the leader resigns after %d ms", l.now-start)
	}
}
