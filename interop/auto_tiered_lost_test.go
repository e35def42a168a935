//go:build interop

package interop

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kstorage/interop/sweep"
)

const (
	rebuildHeading   = "If a tiered partition has lost all replicas"
	deletesRemote    = "Kafka would delete all remote segments of "
	transactionsTool = "org.apache.kafka.tools.TransactionsCommand"
)

var printedAcceptance = regexp.MustCompile(`kstorage format .*--accept-lost-replicas.*`)

// TestAutoTieredOnlyReplica takes the only data disk of a broker, and then each way out in "If a tiered partition has
// lost all replicas" of docs/tiered-storage.md. Each topic has the offsets below 50 in remote storage.
func TestAutoTieredOnlyReplica(t *testing.T) {
	t.Parallel()
	const reason = ".*" + deletesRemote + "given-up-0, orders-0, payments-0"
	p := startTieredPair(t)
	n := p.first
	n.createOffloaded("orders", "2")
	n.createOffloaded("given-up", "2")
	n.createSegmented("payments", "2", tiered)
	n.fill("payments", 0, 45)
	n.fillInTransaction("payments", 45, 50) // the commit marker begins the next segment, which stays local
	n.running.wait(t, `payments-0\] Copied 0+40\.log to remote storage`)
	n.stop()

	n.shell("mv d1 volume && mkdir d1")
	killServers(n.startHeld(reason))
	n.shell("rmdir d1 && mv volume d1")
	n.start()
	n.requireOffsets("orders", 0, 60)
	p.waitInSync()
	n.stop()

	n.shell("rm -r d1 && mkdir d1")
	held := n.startHeld(reason)
	held.wait(t, rebuildHeading)
	killServers(held)
	n.rebuild("orders", p.remote, p.second)
	n.rebuild("payments", p.remote, p.second)
	held = n.formatRebuilt(p.second)
	held.wait(t, deletesRemote+"given-up-0$")
	accept := printedAcceptance.FindString(held.wait(t, printedAcceptance.String()))
	killServers(held)
	n.paste(accept)
	n.start()
	n.electPreferred()

	// What Kafka does to the partition that was given up, it has by then had the time to do to the others.
	n.requireGivenUp("given-up", p.remote)
	n.requireRebuilt("orders")

	n.requireOffsets("payments", 0, 50)
	n.abortHanging("payments", 45)
	n.fill("payments", 51, 60) // after the abort marker
	n.cluster().tool(t, configTool, "--alter --topic payments --add-config "+offloads)
	p.remote.await("payments", 6, segmentSuffix)
	committed := slices.Concat(offsetsFrom(0, 45), offsetsFrom(51, 60))
	got := readOffsets(t, n.node, "payments", len(committed), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if !slices.Equal(got, committed) {
		t.Errorf("a consumer with read_committed gets the offsets %v", got)
	}
}

// TestAutoTieredLosses rebuilds a tiered partition after the other accidents that take all its replicas.
func TestAutoTieredLosses(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	for name, lose := range map[string]func(*relaidNode){
		"segments":    func(n *relaidNode) { n.shell("rm d1/orders-0/*.log") },
		"all but ids": func(n *relaidNode) { n.shell("rm -r d1/*-* m/*-*") },
		"all disks":   func(n *relaidNode) { n.shell("rm -r d1 m && mkdir d1 m") },
		"left log.dirs": func(n *relaidNode) {
			n.shell("rm -r d1 && mkdir d2")
			n.set("log.dirs", "d2")
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := startTieredPair(t)
			n := p.first
			n.createOffloaded("orders", "2")
			n.stop()
			lose(n)
			killServers(n.startHeld(".*" + deletesRemote + "orders-0"))
			n.shell("if test -d d1/orders-0; then mv d1/orders-0 .; fi")
			n.rebuild("orders", p.remote, p.second)
			n.formatRebuilt(p.second).requireSuccess(t)
			n.start()
			n.electPreferred()
			n.requireRebuilt("orders")
		})
	}

	t.Run("two replicas", func(t *testing.T) {
		p := startTieredPair(t)
		p.first.createOffloaded("orders", "2:3")
		p.second.stop()
		p.first.stop()
		for _, n := range p.both() {
			n.shell("rm -r d1/orders-0")
		}
		held := p.first.startHeld("other leaders: .*: orders-0$")
		held.wait(t, rebuildHeading)
		killServers(held)
		for _, n := range p.both() {
			n.rebuild("orders", p.remote, n)
			n.formatRebuilt(n).requireSuccess(t)
		}
		p.start()
		p.waitInSync()
		p.first.requireRebuilt("orders")
		p.second.requireStored("orders", 60, 60)
	})

	t.Run("lone node", func(t *testing.T) {
		remote := remoteStorage{t, t.TempDir()}
		n := newRelaidNode(t, lab.kafka, 1, "broker,controller", nil)
		n.properties = slices.Concat(n.properties, promptRetention, remote.settings(1))
		n.set("metadata.log.dir", "m")
		n.set("log.dirs", "d1")
		n.start()
		n.createOffloaded("orders", "1")
		n.stop()
		n.shell("rm -r d1/orders-0")
		n.auto(1, rebuildHeading)
		n.rebuild("orders", remote, n)
		n.formatRebuilt(n).requireSuccess(t)
		n.start()
		n.requireRebuilt("orders")
	})
}

// createOffloaded creates a topic whose offsets below 50 are only remote. Those from 50 to 59 are only local.
func (n *relaidNode) createOffloaded(topic, assignment string) {
	n.t.Helper()
	n.createSegmented(topic, assignment, tiered, offloads)
	n.fill(topic, 0, 50)
	n.awaitOffload(topic, 50)
	n.fill(topic, 50, 60)
}

// requireRebuilt checks that such a topic has kept its remote records, and uploads new ones.
func (n *relaidNode) requireRebuilt(topic string) {
	n.t.Helper()
	n.requireOffsets(topic, 0, 50)
	n.fill(topic, 50, 60)
	n.requireRemoteRecords(topic, 0, 60)
}

// requireGivenUp checks that such a topic has lost its remote segments, and takes new records from offset 0.
func (n *relaidNode) requireGivenUp(topic string, remote remoteStorage) {
	n.t.Helper()
	eventually(n.t, "the deletion of the remote segments of "+topic, func() error {
		if left := remote.files(topic, segmentSuffix); len(left) > 0 {
			return fmt.Errorf("%q exist", left)
		}
		return nil
	})
	n.fill(topic, 0, 10)
	n.requireOffsets(topic, 0, 10)
}

// fillInTransaction is fill for a producer that commits the records.
func (n *relaidNode) fillInTransaction(topic string, begin, end int) {
	n.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(n.brokerAddress()), kgo.TransactionalID(topic),
		kgo.TransactionTimeout(serverLimit))
	if err != nil {
		n.t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(n.t.Context(), serverLimit)
	defer cancel()
	if err := client.BeginTransaction(); err != nil {
		n.t.Fatal(err)
	}
	for offset := begin; offset < end; offset++ {
		if err := client.ProduceSync(ctx, recordAt(topic, offset)).FirstErr(); err != nil {
			n.t.Fatal(err)
		}
	}
	if err := client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		n.t.Fatal(err)
	}
}

// rebuild does steps 2 to 4 of the page, for a topic with five remote segments. The node intact has the metadata.
func (n *relaidNode) rebuild(topic string, remote remoteStorage, intact *relaidNode) {
	t := n.t
	t.Helper()
	steps := numberedSteps(t, "tiered-storage.md", rebuildHeading)
	intact.shell(intact.localize(steps[2][0], topic, "/var/lib/kafka", "m"))
	saved := readFile(t, filepath.Join(intact.dir(), "topics.txt"))
	dir := glob(t, n.dir(), "d?")[0]
	withPlaceholders := n.localize(steps[4][0], topic, "/var/lib/kafka", "'"+dir+"'")
	build := strings.NewReplacer("SEGMENT", remote.await(topic, 5, segmentSuffix),
		"EPOCHS", remote.await(topic, 5, epochsSuffix)).Replace(withPlaceholders)

	// Other topics have names that begin or end with this one.
	others := fmt.Sprintf("topic name=%s-old id=x partitions=1\ntopic name=old-%[1]s id=y partitions=1\n", topic)
	writeFile(t, filepath.Join(n.dir(), "topics.txt"), others)
	if r := n.script(build); r.exit == 0 || !strings.Contains(r.stderr, "topics.txt does not have this topic") {
		t.Fatalf("the command runs without the topic's id: %v", r)
	}
	writeFile(t, filepath.Join(n.dir(), "topics.txt"), others+saved)
	if r := n.script(withPlaceholders); r.exit == 0 {
		t.Fatalf("the command runs with its placeholders: %v", r)
	}
	for _, suffix := range []string{segmentSuffix, epochsSuffix} {
		failedDownload := strings.ReplaceAll(build, remote.await(topic, 5, suffix), os.DevNull)
		if r := n.script(failedDownload); r.exit == 0 {
			t.Fatalf("the command runs with an empty download: %v", r)
		}
	}
	if r := n.script(build); r.exit != 0 || r.stdout+r.stderr != "" {
		t.Fatal(r)
	}
	if r := n.script(build); r.exit == 0 {
		t.Fatalf("the command runs twice: %v", r)
	}
}

// script runs commands in the node's directory. Unlike in shell, they may fail.
func (n *relaidNode) script(commands string) result {
	n.t.Helper()
	return runCommand(n.t, "sh", n.dir(), nil, "-c", commands)
}

// formatRebuilt starts the command of step 5, with the cluster id of the node intact.
func (n *relaidNode) formatRebuilt(intact *relaidNode) *server {
	n.t.Helper()
	properties := readFile(n.t, filepath.Join(intact.dir(), "m", "meta.properties"))
	id := regexp.MustCompile(`(?m)^cluster\.id=(.*)$`).FindStringSubmatch(properties)[1]
	step := numberedSteps(n.t, "tiered-storage.md", rebuildHeading)[5][0]
	cmd := exec.Command("sh", "-c", n.localize(step, "", " ID", " "+id))
	cmd.Dir = n.dir()
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	return runServer(n.t, n.node, cmd)
}

// requireSuccess waits until a command has exited with 0.
func (s *server) requireSuccess(t *testing.T) {
	t.Helper()
	if log := s.endsByItself(t); s.cmd.ProcessState.ExitCode() != 0 {
		t.Fatal(log)
	}
}

// electPreferred follows "If a partition stays offline" in docs/replace-a-disk.md, after a start on a new disk.
func (n *relaidNode) electPreferred() {
	n.t.Helper()
	n.cluster().tool(n.t, electionTool, "--election-type preferred --all-topic-partitions")
}

// abortHanging follows "Look for hanging transactions" in docs/offline-partitions.md, which must find one at an offset.
// The records of fill are old enough for that.
func (n *relaidNode) abortHanging(topic string, offset int) {
	t := n.t
	t.Helper()
	printed := regexp.MustCompile(`(?m)^ +kafka-transactions\.sh --bootstrap-server \S+ (.*)$`)
	commands := printed.FindAllStringSubmatch(readFile(t, "../docs/offline-partitions.md"), -1)
	find := n.localize(commands[0][1], topic, "--broker-id 1", fmt.Sprint("--broker-id ", n.id))
	listed := regexp.MustCompile(fmt.Sprintf(`(?m)^%s\s+0(\s+\S+){3}\s+%d\s`, topic, offset))
	if found := n.cluster().tool(t, transactionsTool, find); !listed.MatchString(found) {
		t.Fatalf("want a transaction at offset %d:\n%s", offset, found)
	}
	n.cluster().tool(t, transactionsTool, n.localize(commands[1][1], topic, "45", fmt.Sprint(offset)))
	n.cluster().shows(t, topic, false, transactionsTool, find)
}
