package raft

import (
	"fmt"
	"slices"
	"strings"
)

// Bootstrapping a cluster. The leader of a log without a metadata.version writes the bootstrap records, and with them
// the level and, at a level that carries it, the cluster id. A voter that has another id, or cannot read that level,
// then stops permanently. So one voter that was formatted differently from the others could destroy their cluster. Two
// rules prevent that.
//
// 1. A candidate that would bootstrap, and has no cluster id, sends the empty string as its id. Every voter with an id
// refuses that before it checks anything else, and keeps its epoch; Kafka does too. So such a candidate wins only if a
// majority has no id, and then any id will do. Only the candidate can apply this rule: a voter doesn't know whether the
// candidate's log has a metadata.version, nor whether its own is committed.
//
// Once its log has a metadata.version, the candidate sends null, which every voter accepts. It bootstraps nothing, and
// must be able to win: 1. Nodes 1 and 2 have id X, node 3 has none. Node 1 bootstraps the cluster, and commits the
// records with node 3; node 2 lacks them. 2. Node 1 dies permanently. 3. Only node 3 can lead.
//
// The empty string never blocks a candidate with committed metadata: if a metadata.version is committed, a log without
// one isn't up to date, and cannot win anyway. But the newest log of the running voters may have only control records,
// and belong to a node without an id. Then there is no leader until another voter comes back, or until that node gets
// the id (`kstorage format --cluster-id`).
//
// 2. The leader checks the voters before it writes: see BootstrapRequest. Rule 1 covers neither levels nor a candidate
// with an id, which voters without one may elect at a level whose metadata lacks the id.

// bootstraps reports whether this node, as the leader, would write the bootstrap records. Snapshots are only made of
// metadata with a metadata.version.
func (c *Core) bootstraps() bool {
	return c.log.latestSnapshot().ID == zeroSnapshot && !c.log.bootstrapState.Bootstrapped()
}

// candidateID returns the cluster id for votes and pre-votes.
func (c *Core) candidateID() *string {
	id := c.clusterID()
	if id == nil && c.bootstraps() {
		id = new(string)
	}
	return id
}

const (
	// firstResponseMillis is how long a bootstrapping leader waits for a voter that may turn out not to know the level. A
	// running voter responds in a few milliseconds, and the leader does not wait for one that is down.
	firstResponseMillis Millis = 500

	// A leader that may not bootstrap the cluster doesn't campaign again for this time, which doubles from the first to
	// the last value.
	firstPauseMillis Millis = 2_000
	lastPauseMillis  Millis = 16_000
)

// bootstrap is a BootstrapRequest that waits for its response.
type bootstrap struct {
	in        Received
	request   *BootstrapRequest
	startedAt Millis   // when the request arrived
	awaited   []NodeID // the missing voters as last reported in AwaitingVoters; nil: none was emitted
}

// pause keeps a node that could not bootstrap the cluster from campaigning again, so that others can win and epochs
// don't race. It ends early on a vote request from a voter that was absent before, or that has another cluster id now.
type pause struct {
	until  Millis   // 0 if there was no pause, or if it ended early
	length Millis   // of the last pause, without its random part; never decreases
	known  []member // the voters that had responded or fetched when the pause began
}

// member is a voter with the cluster id that it sends, "" if it has none.
type member struct {
	id        NodeID
	clusterID string
}

// paused reports whether the node must not campaign.
func (c *Core) paused() bool { return c.pause.until > c.now && c.bootstraps() }

// endPause ends the pause if the sender of a vote request is not among the known voters.
func (c *Core) endPause(r *VoteRequest) {
	m := member{r.Replica.NodeID, orEmpty(r.ClusterID)}
	if c.paused() && voterByID(c.voters(), m.id) != nil && !slices.Contains(c.pause.known, m) {
		c.pause.until = 0
	}
}

func orEmpty(id *string) string {
	if id == nil {
		return ""
	}
	return *id
}

// handleBootstrap starts the check of the voters, which decideBootstrap carries out.
func (c *Core) handleBootstrap(in Received, r *BootstrapRequest) {
	l, ok := c.role.(*leader)
	if !ok || r.Epoch != c.state.epoch || l.bootstrap != nil {
		c.reply(in, &BootstrapResponse{NotLeaderOrFollower})
		return
	}
	l.bootstrap = &bootstrap{in: in, request: r, startedAt: c.now}
}

// levelSupportedBy reports whether a node can read a log that begins at the level of r.
func (r *BootstrapRequest) levelSupportedBy(v *ApiVersionsResponse) bool {
	if r.CarriesID {
		return r.Level <= v.MaxClusterIDLevel
	}
	return v.MinMetadataVersion <= r.Level && r.Level <= v.MaxMetadataVersion
}

// acceptsClusterID reports whether a node with the cluster id theirs, or "", can stay in a cluster that a node with the
// id own bootstraps.
func (r *BootstrapRequest) acceptsClusterID(own, theirs string) bool {
	return theirs == own || (theirs == "" && r.CarriesID)
}

// decideBootstrap responds to the BootstrapRequest as soon as it can be decided.
//
//   - It is granted if a majority can follow: they know the level, and have fetched with the same cluster id, or with
//     none where the level carries the id.
//   - A voter that has responded and doesn't know the level is a veto: the records would make its directory useless.
//   - It is refused if no majority is possible any more, or none was found in the time in which a leader must hear from
//     one anyway.
//   - An unformatted leader waits until all voters follow. It is refused if one of them was formatted.
//
// Before the request is refused, the voters that block it get time to fetch the whole log. Otherwise: 1. Nodes 1 and 2
// know the level, node 3 doesn't, and could bootstrap the cluster at its own. 2. Nodes 1 and 2 take turns as leaders,
// and have a record of each epoch that node 3 lacks. 3. Node 3 never gets a vote.
func (l *leader) decideBootstrap(c *Core) {
	f := l.bootstrap
	if f == nil {
		return
	}
	follow, blocked := 0, 0
	veto, open, behind := false, false, false
	var why []string
	var known []member
	var missing []NodeID
	if c.isVoter() {
		follow++
	}
	for _, v := range c.otherVoters() {
		id := v.Key.NodeID
		r := l.replica(v.Key)
		if r.versions == nil && c.ready(id) {
			c.sendToVoter(v, &ApiVersionsRequest{})
		}
		if r.versions != nil || r.lastFetch >= 0 {
			known = append(known, member{id, r.clusterID})
		}
		switch {
		case r.versions == nil:
			open = open || !r.unreachable
			missing = append(missing, id)
			continue
		case !f.request.levelSupportedBy(r.versions):
			veto = true
			why = append(why, fmt.Sprintf("node %d does not know this metadata.version", id))
		case r.lastFetch < 0:
			missing = append(missing, id)
			continue
		case c.cfg.Unformatted && r.directory != notFormatted:
			veto = true
			why = append(why, fmt.Sprintf("this node was not formatted, but node %d was, and its bootstrap metadata may "+
				"have the first SCRAM users", id))
		case f.request.acceptsClusterID(c.cfg.ClusterID, r.clusterID):
			follow++
			continue
		case r.clusterID == "":
			why = append(why, fmt.Sprintf("node %d has no cluster id", id))
		default:
			why = append(why, fmt.Sprintf("node %d has the cluster id %.22q", id, r.clusterID))
		}
		blocked++
		behind = behind || r.logEnd < c.log.end
	}
	n := len(c.voters())
	needed := majority(n)
	if c.cfg.Unformatted {
		needed = n
	}
	impossible := veto || n-blocked < needed
	late := f.startedAt+c.checkQuorumMillis() <= c.now
	switch {
	case !veto && follow >= needed && (!open || f.startedAt+firstResponseMillis <= c.now):
		l.endBootstrap(c, NoError)
	case late && !impossible && c.cfg.Unformatted:
		if !slices.Equal(f.awaited, missing) {
			f.awaited = missing
			c.emit(AwaitingVoters{missing})
		}
	case impossible && !behind, late:
		c.pause.length = min(max(firstPauseMillis, 2*c.pause.length), lastPauseMillis)
		c.pause.until = c.now + c.pause.length + Millis(c.cfg.Random.Int64N(int64(c.pause.length)))
		c.pause.known = known
		if len(why) == 0 {
			why = []string{"too few voters have responded"}
		}
		text := fmt.Sprintf("this node leads but cannot bootstrap the cluster at metadata.version %d: %s",
			f.request.Level, strings.Join(why, "; "))
		c.emitNotice(Notice{Text: text, From: None, Cause: FormattedUnalike})
		c.toResigned(l)
	}
}

// endBootstrap responds to the BootstrapRequest, if there is one.
func (l *leader) endBootstrap(c *Core, code Code) {
	if f := l.bootstrap; f != nil {
		l.bootstrap = nil
		if f.awaited != nil {
			c.emit(AwaitingVoters{})
		}
		c.reply(f.in, &BootstrapResponse{code})
	}
}

// deadline returns when to call decideBootstrap again.
func (f *bootstrap) deadline(c *Core) Millis {
	for _, at := range []Millis{f.startedAt + firstResponseMillis, f.startedAt + c.checkQuorumMillis()} {
		if at > c.now {
			return at
		}
	}
	return never // a Fetch comes first
}

// recordVersions stores the response of a voter for a bootstrap in progress. r is nil if the request failed.
func (l *leader) recordVersions(c *Core, id NodeID, r *ApiVersionsResponse) {
	if v := voterByID(c.voters(), id); v != nil && l.bootstrap != nil {
		replica := l.replica(v.Key)
		if r != nil && r.Code != NoError {
			r = nil
		}
		replica.versions, replica.unreachable = r, r == nil
	}
}
