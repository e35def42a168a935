//go:build interop

package interop

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"kstorage/interop/sweep"
)

// outage is a cluster of three controllers and at least three Kafka brokers. All nodes boot with --auto.
type outage struct {
	brokerCluster
	kafka   engine // of the brokers
	static  bool
	waiting bool // the lost controllers restart on empty disks before the recovery
	topics  []string
}

// TestLostMajority loses two of three controllers, runs the commands of docs/disaster-recovery.md, and follows what
// they print. The brokers never restart.
func TestLostMajority(t *testing.T) {
	t.Parallel()
	const autoJoin = "controller.quorum.auto.join.enable=true"
	ours := engine{name: "kstorage", start: func(t *testing.T, n *node) *server { return startAuto(t, n) }}
	newest := autoKafka(lab.kafka)
	t.Run("kstorage dynamic", func(t *testing.T) {
		t.Parallel()
		c := &outage{kafka: newest, waiting: true}
		c.boot(t, ours, "controller", autoJoin)
		c.loseTwo(t)
		c.loseTwoAfterOldDisk(t)
	})
	t.Run("kstorage static", func(t *testing.T) {
		t.Parallel()
		c := &outage{kafka: newest, static: true, waiting: true}
		c.boot(t, ours, "controller")
		c.loseTwo(t)
	})
	t.Run("kstorage mTLS", func(t *testing.T) {
		t.Parallel()
		settings, _ := mutualTLS(t)
		c := &outage{kafka: newest, waiting: true}
		c.boot(t, ours, "controller",
			append(settings, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:SSL")...)
		c.loseTwo(t)
	})
	t.Run("Kafka dynamic", func(t *testing.T) {
		t.Parallel()
		c := &outage{kafka: newest}
		c.boot(t, newest, "controller")
		c.loseTwo(t)
		c.loseAll(t)
	})
	t.Run("Kafka 3.9 static", func(t *testing.T) {
		sweep.Only(t)
		t.Parallel()
		c := &outage{kafka: autoKafka(kafka39(t), "--kafka-version", "3.9"), static: true}
		c.boot(t, c.kafka, "controller")
		c.loseTwo(t)
		c.loseAll(t)
	})
	t.Run("Kafka combined", func(t *testing.T) {
		sweep.Only(t) // the drill always recovers combined nodes, with the settings of production
		t.Parallel()
		c := &outage{kafka: newest, waiting: true}
		c.boot(t, newest, "broker,controller", autoJoin)
		c.loseTwo(t)
	})
}

// boot starts the cluster. Combined nodes get one more broker.
func (c *outage) boot(t *testing.T, controllers engine, roles string, settings ...string) {
	dir := t.TempDir()
	c.engine = controllers
	c.servers = map[int]*server{}
	for id := 1; id <= 3; id++ {
		c.controllers = append(c.controllers, newNode(t, dir, id, roles, []string{"d1"}, settings...))
	}
	brokers := 3
	if c.controllers[0].broker {
		brokers = 1
	}
	settings = slices.DeleteFunc(slices.Clone(settings), func(s string) bool { return strings.Contains(s, "auto.join") })
	for i := range brokers {
		c.brokers = append(c.brokers, newNode(t, dir, 4+i, "broker", []string{"d1"}, settings...))
	}
	for _, n := range slices.Concat(c.controllers, c.brokers) {
		n.write(t, c.quorumLine())
	}
	c.start(t, c.engine, c.controllers...)
	c.start(t, c.kafka, c.brokers...)
	c.admin = []string{"--bootstrap-server", c.brokers[0].brokerAddress()}
}

func (c *outage) quorumLine() string {
	if c.static {
		return staticVoters(c.controllers...)
	}
	return bootstrapServers(c.controllers...)
}

// addTopic creates a topic with two records.
func (c *outage) addTopic(t *testing.T) {
	topic := fmt.Sprint("t", len(c.topics))
	c.create(t, topic, "--partitions 2 --replication-factor 3")
	c.waitPartitions(t, "all replicas in sync", partition.inSync)
	produce(t, c.brokers[0], topic)
	c.topics = append(c.topics, topic)
}

func (c *outage) loseTwo(t *testing.T) {
	c.addTopic(t)
	c.lose(t, c.controllers[1:]...)
	if c.controllers[0].broker {
		killServers(c.servers[1]) // as systemd does in the end: its controlled shutdown waits for a leader
	} else {
		stopServers(t, c.servers[1])
	}
	c.recover(t)
}

func (c *outage) loseTwoAfterOldDisk(t *testing.T) {
	stopServers(t, c.servers[1])
	c.addTopic(t)
	c.lose(t, c.controllers[1:]...)
	if refusals := c.recover(t); !regexp.MustCompile(`broker [456] has newer metadata`).MatchString(refusals) {
		t.Errorf("recover has not named a broker that is ahead:\n%s", refusals)
	}
}

func (c *outage) loseAll(t *testing.T) {
	c.addTopic(t)
	c.lose(t, c.controllers...)
	c.recover(t)
}

func (c *outage) lose(t *testing.T, nodes ...*node) {
	var servers []*server
	for _, n := range nodes {
		servers = append(servers, c.servers[n.id])
	}
	killServers(servers...)
	for _, s := range servers {
		loseDisk(t, s)
		if c.waiting {
			c.servers[s.node.id] = c.engine.start(t, s.node)
			c.servers[s.node.id].wait(t, "Waiting")
		}
	}
}

// shell runs a command line of the page or of recover. Its ssh runs tar on the files of a broker.
func (c *outage) shell(t *testing.T, line string, broker *node) result {
	t.Helper()
	pairs := []string{"/etc/kafka/server.properties", c.controllers[0].config}
	for _, n := range c.controllers {
		pairs = append(pairs, fmt.Sprintf("NODE%d.properties", n.id), n.config)
	}
	prelude := fmt.Sprintf(`kstorage() { %s "$@"; }; ssh() { shift 4; tar -C %s "$@"; }; `, lab.kstorage, broker.metadata)
	env := []string{"CLUSTER_ID=" + storedIDs(broker).ClusterID}
	r := runCommand(t, "bash", broker.dir(), env, "-c", prelude+strings.NewReplacer(pairs...).Replace(line))
	t.Logf("%s\n%s%s", line, r.stderr, r.stdout)
	return r
}

var (
	pageCommand  = regexp.MustCompile(`(?m)^kstorage recover .*$`)
	printedPipe  = regexp.MustCompile(`ssh .* --from -`)
	printedAhead = regexp.MustCompile(`broker (\d+) has newer metadata`)
	printedLost  = regexp.MustCompile(` --lost [\d,]+`)
	printedStep  = regexp.MustCompile(`(?m)^ ?\d+\. (.*)\n(?: {6}(.*)\n)?`)
	printedNode  = regexp.MustCompile(`node (\d+)`)
)

// recover recovers node 1 and the quorum, checks all topics, and returns the errors of recover on the way.
func (c *outage) recover(t *testing.T) (refusals string) {
	page := pageCommand.FindAllString(readFile(t, "../docs/disaster-recovery.md"), 2)
	plan := page[0]
	confirmation := strings.TrimPrefix(page[1], plan)
	if c.static {
		c.controllers[0].write(t, staticVoters(c.controllers[0]))
	}
	source := c.brokers[0]
	for attempt := 0; ; attempt++ {
		r := c.shell(t, plan, source)
		if r.exit == 0 {
			break
		}
		refusals += r.stderr
		if ahead := printedAhead.FindStringSubmatch(r.stderr); ahead != nil {
			id, _ := strconv.Atoi(ahead[1])
			source = c.servers[id].node
		}
		switch {
		case attempt == 3:
			t.Fatal("the fixes lead in a circle")
		case printedPipe.MatchString(r.stderr):
			plan = printedPipe.FindString(r.stderr)
		case c.controllers[0].broker && printedLost.FindString(r.stderr) == " --lost 2,3":
			plan += " --lost 2,3"
		default:
			t.Fatal(r)
		}
	}
	r := c.shell(t, plan+confirmation, source)
	steps := printedStep.FindAllStringSubmatch(r.stdout, -1)
	if r.exit != 0 || len(steps) == 0 || !strings.Contains(steps[len(steps)-1][2], "--partitions --wait") {
		t.Fatal(r)
	}
	for _, step := range steps {
		c.follow(t, step[1], step[2])
	}
	for _, topic := range c.topics {
		checkRecords(t, c.brokers[0], topic, 2)
	}
	c.addTopic(t)
	if lines, _ := c.servers[1].Lines(0); strings.Contains(strings.Join(lines, "\n"), "restart it") {
		t.Error("the recovered controller advises a restart of a broker")
	}
	return refusals
}

// follow takes one printed step.
func (c *outage) follow(t *testing.T, text, command string) {
	n := c.controllers[0]
	if match := printedNode.FindStringSubmatch(text); match != nil {
		id, _ := strconv.Atoi(match[1])
		n = c.controllers[id-1]
	}
	mustRun := func(command string) {
		if r := c.shell(t, command, c.brokers[0]); r.exit != 0 {
			t.Fatal(r)
		}
	}
	switch {
	case strings.HasPrefix(text, "Start node 1"):
		c.start(t, c.engine, n)
	case strings.Contains(text, "restarted during the outage"): // none has
	case strings.HasPrefix(text, "Restart broker"): // they lack a last record, but no replica has moved
	case strings.HasPrefix(text, "Start the other brokers"): // they run, but recover awaits no call of a copied one
	case strings.Contains(text, "is stopped and has its disks"): // none is stopped
	case strings.HasPrefix(text, "Leave node"): // the next command waits for it
	case strings.HasPrefix(command, "kstorage format"):
		killServers(c.servers[n.id])
		if err := os.MkdirAll(n.metadata, 0o755); err != nil {
			t.Fatal(err)
		}
		mustRun(command)
		c.start(t, c.engine, n)
	case strings.HasPrefix(text, "Go on only when"):
		caughtUp := regexp.MustCompile(fmt.Sprintf(`(?m)^%d +\S+ +up +0 `, n.id))
		eventually(t, text, func() error {
			if r := c.shell(t, command, c.brokers[0]); !caughtUp.MatchString(r.stdout) {
				return fmt.Errorf("%s", r)
			}
			return nil
		})
	case strings.Contains(text, "the service is stopped on node 3."):
		killServers(c.servers[3])
	case strings.Contains(text, "set controller.quorum.voters back to "):
		_, list, _ := strings.Cut(strings.TrimSuffix(text, ", and restart the node."), " back to ")
		c.stopAheadOfOthers(t)
		c.start(t, c.engine, n.write(t, "controller.quorum.voters="+list))
	case strings.HasPrefix(command, "kstorage elect "): // with a minimum of 1, the survivor leads again by itself
		mustRun(command)
	case strings.Contains(command, "add-controller"), strings.Contains(command, "--wait"):
		mustRun(command)
	default:
		t.Fatalf("unknown step: %s %s", text, command)
	}
}

// stopAheadOfOthers stops the recovered controller when the brokers have records that the other controllers lack.
func (c *outage) stopAheadOfOthers(t *testing.T) {
	for _, n := range c.controllers[1:] {
		c.servers[n.id].signal(syscall.SIGSTOP)
		defer c.servers[n.id].signal(syscall.SIGCONT)
	}
	c.addTopic(t)
	stopServers(t, c.servers[1])
}
