//go:build interop

package interop

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	harness "kstorage/internal/testing/cluster"
)

const (
	defaultSession = 9 * time.Second
	// longSession is for tests that depend on the order of failures, or on witnesses. A witness must respond within a
	// quarter of the session timeout, also on a busy machine.
	longSession = 16 * time.Second
)

// watchedCluster has kstorage controllers whose probes reach its Kafka brokers.
type watchedCluster struct {
	*testing.T
	session     time.Duration // broker.session.timeout.ms
	options     []string      // of start
	settings    []string      // of all nodes
	controllers harness.Quorum
	ports       []int              // of the controllers
	status      map[int]string     // addresses, by node id
	processes   []*harness.Process // of the controllers, including those that have ended
	brokers     []*watchedBroker

	active int       // index in controllers
	quiet  time.Time // neither an activation nor an early fencing has happened since
}

type watchedBroker struct {
	*harness.Node
	ports []int    // PLAINTEXT, SSL, SASL
	jvm   []string // flags
}

// startWatchedCluster starts controllers whose listeners have a security protocol.
func startWatchedCluster(
	t *testing.T, controllers int, protocol string, session time.Duration, options ...string,
) *watchedCluster {
	c := &watchedCluster{T: t, options: options, session: session, status: map[int]string{}}
	c.settings, _ = mutualTLS(t)
	c.settings = append(c.settings, noElections, fmt.Sprint("broker.session.timeout.ms=", session.Milliseconds()),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,SASL:SASL_PLAINTEXT,CONTROLLER:"+protocol)
	c.controllers = harness.NewQuorum(t.TempDir(), controllers, c.settings...)
	for _, n := range c.controllers {
		port := harness.SharedPort()
		c.ports, c.status[n.ID] = append(c.ports, port), harness.FreshAddress()
		n.Address = hostPort("localhost", port) // a name, which a broker can resolve to its sidecar
		c.check(n.Configure("listeners=CONTROLLER://"+hostPort(harness.SharedHost, port),
			"advertised.listeners=CONTROLLER://"+n.Address))
	}
	for _, n := range c.controllers {
		c.check(n.Configure(c.controllers.BootstrapServers()))
	}
	c.check(c.controllers.Format(lab.kstorage, "-t", clusterID, "--kafka-version", lab.kafka.version))
	for _, n := range c.controllers {
		c.startController(n)
	}
	c.awaitActive(-1)
	return c
}

func (c *watchedCluster) check(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *watchedCluster) run(n *harness.Node, cmd *exec.Cmd) {
	p, err := startProcess(cmd)
	c.check(err)
	n.Process = p.Process
	c.Cleanup(func() {
		p.kill()
		if c.Failed() {
			c.Logf("log of node %d:\n%s", n.ID, p.Tail())
		}
	})
}

func (c *watchedCluster) startController(n *harness.Node) {
	start := []string{"start", "-c", n.Config(), "--metrics-listen", c.status[n.ID]}
	c.run(n, exec.Command(lab.kstorage, append(start, c.options...)...))
	c.processes = append(c.processes, n.Process)
}

func (c *watchedCluster) awaitActive(except int) {
	active, err := c.controllers.AwaitActive(except)
	c.check(err)
	c.active = active
	c.quiet = time.Now()
}

// addBroker formats a broker with three kinds of listeners.
func (c *watchedCluster) addBroker() *watchedBroker {
	b := &watchedBroker{
		Node:  c.controllers.NewBroker(10+len(c.brokers), c.settings...),
		ports: []int{harness.SharedPort(), harness.SharedPort(), harness.SharedPort()},
	}
	c.check(b.Configure("listeners="+b.listeners(harness.SharedHost), "num.network.threads=1",
		"sasl.enabled.mechanisms=PLAIN",
		"listener.name.sasl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required;",
		"initial.broker.registration.timeout.ms=240000", "log.cleaner.dedupe.buffer.size=10000000"))
	c.formatBroker(b)
	c.brokers = append(c.brokers, b)
	return b
}

func (c *watchedCluster) formatBroker(b *watchedBroker) {
	byKstorage.format(c.T, &node{config: b.Config()}, "--kafka-version", lab.kafka.version)
}

func (b *watchedBroker) listeners(host string) string {
	return fmt.Sprintf("PLAINTEXT://%s,SSL://%s,SASL://%s",
		hostPort(host, b.ports[0]), hostPort(host, b.ports[1]), hostPort(host, b.ports[2]))
}

// addSidecar puts proxies in front of a broker's listeners, and between it and the controllers.
func (c *watchedCluster) addSidecar(b *watchedBroker) (inbound, outbound *sidecar) {
	machine, err := os.Hostname()
	c.check(err)
	writeFile(c.T, b.Path("hosts"), host+" localhost "+machine+"\n")
	b.jvm = []string{"-Djdk.net.hosts.file=" + b.Path("hosts")}
	c.check(b.Configure("advertised.listeners=" + b.listeners(host)))
	inbound = &sidecar{ports: b.ports}
	outbound = &sidecar{ports: c.ports}
	inbound.start(c.T)
	outbound.start(c.T)
	return inbound, outbound
}

func (c *watchedCluster) startBroker(b *watchedBroker) {
	c.run(b.Node, lab.kafka.serverWith(b.jvm, b.Config()))
}

// await waits until the log of a node matches a pattern, and returns the match with its groups.
func (c *watchedCluster) await(n *harness.Node, format string, args ...any) []string {
	c.Helper()
	pattern := regexp.MustCompile(fmt.Sprintf(format, args...))
	c.check(n.Await(pattern))
	return pattern.FindStringSubmatch(wholeLog(n.Process))
}

func (c *watchedCluster) awaitRegistration(b *watchedBroker) (epoch string) {
	return c.await(b.Node, `Successfully registered broker \d+ with broker epoch (\d+)`)[1]
}

// awaitArmed waits until the active controller has reached all ports, and may fence a broker early.
func (c *watchedCluster) awaitArmed() {
	for _, b := range c.brokers {
		c.await(b.Node, started)
		for _, port := range b.ports {
			c.await(c.controllers[c.active], `%s.* brokerEpoch=%s address=\S+:%d`, portWatched, c.awaitRegistration(b), port)
		}
	}
	time.Sleep(time.Until(c.quiet.Add(c.session))) // the rule is one of time
}

func (c *watchedCluster) awaitEarlyFencing(b *watchedBroker) {
	c.Log(c.await(c.controllers[c.active], `Broker fenced.* broker=%d .*%s.*`, b.ID, fencedEarly)[0])
	c.quiet = time.Now()
}

func (c *watchedCluster) earlyFencings() (count int) {
	for _, p := range c.processes {
		count += strings.Count(wholeLog(p), fencedEarly)
	}
	return count
}

func wholeLog(p *harness.Process) string {
	log, _ := p.Read()
	return string(log)
}
