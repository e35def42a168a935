package age

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/format"
	"kstorage/internal/config"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/node"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/nodetest"
)

// authorizer has the settings for ACLs. Clients without authentication may do everything.
var authorizer = []string{
	"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
}

// statusHost has the status server of each node, at the port of the node's listener. Both exist only in memory.
const statusHost = "127.0.0.2"

// fakeCluster is three whole controllers on fake time, in the process of the test.
type fakeCluster struct {
	t           *testing.T
	dir         string
	machine     *machine
	log         *nodetest.Log
	controllers cluster.Quorum
	running     []*fakeNode
	brokers     []registration // the oldest first
	asked       int            // the index of the controller that has responded last
}

// fakeNode is a running node.
type fakeNode struct {
	status string        // the address of its status server
	ready  chan struct{} // closed when the node is ready, or has failed
	stop   func()
}

func startFakeCluster(t *testing.T, settings []string) *fakeCluster {
	c := &fakeCluster{t: t, dir: t.TempDir(), machine: newMachine(), log: nodetest.NewLog(t, "the nodes")}
	c.controllers = cluster.NewQuorum(c.dir, 3, append(settings, authorizer...)...)
	t.Cleanup(c.stop)
	for _, n := range c.controllers {
		c.format(n, new(c.controllers.InitialControllers()))
		c.running = append(c.running, c.start(n))
	}
	for _, n := range c.running {
		c.awaitReady(n)
	}
	return c
}

func (c *fakeCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *fakeCluster) format(n *cluster.Node, initialControllers *string) {
	c.must(n.Configure())
	options, err := format.ReadOptions(n.Config())
	c.must(err)
	options.ClusterID = new(cluster.ID)
	options.InitialControllers = initialControllers
	plan, err := format.New(options)
	c.must(err)
	c.must(plan.Apply())
}

func (c *fakeCluster) start(n *cluster.Node) *fakeNode {
	properties, err := config.Load(n.Config(), func(string) (string, bool) { return "", false })
	c.must(err)
	_, port, err := net.SplitHostPort(n.Address)
	c.must(err)
	f := &fakeNode{status: net.JoinHostPort(statusHost, port), ready: make(chan struct{})}
	status, err := c.machine.network.Listen(f.status)
	c.must(err)
	setReady := sync.OnceFunc(func() { close(f.ready) })
	options := node.Options{
		Config: properties, FS: c.machine, Listen: c.machine.network.Listen, Dial: c.machine.network.Dial, Status: status,
		Now: c.machine.now, Since: c.machine.since, LocalHostName: func() string { return "localhost" },
		Random: &lockedReader{r: rand.NewChaCha8([32]byte{byte(n.ID)})},
		Log:    slog.New(slog.NewTextHandler(c.log, nil)).With("of", n.Name()), RequestLog: io.Discard,
		Notify: func(string) { setReady() },
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		defer setReady()
		if err := node.Run(ctx, options); err != nil {
			c.t.Errorf("node %d has stopped: %v", n.ID, err)
		}
	})
	f.stop = func() {
		cancel()
		running.Wait()
	}
	return f
}

// lockedReader is a source of random bytes for several goroutines.
type lockedReader struct {
	mu sync.Mutex
	r  io.Reader
}

func (l *lockedReader) Read(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.r.Read(b)
}

func (c *fakeCluster) awaitReady(n *fakeNode) {
	select {
	case <-n.ready:
	case <-time.After(cluster.Timeout):
		c.t.Fatalf("the node with the status server %s is not ready", n.status)
	}
}

func (c *fakeCluster) stop() {
	for _, n := range c.running {
		n.stop()
	}
}

// visit starts a kstorage broker with a new id and an empty disk, which has to fetch a snapshot. Then the broker leaves
// the cluster permanently.
func (c *fakeCluster) visit(week int) {
	const firstID = 100
	n := &cluster.Node{ID: firstID + week, Dir: c.dir + "/visitor", Address: "127.0.0.1:9092"}
	n.Settings = append([]string{
		"process.roles=broker", fmt.Sprint("node.id=", n.ID), "log.dirs=" + n.Path("data"),
		"listeners=PLAINTEXT://" + n.Address, "controller.listener.names=CONTROLLER", c.controllers.BootstrapServers(),
	}, authorizer...)
	c.format(n, nil)
	visitor := c.start(n)
	defer visitor.stop()
	c.awaitReady(visitor)
	visitor.stop()
	c.ask(&kmsg.UnregisterBrokerRequest{BrokerID: int32(n.ID)})
	c.must(os.RemoveAll(n.Dir))
}

// ask returns the response of the active controller, which must report success. Each attempt has its own connection.
func (c *fakeCluster) ask(q kmsg.Request) kmsg.Response {
	var response kmsg.Response
	var result error
	c.must(cluster.Poll(cluster.Interval, func(ctx context.Context) (err error) {
		client := wire.NewClient(c.controllers[c.asked].Address, wire.Self{ClientID: "test"}, c.machine.network.Dial)
		defer client.Close()
		if response, err = client.Do(ctx, q); err == nil {
			var final bool
			if final, result = applied(response); final {
				return nil
			}
			err = result
		}
		c.asked = (c.asked + 1) % len(c.controllers)
		return fmt.Errorf("%s: %w", kmsg.NameForKey(q.Key()), err)
	}))
	c.must(result)
	return response
}

func (c *fakeCluster) describeQuorum() kmsg.DescribeQuorumResponseTopicPartition {
	return c.ask(raftrpc.DescribeQuorumRequest()).(*kmsg.DescribeQuorumResponse).Topics[0].Partitions[0]
}

// scrape returns the metrics of each controller.
func (c *fakeCluster) scrape() (pages [][]byte) {
	client := c.machine.network.HTTPClient()
	for _, n := range c.running {
		response, err := client.Get("http://" + n.status + "/metrics")
		c.must(err)
		page, err := io.ReadAll(response.Body)
		c.must(err)
		c.must(response.Body.Close())
		pages = append(pages, page)
	}
	return pages
}
