//go:build interop

package interop

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	harness "kstorage/internal/testing/cluster"
)

// TestStatusWithoutKafkaLeader empties two of three Kafka controllers, whose boot lines then wait under --auto.
func TestStatusWithoutKafkaLeader(t *testing.T) {
	t.Parallel()
	for _, r := range testedReleases(t) {
		nodes := quorumOf(t, t.TempDir(), 3)
		for _, n := range nodes {
			n.write(t, bootstrapServers(nodes...))
		}
		line := autoKafka(r, "--kafka-version", r.version)
		servers := startAll(t, line, nodes...)
		run := func(command string) result { return runThrough(t, controllerAdmin(nodes...), command) }
		await := func(text string) {
			t.Helper()
			err := harness.Poll(time.Second, func(context.Context) error {
				status := run("kstorage status --timeout 5s")
				if !strings.Contains(status.stderr, text) {
					return errors.New(status.stdout + status.stderr)
				}
				t.Logf("Kafka %s:\n%s%s", r.version, status.stdout, status.stderr)
				return nil
			})
			if err != nil {
				t.Fatalf("Kafka %s: %v", r.version, err)
			}
		}
		run("kstorage status --wait --timeout 3m").require(t, 0, `:\d+ \(leader\)`)

		loseDisk(t, servers[1])
		loseDisk(t, servers[2])
		await("no controller responds at 2 of 3 addresses")
		servers[1] = line.start(t, nodes[1])
		servers[2] = line.start(t, nodes[2])
		await("a majority has lost its disks: of 3 controllers, the nodes 2,3 are empty")

		// Without a leader, a Kafka controller does not load its metadata, and looks like one of a new cluster.
		servers[0].kill()
		servers[0] = line.start(t, nodes[0])
		await("empty disk waits at 2 of 3 addresses")
		killServers(servers...)
	}
}
