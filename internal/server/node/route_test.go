package node

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/format"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/memnet"
)

// routeAddress is where a node of these tests listens.
func routeAddress(id int) string { return fmt.Sprintf("127.0.0.%d:9093", id) }

// routeDial connects through the network, which drops the packets to the hosts in the domain dropped.test.
func routeDial(network *memnet.Network) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, address string) (net.Conn, error) {
		if strings.Contains(address, ".dropped.test:") {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return network.Dial(ctx, address)
	}
}

func startStaticVoter(t *testing.T, network *memnet.Network, id int, advertised, voters string) *securedController {
	c := &securedController{t: t, dir: t.TempDir(), address: routeAddress(id), network: network}
	c.dial = routeDial(network)
	c.protocol = "PLAINTEXT"
	c.own = strings.Join([]string{
		fmt.Sprint("node.id=", id), "log.dirs=" + c.dir + "/data", "controller.quorum.voters=" + voters,
		"listeners=CONTROLLER://" + c.address, "advertised.listeners=CONTROLLER://" + advertised,
	}, "\n") + "\n"
	c.format(func(o *format.Options) { o.Scram = nil })
	c.start()
	return c
}

// TestRouteInStaticQuorum checks that the leader lasts, and that each node registers with it and forwards to it.
func TestRouteInStaticQuorum(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		voters     string
		advertised []string // by the nodes 1, 2, ...
	}{
		"the only voter advertises an unknown name": {"1@127.0.0.1:9093", []string{"a.test:9093"}},
		"all voters advertise unknown names": {
			"1@127.0.0.1:9093,2@127.0.0.2:9093,3@127.0.0.3:9093", []string{"a.test:9093", "b.test:9093", "c.test:9093"},
		},
		"all advertised addresses drop packets": {
			"1@127.0.0.1:9093,2@127.0.0.2:9093,3@127.0.0.3:9093",
			[]string{"a.dropped.test:9093", "b.dropped.test:9093", "c.dropped.test:9093"},
		},
		"the advertised address leads to the follower": {
			"1@127.0.0.1:9093,2@127.0.0.2:9093", []string{routeAddress(2), routeAddress(1)},
		},
		"the only voter's entry is outdated": {"1@127.0.0.1:19093", []string{routeAddress(1)}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				network := new(memnet.Network)
				var voters []*securedController
				for i, advertised := range test.advertised {
					voters = append(voters, startStaticVoter(t, network, i+1, advertised, test.voters))
				}
				time.Sleep(10 * time.Second)
				if epoch := voters[0].views.Load().Leader.Epoch; epoch > 10 { // a few elections may have no winner
					t.Fatalf("no leader lasts: the epoch is %d", epoch)
				}
				leader := voters[0].views.Load().Leader
				time.Sleep(10 * time.Second)
				if later := voters[0].views.Load().Leader; later != leader {
					t.Fatalf("the leader changes from %+v to %+v", leader, later)
				}
				for _, c := range voters {
					c.await("the registrations", func() bool { return len(c.views.Load().Image.Controllers()) == len(voters) })
					response := c.forward(t.Context(), fromClient(describeMetadataQuorum()))
					if code := errorcode.Of(response); code != 0 {
						t.Errorf("node %d forwards a request: %s", c.Config.NodeID, errorcode.Name(code))
					}
				}
			})
		})
	}
}

// A Kafka broker with an outdated DNS cache fetches at a follower, and resolves the name again only if it reconnects.
func TestFollowerClosesMisdirectedConnection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const entries = "1@127.0.0.1:9093,2@127.0.0.2:9093"
		network := new(memnet.Network)
		voters := []*securedController{
			startStaticVoter(t, network, 1, routeAddress(1), entries),
			startStaticVoter(t, network, 2, routeAddress(2), entries),
		}
		time.Sleep(10 * time.Second)
		view := voters[0].views.Load()
		leader := voters[view.Leader.LeaderID-1]
		follower := voters[2-view.Leader.LeaderID]

		connections := func(to *securedController, fetcher raft.NodeID, fetches int) (count int) {
			client := wire.NewClient(to.address, wire.Self{}, func(ctx context.Context, address string) (net.Conn, error) {
				count++
				return network.Dial(ctx, address)
			})
			defer client.Close()
			fetch := &raft.FetchRequest{ClusterID: &view.ClusterID, Replica: raft.ReplicaKey{NodeID: fetcher}}
			for range fetches {
				_, err := client.Call(t.Context(), kmsg.Fetch.Int16(), kmsg.Fetch.Request().MaxVersion(),
					func(version int16) (kmsg.Request, error) { return raftrpc.EncodeRequest(fetch, version) })
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Millisecond)
			}
			return count
		}
		const message = "a node keeps fetching from this follower"
		if connections(leader, 100, 120) != 1 || connections(follower, raft.None, 120) != 1 {
			t.Error("the leader has closed a broker's connection, or the follower a command's")
		}
		if connections(follower, 100, 49) != 1 || strings.Contains(follower.log.String(), message) {
			t.Error("the follower has closed a connection too early")
		}
		if count := connections(follower, 100, 101); count != 3 || !strings.Contains(follower.log.String(), message) {
			t.Errorf("%d connections for 101 requests, want 3 and a warning:\n%s", count, follower.log.String())
		}
	})
}
