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
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	clients "kstorage/internal/client"
	"kstorage/internal/testing/nodetest"
	"kstorage/internal/wire"
)

// cluster has controllers, the last of which is also a broker, and brokers that were never formatted.
type cluster struct {
	t           *testing.T
	program     string
	descriptors int // that a node may have open; 0: as many as the test
	network     *network
	nodes       []*node
	addresses   []string // of the controllers' proxies, which everybody uses
	id          string
	dial        wire.DialFunc // connects to controllers, with a login where they want one
	config      string        // file with the same login, for commands; "": none
}

// node is a node of the cluster with its current process.
type node struct {
	*nodetest.Process
	id         int
	name       string
	dir        string
	listener   string        // address of its controller listener, behind the proxy; only for controllers
	dial       wire.DialFunc // of the cluster
	status     string        // address of its HTTP server
	disk       volume
	controller bool
	broker     bool
	directory  string // directory id of the metadata directory; only for controllers
	mend       func() // repairs the current fault; nil if there is none
}

func (n *node) logDir() string { return filepath.Join(n.dir, "data", "__cluster_metadata-0") }

// shape is what a cluster consists of. The last controller is also a broker.
type shape struct {
	program              func() (string, error)
	controllers, brokers int
	snapshotBytes        int  // of records between two snapshots
	descriptors          int  // that a node may have open; 0: as many as the test
	secured              bool // controllers have TLS, and all who connect to them log in
	steady               bool // a leader stays until its process ends, however busy the machine is
}

var (
	started = regexp.MustCompile("Kafka Server started")
	running = regexp.MustCompile("Transitioning from RECOVERY to RUNNING")
)

func newCluster(t *testing.T, s shape) *cluster {
	t.Helper()
	program, err := s.program()
	must(t, err)
	c := &cluster{t: t, program: program, descriptors: s.descriptors, network: newNetwork()}
	t.Cleanup(c.network.close)
	dir := nodetest.Scratch(t)
	var security []string
	if s.secured {
		security = c.secure(dir)
	}
	directories := []string{"IPSRFnY5RtqEmJV5clXmdA", "FJAGa3eJRbC7SSXj2xUcWw", "xsFQqRJSSxy8acINSMRk4w",
		"L2rLsQ1QTKGv0tXJrCyzWQ", "hJ8yVbFRR7SYzvbMGkBYPw"}
	fresh := func() string { return nodetest.Loopback() + ":" + strconv.Itoa(nodetest.FreshPort()) }
	var voters []string
	for i := range s.controllers {
		c.addresses = append(c.addresses, fresh())
		voters = append(voters, fmt.Sprintf("%d@%s:%s", i+1, c.addresses[i], directories[i]))
	}
	for i := range s.controllers + s.brokers {
		n := &node{id: i + 1, status: fresh(), dial: c.dial, controller: i < s.controllers, broker: i >= s.controllers-1}
		n.name = "n" + strconv.Itoa(n.id)
		n.dir = filepath.Join(dir, n.name)
		n.disk, err = newVolume(t, n.dir)
		must(t, err)
		var roles, listeners, advertised []string
		if n.broker {
			address := fresh()
			roles, listeners, advertised = append(roles, "broker"), append(listeners, "PLAINTEXT://"+address),
				append(advertised, "PLAINTEXT://"+address)
		}
		if n.controller {
			n.listener = fresh()
			roles, listeners, advertised = append(roles, "controller"), append(listeners, "CONTROLLER://"+n.listener),
				append(advertised, "CONTROLLER://"+c.addresses[i])
			c.network.add(n.id, c.addresses[i], n.listener)
		}
		retention := "1000000000"
		if n.broker {
			// If this node leads, nodes that are some rounds behind fetch a snapshot. The records of one round must stay:
			// the ledger reads them at its end.
			retention = "400000"
		}
		fetchTimeout := "500"
		if s.steady {
			fetchTimeout = "10000"
		}
		conf := []string{
			"process.roles=" + strings.Join(roles, ","),
			"node.id=" + strconv.Itoa(n.id),
			"listeners=" + strings.Join(listeners, ","),
			"advertised.listeners=" + strings.Join(advertised, ","),
			"controller.listener.names=CONTROLLER",
			"controller.quorum.bootstrap.servers=" + strings.Join(c.addresses, ","),
			"log.dirs=data,more",
			"controller.quorum.election.timeout.ms=200",
			"controller.quorum.election.backoff.max.ms=200",
			"controller.quorum.fetch.timeout.ms=" + fetchTimeout,
			"controller.quorum.request.timeout.ms=500",
			"broker.session.timeout.ms=1000",
			"broker.heartbeat.interval.ms=100",
			"metadata.log.max.record.bytes.between.snapshots=" + strconv.Itoa(s.snapshotBytes),
			"metadata.log.segment.ms=2000",
			"metadata.max.retention.bytes=" + retention,
		}
		conf = append(conf, security...)
		must(t, os.WriteFile(filepath.Join(n.dir, "server.properties"), []byte(strings.Join(conf, "\n")+"\n"), 0o644))
		c.nodes = append(c.nodes, n)
		if n.controller {
			n.directory = directories[i]
			c.launch(n, "format", "-c", "server.properties", "-I", strings.Join(voters, ","))
			if code, err := n.End(); err != nil || code != 0 {
				t.Fatal(n.Fault("ended with exit code %d, %v", code, err))
			}
		}
	}
	t.Cleanup(func() {
		for _, n := range c.nodes {
			if n.Process != nil {
				n.Kill()
			}
		}
	})
	for _, n := range c.nodes {
		c.start(n)
	}
	for _, n := range c.nodes {
		must(t, n.Await(started))
	}
	c.id = c.sameID()
	return c
}

// secure gives the cluster a certificate and a user. It returns the settings of the nodes.
func (c *cluster) secure(dir string) []string {
	c.t.Helper()
	const (
		testdata = "../../security/testdata/"
		login    = "org.apache.kafka.common.security.plain.PlainLoginModule required " + `username="node" password="secret"`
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
		"ssl.endpoint.identification.algorithm=", // each test has another address
	}
	client := append(slices.Clone(stores),
		"security.protocol=SASL_SSL", "sasl.mechanism=PLAIN", "sasl.jaas.config="+login+";")
	c.config = filepath.Join(dir, "client.properties")
	must(c.t, os.WriteFile(c.config, []byte(strings.Join(client, "\n")), 0o600))
	settings, _, err := clients.ReadSettings(c.config)
	must(c.t, err)
	c.dial = wire.Secure(settings.Security, wire.Self{ClientID: "test"}, nil)
	return append(stores,
		"listener.security.protocol.map=CONTROLLER:SASL_SSL,PLAINTEXT:PLAINTEXT",
		"sasl.mechanism.controller.protocol=PLAIN",
		"listener.name.controller.sasl.enabled.mechanisms=PLAIN",
		"listener.name.controller.plain.sasl.jaas.config="+login+` user_node="secret" user_guest="guest";`,
		"listener.name.controller.connections.max.reauth.ms=5000",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:node",
	)
}

func (c *cluster) launch(n *node, args ...string) {
	c.t.Helper()
	program := c.program
	if c.descriptors > 0 { // a program may ask for its limit when it starts
		args = append([]string{"-c", fmt.Sprintf(`ulimit -n %d && exec "$0" "$@"`, c.descriptors), program}, args...)
		program = "/bin/sh"
	}
	var err error
	n.Process, err = nodetest.Launch(program, n.name, n.dir, n.dir+".stderr", os.Environ(), args...)
	must(c.t, err)
}

// start starts a node and opens its port.
func (c *cluster) start(n *node) {
	c.t.Helper()
	c.launch(n, "start", "-c", "server.properties", "--metrics-listen", n.status)
	must(c.t, c.network.accept(n.id))
}

// crash closes the port of a node and kills it.
func (c *cluster) crash(n *node) {
	c.t.Helper()
	c.network.refuse(n.id)
	c.must(n.Crash())
}

// controllers returns the nodes that are controllers.
func (c *cluster) controllers() []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return !n.controller })
}

// leader returns the controller that became active last.
func (c *cluster) leader() *node {
	c.t.Helper()
	var processes []*nodetest.Process
	for _, n := range c.controllers() {
		processes = append(processes, n.Process)
	}
	active, err := nodetest.AwaitActive(processes, nil)
	c.must(err)
	return c.nodes[slices.Index(processes, active)]
}

// alive fails the test if a node without a fault has ended, or if any node has panicked.
func (c *cluster) alive() {
	c.t.Helper()
	for _, n := range c.nodes {
		log, _ := n.Read()
		if n.mend == nil && n.Ended() || nodetest.Trace.Match(log) {
			c.fatalf("%v", n.Fault("ended or panicked"))
		}
	}
}

// voters repeats a command at a node until the cluster has the wanted voters. The command may fail, or succeed without
// an answer.
func (c *cluster) voters(n *node, want []int32, args ...string) {
	c.t.Helper()
	args = append([]string{"quorum", "--bootstrap-controller", strings.Join(c.addresses, ",")}, args...)
	var said []byte
	for end := time.Now().Add(nodetest.Patience); time.Now().Before(end); {
		cmd := exec.Command(c.program, args...)
		cmd.Dir = n.dir
		said, _ = cmd.CombinedOutput()
		asked := false
		err := nodetest.QuorumState(c.addresses, func(s *kmsg.DescribeQuorumResponseTopicPartition) bool {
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
func (c *cluster) caughtUp(end int64) {
	c.t.Helper()
	err := nodetest.QuorumState(c.addresses, func(s *kmsg.DescribeQuorumResponseTopicPartition) bool {
		behind := map[int32]bool{}
		for _, n := range c.nodes {
			behind[int32(n.id)] = true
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
func (c *cluster) shutDown() {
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
func (c *cluster) sameID() string {
	c.t.Helper()
	ids := map[string]bool{}
	for _, n := range c.nodes {
		for _, d := range []string{"data", "more"} {
			content, err := os.ReadFile(filepath.Join(n.dir, d, "meta.properties"))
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
func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.fatalf("%v", err)
	}
}

// fatalf ends the test and prints the logs of the nodes.
func (c *cluster) fatalf(format string, args ...any) {
	c.t.Helper()
	for _, n := range c.nodes {
		c.t.Log(n.Fault("when the test failed"))
	}
	c.t.Fatalf(format, args...)
}

// eventually waits until ok returns true.
func (c *cluster) eventually(what string, ok func() bool) {
	c.t.Helper()
	for end := time.Now().Add(nodetest.Patience); !ok(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			c.fatalf("did not happen within %v: %s", nodetest.Patience, what)
		}
	}
}
