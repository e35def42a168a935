package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"kstorage/features"
	"kstorage/internal/base/disk"
)

// Controller 7 allows 4.1, and controller 8 allows 4.3.
func TestAtLeastChangesNothingBelowItsRelease(t *testing.T) {
	withRealQuorum(t, 3, func(t *testing.T, q *realQuorum) {
		q.startTwoVoters("static", "4.0")
		q.voters[2].restart(disk.OS)
		q.register(7, "4.1")
		q.register(8, "4.3")
		for _, option := range []string{"", "--wait", "--dry-run", "--json"} {
			got := q.kfeatures("upgrade --latest --at-least 4.2 " + option)
			got.require(t, 1, "metadata.version stays at 4.0-IV3", "node 7 does not support", "Kafka 4.2 or newer")
			if got.stdout != "" || strings.Contains(got.stderr, "node 8") || strings.Contains(got.stderr, "undone") {
				t.Errorf("%q: %+v", option, got)
			}
		}
		q.kfeatures("upgrade --latest --at-least 4.1-IV0 --dry-run").require(t, 0, "can be upgraded to 27")
		q.kfeatures("upgrade --latest --at-least 3.9").require(t, 0, "was upgraded to 27", "WARNING: node 7 ")
		q.kfeatures("upgrade --latest --at-least 4.1.1 --wait").require(t, 0, "stays at 4.1-IV1", "Reported by every")
	})
}

// With 4.1, the voter that is down also blocks a newer release.
func TestAtLeastFailsUntilEveryVoterReports(t *testing.T) {
	for _, release := range []string{"4.1", features.LatestKafka.Release()} {
		withRealQuorum(t, 3, func(t *testing.T, q *realQuorum) {
			q.startTwoVoters("dynamic", "4.0")
			q.register(3, release)
			const failure = "cannot confirm the levels on every controller"
			command := "upgrade --latest --wait --at-least " + release
			q.kfeatures(command).require(t, 1, "metadata.version was upgraded", failure)
			q.kfeatures(command).require(t, 1, "metadata.version stays", failure)
			got := q.kfeatures(command + " --json")
			got.require(t, 1, failure)
			if !json.Valid([]byte(got.stdout)) {
				t.Errorf("want one document: %+v", got)
			}

			defer time.AfterFunc(30*time.Second, func() { q.voters[2].start(disk.OS) }).Stop()
			q.kfeatures(command).require(t, 0, "Reported by every controller")
		})
	}
}

func TestAtLeastAtLevelWithClusterID(t *testing.T) {
	withRealQuorum(t, 2, func(t *testing.T, q *realQuorum) {
		q.startTwoVoters("dynamic", "4.4")
		q.kfeatures("upgrade --release-version 4.4-KIP1262 --wait").require(t, 0)
		q.kfeatures("upgrade --latest --at-least 4.4 --wait").require(t, 0, "Reported by every controller")
	})
}
