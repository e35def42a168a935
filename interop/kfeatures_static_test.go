//go:build interop

package interop

import (
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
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

const onlyKstorage = `fix: +only kstorage nodes support .* run: kfeatures .*plan`

// Kafka's controller applies kraft.version before it refuses another level of the same request.
func TestRefusedUpgradeLeavesQuorumStatic(t *testing.T) {
	t.Parallel()
	run := staticController(t, "4.4")
	refused := run("upgrade --release-version 4.4-KIP1262")
	refused.require(t, 1, `Could not upgrade kraft.version to 1\. .* 7-33`)
	refused.require(t, 1, onlyKstorage)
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
	run("upgrade --release-version 4.4-KIP1262").require(t, 1, onlyKstorage)
}

// startStaticVoters starts some of the voters with a release of Kafka, at 3.9-IV0, and does not wait for them.
func startStaticVoters(t *testing.T, all, starting []*node, release string) {
	version := kafkajars.Patch(release)
	for _, n := range starting {
		byKstorage.format(t, n.write(t, staticVoters(all...)), "--kafka-version", version, "-r", "3.9")
		engineOf(t, version).start(t, n)
	}
}

const makeDynamic = "kfeatures upgrade --feature kraft.version=1 --timeout 4m"

// Kafka's voters report their support to the leader some seconds after the election.
func TestUpgradeOfNewKafkaQuorum(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	for _, release := range []string{"4.1", "4.4"} {
		t.Run(release, func(t *testing.T) {
			voters := quorumOf(t, t.TempDir(), 3)
			startStaticVoters(t, voters, voters, release)
			upgraded := runThrough(t, controllerAdmin(voters...), makeDynamic)
			t.Log(upgraded)
			upgraded.require(t, 0, "kraft.version was upgraded to 1")
		})
	}
	t.Run("old voter", func(t *testing.T) {
		voters := quorumOf(t, t.TempDir(), 3, noElections)
		startStaticVoters(t, voters, voters[:2], "4.4")
		waitQuorum(t, "a leader", voters[:2], anyLeader)
		startStaticVoters(t, voters, voters[2:], "4.0")
		runThrough(t, controllerAdmin(voters...), makeDynamic).require(t, 1, `voter 3 has registered with Kafka 4\.0`)
	})
}
