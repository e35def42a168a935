package guards

import (
	"maps"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// fix is a way out that a command may print, and what the operator then does.
type fix struct {
	name    string
	printed string                                 // a regular expression
	follow  func(w *world, n *node) (changed bool) // false: its condition does not hold, or there is nothing to do
}

// bootFixes returns the fixes of format --auto. The operator prefers those that lose nothing.
func bootFixes() []fix {
	return []fix{
		{"mount", `\bmount(ed)?\b`, (*world).mount},
		{"permission", `permission`, (*world).grantPermissions},
		{"change node.id", `node\.id`, (*world).removeTwin},
		{"correct the list", `controller\.quorum\.(voters|bootstrap\.servers)`, (*world).restoreList},
		{"start nodes", `start (the|these)|same command on all|kstorage status`, ignoreNode((*world).repairNodes)},
		{"restore meta.properties", `restore meta\.properties`, (*world).giveClusterID},
		{"move the metadata aside", `move meta\.properties and|replace this node's metadata`, (*world).moveMetadataAside},
		{"unclean election", `--election-type unclean`, (*world).electOtherReplicas},
		{"format one static voter", `run on one of the empty nodes`, (*world).formatStaticVoter},
		{"disaster-recovery.md", `docs/disaster-recovery\.md`, ignoreNode((*world).recoverLostMajority)},
		{"accept the loss", `--accept-lost-replicas`, (*world).acceptLoss},
	}
}

func ignoreNode(follow func(*world) bool) func(*world, *node) bool {
	return func(w *world, _ *node) bool { return follow(w) }
}

// followFix follows the first fix that a refusal names and that applies.
func (w *world) followFix(refusals []refusal) bool {
	for _, f := range bootFixes() {
		printed := regexp.MustCompile(f.printed)
		for _, r := range refusals {
			if printed.MatchString(r.text) && f.follow(w, r.node) {
				w.logf("the operator has followed the fix of %v: %s", r.node, f.name)
				w.count("fix: " + f.name)
				return true
			}
		}
	}
	return false
}

func (w *world) mount(n *node) bool {
	if len(n.unmounted) == 0 {
		return false
	}
	for dir, v := range n.unmounted {
		n.volumes[dir] = v
		v.written = false
	}
	clear(n.unmounted)
	return true
}

func (w *world) grantPermissions(*node) bool {
	return w.endFaults(func(f requestFault) bool { return f.refuses })
}

func (w *world) endFaults(matches func(requestFault) bool) bool {
	before := len(w.network.faults)
	maps.DeleteFunc(w.network.faults, func(_ kmsg.Key, f requestFault) bool { return matches(f) })
	return len(w.network.faults) < before
}

func (w *world) removeTwin(n *node) bool {
	if w.node(n.id) == n {
		return false
	}
	w.removeNode(n)
	return true
}

// restoreList gives a node the list of the cluster. A static quorum cannot grow, so new machines are taken away.
func (w *world) restoreList(n *node) bool {
	if slices.Equal(n.list, w.fullList()) {
		return false
	}
	n.list = w.fullList()
	for _, added := range w.nodesWhere(func(n *node) bool { return !slices.Contains(w.nodeIDs(), n.id) }) {
		w.removeNode(added)
	}
	return true
}

// repairNodes switches the dead machines on, and restarts the servers that hang or have a wrong setting.
func (w *world) repairNodes() (changed bool) {
	changed = w.endFaults(func(f requestFault) bool { return !f.refuses })
	if w.followersLag {
		w.followersLag = false
		changed = true
	}
	for _, n := range w.nodes {
		if n.power == dead && !(n.controller && n.metadata().corrupt) {
			n.power = stopped
			n.nameGone = false
			changed = true
		}
		if n.deaf || n.stale || n.stuck {
			n.deaf = false
			n.stale = false
			n.stuck = false
			changed = true
		}
	}
	return changed || w.replaceCorruptLogs()
}

// replaceCorruptLogs follows replace-a-disk.md on the controllers whose servers have refused to start.
func (w *world) replaceCorruptLogs() (changed bool) {
	for _, n := range w.nodesWhere(func(n *node) bool { return n.controller && n.metadata().corrupt }) {
		n.metadata().forgetIdentity()
		n.power = stopped
		n.nameGone = false
		changed = true
	}
	return changed
}

func (v *volume) forgetIdentity() {
	v.removeLog()
	v.clusterID = ""
}

// giveClusterID is for partitions without meta.properties.
func (w *world) giveClusterID(n *node) bool {
	changed := n.givenClusterID == ""
	n.givenClusterID = w.clusterID
	return changed
}

func (w *world) moveMetadataAside(n *node) bool {
	if len(w.leaderships()) == 0 {
		return false
	}
	n.metadata().forgetIdentity()
	return true
}

func (w *world) electOtherReplicas(*node) bool {
	elected := w.electUncleanly()
	w.lossAccepted = w.lossAccepted || elected
	return elected
}

// formatStaticVoter is for two static voters that wait for each other, beside a leader.
func (w *world) formatStaticVoter(n *node) bool {
	if n.extra || n.isFormatted() {
		return false
	}
	w.formatByHand(n)
	n.metadata().log = emptyLog(nil) // its zero checkpoint
	return true
}

func (w *world) acceptLoss(n *node) bool {
	changed := !n.acceptsLoss
	n.acceptsLoss = true
	w.lossAccepted = true
	return changed
}
