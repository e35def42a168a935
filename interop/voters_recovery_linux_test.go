//go:build interop

package interop

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"kstorage/internal/testing/shipped"
)

// TestRecoveryAtNewAddresses follows "If all controllers have new addresses" in docs/disaster-recovery.md. It recovers
// a follower, so that Kafka's former leader has to join.
func TestRecoveryAtNewAddresses(t *testing.T) {
	t.Parallel()
	old := listOf("old", 1, 2, 3)
	for name, test := range map[string]func(*voterCluster){
		"combined nodes": func(c *voterCluster) {
			c.add(shipped.Server, old, 1, 2, 3)
			c.recoverAndCrash(c.moveControllers(), c.ids()...)
		},
		// The crashed broker calls for elect, which asks the brokers of the combined nodes.
		"combined nodes and a broker with TLS": func(c *voterCluster) {
			c.useTLS()
			c.add(shipped.Server, old, 1, 2, 3)
			c.add(shipped.Broker, old, 4)
			follower := c.moveControllers()
			killServers(c.servers[4])
			c.recoverAndCrash(follower, c.ids()...)
		},
		"stopped brokers with TLS": func(c *voterCluster) {
			c.useTLS()
			c.add(shipped.Controller, old, 1, 2, 3)
			c.add(shipped.Broker, old, 4, 5, 6)
			follower := c.moveControllers()
			c.stopWithoutLeader(4, 5, 6)
			c.recoverAndCrash(follower, c.ids()...)
		},
		// The node's first registration times out, so Kafka 3.9 keeps describing it with its old address.
		"late DNS": func(c *voterCluster) {
			c.add(shipped.Controller, old, 1, 2, 3)
			c.add(shipped.Broker, old, 4)
			c.resolvesLate = c.moveControllers()
			killServers(c.servers[4])
			c.recoverAndCrash(c.resolvesLate, c.ids()...)
		},
		// The operator leaves the brokers to the printed steps. Broker 6 knows the new addresses, and needs no copy.
		"running brokers": func(c *voterCluster) {
			c.add(shipped.Controller, old, 1, 2, 3)
			c.add(shipped.Broker, old, 4, 5)
			c.add(shipped.Broker, listOf("kafka", 1, 2, 3), 6)
			follower := c.moveControllers()
			heard := c.servers[6]
			c.recoverAndCrash(follower, 1, 2, 3, 4, 5)
			if heard.Ended() {
				c.t.Error("a step has stopped a broker that recover has heard")
			}
		},
	} {
		t.Run(name, func(t *testing.T) { forOldestAndNewest(t, test) })
	}
}

// moveControllers bootstraps the cluster, stops its controllers, and puts their new addresses into all files.
func (c *voterCluster) moveControllers() (follower int) {
	c.bootstrap(1, 2, 3)
	follower = c.leader()%3 + 1
	killServers(c.servers[1], c.servers[2], c.servers[3])
	c.dropOldNames()
	for id := range c.nodes {
		c.advertise("kafka", id)
		c.set("controller.quorum.bootstrap.servers="+listOf("kafka", 1, 2, 3), id)
	}
	return follower
}

// stopWithoutLeader stops brokers together. Each waits five minutes for a controlled shutdown.
func (c *voterCluster) stopWithoutLeader(ids ...int) {
	for _, id := range ids {
		c.servers[id].signal(syscall.SIGTERM)
	}
	for _, id := range ids {
		select {
		case <-c.servers[id].Done():
		case <-time.After(5*time.Minute + serverLimit):
			c.t.Fatalf("broker %d does not stop", id)
		}
	}
}

var (
	printedStopped     = regexp.MustCompile(` --stopped [\d,]+`)
	printedSnapshotDir = regexp.MustCompile(`copy the newest \.checkpoint file from (.*?) on node`)
)

// recoverAndCrash recovers a node with the copies of others, and follows the steps of a repeated run.
func (c *voterCluster) recoverAndCrash(id int, copied ...int) {
	command := "kstorage recover --config FILE"
	from := ""
	for _, other := range copied {
		if other != id {
			from += " --from " + c.nodes[other].metadata
		}
	}
	command += printedStopped.FindString(c.paste(id, command+from).stderr) + " --cluster-id " + clusterID
	_, first, _ := strings.Cut(c.succeed(id, command+from).stdout, "Next steps")
	_, steps, _ := strings.Cut(c.succeed(id, command).stdout, "Next steps")
	if steps != first {
		c.t.Error("a repeated run prints other steps")
	}
	if stale := regexp.MustCompile(`\bold\d`).FindString(steps); stale != "" {
		c.t.Errorf("the steps name %s", stale)
	}
	for _, step := range printedStep.FindAllStringSubmatch(steps, -1) {
		c.takeStep(id, step[1], step[2])
	}
	c.crashLeader(3)
}

// takeStep takes a step on the first node that it names, or else on the recovered node.
func (c *voterCluster) takeStep(id int, text, command string) {
	c.t.Logf("step: %s", text)
	if match := printedNode.FindStringSubmatch(text); match != nil {
		id, _ = strconv.Atoi(match[1])
	}
	begins := func(words string) bool { return strings.HasPrefix(text, words) }
	switch {
	case strings.Contains(text, "restarted during the outage"): // no broker has
	case begins("On broker"):
		c.stopWithoutLeader(brokersIn(text)...)
	case printedSnapshotDir.MatchString(text):
		copyNewestSnapshot(c.t, printedSnapshotDir.FindStringSubmatch(text)[1], c.nodes[id])
	case begins("Start node") && id == c.resolvesLate:
		c.machines[id-1].setNames(c.t, fmt.Sprint("kafka", id), fmt.Sprintf("%s kafka%d", ipOf("old", id), id))
		c.start(id)
		c.servers[id].wait(c.t, "channel manager timed out")
		c.resolve("kafka")
	case begins("Start node"):
		c.start(id)
	case begins("Restart broker"):
		for _, broker := range slices.DeleteFunc(brokersIn(text), c.isStopped) {
			c.systemctl(broker, "restart kafka")
		}
	case begins("Before you start another broker"):
		c.elect(id, command)
	case begins("Start the other brokers"), begins("Start broker"):
		c.start(c.brokers()...)
	case begins("Format the new disks of broker"): // they have kept their disks
		c.start(brokersIn(text)...)
		c.succeed(id, command)
	case begins("Wait until it leads"):
		if strings.Contains(c.paste(id, command).stderr, "restart it, because Kafka may not repeat") {
			c.systemctl(id, "restart kafka")
		}
		c.succeed(id, command)
	case begins("Wait "), begins("On the machine of"):
		c.succeed(id, command)
	default:
		c.t.Fatalf("the operator does not understand this step: %s", text)
	}
}

func copyNewestSnapshot(t *testing.T, from string, to *node) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(from, "*.checkpoint"))
	if len(files) == 0 {
		t.Fatalf("%s has no snapshot: %v", from, err)
	}
	newest := slices.Max(files)
	writeFile(t, filepath.Join(to.metadataDir(), filepath.Base(newest)), readFile(t, newest))
}

// elect takes the first step of each plan until each partition has a leader.
func (c *voterCluster) elect(id int, command string) {
	eventually(c.t, "a leader for each partition", func() error {
		r := c.paste(id, command)
		if r.exit == 0 {
			return nil
		}
		if strings.Contains(r.stderr, "start only one broker") {
			c.start(c.brokers()[0])
		}
		if step := printedFirstStep.FindStringSubmatch(r.stdout); step != nil {
			if strings.HasPrefix(step[1], "Start broker") {
				c.start(brokersIn(step[1])[0])
			}
			command = cmp.Or(step[2], command)
		}
		return fmt.Errorf("%v", r)
	})
}
