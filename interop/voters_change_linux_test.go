//go:build interop

package interop

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"kstorage/internal/testing/shipped"
)

const addController = "kstorage quorum add-controller --config FILE"

// addVoter repeats the command, as its fix says, if the node has only just started and has not caught up.
func (c *voterCluster) addVoter(id int) {
	eventually(c.t, fmt.Sprint("the addition of node ", id), func() error {
		r := c.paste(id, addController)
		if strings.Contains(r.stderr, "since it is lagging behind") {
			return fmt.Errorf("%v", r)
		}
		r.require(c.t, 0, "Added controller")
		return nil
	})
}

// pauseAfterStop makes commands as slow as an operator. A leader that has lost its majority resigns meanwhile.
func pauseAfterStop(commands string) string {
	return regexp.MustCompile(`systemctl stop \w+`).ReplaceAllString(commands, "$0 && sleep 10")
}

// unregistersControllers reports whether a leader of the cluster's release can do that.
func (c *voterCluster) unregistersControllers() bool { return c.kafka.version == lab.kafka.version }

// TestReplaceLoneController follows docs/controllers.md, in which node 5 is the one that leaves.
func TestReplaceLoneController(t *testing.T) {
	page := readFile(t, "../docs/controllers.md")
	_, section, _ := strings.Cut(page, "## Remove a controller")
	stopFirst := shellBlock.FindStringSubmatch(section)[1]
	removeFirst := regexp.MustCompile(`(?m)(^ {4}.*\n)+`).FindString(section)
	forOldestAndNewest(t, func(c *voterCluster) {
		both := listOf("old", 5, 1)
		export := "export KSTORAGE_BOOTSTRAP_CONTROLLER=" + both + "\n"
		c.add(shipped.Controller.With("controller.quorum.auto.join.enable=true"), "old5:9093", 5)
		c.add(shipped.Broker, "old5:9093", 2)
		c.bootstrap(5)

		c.add(shipped.Controller, "old5:9093", 1)
		c.start(1)
		c.servers[1].wait(c.t, started)
		c.addVoter(1)
		c.set("controller.quorum.bootstrap.servers="+both, c.ids()...)
		c.restart(2)

		c.paste(5, export+pauseAfterStop(stopFirst)).require(c.t, 1, "Node 5 cannot stop")
		c.set("controller.quorum.auto.join.enable=false", 5)
		c.restart(5)
		c.makeLeader(5)
		r := c.paste(5, export+pauseAfterStop(removeFirst))
		if c.unregistersControllers() {
			r.require(c.t, 0, "Removed KRaft controller 5")
		} else {
			r.require(c.t, 1, `(?s)Removed KRaft controller 5.*4\.4-IV2`)
		}
		c.crashLeader(1)
	})
}

// makeLeader restarts other leaders until this voter wins the election.
func (c *voterCluster) makeLeader(id int) {
	eventually(c.t, fmt.Sprint("the election of node ", id), func() error {
		leader := c.leader()
		if leader == id {
			return nil
		}
		c.restart(leader)
		return fmt.Errorf("node %d leads", leader)
	})
}

// TestSplitLoneNode follows "Split combined nodes" in docs/migration.md, from one node to a broker and one controller.
func TestSplitLoneNode(t *testing.T) {
	steps := numberedSteps(t, "migration.md", "Split combined nodes")
	forOldestAndNewest(t, func(c *voterCluster) {
		c.add(shipped.Server.With("controller.quorum.auto.join.enable=true"), "old1:9093", 1)
		c.bootstrap(1)
		c.add(shipped.Controller, listOf("old", 1, 2), 2)
		c.ours = 2
		c.succeed(2, steps[2][1])

		c.set("controller.quorum.bootstrap.servers=old2:9093 controller.quorum.auto.join.enable=false", 1)
		c.succeed(1, strings.Replace(steps[3][1], "--can-stop 1", "--can-stop 1 --allow-downtime", 1))
		c.paste(1, steps[4][0]).require(c.t, 1, "Node 1 cannot stop")
		c.makeLeader(1)
		for _, number := range []int{5, 4, 6} {
			c.succeed(1, pauseAfterStop(steps[number][0]))
		}
		c.set(steps[7][0], 1)
		c.succeed(1, steps[7][1])
		c.set("controller.quorum.bootstrap.servers=old2:9093", 2)
		c.crashLeader(1)
	})
}

// TestRenameControllers follows "Rename a controller" in docs/controllers.md for all voters, and the leader first.
func TestRenameControllers(t *testing.T) {
	t.Parallel()
	for name, voters := range map[string][]int{"one voter": {1}, "three voters": {1, 2, 3}} {
		t.Run(name, func(t *testing.T) {
			forOldestAndNewest(t, func(c *voterCluster) {
				c.add(shipped.Controller, listOf("old", voters...), voters...)
				c.add(shipped.Broker, listOf("old", voters...), 4)
				c.bootstrap(voters...)
				leader := c.leader()
				for i := range voters {
					c.rename(voters[(leader-1+i)%len(voters)])
				}
				c.set("controller.quorum.bootstrap.servers="+listOf("kafka", voters...), c.ids()...)
				c.restart(4)
				c.dropOldNames()
				c.crashLeader(len(voters))
			})
		})
	}
}

func (c *voterCluster) rename(id int) {
	isStored := func() bool {
		r := c.succeed(id, "kstorage quorum describe --status --config FILE")
		return strings.Contains(r.stdout, "CONTROLLER://"+listOf("kafka", id))
	}
	c.advertise("kafka", id)
	c.restart(id)
	if strings.HasPrefix(c.kafka.version, "3.9") && !isStored() {
		c.succeed(id, fmt.Sprint("kstorage quorum remove-controller --config FILE --controller-id ", id))
		c.addVoter(id)
	}
	eventually(c.t, "the new name", func() error {
		if !isStored() {
			return fmt.Errorf("voter %d has its old name", id)
		}
		return nil
	})
}

// TestReformattedVoter follows "Two metadata logs have the same cluster id" in docs/troubleshooting.md, after the
// leader has lost its disk.
func TestReformattedVoter(t *testing.T) {
	forOldestAndNewest(t, func(c *voterCluster) {
		id := c.reformatLeader()
		c.startPlainKafka(id)
		c.servers[id].mayEnd.Store(true)
		select { // Kafka exits, mixes both logs, or leads its own, and the steps must repair each outcome
		case <-c.servers[id].Done():
		case <-time.After(30 * time.Second):
		}
		c.repairReformatted(id)
	})
}

// TestReformattedVoterLeads follows the same steps after the reformatted controller has made the other voters exit.
func TestReformattedVoterLeads(t *testing.T) {
	forOldestAndNewest(t, func(c *voterCluster) {
		id := c.reformatLeader()
		c.leadSecondLog(id)
		c.repairReformatted(id)
	})
}

// TestReformattedLoneVoter follows the same section after the only controller was formatted again. Both brokers exit,
// and the service of broker 5 restarts it. So only broker 4 still has the metadata of the topic "before", whose only
// replica broker 5 has renamed to -stray.
func TestReformattedLoneVoter(t *testing.T) {
	blocks := tooFewControllersBlocks(t)
	forOldestAndNewest(t, func(c *voterCluster) {
		c.add(shipped.Controller, listOf("old", 1), 1)
		c.add(shipped.Broker, listOf("old", 1), 5)
		c.bootstrap(1)
		c.add(shipped.Broker, listOf("old", 1), 4)
		c.start(4)
		c.awaitHealthy(1, 1)
		c.produce("shared")

		loseDisk(c.t, c.servers[1])
		c.succeed(1, "kstorage format --config FILE --standalone --cluster-id "+clusterID)
		c.leadSecondLog(1)
		c.startPlainKafka(5)
		c.servers[5].wait(c.t, "Truncated to offset 0 from Fetch response")
		c.servers[5].wait(c.t, "High watermark set to")
		killServers(c.servers[5]) // it does not register until its next start
		c.startPlainKafka(5)
		c.servers[5].wait(c.t, started)

		c.requireTopic(1, false)
		c.systemctl(1, "stop kafka")
		c.pasteInLogDir(1, blocks[0])
		c.requireTopic(4, true)
		c.requireTopic(5, false)
		killServers(c.servers[5]) // as systemd does in the end: its controlled shutdown waits for a leader
		for _, partition := range []string{"before-0", "shared-0", "shared-1"} {
			c.pasteInLogDir(5, strings.NewReplacer("orders-0", partition, ".ID-", ".*-").Replace(blocks[1]))
		}
		r := c.succeed(1, "kstorage recover --config FILE --lost 5 --from "+c.nodes[4].metadata+" --cluster-id "+clusterID)
		for _, step := range printedStep.FindAllStringSubmatch(r.stdout, -1) {
			c.takeStep(1, step[1], step[2])
		}
		c.crashLeader(1)
	})
}

// tooFewControllersBlocks returns the commands of "If too few controllers have the topics" in docs/troubleshooting.md.
// The first moves the second log aside, and the second restores a partition.
func tooFewControllersBlocks(t *testing.T) []string {
	_, section, _ := strings.Cut(readFile(t, "../docs/troubleshooting.md"),
		"\n### If too few controllers have the topics\n")
	blocks := blockOfStep.FindAllString(section, -1)
	if len(blocks) != 2 {
		t.Fatalf("the page has the commands %q", blocks)
	}
	return blocks
}

// pasteInLogDir runs commands of a page on the log directory of a node. They move files into a temporary directory.
func (c *voterCluster) pasteInLogDir(id int, commands string) {
	c.t.Helper()
	aside := c.t.TempDir()
	paths := strings.NewReplacer("/var/lib/kafka", c.nodes[id].metadata, "/var/lib", aside, "/backup", aside)
	c.succeed(id, paths.Replace(commands))
}

// leadSecondLog starts a reformatted controller, and waits until it has made all other nodes exit.
func (c *voterCluster) leadSecondLog(id int) {
	// Each start of a lone voter raises its epoch, so this state stands for a service that has restarted often.
	writeFile(c.t, filepath.Join(c.nodes[id].metadataDir(), "quorum-state"),
		`{"leaderId":-1,"leaderEpoch":50,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}`)
	c.startPlainKafka(id)
	for _, other := range c.ids() {
		if other != id {
			c.servers[other].wait(c.t, "The leader requested truncation to offset")
			c.servers[other].endsByItself(c.t)
		}
	}
}

// requireTopic checks whether the metadata of a node has the topic that bootstrap has created.
func (c *voterCluster) requireTopic(id int, want bool) {
	c.t.Helper()
	r := c.succeed(id, "kstorage dump --state "+c.nodes[id].metadata)
	if strings.Contains(r.stdout, "name=before") != want {
		c.t.Fatalf("node %d has the topic: want %v: %v", id, want, r)
	}
}

// reformatLeader starts a cluster, and formats its leader's new disk with --standalone. It returns that node.
func (c *voterCluster) reformatLeader() int {
	c.add(shipped.Controller, listOf("old", 1, 2, 3), 1, 2, 3)
	c.add(shipped.Broker, listOf("old", 1, 2, 3), 4)
	c.bootstrap(1, 2, 3)
	id := c.leader()
	loseDisk(c.t, c.servers[id])
	c.produce("meanwhile")
	r := byKafka.run(c.t, c.nodes[id], "format", "--cluster-id", clusterID, "--standalone", "--release-version", "3.9")
	r.require(c.t, 0, "")
	return id
}

func (c *voterCluster) repairReformatted(id int) {
	dir := c.nodes[id].metadata
	others := []int{id%3 + 1, (id+1)%3 + 1}
	c.paste(id, "kstorage dump --state "+dir)
	for _, other := range others {
		c.paste(other, "kstorage dump --state "+c.nodes[other].metadata).require(c.t, 0, "meanwhile")
	}
	killServers(c.servers[id])
	c.start(others...)
	c.start(c.brokers()...)
	c.succeed(id, fmt.Sprintf("cd %s && mv __cluster_metadata-0 meta.properties %s", dir, c.t.TempDir()))
	c.start(id)
	c.succeed(id, addController+" --replace --timeout 5m")
	c.awaitHealthy(id, 3)
	c.crashLeader(3)
}
