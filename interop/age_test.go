//go:build interop && parts

package interop

import (
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/testing/age"
	harness "kstorage/internal/testing/cluster"
)

var ageLength = flag.Duration("age", 18*time.Minute,
	"the length of TestAge's churn; a machine that cannot keep the pace does the same work in more time")

const (
	roundInterval     = time.Second
	roundsPerElection = 30
	roundsPerRestart  = 90
	roundsPerProgress = 60
	minAgeLength      = 2 * roundsPerElection * roundInterval

	incompleteRequest = "\x00\x00\x01\x00\x00\x12" // the length 256, and the key of ApiVersions
)

// ageTolerance is the noise of three controllers together. In a short run, their caches of the log are still filling.
var ageTolerance = age.Usage{HeapBytes: 1 << 20, Goroutines: 8, Descriptors: 8, DiskBytes: 64 << 10}

// promptCollection keeps the garbage in the metric of the heap at about a tenth. A concurrent collector would leave up
// to a megabyte in each process, depending on the load of the machine.
var promptCollection = []string{"GOGC=10", "GODEBUG=gcstoptheworld=2"}

// agingSettings let a controller do in minutes what it does in weeks by default.
var agingSettings = []string{
	"metadata.log.max.snapshot.interval.ms=3000",
	"metadata.log.segment.ms=10000",
	"metadata.max.retention.ms=1000",
	"connections.max.idle.ms=5000", // other nodes keep their connections to a former leader
}

// TestAge changes topics, configurations, ACLs and users, while Kafka brokers restart, the leadership moves and
// connections come and go. No controller restarts, and together they must not grow.
func TestAge(t *testing.T) {
	if *ageLength < minAgeLength {
		t.Fatalf("-age=%v is too short: the minimum is %v", *ageLength, minAgeLength)
	}
	// The churn is a subtest, so that a leak does not print the logs of the servers, which would bury the slopes.
	var history age.History
	if !t.Run("churn", func(t *testing.T) { history = runChurn(t, int(*ageLength/roundInterval)) }) {
		return
	}
	report, leaks := history.Slopes(ageTolerance)
	t.Log("\n" + report)
	if len(leaks) > 0 {
		t.Errorf("the controllers leak %s", strings.Join(leaks, ", "))
	}
}

// runChurn returns the usage of the controllers after each round.
func runChurn(t *testing.T, rounds int) age.History {
	c := startAgingCluster(t)
	begin := time.Now()
	var history age.History
	for round := range rounds {
		time.Sleep(time.Until(begin.Add(time.Duration(round) * roundInterval)))
		c.change(t, round)
		c.abandonConnections(t)
		history = append(history, c.usage(t))
		if round%roundsPerElection == 0 {
			c.deposeLeader(t)
		}
		if round%roundsPerRestart == 0 {
			c.restartBroker(t, round/roundsPerRestart)
		}
		if round%roundsPerProgress == 0 {
			t.Logf("round %d of %d: %+v", round, rounds, history[round])
		}
	}
	c.awaitTopics(t, rounds)
	quorum := waitFollowing(t, c.controllers, slices.Concat(c.controllers, c.brokers)...)
	t.Logf("%d rounds in %v, up to offset %d and epoch %d",
		rounds, time.Since(begin).Round(time.Second), quorum.highWatermark, quorum.epoch)
	return history
}

// agingCluster is three kstorage controllers and three Kafka brokers.
type agingCluster struct {
	controllers, brokers []*node
	servers              map[int]*server // by node id
	metrics              map[int]string  // the address of each controller's status server
}

func startAgingCluster(t *testing.T) *agingCluster {
	t.Helper()
	dir := t.TempDir()
	c := &agingCluster{servers: map[int]*server{}, metrics: map[int]string{}}
	c.controllers = quorumOf(t, dir, 3, slices.Concat(agingSettings, withACLs)...)
	for _, n := range c.controllers {
		byKstorage.format(t, n, "-I", initialControllers(c.controllers...))
		c.metrics[n.id] = harness.FreshAddress()
		cmd := exec.Command(lab.kstorage, "start", "--config", n.config, "--metrics-listen", c.metrics[n.id])
		cmd.Env = slices.Concat(promptCollection, []string{"PATH=" + os.Getenv("PATH")})
		c.servers[n.id] = runServer(t, n, cmd)
	}
	for id := 4; id <= 6; id++ {
		b := newNode(t, dir, id, "broker", []string{"d1"}, append(withACLs, "log.segment.delete.delay.ms=1000")...)
		byKstorage.format(t, b.write(t, bootstrapServers(c.controllers...)))
		c.brokers = append(c.brokers, b)
	}
	for _, s := range startAll(t, ofKafka, c.brokers...) {
		c.servers[s.node.id] = s
	}
	return c
}

// change makes the changes of a round. In every other round, a broker forwards them.
func (c *agingCluster) change(t *testing.T, round int) {
	t.Helper()
	addresses := asQuorum(c.controllers).Addresses()
	if round%2 == 1 {
		addresses = []string{c.brokers[round%len(c.brokers)].brokerAddress()}
	}
	if err := age.Apply(addresses, round); err != nil {
		t.Fatal(err)
	}
}

// abandonConnections closes connections to each controller: one before its first request, and one within it.
func (c *agingCluster) abandonConnections(t *testing.T) {
	t.Helper()
	for _, n := range c.controllers {
		for _, sent := range []string{"", incompleteRequest} {
			conn, err := net.Dial("tcp", n.controllerAddress())
			if err != nil {
				t.Fatal(err)
			}
			conn.Write([]byte(sent)) // the controller may have closed the connection as idle
			conn.Close()
		}
	}
}

// deposeLeader suspends the leader until another controller leads. A restart would hide the leader's leaks.
func (c *agingCluster) deposeLeader(t *testing.T) {
	t.Helper()
	old := waitQuorum(t, "a leader", c.controllers, anyLeader).leader
	others := slices.DeleteFunc(slices.Clone(c.controllers), func(n *node) bool { return n.id == old })
	c.servers[old].signal(syscall.SIGSTOP)
	waitQuorum(t, "another leader", others, anyLeader)
	c.servers[old].signal(syscall.SIGCONT)
	waitFollowing(t, c.controllers, c.controllers...)
}

// restartBroker restarts the brokers in turn, alternately after a controlled shutdown and after a crash.
func (c *agingCluster) restartBroker(t *testing.T, turn int) {
	t.Helper()
	b := c.brokers[turn%len(c.brokers)]
	if turn%2 == 0 {
		stopServers(t, c.servers[b.id])
	} else {
		c.servers[b.id].kill()
	}
	c.servers[b.id] = startAll(t, ofKafka, b)[0]
}

// awaitTopics waits until each broker has exactly the topics of the last rounds.
func (c *agingCluster) awaitTopics(t *testing.T, rounds int) {
	t.Helper()
	var want []string
	for round := rounds - age.Lifetime; round < rounds; round++ {
		want = append(want, age.Name(round))
	}
	hasTopics := func(r kmsg.Response) (bool, error) {
		var have []string
		for _, topic := range r.(*kmsg.MetadataResponse).Topics {
			have = append(have, *topic.Topic)
		}
		slices.Sort(have)
		if !slices.Equal(have, want) {
			return false, fmt.Errorf("its topics are %q, want %q", have, want)
		}
		return true, nil
	}
	for _, b := range c.brokers {
		if err := harness.Ask([]string{b.brokerAddress()}, &kmsg.MetadataRequest{}, hasTopics); err != nil {
			t.Fatalf("broker %d: %v", b.id, err)
		}
	}
}
