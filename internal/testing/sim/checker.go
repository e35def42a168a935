package sim

import (
	"bytes"
	"reflect"
	"slices"
	"sort"

	"github.com/google/uuid"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// checker sees everything that happens in the cluster and compares it with Raft's guarantees. It knows what the log of
// each directory has, and how much of that is durable, whatever happens to the process.
type checker struct {
	w           *world
	directories map[uuid.UUID]*directory    // by directory id, including those of lost disks
	batches     map[batchKey]trace          // of all logs, to check log matching
	leaders     map[raft.Epoch]raft.NodeID  // the leader of each epoch, according to any node
	votes       map[voteKey]raft.ReplicaKey // the one vote of each directory in each epoch
	candidates  map[voteKey]*directory      // the directory of the candidate that got that vote
	committed   []batch                     // everything that a leader has ever committed, without gaps
	voters      []raft.Voter                // the latest committed set; nil: none in the log
	withoutID   map[*raft.VoteRequest]bool  // from candidates without a cluster id that would bootstrap the cluster
}

type batchKey struct {
	epoch raft.Epoch
	base  raft.Offset
}

type voteKey struct {
	directory *directory
	epoch     raft.Epoch
}

func newChecker(w *world) *checker {
	return &checker{
		w:           w,
		directories: map[uuid.UUID]*directory{},
		batches:     map[batchKey]trace{},
		leaders:     map[raft.Epoch]raft.NodeID{},
		votes:       map[voteKey]raft.ReplicaKey{},
		candidates:  map[voteKey]*directory{},
		withoutID:   map[*raft.VoteRequest]bool{},
	}
}

func (c *checker) committedEnd() raft.Offset {
	if n := len(c.committed); n > 0 {
		return c.committed[n-1].end()
	}
	return 0
}

// appended checks batches that a node appends. leads is set if the node made them as the leader.
func (c *checker) appended(p *process, batches []raft.Batch, leads bool) {
	d := p.directory
	for _, in := range batches {
		if in.BaseOffset != d.end() || in.LastOffset < in.BaseOffset {
			c.w.fail("%s appends the offsets %d to %d to a log that ends at %d", p, in.BaseOffset, in.LastOffset, d.end())
		}
		if n := len(d.batches); n > 0 && in.Epoch < d.batches[n-1].epoch {
			c.w.fail("%s appends epoch %d after epoch %d", p, in.Epoch, d.batches[n-1].epoch)
		}
		b := makeBatch(d.endChain(), in)
		key := batchKey{b.epoch, b.base}
		if known, ok := c.batches[key]; ok && known != b.chain {
			c.w.fail("log matching: %s appends another batch at offset %d, epoch %d, or has another one before it",
				p, b.base, b.epoch)
		}
		c.batches[key] = b.chain
		if leads {
			c.ledAppend(p, in, b)
		}
		d.batches = append(d.batches, b)
	}
}

// ledAppend checks a batch made by a leader.
func (c *checker) ledAppend(p *process, in raft.Batch, b batch) {
	d := p.directory
	p.lowerReadyFrom(b.end())
	if b.data && c.w.brokers != nil {
		c.w.history.appended(p, b)
	}
	for _, r := range in.Control {
		if _, ok := r.(raft.LeaderChange); ok {
			c.w.counts.leaders++
			c.leads(p, in.Epoch, p.machine.id)
			// A node that wins late doesn't know what the leaders of later epochs have committed.
			before := sort.Search(len(c.committed), func(i int) bool { return c.committed[i].by >= in.Epoch })
			if !d.has(c.committed[:before]) {
				c.w.fail("leader completeness: %s starts epoch %d without some of the %d batches that were committed before",
					p, in.Epoch, before)
			}
		}
	}
	for _, v := range b.voters {
		if host := v.Endpoints[0].Host; host != c.directoryOf(v.Key).machine.endpoint.Host {
			c.w.fail("%s gives voter %d the address of %s", p, v.Key.NodeID, host)
		}
	}
	before, at := d.voterSet()
	if b.voters == nil || before == nil || at <= d.start && d.start > 0 {
		return
	}
	n := changed(before, b.voters)
	if n > 1 {
		c.w.fail("%s changes %d voters at once, from %v to %v", p, n, keys(before), keys(b.voters))
	}
	if n == 0 {
		return
	}
	chain, _ := d.chainAt(at)
	if want, ok := chainAt(c.committed, at); !ok || want != chain {
		c.w.fail("%s changes the voters while the set below offset %d is not committed", p, at)
	}
	if !slices.ContainsFunc(c.committed, func(b batch) bool { return b.epoch == in.Epoch }) {
		c.w.fail("%s changes the voters before it has committed anything in epoch %d", p, in.Epoch)
	}
}

// changed returns how many voters differ between two sets. An entry without a directory id matches any directory.
func changed(from, to []raft.Voter) int {
	missing := func(from, in []raft.Voter) (n int) {
		for _, v := range from {
			if !slices.ContainsFunc(in, func(o raft.Voter) bool {
				return o.Key.NodeID == v.Key.NodeID &&
					(o.Key.DirectoryID == v.Key.DirectoryID || o.Key.DirectoryID == uuid.Nil || v.Key.DirectoryID == uuid.Nil)
			}) {
				n++
			}
		}
		return n
	}
	return missing(from, to) + missing(to, from)
}

func keys(voters []raft.Voter) []raft.ReplicaKey {
	var keys []raft.ReplicaKey
	for _, v := range voters {
		keys = append(keys, v.Key)
	}
	return keys
}

// epochStarts checks the entries of leader-epoch-checkpoint: epochs and starts ascend, and none is after the log's end.
func (c *checker) epochStarts(p *process, entries []raft.EpochStart) {
	last := raft.EpochStart{Epoch: -1, Start: -1}
	for _, e := range entries {
		if e.Epoch <= last.Epoch || e.Start <= last.Start || e.Start > p.directory.end() {
			c.w.fail("%s has the epoch starts %v in a log that ends at %d", p, entries, p.directory.end())
		}
		last = e
	}
}

// truncated checks a truncation.
func (c *checker) truncated(p *process, end, highWatermark raft.Offset) {
	d := p.directory
	if end < highWatermark {
		c.w.fail("%s truncates to offset %d, below its high watermark %d", p, end, highWatermark)
	}
	if end < d.start || end > d.end() {
		c.w.fail("%s truncates to offset %d, but its log is from %d to %d", p, end, d.start, d.end())
	}
	for _, b := range d.batches {
		if b.end() <= end {
			continue
		}
		if b.base < end {
			c.w.fail("%s truncates to offset %d, which is inside a batch", p, end)
		}
		// A late follower of an old leader may still remove what a later leader has committed with other voters.
		if k := batchAt(c.committed, b.end()); k != nil && k.chain == b.chain && k.by <= p.consensus.Core.Status().Epoch {
			c.w.fail("%s truncates to offset %d, though offset %d of epoch %d is committed", p, end, b.last, b.epoch)
		}
	}
}

// snapshot checks that a snapshot that a node has made or installed contains what is committed.
func (c *checker) snapshot(p *process, id raft.SnapshotID) {
	if id.EndOffset > c.committedEnd() {
		c.w.fail("%s has a snapshot up to offset %d, but only what is below %d is committed",
			p, id.EndOffset, c.committedEnd())
	}
	b := batchAt(c.committed, id.EndOffset)
	if b == nil || b.epoch != id.Epoch {
		c.w.fail("%s has a snapshot up to offset %d of epoch %d, but no committed batch of that epoch ends there",
			p, id.EndOffset, id.Epoch)
	}
	data, err := p.machine.disk.ReadFile(p.log.SnapshotPath(id))
	if err != nil { // a fetched one has replaced it, or the disk has crashed
		return
	}
	loader := metadata.NewLoader(metadata.SnapshotPolicy{}, 0)
	must(loader.LoadSnapshot(bytes.NewReader(data), "", id, 0))
	c.w.history.compare(p, loader.Image())
}

// retained checks that a node has deleted no record that was committed recently.
func (c *checker) retained(p *process, logStart raft.Offset) {
	if age := c.w.now - batchAt(c.committed, logStart).at + p.jumped; age+millisecond < c.w.minRetention {
		c.w.fail("%s cuts its log at offset %d, which was committed only %d ms ago", p, logStart, age/millisecond)
	}
}

// highWatermark checks a new high watermark. leads is set if the node counted it itself, as the leader of epoch with
// the given voters.
func (c *checker) highWatermark(p *process, end raft.Offset, leads bool, epoch raft.Epoch, voters []raft.Voter) {
	d := p.directory
	if end < p.highWatermark {
		c.w.fail("the high watermark of %s goes back from %d to %d", p, p.highWatermark, end)
	}
	p.highWatermark = end
	chain, ok := d.chainAt(end)
	if !ok {
		c.w.fail("%s has the high watermark %d, but no batch of its log ends there", p, end)
	}
	if end <= c.committedEnd() {
		if want, _ := chainAt(c.committed, end); want != chain {
			c.w.fail("%s has another log below its high watermark %d than is committed", p, end)
		}
		return
	}
	if !leads {
		c.w.fail("%s has the high watermark %d, but no leader had more than %d", p, end, c.committedEnd())
	}
	// This is newly committed: a majority has it on disk, and its last batch is of the leader's own epoch (Raft 5.4.2).
	last := batchAt(d.batches, end)
	if last == nil || last.epoch != epoch {
		c.w.fail("%s commits offset %d, which is not of its own epoch %d, by count", p, end-1, epoch)
	}
	have := 0
	for _, v := range voters {
		d := c.directoryOf(v.Key)
		for d != nil && !d.holds(end, chain) {
			d = d.before // the last Fetch may have left before the disk was lost
		}
		if d != nil {
			have++
		}
	}
	if have <= len(voters)/2 {
		c.w.fail("%s commits up to offset %d, but only %d of %d voters have it on disk", p, end, have, len(voters))
	}
	first := sort.Search(len(d.batches), func(i int) bool { return d.batches[i].end() > c.committedEnd() })
	for _, b := range d.batches[first:] {
		if b.end() > end {
			break
		}
		if b.base != c.committedEnd() {
			c.w.fail("%s commits a batch at offset %d after %d", p, b.base, c.committedEnd())
		}
		b.by, b.at = epoch, c.w.now
		c.committed = append(c.committed, b)
		c.w.history.commit(b)
		if b.voters != nil {
			if n := changed(c.voters, b.voters); c.voters != nil && n > 1 {
				c.w.fail("%d voters change at once, from %v to %v", n, keys(c.voters), keys(b.voters))
			}
			if c.voters == nil && c.w.static {
				c.w.counts.upgrades++
			} else if changed(c.voters, b.voters) > 0 {
				c.w.counts.voterChanges++
			}
			c.voters = b.voters
		}
	}
}

// directoryOf returns the directory of a voter. A voter without a directory id has the node's current one.
func (c *checker) directoryOf(key raft.ReplicaKey) *directory {
	if key.DirectoryID != uuid.Nil {
		return c.directories[key.DirectoryID]
	}
	return c.w.machines[key.NodeID-1].directory
}

// leads checks that a node that names the leader of an epoch agrees with everything said before.
func (c *checker) leads(p *process, epoch raft.Epoch, leader raft.NodeID) {
	if leader == raft.None {
		return
	}
	if known, ok := c.leaders[epoch]; ok && known != leader {
		c.w.fail("%s says that %d leads epoch %d, but it was %d", p, leader, epoch, known)
	}
	c.leaders[epoch] = leader
}

// voted checks that a directory has one vote in each epoch.
func (c *checker) voted(p *process, epoch raft.Epoch, candidate raft.ReplicaKey) {
	key := voteKey{p.directory, epoch}
	if known, ok := c.votes[key]; ok && known != candidate {
		c.w.fail("%s votes in epoch %d for both %v and %v", p, epoch, known, candidate)
	}
	c.votes[key] = candidate
}

// sends checks what a request claims.
func (c *checker) sends(p *process, request raft.Request) {
	switch r := request.(type) {
	case *raft.VoteRequest:
		c.withoutID[r] = p.machine.clusterID == "" && p.directory.bootstraps()
		if !r.PreVote {
			c.voted(p, r.ReplicaEpoch, r.Replica)
		}
	case *raft.BeginQuorumEpochRequest:
		c.leads(p, r.Epoch, r.LeaderID)
	case *raft.EndQuorumEpochRequest:
		c.leads(p, r.Epoch, r.LeaderID)
	}
}

// replies checks what a response claims.
func (c *checker) replies(p *process, call *call, response raft.Response) {
	if r, ok := response.(*raft.VoteResponse); ok && r.VoteGranted {
		q := call.request.(*raft.VoteRequest)
		if c.withoutID[q] && p.machine.clusterID != "" {
			c.w.fail("%s has a cluster id, and votes for node %d, which would bootstrap a cluster without it",
				p, q.Replica.NodeID)
		}
		if !q.PreVote {
			c.voted(p, q.ReplicaEpoch, q.Replica)
		}
		if !q.PreVote && call.from != nil {
			candidate := call.from.directory
			c.candidates[voteKey{p.directory, q.ReplicaEpoch}] = candidate
			for d := p.directory.before; d != nil; d = d.before {
				// A candidate that has lost its disk can do nothing with a vote.
				known := c.candidates[voteKey{d, q.ReplicaEpoch}]
				if known != nil && known != candidate && !known.dead && !candidate.dead {
					c.w.fail("%s votes in epoch %d for %v, but it voted for %v on its lost disk",
						p, q.ReplicaEpoch, q.Replica, known)
				}
			}
		}
	}
	// The response to a forged request may repeat what that claims.
	view := reflect.ValueOf(response).Elem().FieldByName("LeaderView")
	if call.from != nil && view.IsValid() {
		view := view.Interface().(raft.LeaderView)
		c.leads(p, view.Epoch, view.LeaderID)
	}
}

// stepped checks what must hold after each step.
func (c *checker) stepped(p *process, s raft.Status) {
	d := p.directory
	if s.Epoch < d.epoch {
		c.w.fail("the epoch of %s goes back from %d to %d", p, d.epoch, s.Epoch)
	}
	d.epoch = s.Epoch
	if s.LeaderID != raft.None {
		c.leads(p, s.Epoch, s.LeaderID)
	}
	if s.LogEnd != d.end() || s.HighWatermark != raft.Unknown && s.HighWatermark != p.highWatermark {
		c.w.fail("%s has the log end %d and the high watermark %d, but by its effects they are %d and %d",
			p, s.LogEnd, s.HighWatermark, d.end(), p.highWatermark)
	}
	if s.Fatal != "" {
		c.w.fail("%s stops: %s", p, s.Fatal)
	}
}
