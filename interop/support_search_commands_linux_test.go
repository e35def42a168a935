//go:build interop

package interop

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"kstorage/interop/sweep"
)

// slowNodeWarning matches the warnings that a stalled node, or the election that follows, can cause.
var slowNodeWarning = regexp.MustCompile(
	`does not respond|in time|does not reach broker|no broker responds|reaches no leader|names the leader`)

// objects reports whether a command has refused or warned. That fails the test if the addresses are the listed ones.
func (c *searchCluster) objects(t *testing.T, r result) bool {
	t.Helper()
	t.Log(r)
	warnings := warningsOf(r)
	if c.keepsListedAddresses() && !sweep.Enabled(t) { // the sample shares its machine with other tests
		warnings = slices.DeleteFunc(warnings, slowNodeWarning.MatchString)
	}
	objected := r.exit != 0 || len(warnings) > 0
	if objected && c.keepsListedAddresses() {
		t.Fatal("the command objects, although each voter advertises its listed address")
	}
	return objected
}

// refuses is objects for a command of which only a failure counts.
func (c *searchCluster) refuses(t *testing.T, r result) bool {
	t.Helper()
	return c.objects(t, r) && r.exit != 0
}

// warningsOf leaves out the warning that each step to a dynamic quorum gets.
func warningsOf(r result) (warnings []string) {
	for line := range strings.Lines(r.stdout + r.stderr) {
		if strings.Contains(line, "WARNING:") && !strings.Contains(line, "kraft.version=1 cannot be undone") {
			warnings = append(warnings, line)
		}
	}
	return warnings
}

// timeout is for a command that refuses by waiting.
func (c *searchCluster) timeout() time.Duration {
	if c.keepsListedAddresses() {
		return searchSuccessLimit
	}
	return searchFailureLimit
}

func timeoutOption(timeout time.Duration) string { return "--timeout=" + timeout.String() }

func (c *searchCluster) format(t *testing.T, n *searchNode, options ...string) result {
	command := []string{"format", "--cluster-id", clusterID, "--kafka-version", searchRelease}
	return n.kstorage(t, append(command, options...)...)
}

func (c *searchCluster) formatAuto(t *testing.T, n *searchNode, timeout time.Duration) result {
	return n.kstorage(t, "format", "--auto", "--kafka-version", searchRelease, timeoutOption(timeout))
}

// awaitStatus runs status on the machine of a node, but without its file.
func (c *searchCluster) awaitStatus(t *testing.T, n *searchNode, options ...string) result {
	command := n.machine.enter(lab.kstorage, "status",
		"--bootstrap-controller", c.list(c.listedAddress), "--wait", timeoutOption(c.timeout()))
	return runCommand(t, "nsenter", "", nil, append(command, options...)...)
}

// upgrade runs kfeatures upgrade on the machine that the way names, or else on that of the first voter.
func (c *searchCluster) upgrade(t *testing.T, options ...string) result {
	var command []string
	switch c.way {
	case wayStepFromRunner:
		command = c.runner.enter(lab.kfeatures, "--bootstrap-controller", c.list((*searchNode).ipAddress))
	case wayStepFromBroker:
		command = c.broker.machine.enter(lab.kfeatures, "--bootstrap-server", c.broker.ipAddress())
	default:
		command = c.voters[0].machine.enter(lab.kfeatures, "--bootstrap-controller", c.list(c.listedAddress))
	}
	command = append(command, "upgrade", timeoutOption(searchSuccessLimit))
	return runCommand(t, "nsenter", "", nil, append(command, options...)...)
}
