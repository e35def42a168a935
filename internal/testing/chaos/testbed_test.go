//go:build linux

package chaos

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/textfile"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/nodetest"
	clients "kstorage/internal/tools/client"
)

// testbed has controllers, the last of which is also a broker, and brokers.
type testbed struct {
	t           *testing.T
	program     string
	descriptors int // that a node may have open; 0: as many as the test
	network     *network
	quorum      cluster.Quorum
	nodes       []*node
	addresses   []string // of the controllers' proxies, which everybody uses
	id          string
	dial        wire.DialFunc // connects to controllers, and authenticates where they require it
	config      string        // file with the same credentials, for commands; "": none
	refused     atomic.Bool   // an attacker has seen a node enforce a limit
	unread      atomic.Int32  // the large responses that attackers have left unread
}

// node is a node of the cluster with its current process.
type node struct {
	*cluster.Node
	listener   string        // address of its controller listener, behind the proxy; only for controllers
	dial       wire.DialFunc // of the cluster
	status     string        // address of its HTTP server
	disk       volume
	controller bool
	broker     bool
	repair     func() // repairs the current fault; nil if there is none
}

func (n *node) logDir() string { return filepath.Join(n.Dir, "data", "__cluster_metadata-0") }

// shape is what a cluster consists of. The last controller is also a broker.
type shape struct {
	program              func() (string, error)
	controllers, brokers int
	snapshotBytes        int  // of records between two snapshots
	descriptors          int  // that a node may have open; 0: as many as the test
	secured              bool // controllers have TLS, and all their clients authenticate
	steady               bool // a leader stays until its process ends, however busy the machine is
	topics               bool // all nodes are formatted with a cluster id, at a level that Kafka brokers support
}

var (
	started = regexp.MustCompile("Kafka Server started")
	running = regexp.MustCompile("Transitioning from RECOVERY to RUNNING")
)

func newTestbed(t *testing.T, s shape) *testbed {
	t.Helper()
	program, err := s.program()
	must(t, err)
	c := &testbed{t: t, program: program, descriptors: s.descriptors, network: newNetwork()}
	t.Cleanup(c.network.close)
	dir := nodetest.Scratch(t)
	settings := slices.Concat(cluster.FastElections, []string{
		"broker.session.timeout.ms=1000",
		"broker.heartbeat.interval.ms=100",
		"metadata.log.max.record.bytes.between.snapshots=" + strconv.Itoa(s.snapshotBytes),
		"metadata.log.segment.ms=2000",
		"metadata.max.retention.bytes=1000000000",
	})
	if s.steady {
		// A request that times out closes its connection, and the next handshake only adds to the load.
		settings = append(settings, "controller.quorum.fetch.timeout.ms=10000",
			"controller.quorum.request.timeout.ms=10000", "controller.quorum.election.timeout.ms=1000")
	}
	if s.secured {
		settings = append(settings, c.secure(dir)...)
	}
	c.quorum = cluster.NewQuorum(dir, s.controllers, settings...)
	c.addresses = c.quorum.Addresses()
	for _, n := range c.quorum {
		c.add(&node{Node: n, controller: true, broker: n.ID == s.controllers})
	}
	for range s.brokers {
		c.add(&node{Node: c.quorum.NewBroker(len(c.nodes)+1, settings...), broker: true})
	}
	c.format(s)
	for _, n := range c.nodes {
		c.start(n)
	}
	for _, n := range c.nodes {
		must(t, n.Await(started))
	}
	c.id = c.sameID()
	return c
}

func (c *testbed) format(s shape) {
	if !s.topics {
		must(c.t, c.quorum.Format(c.program))
		return
	}
	must(c.t, c.quorum.Format(c.program, "-t", cluster.ID))
	for _, n := range c.nodes[s.controllers:] {
		must(c.t, exec.Command(c.program, "format", "-c", n.Config(), "-t", cluster.ID).Run())
	}
}

// add gives a node a volume and, if it is a controller, a proxy. It writes the node's configuration.
func (c *testbed) add(n *node) {
	var err error
	n.disk, err = newVolume(c.t, n.Dir)
	must(c.t, err)
	c.t.Cleanup(n.Kill)
	n.status, n.dial, c.nodes = cluster.FreshAddress(), c.dial, append(c.nodes, n)
	if n.controller {
		n.listener = cluster.FreshAddress()
		c.network.add(n.ID, n.Address, n.listener)
		prefix := "CONTROLLER://"
		if n.broker {
			prefix = "PLAINTEXT://" + cluster.FreshAddress() + "," + prefix
			n.Settings = append(n.Settings, "process.roles=broker,controller")
		}
		n.Settings = append(n.Settings, "listeners="+prefix+n.listener, "advertised.listeners="+prefix+n.Address)
	}
	if n.broker {
		// If this node leads, nodes that are some rounds behind fetch a snapshot. The records of one round must stay:
		// the ledger reads them at its end.
		n.Settings = append(n.Settings, "metadata.max.retention.bytes=400000")
	}
	must(c.t, n.Configure("log.dirs="+n.Path("data")+","+n.Path("more")))
}

// secure gives the cluster a certificate and a user. It returns the settings of the nodes.
func (c *testbed) secure(dir string) []string {
	c.t.Helper()
	const (
		testdata = "../../security/testdata/"
		jaas     = "org.apache.kafka.common.security.plain.PlainLoginModule required " + `username="node" password="secret"`
	)
	var store []byte
	for _, name := range []string{"server-key.pem", "server.pem", "ca.pem"} {
		text, err := os.ReadFile(testdata + name)
		must(c.t, err)
		store = append(store, text...)
	}
	file := filepath.Join(dir, "store.pem")
	must(c.t, os.WriteFile(file, store, 0o600))
	stores := []string{
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + file,
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + file,
		"ssl.endpoint.identification.algorithm= ", // empty: each test has another address
	}
	client := append(slices.Clone(stores),
		"security.protocol=SASL_SSL", "sasl.mechanism=PLAIN", "sasl.jaas.config="+jaas+";")
	c.config = filepath.Join(dir, "client.properties")
	must(c.t, os.WriteFile(c.config, []byte(strings.Join(client, "\n")), 0o600))
	settings, _, err := clients.ReadSettings(c.config, textfile.ReadRaw)
	must(c.t, err)
	c.dial = wire.Secure(settings.Security, wire.Self{ClientID: "test"}, nil)
	return append(stores,
		"listener.security.protocol.map=CONTROLLER:SASL_SSL,PLAINTEXT:PLAINTEXT",
		"sasl.mechanism.controller.protocol=PLAIN",
		"listener.name.controller.sasl.enabled.mechanisms=PLAIN",
		"listener.name.controller.plain.sasl.jaas.config="+jaas+` user_node="secret" user_guest="guest";`,
		"listener.name.controller.connections.max.reauth.ms=5000",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:node",
	)
}

// start starts a node and opens its port.
func (c *testbed) start(n *node) {
	c.t.Helper()
	args := []string{c.program, "start", "-c", n.Config(), "--metrics-listen", n.status}
	if c.descriptors > 0 { // a program may ask for its limit when it starts
		args = append([]string{"/bin/sh", "-c", fmt.Sprintf(`ulimit -n %d && exec "$0" "$@"`, c.descriptors)}, args...)
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = n.Dir
	must(c.t, n.Run(cmd))
	must(c.t, c.network.accept(n.ID))
}

// crash closes the port of a node and kills it.
func (c *testbed) crash(n *node) {
	c.t.Helper()
	c.network.refuse(n.ID)
	c.must(n.Crash())
}

// controllers returns the nodes that are controllers.
func (c *testbed) controllers() []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return !n.controller })
}

// leader returns the controller that became active last.
func (c *testbed) leader() *node {
	c.t.Helper()
	active, err := c.quorum.AwaitActive(-1)
	c.must(err)
	return c.nodes[active]
}

// alive fails the test if a node without a fault has ended, or if any node has panicked.
func (c *testbed) alive() {
	c.t.Helper()
	for _, n := range c.nodes {
		log, _ := n.Read()
		if n.repair == nil && n.Ended() || cluster.Trace.Match(log) {
			c.fatalf("%v", n.Fault("ended or panicked"))
		}
	}
}

// voters repeats a command at a node until the cluster has the wanted voters. The command may fail, or succeed without
// a response.
func (c *testbed) voters(n *node, want []int32, args ...string) {
	c.t.Helper()
	args = append([]string{"quorum", "--bootstrap-controller", strings.Join(c.addresses, ",")}, args...)
	var said []byte
	for end := time.Now().Add(cluster.Timeout); time.Now().Before(end); {
		cmd := exec.Command(c.program, args...)
		cmd.Dir = n.Dir
		said, _ = cmd.CombinedOutput()
		asked := false
		err := cluster.QuorumState(c.addresses, func(s *kmsg.DescribeQuorumResponseTopicPartition) bool {
			var have []int32
			for _, v := range s.CurrentVoters {
				have = append(have, v.ReplicaID)
			}
			slices.Sort(have)
			asked = slices.Equal(have, want)
			return true
		})
		if err == nil && asked {
			return
		}
	}
	c.fatalf("the voters did not become %v: %s", want, said)
}

// caughtUp waits until the leader reports that all nodes have the log up to end.
func (c *testbed) caughtUp(end int64) {
	c.t.Helper()
	err := cluster.QuorumState(c.addresses, func(s *kmsg.DescribeQuorumResponseTopicPartition) bool {
		behind := map[int32]bool{}
		for _, n := range c.nodes {
			behind[int32(n.ID)] = true
		}
		for _, r := range slices.Concat(s.CurrentVoters, s.Observers) {
			if r.LogEndOffset >= end {
				delete(behind, r.ReplicaID)
			}
		}
		return len(behind) == 0 && len(s.CurrentVoters) == len(c.addresses)
	})
	c.must(err)
}

// shutDown shuts down the brokers and a minority of the controllers, as an operator would. It kills the other
// controllers, which would wait for a successor.
func (c *testbed) shutDown() {
	c.t.Helper()
	majority := len(c.addresses)/2 + 1
	for i, n := range slices.Backward(c.nodes) {
		if i < majority {
			c.crash(n)
		} else {
			c.must(n.Quit(syscall.SIGTERM))
		}
	}
}

// sameID returns the cluster id, which must be the same in all directories of all nodes.
func (c *testbed) sameID() string {
	c.t.Helper()
	ids := map[string]bool{}
	for _, n := range c.nodes {
		for _, d := range []string{"data", "more"} {
			content, err := os.ReadFile(filepath.Join(n.Dir, d, "meta.properties"))
			must(c.t, err)
			id := ""
			for line := range strings.Lines(string(content)) {
				if value, ok := strings.CutPrefix(line, "cluster.id="); ok {
					id = strings.TrimSpace(value)
				}
			}
			ids[id] = true
		}
	}
	if len(ids) != 1 || ids[""] {
		c.fatalf("the nodes have different cluster ids, or none: %v", ids)
	}
	for id := range ids {
		return id
	}
	return ""
}

// must ends the test if err is not nil.
func (c *testbed) must(err error) {
	c.t.Helper()
	if err != nil {
		c.fatalf("%v", err)
	}
}

// fatalf ends the test and prints the logs of the nodes.
func (c *testbed) fatalf(format string, args ...any) {
	c.t.Helper()
	for _, n := range c.nodes {
		c.t.Log(n.Fault("when the test failed"))
	}
	c.t.Fatalf(format, args...)
}

// eventually waits until ok returns true.
func (c *testbed) eventually(what string, ok func() bool) {
	c.t.Helper()
	c.must(cluster.Until(what, ok))
}
