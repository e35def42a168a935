package guards

import (
	"slices"

	"kstorage/features"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// checkQuorumMillis is how long a leader stays without the fetches of a majority.
const checkQuorumMillis = 3000

// leadership is one epoch of one leader.
type leadership struct {
	node       *node
	epoch      raft.Epoch
	since      raft.Millis
	firstEnd   raft.Offset // of the leader's first batch
	controller *controller.Controller

	progress  map[raft.ReplicaKey]raft.ReplicaState // of each replica that has fetched
	committed *metadataLog                          // nil until the first batch is committed
	ended     bool
}

func (w *world) leaderships() (all []*leadership) {
	for _, n := range w.nodes {
		if n.leads() {
			all = append(all, n.leader)
		}
	}
	return all
}

// votersOf returns the voter set in which a node believes.
func (w *world) votersOf(n *node) []raft.Voter {
	if w.static && n.power == running {
		return n.staticVoters
	}
	if w.static {
		return staticVoters(n.list)
	}
	if n.log() == nil {
		return nil
	}
	return n.log().last().voters
}

func staticVoters(ids []int32) (voters []raft.Voter) {
	for _, id := range ids {
		endpoint := raft.Endpoint{Listener: "CONTROLLER", Host: hostOf(id), Port: controllerPort}
		voters = append(voters, raft.Voter{
			Key: raft.ReplicaKey{NodeID: raft.NodeID(id)}, Endpoints: []raft.Endpoint{endpoint},
		})
	}
	return voters
}

func (n *node) isAmong(voters []raft.Voter) bool {
	return n.controller && slices.ContainsFunc(voters, func(v raft.Voter) bool { return n.is(v.Key) })
}

// progressOf returns what the leader knows of a voter.
func (l *leadership) progressOf(v raft.Voter, now raft.Millis) raft.ReplicaState {
	if l.node.is(v.Key) {
		return raft.ReplicaState{Key: v.Key, LogEnd: l.node.log().end(), LastFetch: now, LastCaughtUp: now}
	}
	if state, ok := l.progress[v.Key]; ok {
		return state
	}
	return raft.ReplicaState{Key: v.Key, LogEnd: raft.Unknown, LastFetch: -1, LastCaughtUp: -1}
}

func (w *world) endLeaderships() {
	for _, l := range w.leaderships() {
		voters := w.votersOf(l.node)
		following := 0
		for _, v := range voters {
			if w.now()-max(l.since, l.progressOf(v, w.now()).LastFetch) < checkQuorumMillis {
				following++
			}
		}
		if following <= len(voters)/2 {
			w.resign(l)
		}
	}
}

func (w *world) resign(l *leadership) {
	w.logf("%v resigns", l.node)
	l.ended = true
	for _, n := range w.nodes {
		if n.leader == l && (n == l.node || !n.stale) { // a stale node keeps naming its last leader
			n.leader = nil
		}
	}
}

// holdElections lets the voters without a leader campaign, in a random order.
func (w *world) holdElections() {
	candidates := w.nodesWhere(func(n *node) bool {
		return n.power == running && n.leader == nil && !n.stale && !n.stuck && n.isAmong(w.votersOf(n))
	})
	w.random.Shuffle(len(candidates), func(i, j int) { candidates[i], candidates[j] = candidates[j], candidates[i] })
	for _, candidate := range candidates {
		if candidate.leader != nil {
			continue
		}
		voters := w.votersOf(candidate)
		var granting []*node
		for _, v := range voters {
			if n := w.nodeAt(v.Endpoints[0].Host); n != nil && n.is(v.Key) && w.grants(n, candidate) {
				granting = append(granting, n)
			}
		}
		if len(granting) > len(voters)/2 {
			w.lead(candidate, granting)
		}
	}
}

// grants reports whether a voter votes for a candidate, and can fetch from it afterwards.
func (w *world) grants(voter, candidate *node) bool {
	if voter == candidate {
		return true
	}
	return w.connects(candidate, voter) && w.connects(voter, candidate) && voter.leader == nil && !voter.stale &&
		voter.clusterID() == candidate.clusterID() && !candidate.log().isBehind(voter.log())
}

func (w *world) lead(n *node, granting []*node) {
	l := &leadership{node: n, since: w.now(), progress: map[raft.ReplicaKey]raft.ReplicaState{}}
	for _, voter := range granting {
		l.epoch = max(l.epoch, voter.metadata().epoch+1)
	}
	w.logf("%v leads in epoch %d", n, l.epoch)
	w.checkNewLeader(n)
	for _, voter := range granting {
		voter.leader = l
		voter.metadata().epoch = l.epoch
	}
	first := []record.Record{w.leaderChange(n).Record()}
	voters := n.log().last().voters
	if !w.static && n.log().end() == 0 {
		first = append(first, raft.KRaftVersion{Version: 1}.Record(), raft.Voters{Voters: voters}.Record())
	}
	w.appendControl(l, voters, first...)
	l.firstEnd = n.log().end()
	w.activate(l)
}

func (w *world) leaderChange(n *node) raft.LeaderChange {
	change := raft.LeaderChange{LeaderID: raft.NodeID(n.id)}
	for _, v := range w.votersOf(n) {
		change.Voters = append(change.Voters, v.Key.NodeID)
	}
	return change
}

// checkNewLeader checks that there is one leader, and that it has all acknowledged metadata that is left anywhere.
func (w *world) checkNewLeader(n *node) {
	for _, other := range w.leaderships() {
		if other.committed != nil && !other.node.stuck && w.hasMajority(other) {
			w.fail("%v leads beside %v", n, other.node)
		}
	}
	if w.committed == nil {
		return
	}
	previous := &w.committed.start
	for _, b := range w.committed.batches {
		before := previous.image
		previous = b
		if b.control || n.log().has(b) {
			continue
		}
		w.markOutdated(before, b.image)
		holders := w.nodesWhere(func(other *node) bool {
			return slices.ContainsFunc(other.survivingVolumes(), func(v *volume) bool { return v.hasBatch(b) })
		})
		if holders != nil {
			w.metadataLost(n, holders, b)
		}
	}
}

// markOutdated notes the partitions whose ISR or leader a lost batch has changed.
func (w *world) markOutdated(before, after *metadata.Image) {
	for p := range w.partitionsOf(after) {
		if old, ok := before.Partition(p.topic.ID, p.ID); !ok || old.ISR != p.ISR || old.Leader != p.Leader {
			w.outdated[p.name] = true
		}
	}
}

func (v *volume) hasBatch(b *batch) bool { return v.log != nil && !v.corrupt && v.log.has(b) }

// hasMajority reports whether a majority of the voters follows a leader right now.
func (w *world) hasMajority(l *leadership) bool {
	voters := w.votersOf(l.node)
	following := w.nodesWhere(func(n *node) bool { return n.leader == l && !n.stale && n.isAmong(voters) })
	return len(following) > len(voters)/2
}

func (w *world) activate(l *leadership) {
	cfg := controller.Config{
		NodeID: l.node.id, ClusterID: l.node.clusterID(), SessionTimeoutMillis: raft.Millis(sessionTime.Milliseconds()),
		Settings: w.config(l.node), Supported: features.Claims(false), Random: w.randomBytes(), RandomIndex: w.random.IntN,
	}
	l.controller = controller.New(cfg, l.node.log().last().image.Clone(), w.now(), false)
	appends, err := l.controller.Activate(w.bootstrapRecords())
	must(err)
	for _, records := range appends {
		w.appendDraft(l, l.controller.Draft(l.node.log().end(), records))
	}
}

func (s shape) metadataVersion() features.MetadataVersion {
	release := "4.4"
	if s.kafka39 {
		release = "3.9"
	}
	version, err := features.ParseVersion(release, false)
	must(err)
	return version
}

func (s shape) bootstrapRecords() []record.Record {
	records := []record.Record{
		&record.FeatureLevel{Name: features.MetadataVersionName, FeatureLevel: int16(s.metadataVersion())},
	}
	if s.elr {
		records = append(records, &record.FeatureLevel{Name: metadata.EligibleReplicasFeature, FeatureLevel: 1})
	}
	return records
}

func (w *world) appendControl(l *leadership, voters []raft.Voter, records ...record.Record) {
	var entries []record.Entry
	for _, r := range records {
		entry, err := record.ControlEntry(r)
		must(err)
		entries = append(entries, entry)
	}
	w.appendBatch(l, &batch{control: true, voters: voters, image: l.node.log().last().image}, entries)
}

func (w *world) appendDraft(l *leadership, d *controller.Draft) {
	if d != nil {
		l.controller.Appended(d)
	}
	var entries []record.Entry
	for i := range d.Len() {
		entries = append(entries, record.Entry{Value: d.Value(i)})
	}
	if entries != nil {
		w.appendBatch(l, &batch{voters: l.node.log().last().voters, image: l.controller.Image().Clone()}, entries)
		w.clearELRsEarly(l)
	}
}

func (w *world) appendBatch(l *leadership, b *batch, entries []record.Entry) {
	log := l.node.log()
	header := record.BatchHeader{
		BaseOffset: int64(log.end()), LeaderEpoch: int32(l.epoch), Timestamp: w.wallMillis(w.now()), Control: b.control,
	}
	b.epoch = l.epoch
	b.end = log.end() + raft.Offset(len(entries))
	b.bytes = record.AppendBatch(nil, header, entries...)
	if w.newer.hasPartitionField && !b.control {
		w.addPartitionField(b, entries)
	}
	l.node.metadata().log = log.with(b)
}

// fetch lets each node find its leader and copy the log. The leaders then commit, and the nodes apply that.
func (w *world) fetch() {
	followers := w.nodesWhere(func(n *node) bool { return n.power == running && !n.leads() && !n.stale })
	for _, n := range followers {
		n.leader = w.findLeader(n)
		if n.leader != nil {
			w.fetchFrom(n.leader, n)
		}
	}
	for _, l := range w.leaderships() {
		w.commit(l)
	}
	for _, n := range w.runningNodes() {
		if n.isCurrent() {
			n.applied = n.leader.committed.last()
			n.hasHadLeader = true
		}
	}
}

// isCurrent reports whether a node learns what its leader commits.
func (n *node) isCurrent() bool {
	if n.leader == nil || n.leader.committed == nil {
		return false
	}
	return n.leads() || (!n.stale && !n.stuck)
}

// contactsOf returns the controllers that a node without a leader calls.
func (w *world) contactsOf(n *node) []*node {
	return w.nodesWhere(func(other *node) bool {
		listed := slices.Contains(n.list, other.id) && other.host == hostOf(other.id)
		votes := slices.ContainsFunc(w.votersOf(n), func(v raft.Voter) bool { return v.Endpoints[0].Host == other.host })
		return other != n && (listed || votes)
	})
}

func (w *world) findLeader(n *node) *leadership {
	accepts := func(l *leadership) bool {
		return l != nil && !l.ended && l.epoch >= n.metadata().epoch && l.node.clusterID() == n.clusterID() &&
			w.connects(n, l.node)
	}
	if accepts(n.leader) {
		return n.leader
	}
	for _, contact := range w.contactsOf(n) {
		if !n.held && w.connects(n, contact) && accepts(contact.leader) {
			return contact.leader
		}
	}
	for _, l := range w.leaderships() { // BeginQuorumEpoch
		if accepts(l) && w.connects(l.node, n) && n.isAmong(w.votersOf(l.node)) {
			return l
		}
	}
	return nil
}

func (w *world) fetchFrom(l *leadership, n *node) {
	key := n.key()
	if w.static && slices.Contains(l.node.list, n.id) {
		key = raft.ReplicaKey{NodeID: key.NodeID}
	}
	n.metadata().epoch = l.epoch
	state := raft.ReplicaState{Key: key, LastFetch: w.now(), LastCaughtUp: -1}
	if !n.stuck {
		n.metadata().log = l.node.log()
	}
	state.LogEnd = min(n.log().end(), l.node.log().end())
	if n.log() == l.node.log() {
		state.LastCaughtUp = w.now()
	}
	l.progress[key] = state
}

func (w *world) commit(l *leadership) {
	var ends []raft.Offset
	for _, v := range w.votersOf(l.node) {
		ends = append(ends, l.progressOf(v, w.now()).LogEnd)
	}
	slices.Sort(ends)
	end := ends[(len(ends)-1)/2]
	if end < l.firstEnd || (l.committed != nil && end <= l.committed.end()) {
		return
	}
	l.committed = l.node.log().upTo(end)
	w.committed = l.committed
}

func (l *leadership) hasCommittedAll() bool {
	return l.committed != nil && l.committed.end() == l.node.log().end()
}

// autoJoin takes one step towards a vote for a controller of a dynamic quorum.
func (w *world) autoJoin(l *leadership, n *node) {
	voters := w.votersOf(l.node)
	if w.static || n.extra || n.isAmong(voters) || !l.hasCommittedAll() || !n.isCurrent() || !w.connects(l.node, n) {
		return
	}
	changed := slices.DeleteFunc(slices.Clone(voters), func(v raft.Voter) bool { return int32(v.Key.NodeID) == n.id })
	if len(changed) == len(voters) {
		changed = append(changed, n.voter())
	}
	w.appendControl(l, changed, raft.Voters{Voters: changed}.Record())
}
