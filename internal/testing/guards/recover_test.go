package guards

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"kstorage/internal/disk"
	"kstorage/internal/metadata"
	"kstorage/internal/raft"
	"kstorage/internal/recovery"
	"kstorage/internal/snapshot"
	"kstorage/internal/storedlog"
)

// askRecover lets the operator of one controller lose sight of the others, and run recover there.
func (w *world) askRecover(q question) {
	controllers := w.controllers()
	survivor := controllers[int(q.node)%len(controllers)]
	others := w.nodesWhere(func(n *node) bool { return n.controller && n != survivor })
	if survivor.log() == nil || survivor.metadata().corrupt {
		w.repair() // the boot line says whether to recover
		return
	}
	w.stopNode(survivor, false)
	w.logf("on %v: %s", survivor, q.disaster)
	switch q.disaster {
	case hostsGone, namesGone, disksGone:
		for _, n := range others {
			w.loseAllDisks(n)
			n.power = dead
			n.nameGone = q.disaster == namesGone
			if q.disaster == disksGone {
				n.power = stopped
			}
		}
	case noNetwork:
		w.network.cutOff = []*node{survivor}
	case noNameServer:
		w.network.noNameServer = survivor
	case networkSplit:
		w.network.cutOff = w.nodesWhere(func(n *node) bool { return !slices.Contains(others, n) })
	}
	w.pass(4 * tickTime)
	recovered := w.recoverOn(survivor)
	w.network.cutOff = nil
	w.network.noNameServer = nil
	if recovered {
		w.addControllers(survivor)
	}
	w.repair()
}

// recoverLostMajority follows disaster-recovery.md, if too few voters have their disks.
func (w *world) recoverLostMajority() bool {
	intact := w.nodesWhere(func(n *node) bool {
		return !n.extra && n.log() != nil && !n.metadata().corrupt && w.wasVoter(n)
	})
	if w.committed == nil || w.commits() {
		return false
	}
	if len(intact) > len(w.committedVoters())/2 { // the page says to start them instead
		return w.repairNodes()
	}
	survivor := w.controllers()[0]
	if intact != nil {
		survivor = pick(w.random, intact...)
	}
	for _, n := range w.controllers() {
		w.stopNode(n, false)
	}
	if w.recoverOn(survivor) {
		w.addControllers(survivor)
	}
	return true
}

func (w *world) wasVoter(n *node) bool { return n.isAmong(w.committedVoters()) }

func (w *world) committedVoters() []raft.Voter {
	if w.static || w.committed == nil {
		return staticVoters(w.fullList())
	}
	return w.committed.last().voters
}

// recoverCommand is the command line of recover.
type recoverCommand struct {
	from    []*node
	lost    []int32
	stopped []int32
}

func (c recoverCommand) String() string {
	return fmt.Sprintf("--from %v --lost %v --stopped %v", c.from, c.lost, c.stopped)
}

// recoverOn runs recover and follows its fixes. It reports false if the operator finds a controller that runs.
func (w *world) recoverOn(n *node) bool {
	n.power = stopped
	n.nameGone = false
	w.mount(n)
	if n.metadata().corrupt {
		n.metadata().forgetIdentity()
	}
	if n.clusterID() == "" { // as the page and recovery.RequireFormatted say
		w.formatByHand(n)
	}
	if w.static {
		n.list = []int32{n.id}
	}
	var command recoverCommand
	for range maxFixes {
		plan, err := w.runRecover(n, command)
		if err == nil {
			w.logf("%v: recover %v says yes", n, command)
			w.count("recover: yes")
			w.finishRecovery(n, plan)
			return !w.ended
		}
		text := textOf(err)
		w.logf("%v: recover %v says no: %s", n, command, text)
		w.count("recover: no")
		switch {
		case strings.Contains(text, "start them instead") && w.otherControllersRun(n):
			n.list = w.fullList()
			return false
		case strings.Contains(text, "there is no metadata") && !slices.ContainsFunc(w.nodes, (*node).hasMetadata):
			w.count("no disk has any metadata")
			w.ended = true
			return false
		case !w.extend(&command, n, text):
			w.fail("no printed fix helps recover on %v: %s", n, text)
			return false
		}
	}
	w.fail("the fixes of recover lead in a circle")
	return false
}

func (n *node) hasMetadata() bool {
	return slices.ContainsFunc(n.survivingVolumes(), func(v *volume) bool {
		return v.log != nil && !v.corrupt && v.log.last().image.MetadataVersion() != 0
	})
}

func (w *world) otherControllersRun(self *node) bool {
	return slices.ContainsFunc(w.controllers(), func(n *node) bool { return n != self && n.power == running })
}

var (
	printedStopped = regexp.MustCompile(`--stopped ([\d,]+)`)
	printedBrokers = regexp.MustCompile(`brokers ([\d,]+) may have newer metadata`)
)

func printedIDs(pattern *regexp.Regexp, text string) (ids []int32) {
	match := pattern.FindStringSubmatch(text)
	if match == nil {
		return nil
	}
	for word := range strings.SplitSeq(match[1], ",") {
		id, err := strconv.Atoi(word)
		must(err)
		ids = append(ids, int32(id))
	}
	return ids
}

// extend adds to a command what its error has asked for.
func (w *world) extend(command *recoverCommand, self *node, text string) (changed bool) {
	if ids := printedIDs(printedStopped, text); len(ids) > len(command.stopped) {
		command.stopped = ids
		changed = true
	}
	wanted := printedIDs(printedBrokers, text)
	if strings.Contains(text, "there is no metadata") {
		wanted = w.nodeIDs()
	}
	for _, id := range wanted {
		n := w.node(id)
		w.mount(n)
		switch {
		case n == self, slices.Contains(command.lost, id):
			continue
		case n.log() != nil && !slices.Contains(command.from, n):
			command.from = append(command.from, n)
		case n.broker: // it has no copy, or none that recover takes
			command.lost = append(command.lost, id)
			w.lossAccepted = true
		default:
			continue
		}
		changed = true
	}
	return changed
}

// runRecover takes the steps of the command, with the cluster id.
func (w *world) runRecover(n *node, command recoverCommand) (plan *recovery.Plan, err error) {
	o := recovery.NewOptions(w.config(n), n.voter())
	o.ClusterIDs = []string{w.clusterID}
	o.Lost = command.lost
	o.Stopped = command.stopped
	var copies []*storedlog.Copy
	for _, source := range slices.Concat([]*node{n}, command.from) {
		w.writeFiles(source)
		if source.log() == nil {
			continue
		}
		w.outside(func() {
			c, err := storedlog.Salvage(disk.OS, w.path(source, source.directories()[0]))
			must(err)
			copies = append(copies, c)
		})
	}
	w.outside(func() {
		survey := recovery.Compare(copies, nil)
		o.Attempts = survey.Probe(w.ctx, w.dialer(n), o)
		o.NowMillis = time.Now().UnixMilli()
		plan, err = survey.Plan(o)
	})
	if err != nil || plan.Recovered {
		return plan, err
	}
	dir, err := recovery.Lock(o.Directory)
	must(err)
	defer dir.Unlock()
	return plan, dir.Write(plan)
}

// finishRecovery checks a yes, and starts the node on the file that recover has written.
func (w *world) finishRecovery(n *node, plan *recovery.Plan) {
	if !plan.Recovered {
		if w.otherControllersRun(n) {
			w.controllersOverruled(n)
			return
		}
		w.loadRecovery(n, plan)
	}
	w.recoveredBy = n
	n.deaf = false
	n.stale = false
	n.stuck = false
	refusals := w.bootNodes(n)
	if refusals != nil && strings.Contains(refusals[0].text, "--accept-lost-replicas") {
		w.acceptLoss(n)
		refusals = w.bootNodes(n)
	}
	if refusals != nil {
		w.fail("the recovered %v does not boot: %s", n, refusals[0].text)
	}
	w.pass(4 * tickTime)
}

// controllersOverruled judges a recovery beside controllers that run.
func (w *world) controllersOverruled(n *node) {
	reached := w.nodesWhere(func(other *node) bool { return other != n && other.power == running && w.routes(n, other) })
	if reached != nil && !slices.ContainsFunc(reached, func(other *node) bool { return other.controller }) {
		w.endWith(splitNetwork)
	}
	w.fail("recover on %v overrules controllers that run", n)
}

func (w *world) loadRecovery(n *node, plan *recovery.Plan) {
	data, err := os.ReadFile(plan.File)
	must(err)
	name, _ := snapshot.ParseName(filepath.Base(plan.File))
	id := raft.SnapshotID{EndOffset: raft.Offset(name.EndOffset), Epoch: raft.Epoch(name.Epoch)}
	loader := metadata.NewLoader(metadata.SnapshotPolicy{}, 0)
	header, err := storedlog.LoadSnapshot(loader, bytes.NewReader(data), plan.File, id)
	must(err)
	source := w.node(plan.From.NodeID).log().upTo(raft.Offset(plan.From.EndOffset))
	n.metadata().epoch = id.Epoch
	n.metadata().log = &metadataLog{
		start:    batch{end: id.EndOffset, epoch: id.Epoch, bytes: data, voters: header.Voters, image: loader.Image()},
		replaced: slices.Concat(source.replaced, source.batches),
	}
}

// addControllers takes the page's steps after a recovery, one controller at a time. In a dynamic quorum, the next boot
// takes them for the controllers without a disk.
func (w *world) addControllers(recovered *node) {
	w.repairNodes()
	for _, n := range w.controllers() {
		hasLog := n.log() != nil && n.isFormatted()
		if n == recovered || n.power != stopped || (!w.static && !hasLog) {
			continue
		}
		w.mount(n)
		if n.broker && !hasLog {
			w.pass(settleTime)
			w.electOtherReplicas(n)
			w.lossAccepted = true
		}
		w.formatByHand(n)
		w.startNode(n)
		w.pass(4 * tickTime)
	}
	if w.static {
		recovered.list = w.fullList()
		w.restart(recovered, true)
		w.pass(4 * tickTime)
	}
}
