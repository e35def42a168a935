//go:build interop

package interop

import (
	"fmt"
	"strings"
	"testing"

	"kstorage/interop/sweep"
)

// TestKafkaWithoutFirstLeader makes each mistake of format after which Kafka's controllers never elect a leader.
func TestKafkaWithoutFirstLeader(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		options func(t *testing.T, nodes []*node) []string
		finding string
	}{
		{"cluster ids", func(t *testing.T, nodes []*node) []string {
			return []string{"-t", randomUUID(t), "-I", initialControllers(nodes...)}
		}, "the copies belong to different clusters"},
		{"directory ids", func(t *testing.T, nodes []*node) []string {
			var voters []string
			for _, n := range nodes {
				voters = append(voters, fmt.Sprintf("%d@%s:%s", n.id, n.controllerAddress(), randomUUID(t)))
			}
			return []string{"-t", clusterID, "-I", strings.Join(voters, ",")}
		}, "formatted with different --initial-controllers"},
		{"no voters", func(*testing.T, []*node) []string {
			return []string{"-t", clusterID, "-N"}
		}, "has no metadata and no initial voters"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.name != "directory ids" {
				sweep.Only(t)
			}
			nodes := quorumOf(t, t.TempDir(), 2)
			for _, n := range nodes {
				byKstorage.run(t, n, "format", c.options(t, nodes)...).require(t, 0, "Formatting")
				ofKafka.start(t, n)
			}
			eventually(t, "the causes in the output of status", func() error {
				status := runThrough(t, controllerAdmin(nodes...), "kstorage status --timeout 2s")
				if !strings.Contains(status.stderr, "have not elected a leader") {
					return fmt.Errorf("%v", status)
				}
				status.require(t, 1, "(?s)different cluster ids.*--initial-controllers differ.*--no-initial-controllers")
				return nil
			})
			kstorage(t, lab.scratch, nil, "check", nodes[0].metadata, nodes[1].metadata).
				require(t, 1, "(?s)"+c.finding+".*format all with the same")
		})
	}
}

func randomUUID(t *testing.T) string {
	return strings.TrimSpace(kstorage(t, lab.scratch, nil, "random-uuid").stdout)
}
