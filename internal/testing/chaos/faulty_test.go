//go:build linux

package chaos

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/programs"
	"kstorage/internal/testing/tier"
)

// buildFaulty builds the program with the main function of testdata/faulty, and without the minimum retention: hardly a
// node of a test runs for five minutes, so none would cut its log.
func buildFaulty(dir string) (string, error) {
	const settings, defaults = "../../server/node/settings.go", "c := raft.DefaultConfig()"
	source, err := os.ReadFile(settings)
	if err != nil {
		return "", err
	}
	before, after, found := strings.Cut(string(source), defaults)
	if !found {
		return "", fmt.Errorf("%s has no %q: update buildFaulty", settings, defaults)
	}
	faultyMain, err := os.ReadFile("testdata/faulty/main.go")
	if err != nil {
		return "", err
	}
	return programs.BuildPatched(dir, "kstorage", map[string]string{
		"../../../cmd/kstorage/main.go": string(faultyMain),
		settings:                        before + defaults + "; c.MinRetentionMillis = 0" + after,
	})
}

// TestLaggingNodeFetchesSnapshot shows that the nodes of TestChaos cut their logs under a node that has a fault.
func TestLaggingNodeFetchesSnapshot(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newTestbed(t, shape{program: kstorage, controllers: 1, brokers: 1, snapshotBytes: 100_000})
	leader, lagging := c.nodes[0], c.nodes[1]
	repair := (&faults{bed: c}).freeze(lagging)
	load := newLoad(c)
	load.start(*seed)
	defer load.stop()
	load.await(progressAcks) // more than the response to its last Fetch has
	missed := load.mark().epoch
	c.eventually("the leader cuts its log", func() bool {
		_, bases := segments(c, leader)
		return slices.Min(bases) > missed
	})
	repair()
	loaded := regexp.MustCompile(`handleloadsnapshotcount [1-9]`)
	c.must(cluster.Get("http://"+lagging.status+"/metrics", func(code int, body []byte) bool {
		return code == http.StatusOK && loaded.Match(body)
	}))
	c.caughtUp(load.mark().epoch + 1)
}
