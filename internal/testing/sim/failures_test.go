package sim

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/server/replica"
)

type brokenDowngrade struct{ replica.Storage }

func (brokenDowngrade) DowngradeProperties() error { return errors.New("a planted bug") }

// A node survives a failed snapshot or cleanup. On a disk without a fault, the simulation must not.
func TestFailureWithoutFault(t *testing.T) {
	plant := tamper{config: func(_ *raft.Config, c *replica.Config) { c.Storage = brokenDowngrade{c.Storage} }}
	levels := scenarios[slices.IndexFunc(scenarios, func(s *scenario) bool { return s.name == "levels" })]
	for seed := range uint64(10) {
		if strings.Contains(run(levels, seed, plant, nil).violation, "on a disk without a fault") {
			return
		}
	}
	t.Error("the bug is not caught")
}
