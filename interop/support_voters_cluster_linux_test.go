//go:build interop

package interop

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sasl"

	"kstorage/internal/testing/pki"
	"kstorage/internal/testing/shipped"
	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// voterCluster is a dynamic quorum of Kafka, with Kafka's shipped files and timeouts. Node N has a machine of its own,
// with the names oldN and kafkaN, each at its own IP address. A controller begins at the old name.
type voterCluster struct {
	t        *testing.T
	kafka    *release
	machines []machine
	nodes    map[int]*node
	servers  map[int]*server
	ours     int            // the node that runs kstorage, or 0
	tls      []string       // the settings of all nodes and clients; nil: no TLS
	written  map[string]int // the number of acknowledged records, by topic

	logins []sasl.Mechanism // of the test's producer and consumer; nil: no SASL

	resolvesLate int // the node whose new name leads nowhere during its first start, or 0
}

const voterMachines = 6

func forOldestAndNewest(t *testing.T, test func(c *voterCluster)) {
	forReleases(t, []string{lab.kafka.version, kafkajars.Patch("3.9")}, test)
}

// forReleases runs a sweep on an empty cluster of each of these releases.
func forReleases(t *testing.T, versions []string, test func(c *voterCluster)) {
	sweep.Only(t)
	requireMachines(t)
	t.Parallel()
	for _, version := range versions {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			kafka, _ := releaseOf(t, version)
			test(newVoterCluster(t, kafka))
		})
	}
}

// newVoterCluster returns a cluster that has its machines, but no node yet.
func newVoterCluster(t *testing.T, kafka *release) *voterCluster {
	c := &voterCluster{t: t, kafka: kafka, nodes: map[int]*node{}, servers: map[int]*server{}, written: map[string]int{}}
	c.machines = newNetwork(t, voterMachines)
	for i, m := range c.machines {
		m.shell(t, "ip addr add "+ipOf("old", i+1)+"/24 dev eth0")
	}
	c.resolve("old", "kafka")
	return c
}

func ipOf(name string, id int) string {
	if name == "old" {
		return networkIP(100 + id)
	}
	return networkIP(id)
}

// resolve lets all machines resolve only these names.
func (c *voterCluster) resolve(names ...string) {
	var hosts []string
	for id := 1; id <= voterMachines; id++ {
		for _, name := range names {
			hosts = append(hosts, fmt.Sprintf("%s %s%d", ipOf(name, id), name, id))
		}
	}
	for i, m := range c.machines {
		m.setNames(c.t, fmt.Sprint("kafka", i+1), strings.Join(hosts, "\n"))
	}
}

// dropOldNames also removes their IP addresses, because Java caches a lookup.
func (c *voterCluster) dropOldNames() {
	c.resolve("kafka")
	for i, m := range c.machines {
		m.shell(c.t, "ip addr del "+ipOf("old", i+1)+"/24 dev eth0")
	}
}

// useTLS makes the listeners between the nodes require certificates. Only the test's producer stays without TLS.
func (c *voterCluster) useTLS() {
	var hosts []string
	for id := 1; id <= voterMachines; id++ {
		hosts = append(hosts, fmt.Sprint("old", id), fmt.Sprint("kafka", id))
	}
	ca := pki.Root("ca")
	signing := func(d *pki.Draft) { d.KeyUsage = x509.KeyUsageDigitalSignature }
	keys := filepath.Join(c.t.TempDir(), "node.pem")
	trusted := filepath.Join(c.t.TempDir(), "ca.pem")
	writeFile(c.t, keys, pki.KeyStore(ca.Issue("node", pki.Hosts(hosts...), signing)))
	writeFile(c.t, trusted, pki.PEM(ca))
	c.tls = []string{
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + keys,
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + trusted,
	}
}

// listOf returns a list such as old1:9093,old2:9093.
func listOf(name string, ids ...int) string {
	var addresses []string
	for _, id := range ids {
		addresses = append(addresses, fmt.Sprintf("%s%d:9093", name, id))
	}
	return strings.Join(addresses, ",")
}

// add writes the files of nodes that have the roles of a shipped file, and these bootstrap servers.
func (c *voterCluster) add(file shipped.File, bootstrap string, ids ...int) {
	for _, id := range ids {
		n := newNode(c.t, c.t.TempDir(), id, strings.TrimPrefix(file[0], "process.roles="), []string{"d1"})
		n.properties = file.Without("controller.quorum.bootstrap.servers").With(
			fmt.Sprint("node.id=", id), "log.dirs="+n.metadata, "log.cleaner.dedupe.buffer.size=10000000")
		c.nodes[id] = n.write(c.t, "controller.quorum.bootstrap.servers="+bootstrap)
		if c.tls != nil {
			c.set(strings.Join(c.tls, " ")+" ssl.client.auth=required inter.broker.listener.name=SSL "+
				"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:SSL", id)
		}
		if n.controller {
			c.advertise("old", id)
		} else {
			c.advertise("kafka", id)
		}
	}
}

func (c *voterCluster) set(settings string, ids ...int) {
	for _, id := range ids {
		changeSettings(c.t, c.nodes[id], settings)
	}
}

// advertise moves all listeners of a node to one of its names.
func (c *voterCluster) advertise(name string, id int) {
	n := c.nodes[id]
	var listeners []string
	if n.broker {
		listeners = append(listeners, "PLAINTEXT://:9092")
	}
	if n.broker && c.tls != nil {
		listeners = append(listeners, "SSL://:9094")
	}
	if n.controller {
		listeners = append(listeners, "CONTROLLER://:9093")
	}
	list := strings.Join(listeners, ",")
	c.set("listeners="+list+" advertised.listeners="+strings.ReplaceAll(list, "//", fmt.Sprint("//", name, id)), id)
}

func (c *voterCluster) ids() []int { return slices.Sorted(maps.Keys(c.nodes)) }

func (c *voterCluster) brokers() []int {
	return slices.DeleteFunc(c.ids(), func(id int) bool { return !c.nodes[id].broker })
}

func (c *voterCluster) isStopped(id int) bool { return c.servers[id] == nil || c.servers[id].Ended() }

// bootstrap starts all nodes as a new cluster, and writes the first records.
func (c *voterCluster) bootstrap(voters ...int) {
	var initial []string
	for i, id := range voters {
		initial = append(initial, fmt.Sprintf("%d@old%[1]d:9093:%s", id, directoryIDs[i]))
	}
	for id, n := range c.nodes {
		format := "kstorage format --config FILE --cluster-id " + clusterID
		if n.controller {
			format += " --initial-controllers " + strings.Join(initial, ",")
		}
		c.succeed(id, format)
	}
	// A Kafka broker that truncates the records of a failed first leader does not register until it restarts.
	c.start(voters...)
	c.succeed(voters[0], "kstorage status --config FILE --wait --timeout 4m")
	c.start(c.brokers()...)
	c.awaitHealthy(voters[0], len(voters))
	c.produce("before")
}

// start starts those of the nodes that are stopped, as a unit does that runs format --auto before Kafka.
func (c *voterCluster) start(ids ...int) {
	for _, id := range ids {
		switch {
		case !c.isStopped(id):
		case id == c.ours:
			command := c.machines[id-1].enter(lab.kstorage, "start", "--auto", "--config", c.nodes[id].config)
			c.servers[id] = runServer(c.t, c.nodes[id], exec.Command("nsenter", command...))
			c.servers[id].wait(c.t, started)
		default:
			c.succeed(id, "kstorage format --config FILE --auto")
			c.startPlainKafka(id)
		}
	}
}

func (c *voterCluster) startPlainKafka(id int) {
	command := c.machines[id-1].enter(c.kafka.serverCommand(c.t, c.nodes[id]).Args...)
	c.servers[id] = runServer(c.t, c.nodes[id], exec.Command("nsenter", command...))
}

// restart follows "Restart one node at a time" in docs/upgrade.md.
func (c *voterCluster) restart(ids ...int) {
	for _, id := range ids {
		c.succeed(id, fmt.Sprintf("kstorage status --config FILE --can-stop %d --allow-downtime --wait --timeout 4m && "+
			"systemctl restart kafka && kstorage status --config FILE --partitions --wait --timeout 4m", id))
	}
}

var nodeFile = regexp.MustCompile(`\bFILE\b|NODE\d+\.properties|/etc/kafka/server\.properties`)

// paste runs commands in a shell on the machine of a node, with that node's files for the placeholders.
func (c *voterCluster) paste(id int, commands string) result {
	c.t.Helper()
	n := c.nodes[id]
	client := filepath.Join(n.dir(), "client.properties")
	writeFile(c.t, client, "security.protocol=SSL\n"+strings.Join(c.tls, "\n"))
	commands = nodeFile.ReplaceAllLiteralString(commands, n.config)
	commands = strings.NewReplacer(
		"CLIENT.properties", client, "/etc/kafka", n.dir(), "--timeout 30m", "--timeout 4m").Replace(commands)
	ctx, cancel := context.WithTimeout(c.t.Context(), 3*serverLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, "nsenter", c.machines[id-1].enter("sh", "-ec", commands)...)
	cmd.Env = []string{
		"PATH=" + toolsWithCallback(c.t, "systemctl") + ":" + os.Getenv("PATH"),
		"KSTORAGE_KAFKA_VERSION=" + c.kafka.version,
	}
	return runWithCallback(c.t, cmd, func(arguments string) { c.systemctl(id, arguments) })
}

func (c *voterCluster) succeed(id int, commands string) result {
	c.t.Helper()
	r := c.paste(id, commands)
	if r.exit != 0 {
		c.t.Fatalf("this fails on node %d: %s", id, commands)
	}
	return r
}

// systemctl ignores the name of the unit.
func (c *voterCluster) systemctl(id int, arguments string) {
	verb, _, _ := strings.Cut(arguments, " ")
	switch verb {
	case "stop":
		stopServers(c.t, c.servers[id])
	case "start", "enable":
		c.start(id)
	case "restart":
		stopServers(c.t, c.servers[id])
		c.start(id)
	default:
		c.t.Fatalf("the test does not support systemctl %s", arguments)
	}
}

func (c *voterCluster) awaitHealthy(on, voters int) {
	c.t.Helper()
	c.succeed(on, fmt.Sprintf("kstorage status --config FILE --voters %d --brokers %d --partitions --wait --timeout 4m",
		voters, len(c.brokers())))
}

func (c *voterCluster) leader() int {
	var quorum struct {
		LeaderID int `json:"leaderId"`
	}
	r := c.succeed(c.brokers()[0], "kstorage quorum describe --status --config FILE --json")
	if err := json.Unmarshal([]byte(r.stdout), &quorum); err != nil || quorum.LeaderID <= 0 {
		c.t.Fatalf("no leader: %v", err)
	}
	return quorum.LeaderID
}

// crashLeader ends each procedure. A broker that cannot find the next leader never gets the topic that is created then.
func (c *voterCluster) crashLeader(voters int) {
	leader := c.leader()
	c.produce("after")
	killServers(c.servers[leader])
	if voters == 1 {
		c.start(leader)
	}
	c.produce("after-the-crash")
	c.start(leader)
	c.awaitHealthy(leader, voters)
	c.requireRecords()
}
