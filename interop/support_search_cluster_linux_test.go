//go:build interop

package interop

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	harness "kstorage/internal/testing/cluster"
)

// searchCluster has the machines, files and processes of one searchCase.
type searchCluster struct {
	searchCase
	voters []*searchNode
	broker *searchNode
	runner machine
	stops  int // the number of full stops so far
}

// searchNode is a kstorage node on a machine of its own.
type searchNode struct {
	*node
	machine    machine
	hasEntries bool    // its file has controller.quorum.voters, and no bootstrap servers
	server     *server // nil before the first start
}

// newSearchCluster starts the machines, and writes the configurations.
func newSearchCluster(t *testing.T, s searchCase) *searchCluster {
	machines := newNetwork(t, searchRunner)
	var nodes []*searchNode
	for i, m := range machines[:searchBroker] {
		n := &node{id: i + 1, config: filepath.Join(t.TempDir(), "server.properties")}
		nodes = append(nodes, &searchNode{node: n, machine: m, hasEntries: s.way.beginsStatic()})
	}
	c := &searchCluster{
		searchCase: s,
		voters:     nodes[:searchVoters],
		broker:     nodes[searchBroker-1],
		runner:     machines[searchRunner-1],
	}
	c.runner.setNames(t, "runner", "")
	c.nameMachines(t)
	for _, n := range nodes {
		c.configure(t, n)
	}
	return c
}

func (c *searchCluster) nodes() []*searchNode { return append(slices.Clone(c.voters), c.broker) }

func (c *searchCluster) nameMachines(t *testing.T) {
	for _, n := range c.nodes() {
		n.machine.setNames(t, c.naming.hostName(n.id, c.stops), c.naming.hostsFile(n.id, c.stops))
	}
}

// configure writes the file of a node.
func (c *searchCluster) configure(t *testing.T, n *searchNode, extra ...string) {
	quorum := "controller.quorum.bootstrap.servers=" + c.list(c.listedAddress)
	if n.hasEntries {
		quorum = "controller.quorum.voters=" + c.list(c.entry)
	}
	role := []string{"process.roles=broker", "listeners=PLAINTEXT://" + n.ipAddress()}
	if n != c.broker {
		role = append(c.listenerSettings(n), "process.roles=controller")
	}
	common := []string{
		fmt.Sprint("node.id=", n.id),
		"log.dirs=" + filepath.Join(n.dir(), "data"),
		"controller.listener.names=CONTROLLER",
		"controller.quorum.retry.backoff.ms=100", // a cluster without a leader then costs less CPU time
		"broker.heartbeat.interval.ms=200",
		fmt.Sprint("initial.broker.registration.timeout.ms=", harness.Timeout.Milliseconds()),
	}
	n.properties = slices.Concat(role, common, extra)
	n.write(t, quorum)
}

func (c *searchCluster) listenerSettings(n *searchNode) []string {
	const wildcard = "listeners=CONTROLLER://:9093"
	advertised := c.listedAddress(n)
	switch c.listeners.kindOf(n.id) {
	case boundListener:
		return []string{"listeners=CONTROLLER://" + advertised}
	case advertisesNothing:
		return []string{wildcard}
	case advertisesName:
		advertised = c.naming.canonicalName(n.id, c.stops) + ":9093"
	case advertisesLocalhost:
		advertised = "localhost:9093"
	}
	return []string{wildcard, "advertised.listeners=CONTROLLER://" + advertised}
}

// list returns one item for each voter, separated by commas.
func (c *searchCluster) list(item func(*searchNode) string) string {
	var items []string
	for _, n := range c.voters {
		items = append(items, item(n))
	}
	return strings.Join(items, ",")
}

func (c *searchCluster) listedAddress(n *searchNode) string {
	return c.naming.listedHost(n.id) + ":9093"
}

func (c *searchCluster) entry(n *searchNode) string {
	return fmt.Sprintf("%d@%s", n.id, c.listedAddress(n))
}

// startAll starts all nodes of a cluster that must work, and waits until they are ready.
func (c *searchCluster) startAll(t *testing.T) {
	for _, n := range c.nodes() {
		n.start(t)
	}
	for _, n := range c.nodes() {
		n.server.wait(t, started)
	}
}

// startService waits for the node as systemctl does. If the node does not become ready, a later command must object.
func (c *searchCluster) startService(t *testing.T, n *searchNode) {
	n.start(t)
	if !n.isReadyBy(time.Now().Add(c.timeout())) {
		t.Logf("node %d is not ready", n.id)
	}
}

// ipAddress returns an address of the node that works on each machine.
func (n *searchNode) ipAddress() string {
	if n.id == searchBroker {
		return networkIP(n.id) + ":9092"
	}
	return networkIP(n.id) + ":9093"
}

func (n *searchNode) start(t *testing.T) { n.server = n.machine.startKstorage(t, n.node) }

// isReadyBy waits for a node that may never become ready.
func (n *searchNode) isReadyBy(deadline time.Time) bool {
	expired := time.After(time.Until(deadline))
	for {
		log, grown := n.server.Read()
		if strings.Contains(string(log), started) {
			return true
		}
		select {
		case <-grown:
		case <-n.server.Done():
			return false
		case <-expired:
			return false
		}
	}
}

// kstorage runs a command on the node's machine, with its file.
func (n *searchNode) kstorage(t *testing.T, args ...string) result {
	return n.machine.kstorage(t, n.node, args...)
}

// hasLogged searches the log of the node's latest process.
func (n *searchNode) hasLogged(text string) bool {
	log, _ := n.server.Read()
	return strings.Contains(string(log), text)
}
