package guards

import (
	"archive/tar"
	"bytes"
	"context"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"kstorage/checkpoint"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/tools/autoformat"
	"kstorage/internal/tools/recovery"
	"kstorage/metaprops"
)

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
	w.followSteps(survivor, w.recoverOn(survivor, nil))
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
	from      []*node
	piped     *node // nil: nothing is on stdin
	lost      []int32
	lostDisks []int32
	stopped   []int32
	movesLog  bool // the operator has moved the node's own log aside, and passes it with --from
}

func (c recoverCommand) String() string {
	return fmt.Sprintf("--from %v --lost %v --lost-disks %v --stopped %v", c.sources(), c.lost, c.lostDisks, c.stopped)
}

func (c recoverCommand) sources() []*node {
	if c.piped == nil {
		return c.from
	}
	return append(slices.Clone(c.from), c.piped)
}

// recoverOn runs recover and follows its fixes, while some other controllers wait under --auto. It returns nil if the
// operator finds a controller that runs.
func (w *world) recoverOn(n *node, waiting []*node) *recovery.Result {
	n.power = stopped
	n.nameGone = false
	w.mount(n)
	n.repairFileAtStart() // the page says to try a start first
	if n.metadata().corrupt {
		n.metadata().forgetIdentity()
	}
	if n.clusterID() == "" && oneIn(w.random, 3) {
		w.formatByHand(n)
	}
	if w.static {
		n.list = []int32{n.id}
	}
	defer w.keepWaiting(waiting)()
	var command recoverCommand
	for range maxFixes {
		result, err := w.runRecover(n, command)
		text := textOf(err)
		if err == nil {
			text = strings.Join(result.Warnings, "\n")
		}
		w.logf("%v: recover %v: error: %t\n%s", n, command, err != nil, text)
		w.checkAdvice(n, text)
		switch {
		case err == nil && w.extend(&command, n, text): // a warning has asked for copies
		case err == nil:
			w.count("recover: yes")
			return w.finishRecovery(n, command, result)
		case w.findsController(n, text):
			w.count("recover: no")
			n.list = w.fullList()
			return nil
		case strings.Contains(text, "there is no metadata") && !slices.ContainsFunc(w.nodes, (*node).hasMetadata):
			w.count("no disk has any metadata")
			w.ended = true
			return nil
		case strings.Contains(text, "upgrade kstorage") && w.upgradeKstorage():
			w.count("recover: kstorage is too old")
		case strings.Contains(text, "copy meta.properties there, and pass it with --from") && !command.movesLog:
			w.count("recover: the node's log is moved aside")
			command.movesLog = true
		case w.extend(&command, n, text):
			w.count("recover: no")
		default:
			w.fail("no printed fix helps recover on %v: %s", n, text)
			return nil
		}
	}
	w.fail("the fixes of recover lead in a circle")
	return nil
}

// keepWaiting runs format --auto on empty controllers until stop is called. None of them may get a yes meanwhile.
func (w *world) keepWaiting(nodes []*node) (stop func()) {
	ctx, cancel := context.WithCancel(w.ctx)
	var boots sync.WaitGroup
	for _, n := range nodes {
		options := w.prepareBoot(n).options
		options.Timeout = 0
		boots.Go(func() {
			if _, err := autoformat.Run(ctx, options); ctx.Err() == nil {
				w.mu.Lock()
				defer w.mu.Unlock()
				w.fail("%v does not keep waiting during a recovery: %v", n, err)
			}
		})
	}
	w.pass(tickTime)
	return func() {
		cancel()
		w.outside(boots.Wait)
	}
}

// findsController reports whether an error leads the operator to a controller that runs.
func (w *world) findsController(self *node, text string) bool {
	if strings.Contains(text, "start them instead") && w.otherControllersRun(self) {
		return true
	}
	for _, id := range printedIDs(printedRunning, text) {
		if l := w.node(id).leader; l != nil && !l.ended {
			w.count("recover: a broker shows its leader")
			return true
		}
	}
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
	printedLost    = regexp.MustCompile(`(?:is|are) lost.*: --lost(?:-disks)? ([\d,]+)`)
	printedSilent  = regexp.MustCompile(`brokers? (\d+(?:, ?\d+)*) (?:may have newer metadata|ha(?:ve|s) not reported)`)
	printedRunning = regexp.MustCompile(`brokers? (\d+(?:, ?\d+)*) may have newer metadata.*\n.*\n.* follow a leader`)
	printedAhead   = regexp.MustCompile(`broker (\d+) (has newer metadata|may have another history)(?s:.*)--from -`)
)

// printedIDs returns the node ids in all matches of a pattern.
func printedIDs(pattern *regexp.Regexp, text string) (ids []int32) {
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		for word := range strings.FieldsSeq(strings.ReplaceAll(match[1], ",", " ")) {
			id, err := strconv.Atoi(word)
			must(err)
			ids = append(ids, int32(id))
		}
	}
	return ids
}

// checkAdvice checks that recover never offers --lost for a broker whose port is open, and never gives up on a broker
// that is merely held up by silent machines.
func (w *world) checkAdvice(self *node, text string) {
	for _, id := range printedIDs(printedRunning, text) {
		if n := w.node(id); w.callOf(n, self) != nil {
			w.fail("recover does not wait for the calls of %v", n)
		}
	}
	for _, id := range printedIDs(printedLost, text) {
		if n := w.node(id); n.power == running && n.serves && w.reaches(self, n) {
			w.fail("recover offers --lost for %v, whose port is open", n)
		}
	}
}

// extend does what an error or a warning has asked for.
func (w *world) extend(command *recoverCommand, self *node, text string) (changed bool) {
	if ids := printedIDs(printedStopped, text); len(ids) > len(command.stopped) {
		command.stopped = ids
		changed = true
	}
	if match := printedAhead.FindStringSubmatch(text); match != nil {
		w.count("recover: a broker " + match[2])
		if command.piped != nil {
			command.from = append(command.from, command.piped)
		}
		command.piped = w.node(printedIDs(printedAhead, text)[0])
		changed = true
	}
	wanted := printedIDs(printedSilent, text)
	if strings.Contains(text, "there is no metadata") {
		wanted = w.nodeIDs()
	}
	for _, id := range wanted {
		n := w.node(id)
		w.mount(n)
		unreached := n.power == running && !w.reaches(self, n)
		switch {
		case unreached && strings.Contains(text, "repair the network") && w.repairNetwork():
			return true
		case n != self && n.log() != nil && !slices.Contains(command.sources(), n):
			w.count("recover: a silent broker is copied")
			command.from = append(command.from, n)
			changed = true
		}
	}
	return changed || w.declareLost(command, text) // they have no copy, or none that recover takes
}

// declareLost adds the offered brokers to the option that fits. --lost is true of a broker without any disk too, so
// its steps must be safe for that broker as well.
func (w *world) declareLost(command *recoverCommand, text string) (changed bool) {
	offersBoth := strings.Contains(text, ": --lost ")
	cautious := offersBoth && oneIn(w.random, 3)
	for _, id := range printedIDs(printedLost, text) {
		switch {
		case slices.Contains(command.lost, id), slices.Contains(command.lostDisks, id):
			continue
		case cautious, offersBoth && w.hasRecords(w.node(id)):
			command.lost = append(command.lost, id)
		default:
			command.lostDisks = append(command.lostDisks, id)
		}
		changed = true
	}
	return changed
}

// runRecover runs the command with the cluster id.
func (w *world) runRecover(n *node, command recoverCommand) (result *recovery.Result, err error) {
	c := recovery.Command{
		Config:    w.config(n),
		Lost:      command.lost,
		LostDisks: command.lostDisks,
		Stopped:   command.stopped,
		ClusterID: w.clusterID,
		Dial:      w.dialer(n),
		Listen:    w.binder(n),
		Lookup: func(context.Context, string, string) ([]netip.Addr, error) {
			return make([]netip.Addr, 1), nil // each name of the model has one address
		},
		Root:          w.systemFiles(n),
		Random:        w.randomBytes(),
		Now:           time.Now,
		LocalHostName: func() string { return n.host },
		Progress:      func(string) {},
	}
	for _, source := range command.sources() {
		if source.metadata().fault == ownedByRoot { // root takes the copies
			source.metadata().endFault()
		}
	}
	w.writeFiles(n)
	movesLog := command.movesLog && n.metadata().fault != noFault
	if movesLog {
		c.From = append(c.From, w.moveFilesAside(n))
	}
	for _, source := range command.from {
		w.writeFiles(source)
		c.From = append(c.From, w.path(source, source.directories()[0]))
	}
	if command.piped != nil {
		c.From = append(c.From, recovery.Stdin)
		c.Stdin = w.archive(command.piped)
	}
	w.outside(func() { result, err = c.Run(w.ctx) })
	if movesLog && err != nil { // the model has kept the log, and writes it again for the next command
		n.metadata().written = false
	}
	return result, err
}

// moveFilesAside moves the files of a node's metadata log to a new directory, and returns that.
func (w *world) moveFilesAside(n *node) string {
	dir := w.path(n, n.directories()[0])
	aside, err := os.MkdirTemp(w.root, "aside")
	must(err)
	must(os.Rename(filepath.Join(dir, checkpoint.MetadataDir), filepath.Join(aside, checkpoint.MetadataDir)))
	must(os.Link(filepath.Join(dir, metaprops.FileName), filepath.Join(aside, metaprops.FileName)))
	return aside
}

// archive returns a tar stream of a node's metadata directory.
func (w *world) archive(n *node) io.Reader {
	w.writeFiles(n)
	var stream bytes.Buffer
	out := tar.NewWriter(&stream)
	must(out.AddFS(os.DirFS(w.path(n, n.directories()[0]))))
	must(out.Close())
	return &stream
}

// finishRecovery checks a yes, and gives the model the files that recover has written. It returns the result whose
// steps the operator follows, which may be that of a second run.
func (w *world) finishRecovery(n *node, command recoverCommand, result *recovery.Result) *recovery.Result {
	w.recoveredBy = n
	if !result.Written {
		return result
	}
	w.checkFailedNames(n, command)
	if w.otherControllersRun(n) {
		w.controllersOverruled(n, command)
		return nil
	}
	w.checkUncopiedBrokers(n, command, result.From)
	if w.readFormatted(n) != nil {
		w.count("recover: formats the node")
	}
	w.loadRecovery(n, result.Plan)
	if !oneIn(w.random, 4) {
		return result
	}
	again, err := w.runRecover(n, command)
	if err != nil || again.Written {
		w.fail("a second recover on %v does not leave the first alone: %s", n, textOf(err))
	}
	return again
}

// checkFailedNames checks that recover has taken no failure of the name server for a stopped voter.
func (w *world) checkFailedNames(self *node, command recoverCommand) {
	declared := slices.Concat(command.stopped, command.lost, command.lostDisks)
	for _, n := range w.controllers() {
		if w.lookupFails(self, n) && !slices.Contains(declared, n.id) {
			w.fail("recover on %v takes %v for stopped, but only the name server has failed", self, n)
		}
	}
}

// controllersOverruled judges a recovery beside controllers that run. It is excused if nothing shows them to this node.
func (w *world) controllersOverruled(n *node, command recoverCommand) {
	reaches := func(other *node) bool {
		return other != n && other.power == running && w.reaches(n, other)
	}
	hasNetwork := slices.ContainsFunc(w.nodes, reaches)
	for _, other := range w.runningNodes() {
		responds := other.controller && reaches(other) && !other.deaf
		calls := other.controller && w.callOf(other, n) != nil
		led := other.broker && other.leader != nil && !other.leader.ended
		if responds || calls || (led && !slices.Contains(command.sources(), other)) {
			w.fail("recover on %v overrules controllers that run, although %v shows them", n, other)
		}
	}
	if !hasNetwork && slices.ContainsFunc(w.controllers(), func(other *node) bool { return !w.routes(n, other) }) {
		w.fail("recover on %v has no network, and overrules controllers that run", n)
	}
	w.endWith(splitNetwork)
}

// checkUncopiedBrokers checks that the log of each broker that has only called is the beginning of the chosen one.
func (w *world) checkUncopiedBrokers(self *node, command recoverCommand, from *storedlog.Copy) {
	chosen := w.node(from.NodeID).log().upTo(raft.Offset(from.EndOffset))
	for _, n := range w.runningNodes() {
		if slices.Contains(command.sources(), n) || w.callOf(n, self) == nil || len(n.log().batches) == 0 {
			continue
		}
		if !chosen.has(n.log().last()) {
			w.fail("recover on %v says yes without a copy of %v, which has other records", self, n)
		}
		w.count("recover: a broker needs no copy")
	}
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
	n.wasWorking = false
	n.metadata().fault = noFault
	n.metadata().epoch = id.Epoch
	n.metadata().log = &metadataLog{
		start:    batch{end: id.EndOffset, epoch: id.Epoch, bytes: data, voters: header.Voters, image: loader.Image()},
		replaced: slices.Concat(source.replaced, source.batches),
	}
}
