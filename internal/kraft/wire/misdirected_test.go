package wire

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
)

// The name of node 2 leads to another node for a while. Each new connection resolves it again.
func TestPeersLeaveAnotherNode(t *testing.T) {
	const pause = 20 * time.Millisecond
	notLeader := &raft.FetchResponse{Partition: raft.NotLeaderOrFollower}
	for name, c := range map[string]struct {
		request  raft.Request
		response raft.Response
		lasts    time.Duration
		dials    int
	}{
		"a leader":           {fetch(), &raft.FetchResponse{}, 3 * time.Second, 1},
		"a handover":         {fetch(), notLeader, doubtTime - pause, 1},
		"a follower":         {fetch(), notLeader, 2500 * time.Millisecond, 3},
		"an outdated node":   {fetch(), &raft.FetchResponse{Partition: raft.UnknownLeaderEpoch}, 1500 * time.Millisecond, 2},
		"a rejected vote":    {vote(), &raft.VoteResponse{}, 3 * time.Second, 1},
		"not the same voter": {vote(), &raft.VoteResponse{Partition: raft.InvalidVoterKey}, 1500 * time.Millisecond, 2},
	} {
		other := &node{handler: func(q kmsg.Request, _ net.Conn) kmsg.Response {
			return raftrpc.EncodeResponse(q, c.response, nil, nil)
		}}
		withPeers(t, map[string]*node{"a:1": other}, func(t *testing.T, p *Peers, in *inputs, net *network) {
			for id := range raft.RequestID(c.lasts / pause) {
				p.Send(to(2, "a", id+1, c.request))
				time.Sleep(pause)
			}
			synctest.Wait()
			if len(net.dials) != c.dials {
				t.Errorf("%s: %d connections, want %d", name, len(net.dials), c.dials)
			}
		})
	}
}
