package age

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/checkpoint"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/programs"
	"kstorage/internal/testing/tier"
)

var started = regexp.MustCompile(`Kafka Server started`)

// TestHighOffsets runs real nodes and the tools on a log whose offsets pass the limits of 32 bits.
func TestHighOffsets(t *testing.T) {
	tier.Long(t)
	kstorage, err := programs.Build(t.TempDir(), "kstorage")
	if err != nil {
		t.Fatal(err)
	}
	for name, limit := range map[string]int64{"int32": 1 << 31, "uint32": 1 << 32} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := &highCluster{t: t, kstorage: kstorage, limit: limit}
			c.format()

			// Controller 3 has to fetch the log across the limit.
			c.start(c.controllers[:2]...)
			c.addBroker(11)
			c.addBroker(12)
			c.applyRounds(Lifetime)
			c.start(c.controllers[2])
			c.awaitEnd()
			if epoch := c.addBroker(13); epoch < limit {
				t.Errorf("a new broker has the epoch %d, which is not the offset of its registration", epoch)
			}
			c.checkSnapshotFetch()

			c.controllers.Kill()
			c.start(c.controllers...)
			c.applyRounds(2)
			c.checkOnlineTools()
			c.controllers.Kill()
			c.checkOfflineTools()
			c.checkRecovery()
		})
	}
}

// highCluster is three controllers whose log begins just below limit.
type highCluster struct {
	t           *testing.T
	kstorage    string
	limit       int64
	controllers cluster.Quorum
	rounds      int // applied so far
}

// headroom is the number of offsets below the limit.
const headroom = 30

func (c *highCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *highCluster) format() {
	c.controllers = cluster.NewQuorum(c.t.TempDir(), 3, append([]string{
		"metadata.log.max.record.bytes.between.snapshots=2000",
		"metadata.max.idle.interval.ms=0",   // the log stands still, so the tools must print its exact end
		"broker.session.timeout.ms=3600000", // the brokers send only one heartbeat
	}, authorizer...)...)
	cluster.KillAfter(c.t, c.controllers...)
	c.must(c.controllers.Format(c.kstorage, "--cluster-id", cluster.ID))
	for _, n := range c.controllers {
		c.must(BeginAt(n.Path("data"), c.limit-headroom))
	}
}

func (c *highCluster) start(nodes ...*cluster.Node) {
	c.t.Helper()
	for _, n := range nodes {
		c.must(n.Start(c.kstorage))
	}
	for _, n := range nodes {
		c.must(n.Await(started))
	}
}

// addBroker registers and unfences a broker without a process, and returns its epoch.
func (c *highCluster) addBroker(id int32) (epoch int64) {
	addresses := c.controllers.Addresses()
	c.must(cluster.Ask(addresses, cluster.BrokerRegistration(id), func(r kmsg.Response) (bool, error) {
		epoch = r.(*kmsg.BrokerRegistrationResponse).BrokerEpoch
		return applied(r)
	}))
	c.must(cluster.Unfence(addresses, id, epoch))
	return epoch
}

func (c *highCluster) applyRounds(count int) {
	for range count {
		c.must(Apply(c.controllers.Addresses(), c.rounds))
		c.rounds++
	}
}

// awaitEnd waits until all voters have the whole log, and returns its end, which must be above the limit.
func (c *highCluster) awaitEnd() (end int64) {
	c.t.Helper()
	c.must(cluster.QuorumState(c.controllers.Addresses(), func(q *kmsg.DescribeQuorumResponseTopicPartition) bool {
		end = q.HighWatermark
		lags := func(r kmsg.DescribeQuorumResponseTopicPartitionReplicaState) bool { return r.LogEndOffset != end }
		return end >= 0 && !slices.ContainsFunc(q.CurrentVoters, lags)
	}))
	if end <= c.limit {
		c.t.Fatalf("the log ends at %d, not above %d", end, c.limit)
	}
	return end
}

// checkSnapshotFetch starts a broker with an empty log. It must fetch a snapshot that ends above the limit.
func (c *highCluster) checkSnapshotFetch() {
	for _, n := range c.controllers {
		c.must(cluster.Until("a snapshot above the limit", func() bool { return c.newestSnapshot(n) > c.limit }))
	}
	b := c.controllers.NewBroker(4, authorizer...)
	c.must(b.Configure())
	c.run("format", "--auto", "--config", b.Config())
	defer b.Kill()
	c.start(b)
	if end := c.newestSnapshot(b); end <= c.limit {
		c.t.Errorf("the broker's newest snapshot ends at %d, not above %d", end, c.limit)
	}
	b.Kill()
	c.run("format", "--auto", "--config", b.Config())
	c.must(cluster.Ask(c.controllers.Addresses(), &kmsg.UnregisterBrokerRequest{BrokerID: 4}, applied))
}

// newestSnapshot returns the end offset of a node's newest snapshot, or 0.
func (c *highCluster) newestSnapshot(n *cluster.Node) (end int64) {
	files, err := Files(n.Path("data"))
	c.must(err)
	for _, f := range files {
		if id, ok := checkpoint.ParseName(f.Name()); ok {
			end = max(end, id.EndOffset)
		}
	}
	return end
}

// run returns the output of a command of kstorage, which must succeed.
func (c *highCluster) run(args ...string) string {
	c.t.Helper()
	out, err := exec.Command(c.kstorage, args...).CombinedOutput()
	if err != nil {
		c.t.Fatalf("kstorage %q: %v\n%s", args, err, out)
	}
	return string(out)
}

// prints returns an error unless a command prints the number.
func (c *highCluster) prints(number int64, args ...string) error {
	out, err := exec.Command(c.kstorage, args...).CombinedOutput()
	if !regexp.MustCompile(fmt.Sprintf(`\b%d\b`, number)).Match(out) {
		return fmt.Errorf("kstorage %q does not print %d; error %v, output:\n%s", args, number, err, out)
	}
	return nil
}

// checkOnlineTools repeats each command until the log has stood still during it. An election would append a record.
func (c *highCluster) checkOnlineTools() {
	bootstrap := "--bootstrap-controller=" + strings.Join(c.controllers.Addresses(), ",")
	backup := filepath.Join(c.t.TempDir(), "metadata.backup")
	for _, args := range [][]string{
		{"quorum", bootstrap, "describe", "--status"},
		{"quorum", bootstrap, "describe", "--replication", "--json"},
		{"status", bootstrap, "--json", "--timeout=5s"},
	} {
		c.must(cluster.Poll(cluster.Interval, func(context.Context) error { return c.prints(c.awaitEnd(), args...) }))
	}
	c.run("backup", bootstrap, "--output", backup)
	c.run("check", backup)
	c.checkTopics(backup)
}

// checkTopics checks that the metadata in a directory or a backup has exactly the topics of the last rounds.
func (c *highCluster) checkTopics(path string) {
	c.t.Helper()
	state := c.run("dump", "--state", path)
	for round := range c.rounds {
		want := round >= c.rounds-Lifetime
		if strings.Contains(state, Name(round)) != want {
			c.t.Errorf("%s has %s: %v, want %v", path, Name(round), !want, want)
		}
	}
}

var dumpedOffset = regexp.MustCompile(`"offset":(\d+)`)

func (c *highCluster) checkOfflineTools() {
	for _, n := range c.controllers {
		segments, err := filepath.Glob(filepath.Join(n.Path("data"), checkpoint.MetadataDir, "*.log"))
		c.must(err)
		end := c.limit - headroom
		dump := c.run(append([]string{"dump", "--json"}, segments...)...)
		for _, match := range dumpedOffset.FindAllStringSubmatch(dump, -1) {
			if match[1] != strconv.FormatInt(end, 10) {
				c.t.Fatalf("the dump of %s has offset %s, want %d", n.Name(), match[1], end)
			}
			end++
		}
		if end <= c.limit {
			c.t.Errorf("the dump of %s ends at %d, not above %d", n.Name(), end, c.limit)
		}
		c.must(c.prints(end, "check", "--json", n.Path("data")))
		c.checkTopics(n.Path("data"))
	}
}

// checkRecovery makes controller 1 the only voter. It must continue the log.
func (c *highCluster) checkRecovery() {
	n := c.controllers[0]
	c.run("recover", "--config", n.Config(), "--stopped=2,3", "--lost=11,12,13", "--cluster-id", cluster.ID)
	c.start(n)
	c.addBroker(14) // the recovery has fenced the lost brokers
	c.addBroker(15)
	c.applyRounds(1)
	c.awaitEnd()
	n.Kill()
	c.checkTopics(n.Path("data"))
}
