//go:build interop

package interop

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// TestDroppedVoters takes controller.quorum.voters from three Kafka controllers at each stage of their way from a
// static quorum of 3.9 to a dynamic one.
func TestDroppedVoters(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	c := &listedVoters{brokerCluster{servers: map[int]*server{}}}
	dir := t.TempDir()
	for id := 1; id <= 3; id++ {
		c.controllers = append(c.controllers,
			newNode(t, dir, id, "controller", []string{"d1"}, noElections, "metadata.log.max.snapshot.interval.ms=3000"))
	}
	old := engineOf(t, kafkajars.Patch("3.9"))
	for _, n := range c.controllers {
		old.format(t, n.write(t, staticVoters(c.controllers...)))
	}
	c.start(t, old, c.controllers...)
	c.ignoreRefusal(t)
	c.stepWithoutAVoter(t)
	c.checkNonVoters(t)
}

// requireListNeeded expects that --auto refuses a voter without its list, and accepts it with the list back.
func requireListNeeded(t *testing.T, n *node, voters []*node) {
	t.Helper()
	onNode(t, n.write(t, bootstrapServers(voters...)), "format --auto").
		require(t, 1, "put controller.quorum.voters back as it was, with the voters 1,2,3")
	expectQuiet(t, onNode(t, n.write(t, staticVoters(voters...)), "format --auto"))
}

type listedVoters struct{ brokerCluster }

func (c *listedVoters) run(t *testing.T, command string) result {
	t.Helper()
	return runThrough(t, controllerAdmin(c.controllers...), command)
}

func (c *listedVoters) awaitHealth(t *testing.T) {
	t.Helper()
	c.run(t, "kstorage status --wait --timeout 3m").require(t, 0, "Healthy")
}

func (c *listedVoters) dropList(t *testing.T, n *node) {
	t.Helper()
	expectQuiet(t, onNode(t, n.write(t, bootstrapServers(c.controllers...)), "format --auto"))
}

func (c *listedVoters) follower(t *testing.T) *node {
	return c.controllers[waitQuorum(t, "a leader", c.controllers, anyLeader).leader%len(c.controllers)]
}

// ignoreRefusal shows that the refusal is needed, and follows the advice of status. All voters stop first, because
// Kafka may exit if it fetches from a leader without the list.
func (c *listedVoters) ignoreRefusal(t *testing.T) {
	for _, n := range c.controllers {
		awaitNextSnapshot(t, n)
	}
	killServers(c.servers[1], c.servers[2], c.servers[3])
	for _, n := range c.controllers {
		requireListNeeded(t, n, c.controllers)
		c.servers[n.id] = startServer(t, n.write(t, bootstrapServers(c.controllers...)))
	}
	for _, s := range c.servers {
		s.wait(t, "Awaiting socket connections")
	}
	c.run(t, "kstorage status --wait --timeout 20s").require(t, 1, "if controller.quorum.voters was removed")
	killServers(c.servers[1], c.servers[2], c.servers[3])
	for _, n := range c.controllers {
		expectQuiet(t, onNode(t, n.write(t, staticVoters(c.controllers...)), "format --auto"))
	}
	c.start(t, ofKafka, c.controllers...)
	c.awaitHealth(t)
}

// stepWithoutAVoter makes the quorum dynamic while a voter is down. That voter needs its list once more.
func (c *listedVoters) stepWithoutAVoter(t *testing.T) {
	const step = "kfeatures upgrade --feature kraft.version=1 --timeout 4m"
	c.run(t, step+" --dry-run").require(t, 0, "can be") // each voter has then reported its versions
	absent := c.follower(t)
	killServers(c.servers[absent.id])
	c.run(t, step).require(t, 0, "was upgraded to 1")
	requireListNeeded(t, absent, c.controllers)
	c.start(t, ofKafka, absent)
	c.awaitHealth(t)
	for _, n := range c.controllers {
		c.dropList(t, n)
	}

	awaitNextSnapshot(t, absent)
	killServers(c.servers[absent.id])
	c.dropList(t, absent)
	newest := newestSnapshotOf(absent)
	intact := readFile(t, newest)
	replaceFile(t, newest, string(make([]byte, len(intact))))
	c.dropList(t, absent)
	replaceFile(t, newest, intact)
	c.start(t, ofKafka, absent)
	c.awaitHealth(t)
}

// checkNonVoters checks a new controller before and after its run as an observer, and a removed one.
func (c *listedVoters) checkNonVoters(t *testing.T) {
	observer := newNode(t, t.TempDir(), 4, "controller", []string{"d1"})
	byKafka.format(t, observer.write(t, bootstrapServers(c.controllers...)), "--no-initial-controllers")
	c.dropList(t, observer)
	c.start(t, ofKafka, observer)
	removed := c.follower(t)
	requireExit0(t, c.run(t, fmt.Sprint("kstorage quorum remove-controller --controller-id ", removed.id)))
	waitFollowing(t, c.controllers, observer, removed)
	for _, n := range []*node{observer, removed} {
		killServers(c.servers[n.id])
		c.dropList(t, n)
	}
}

// newestSnapshotOf returns the path of a node's newest snapshot, or "".
func newestSnapshotOf(n *node) string {
	paths, _ := filepath.Glob(filepath.Join(n.metadataDir(), "*.checkpoint"))
	if len(paths) == 0 {
		return ""
	}
	return paths[len(paths)-1]
}

func awaitNextSnapshot(t *testing.T, n *node) {
	t.Helper()
	before := newestSnapshotOf(n)
	eventually(t, "a new snapshot", func() error {
		if newestSnapshotOf(n) == before {
			return fs.ErrNotExist
		}
		return nil
	})
}

// replaceFile also works for a read-only file.
func replaceFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	writeFile(t, path, content)
}
