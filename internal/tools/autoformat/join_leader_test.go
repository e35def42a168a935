package autoformat

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// The node has the leader's entry n2:9093 in controller.quorum.voters, and the leader advertises new:9093.
func TestLeaderMustRespondWhereTheServerWillLook(t *testing.T) {
	const (
		entry      = "n2:9093"
		advertised = "new:9093"
		waits      = waitsFor + "a response of the leader: "
	)
	dynamic := dynamicVoters(1, 2, 3)
	for _, c := range []struct {
		name   string
		voters []raft.Voter
		last   record.Entry
		silent string
		want   string
	}{
		{"static, at its entry", nil, noOp, advertised, "joined"},
		{"static, at its advertised address", nil, noOp, entry, waits + entry + ".*correct that entry"},
		{"dynamic, at its entry", dynamic, noOp, advertised, waits + advertised},
		{"dynamic, at its advertised address", dynamic, noOp, entry, "joined"},
		{"voters of a newer Kafka, at its entry", nil, newerVoters, advertised, waits + advertised},
	} {
		runOnFakeTime(t, c.name, func(t *testing.T) {
			m := newMachine(t, "controller", staticVoters)
			l := m.startLeader()
			l.voters = c.voters
			l.last = c.last
			l.Endpoint.Host = "new"
			m.startPeer("n3:9093", l.respond)
			m.startPeer(advertised, l.respond)
			delete(m.peers, c.silent)
			m.expect(m.online(), c.want)
		})
	}
}

// Without that response, the broker cannot know that it will not reach the leader.
func TestBrokerNeedsTheAdvertisedAddressOfAStaticLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t, "broker", "node.id=4", staticVoters, "controller.quorum.bootstrap.servers=")
		l := m.startLeader()
		l.voters = nil
		m.startPeer("n3:9093", l.respond)
		m.startPeer("n2:9093", func(q kmsg.Request) kmsg.Response {
			if fetch, isFetch := q.(*kmsg.FetchRequest); isFetch && fetch.ClusterID == nil {
				return nil
			}
			return l.respond(q)
		})
		m.expect(m.online(), waitsFor+"a response of the leader")
	})
}

// The voters 1 and 3 have lost their disks, and voter 2 has not noticed that its leader is gone.
func TestFormerLeaderDoesNotWaitForItself(t *testing.T) {
	const (
		newLeader = waitsFor + "a new leader: n2:9093 still names this node as the leader\n" +
			"start the other controllers; if a majority has lost its disks, see docs/disaster-recovery.md\n"
		response = waitsFor + "a response of the leader: "
	)
	for _, c := range []struct {
		name, voters, advertised, want string
	}{
		{"dynamic", "", "n1", newLeader},
		{"static", staticVoters, "n1", newLeader},
		{"another machine has this node.id", "", "other", response + "other:9093"},
	} {
		runOnFakeTime(t, c.name, func(t *testing.T) {
			m := newMachine(t, "controller", c.voters)
			l := m.startLeader()
			l.LeaderID = 1
			l.Endpoint.Host = c.advertised
			m.expect(m.online(), c.want)
		})
	}
}
