//go:build interop

package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kstorage/metaprops"
)

// The leader cannot rewrite a data directory. That holds up downgrade --wait, but no Kafka broker.
func TestKafkaJoinsLeaderWithUnconvertedDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	leader := newNode(t, dir, 1, "controller", []string{"d1", "d2"})
	running := startAll(t, ofKstorage, leader.write(t, staticVoters(leader)))[0]
	hasVersion2 := func() bool {
		return strings.Contains(readFile(t, filepath.Join(leader.dirs[1], metaprops.FileName)), "version=2")
	}
	obstacle := filepath.Join(leader.dirs[1], metaprops.TempName) // unlike a mode, it also stops root
	if err := os.MkdirAll(filepath.Join(obstacle, "content"), 0o755); err != nil {
		t.Fatal(err)
	}
	const downgrade = "kfeatures downgrade --release-version 4.4"
	admin := controllerAdmin(leader)
	eventually(t, "the leader's own registration", func() error {
		if r := runThrough(t, admin, downgrade+" --dry-run"); r.exit != 0 {
			return fmt.Errorf("%v", r)
		}
		return nil
	})
	runThrough(t, admin, downgrade).require(t, 0, "metadata.version was downgraded")
	running.wait(t, "Cannot finish the downgrade")

	broker := newNode(t, dir, 2, "broker", []string{"d1"}).write(t, staticVoters(leader))
	byKstorage.run(t, broker, "format", "--cluster-id-from-quorum").require(t, 0, "")
	stopServers(t, startAll(t, ofKafka, broker)...)
	once := filepath.Join(dir, "once.properties")
	writeFile(t, once, "retry.backoff.ms=60000\nretry.backoff.max.ms=60000\n")
	runThrough(t, append(admin, "--command-config", once), downgrade+" --wait").require(t, 1, "not finished: node 1\n")
	if !hasVersion2() {
		t.Fatal("the obstacle has not stopped the write")
	}

	stopServers(t, running)
	if err := os.RemoveAll(obstacle); err != nil {
		t.Fatal(err)
	}
	startAll(t, ofKstorage, leader)
	runThrough(t, admin, downgrade+" --wait").require(t, 0, "Reported by every controller")
	if hasVersion2() {
		t.Error("the repaired directory keeps version 2")
	}
}
