package recovery

import (
	"context"
	"math/rand/v2"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/tier"
)

// observer is a Kafka broker without a leader. It has one Fetch in flight, and sends each to a random controller. Only
// controller 1 has a machine that responds.
type observer struct {
	node        raft.NodeID
	controllers int
	holdUp      time.Duration      // by a silent controller
	end         func() raft.Offset // of its log
	random      *rand.Rand
}

func (n *network) observe(o observer) {
	const retryBackoff = 50 * time.Millisecond
	n.background(func(ctx context.Context) {
		c := wire.NewClient("c1:9093", wire.Self{ClientID: "broker"}, n.dial)
		defer c.Close()
		for wire.Sleep(ctx, retryBackoff) {
			if o.random.IntN(o.controllers) != 0 {
				wire.Sleep(ctx, o.holdUp)
				continue
			}
			fetch := &raft.FetchRequest{
				ClusterID: new(clusterID), Replica: raft.ReplicaKey{NodeID: o.node},
				Epoch: 1, LastFetchedEpoch: 1, FetchOffset: o.end(),
			}
			c.Call(ctx, kmsg.Fetch.Int16(), 17, func(version int16) (kmsg.Request, error) {
				return raftrpc.EncodeRequest(fetch, version)
			})
		}
	})
}

// commandBesideSilentMachines returns a run of recover for which the other controllers drop packets, and the port of
// each broker is open.
func (n *network) commandBesideSilentMachines() *Command {
	n.open("broker:9093")
	c := n.command()
	c.Stopped = []int32{2, 3} // a connection in memory is no witness of a network
	c.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		if strings.HasPrefix(address, "b") {
			return n.dial(ctx, "broker:9093")
		}
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return c
}

func TestHundredBrokersBesideSilentControllers(t *testing.T) {
	tier.Long(t)
	const first, brokers = 4, 100
	for seed, shape := range []observer{
		{controllers: 3, holdUp: 2 * time.Second}, // Kafka's controller.quorum.request.timeout.ms
		{controllers: 3, holdUp: 5 * time.Second},
		{controllers: 5, holdUp: 2 * time.Second},
		{controllers: 5, holdUp: 5 * time.Second},
	} {
		inNetwork(t, func(t *testing.T, n *network) {
			h := bootstrapped(t)
			for id := range int32(brokers) {
				h.broker(first + id)
			}
			n.store(h, 1)
			for id := range raft.NodeID(brokers) {
				o := shape
				o.node = first + id
				o.end = func() raft.Offset { return h.next }
				o.random = rand.New(rand.NewPCG(uint64(seed), uint64(id)))
				n.observe(o)
			}
			c := n.commandBesideSilentMachines()
			lines := 0
			c.Progress = func(line string) {
				lines++
				if len(line) > 160 {
					t.Errorf("the progress is too long: %s", line)
				}
			}
			began := time.Now()
			r, err := c.Run(t.Context())
			if err != nil {
				t.Fatalf("%+v: %s", shape, printed(err))
			}
			took := time.Since(began)
			if len(r.Heard) != brokers || lines < int(took/progressPeriod)-1 {
				t.Errorf("%+v: %d brokers and %d lines of progress in %v", shape, len(r.Heard), lines, took)
			}
			t.Logf("%d controllers that hold up for %v: %v", shape.controllers, shape.holdUp, took)
		})
	}
}

// A broker that finds a leader between two distant calls shows that with its position.
func TestLeaderBetweenDistantCalls(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		h := bootstrapped(t).broker(6)
		n.store(h, 1)
		n.call(4, h.next, 0)
		n.call(5, h.next, 0)
		began := time.Now()
		n.observe(observer{
			node: 6, controllers: 3, holdUp: time.Minute, random: rand.New(rand.NewPCG(1, 1)),
			end: func() raft.Offset { return h.next + raft.Offset(time.Since(began)/time.Minute) },
		})
		c := n.commandBesideSilentMachines()
		c.Timeout = time.Hour
		if _, err := c.Run(t.Context()); !strings.Contains(printed(err), "from a leader") {
			t.Error(printed(err))
		}
	})
}

// The log may be older than the registrations of all brokers.
func TestListensAlthoughTheLogHasNoBroker(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		n.store(loneVoter(t), 1)
		n.call(4, 8, 0)
		_, err := n.command().Run(t.Context())
		wantRefusal(t, err, "broker 4 has newer metadata")
	})
}

// If the command gave up early, it would advise to declare a running broker lost.
func TestWaitsForADelayedBroker(t *testing.T) {
	for reason, command := range map[string]func(*network) *Command{
		"it may have cached an old address": func(n *network) *Command { return n.command() },
		"silent controllers hold it up": func(n *network) *Command {
			c := n.commandBesideSilentMachines()
			c.Config = n.command("advertised.listeners=CONTROLLER://10.0.0.1:9093").Config
			return c
		},
	} {
		inNetwork(t, func(t *testing.T, n *network) {
			n.store(bootstrapped(t), 1)
			n.call(4, 8, 2*shortListenTime)
			c := command(n)
			c.Lost = []int32{5}
			if _, err := c.Run(t.Context()); err != nil {
				t.Errorf("%s: got %v, want a plan", reason, err)
			}
		})
	}
}

// A silent broker with an open port may have a leader, so the refusal must not offer to declare it lost.
func TestSilentBrokerIsProbedAfterTheTimeout(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		n.store(bootstrapped(t).broker(4), 1)
		n.open("b4:9093")
		c := n.command()
		c.Lost = []int32{5}
		c.Timeout = minListenTime
		_, err := c.Run(t.Context())
		wantRefusal(t, err, "it is running")
	})
}

// Both brokers are steady by then, but the command may have missed the call of a leader.
func TestListenerThatFailsLater(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		n.store(bootstrapped(t), 1)
		n.call(4, 8, 0)
		n.call(5, 8, 0)
		c := n.command()
		c.Listen = func(address string) (net.Listener, error) {
			l, err := n.listen(address)
			time.AfterFunc(minListenTime-time.Millisecond, func() { l.Close() })
			return l, err
		}
		_, err := c.Run(t.Context())
		wantRefusal(t, err, "cannot receive their Fetch requests")
	})
}

func TestConfirmationKeepsTheTimeout(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		n.store(bootstrapped(t), 1)
		n.call(4, 8, 0)
		n.call(5, 8, 0)
		c := n.command()
		c.Timeout = 10 * time.Minute
		if r, err := c.Run(t.Context()); err != nil || !strings.Contains(r.Confirm, " --timeout 10m0s ") {
			t.Errorf("%+v, %v", r, err)
		}
	})
}
