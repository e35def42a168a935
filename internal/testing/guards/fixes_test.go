package guards

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/record"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/health"
)

// fix is a way out that a command may print, and what the operator then does.
type fix struct {
	name    string
	printed *regexp.Regexp
	follow  func(*world, refusal) (changed bool) // false: its condition does not hold, or there is nothing to do
}

func newFix(name, printed string, follow func(*world, refusal) bool) fix {
	return fix{name, regexp.MustCompile(printed), follow}
}

// The fixes of format --auto, in the operator's order. The harmless ones give up nothing, and decide no leader.
var harmlessFixes, lastFixes []fix

func init() { // some fixes refer to the tables
	harmlessFixes = []fix{
		newFix("mount", `\bmount(ed)?\b`, onNode((*world).mount)),
		newFix("change the owner", `chown -R|give user id`, (*world).changeOwner),
		newFix("delete a file", `rm -f`, (*world).deleteFile),
		newFix("write partition.metadata", printedTopicIDCommand.String(), onNode((*world).writeTopicIDs)),
		newFix("copy partition.metadata", printedTopicIDCopy.String(), onNode((*world).copyTopicIDs)),
		newFix("permission", `permission`, onNode((*world).grantPermissions)),
		newFix("change node.id", `node\.id`, onNode((*world).removeTwin)),
		newFix("correct the list", `controller\.quorum\.(voters|bootstrap\.servers)`, onNode((*world).restoreList)),
		newFix("start nodes", `start (the|these|this voter)|same command on all`, (*world).startNamedNodes),
		newFix("start one broker", `start only one other broker`, (*world).startOneBroker),
		newFix("name server", `check the host name`, onCluster((*world).repairNetwork)),
		newFix("status", `quorum commits: kstorage status`, (*world).repairWhatStatusShows),
		newFix("restore meta.properties", `restore meta\.properties`, onNode((*world).giveClusterID)),
		newFix("move the metadata aside", `move meta\.properties and|replace this node's metadata`,
			onNode((*world).moveMetadataAside)),
		newFix("fetch the log again", `out of the log directories and restart`, onNode((*world).moveLogAside)),
		newFix("upgrade kstorage", `upgrade kstorage`, onCluster((*world).upgradeKstorage)),
		newFix("raise the minimum", printedMinimum.String(), (*world).raiseMinimum),
	}
	lastFixes = []fix{
		newFix("give up hastily", `give up the records`, (*world).giveUpHastily),
		newFix("plan elections", `kstorage elect `, (*world).followPrintedPlan),
		newFix("format one static voter", `run on one of the empty nodes`, (*world).formatStaticVoter),
		newFix("disaster-recovery.md", `docs/disaster-recovery\.md`, onCluster((*world).recoverLostMajority)),
		newFix("give up what no replica has", `only if no other replica has the data`, (*world).giveUpIfNoData),
		newFix("rebuild or give up remote segments", printedRemoteSegments.String(), (*world).rebuildOrGiveUp),
		newFix("give up a lost disk", printedLostDisk.String(), (*world).giveUpDisk),
		newFix("copy for the quorum", printedAtRisk.String(), (*world).copyForQuorum),
		newFix("accept the loss for the quorum", printedForQuorum.String(), (*world).acceptForQuorum),
	}
}

func onNode(follow func(*world, *node) bool) func(*world, refusal) bool {
	return func(w *world, r refusal) bool { return follow(w, r.node) }
}

func onCluster(follow func(*world) bool) func(*world, refusal) bool {
	return func(w *world, _ refusal) bool { return follow(w) }
}

func (w *world) followFix(refusals []refusal) bool {
	return w.followFirst(harmlessFixes, refusals) || w.followFirst(lastFixes, refusals)
}

// followFirst follows the first fix that a refusal names and that applies.
func (w *world) followFirst(fixes []fix, refusals []refusal) bool {
	for _, f := range fixes {
		for _, r := range refusals {
			if f.printed.MatchString(r.text) && f.follow(w, r) {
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

var printedMinimum = regexp.MustCompile(`raise the cluster's value: .* min\.insync\.replicas=(\d+)`)

// raiseMinimum does what the printed line of kafka-configs.sh does.
func (w *world) raiseMinimum(r refusal) bool {
	value := printedMinimum.FindStringSubmatch(r.text)[1]
	leaderships := w.leaderships()
	for _, l := range leaderships {
		w.appendRecords(l, &record.Config{ResourceType: config.OfServer, Name: minISRKey, Value: &value})
	}
	return len(leaderships) > 0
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

// repairNodes is the operator who goes through all machines before any message asks for that.
func (w *world) repairNodes() bool {
	changed := w.repairEach(w.nodes)
	if w.followersLag {
		w.followersLag = false
		changed = true
	}
	return w.repairNetwork() || changed
}

// repairEach switches dead machines on, and restarts the servers that hang or have a wrong setting.
func (w *world) repairEach(nodes []*node) (changed bool) {
	for _, n := range nodes {
		if w.endFaults(func(f requestFault) bool { return !f.refuses && (f.only == nil || f.only == n) }) {
			changed = true
		}
		if n.power == dead && !(n.controller && n.metadata().corrupt) {
			n.power = stopped
			n.nameGone = false
			changed = true
		}
		if n.endHang() {
			changed = true
		}
	}
	return changed || w.replaceCorruptLogs()
}

// endHang corrects what keeps a server from working. It reports whether there was anything.
func (n *node) endHang() bool {
	hung := n.deaf || n.stale || n.stuck || n.onlyController
	n.onlyController = false
	n.deaf = false
	n.stale = false
	n.stuck = false
	return hung
}

var printedVoters = regexp.MustCompile(`voters? \[?(\d+(?:[ ,]\d+)*)(?:\]| to catch up| is down| would have no live)`)

// startNamedNodes repairs the nodes that a refusal says to start.
func (w *world) startNamedNodes(r refusal) bool {
	voters := printedIDs(printedVoters, r.text)
	controllers := strings.Contains(r.text, " controllers") || strings.Contains(r.text, "all initial voters")
	return w.repairEach(w.nodesWhere(func(n *node) bool {
		return slices.Contains(voters, n.id) || (controllers && n.controller)
	}))
}

func (w *world) otherBrokers(but *node) []*node {
	return w.nodesWhere(func(n *node) bool { return n.broker && !n.extra && n != but })
}

// servesCurrent reports whether a broker runs, and has the current metadata.
func (n *node) servesCurrent() bool { return n.serves && n.isCurrent() }

// startOneBroker repairs a broker that elect can ask, and prefers one with records.
func (w *world) startOneBroker(r refusal) bool {
	others := w.otherBrokers(r.node)
	if slices.ContainsFunc(others, (*node).servesCurrent) {
		return false
	}
	withRecords := slices.DeleteFunc(slices.Clone(others), func(n *node) bool { return !w.hasRecords(n) })
	for _, n := range append(withRecords, others...) {
		if w.repairEach([]*node{n}) {
			return true
		}
	}
	return false
}

// repairWhatStatusShows runs status, and repairs the nodes of which it complains.
func (w *world) repairWhatStatusShows(r refusal) bool {
	command := printedCommands(r.text, "kstorage status")[0]
	verdict, _ := w.askAt(w.bootstrapOf(command), statusTimeout, client.HealthQuestion{})
	if verdict.Status == nil {
		return false
	}
	var ids []int32
	for _, row := range slices.Concat(verdict.Status.Voters, verdict.Status.Brokers) {
		if row.State != health.Up {
			ids = append(ids, row.NodeID)
		}
	}
	return w.repairEach(w.nodesWhere(func(n *node) bool { return slices.Contains(ids, n.id) }))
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

func (w *world) moveLogAside(n *node) bool {
	if len(w.leaderships()) == 0 {
		return false
	}
	n.metadata().removeLog()
	return true
}

func (w *world) followPrintedPlan(r refusal) bool {
	_, withoutBroker, offered := strings.Cut(r.text, "if no broker runs, do not start one yet")
	if offered && !slices.ContainsFunc(w.otherBrokers(r.node), (*node).servesCurrent) {
		return w.printedPlan(withoutBroker).follow()
	}
	return w.printedPlan(r.text).follow()
}

// formatStaticVoter is for two static voters that wait for each other, beside a leader.
func (w *world) formatStaticVoter(r refusal) bool {
	n := r.node
	if strings.Contains(r.text, "--accept-lost-replicas") {
		return n.acceptLoss()
	}
	if n.extra || n.isFormatted() {
		return false
	}
	w.formatByHand(n)
	n.metadata().log = emptyLog(nil) // its zero checkpoint
	return true
}
