package raft

// A leader resigns if a read of its disk hangs.
//
// Unlike Kafka, whose leader stops responding during a read and is replaced after the fetch timeout: this leader goes
// on. It would lead forever, and the replicas that need the file would never catch up.
//
// The resignation must not end with the same leader, which has the longest log. So the leader resigns only at a moment
// when a successor is sure of a majority:
//
//   - The leader counts the voters that wait for its response, also those that lag. The resignation fails their
//     Fetches, so these voters grant the successor's pre-vote. Any other voter may still reject it. So may a Kafka
//     voter, until its own turn to campaign has come.
//   - The leader counts itself if one of those voters has the whole log. Otherwise the leader would refuse its vote.

const (
	// readResignPauseMillis is the least time between two resignations of a node for a hanging read. If the voters share
	// their storage, the reads of the next leader may hang too, and the leadership must not go round without a pause.
	readResignPauseMillis Millis = 10 * 60_000
	// readReportMillis is how long a ReadHangs stays valid. The driver repeats it sooner.
	readReportMillis Millis = 1000
)

func (c *Core) handleReadHangs() {
	if l, ok := c.role.(*leader); ok && c.now >= c.readResignAt {
		l.readHangsUntil = c.now + readReportMillis
	}
}

// isVoterDuringHang reports whether the sender of a Fetch is a voter, and a read hangs.
func (l *leader) isVoterDuringHang(c *Core, sender ReplicaKey) bool {
	return c.now < l.readHangsUntil && voterOf(c.voters(), sender) != nil
}

// checkHangingRead may end the leadership. It runs before the leader responds to a Fetch of sender.
func (l *leader) checkHangingRead(c *Core, sender ReplicaKey) {
	if !l.isVoterDuringHang(c, sender) {
		return
	}
	votes := 0
	oneHasWholeLog := false
	for _, v := range c.otherVoters() {
		if l.awaitsResponse(v, sender) {
			votes++
			oneHasWholeLog = oneHasWholeLog || l.replica(v.Key).logEnd == c.log.end
		}
	}
	if oneHasWholeLog && c.isVoter() {
		votes++
	}
	if votes < majority(len(c.voters())) {
		return
	}
	c.readResignAt = c.now + readResignPauseMillis
	c.notice("resigning as leader of epoch %d: a read of its disk hangs, and another voter can lead", c.state.epoch)
	c.toResigned(l)
}

// gathersVoters reports whether the Fetch of sender waits although there is something to return, because the next
// Fetches of other voters will complete a majority. Under a full load, no two voters would ever wait together.
func (l *leader) gathersVoters(c *Core, sender ReplicaKey) bool {
	if !l.isVoterDuringHang(c, sender) {
		return false
	}
	expected := 0
	for _, v := range c.otherVoters() {
		if l.awaitsResponse(v, sender) || l.replica(v.Key).keepsUp(c) {
			expected++
		}
	}
	return expected >= majority(len(c.voters()))
}

// awaitsResponse reports whether a voter has sent the current Fetch, or has a pending one.
func (l *leader) awaitsResponse(v Voter, sender ReplicaKey) bool {
	return v.Key.matches(sender) || l.fetches.hasVoter(v.Key)
}
