//go:build interop

package interop

import (
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
)

// staticController starts the only voter of a static quorum, with a release of Kafka, at 3.8-IV0. It returns a function
// that runs kfeatures there.
func staticController(t *testing.T, release string) func(command string) result {
	version := kafkajars.Patch(release)
	n := newNode(t, t.TempDir(), 1, "controller", []string{"d1"})
	byKstorage.format(t, n.write(t, staticVoters(n)), "--kafka-version", version, "-r", "3.8")
	engineOf(t, version).start(t, n).wait(t, started)
	waitUpgradable(t, toControllers(n), "--feature", "metadata.version=21")
	return func(command string) result {
		return kfeatures(t, append(controllerAdmin(n), strings.Fields(command)...)...)
	}
}

// Kafka's controller applies kraft.version before it refuses another level of the same request.
func TestRefusedUpgradeLeavesQuorumStatic(t *testing.T) {
	t.Parallel()
	run := staticController(t, "4.4")
	run("upgrade --release-version 4.4-KIP1262").require(t, 1, `Could not upgrade kraft.version to 1\. .* 7-33`)
	run("plan").require(t, 0, `kraft.version +0 `)
	run("upgrade --release-version 4.4").require(t, 0, "kraft.version was upgraded to 1")
	run("plan").require(t, 0, `kraft.version +1 `)
}

func TestOldLeaderRaisesTheOtherLevels(t *testing.T) {
	t.Parallel()
	run := staticController(t, "3.9")
	upgraded := run("upgrade --release-version 3.9 --wait")
	upgraded.require(t, 0, "metadata.version was upgraded")
	upgraded.require(t, 0, "kraft.version=1 is left out")
	run("plan").require(t, 0, `(?s)metadata.version +3.9-IV0.*kraft.version +0 `)
}
