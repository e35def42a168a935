package raft

// readResignPauseMillis is the least time between two resignations of a node for a hanging read. If the voters share
// their storage, the reads of the next leader may hang too, and the leadership must not go round without a pause.
const readResignPauseMillis Millis = 10 * 60_000

// handleReadHangs makes a leader resign if the other voters can replace it at once.
//
// Unlike Kafka, whose leader stops responding during a read and is replaced after the fetch timeout: this leader goes
// on. It would lead forever, and the replicas that need the file would never catch up.
func (c *Core) handleReadHangs() {
	l, ok := c.role.(*leader)
	if !ok || c.now < c.readResignAt {
		return
	}
	caughtUp := 0
	for _, v := range c.otherVoters() {
		if l.replica(v.Key).keepsUp(c) {
			caughtUp++
		}
	}
	if caughtUp < majority(len(c.voters())) {
		return
	}
	c.readResignAt = c.now + readResignPauseMillis
	c.notice("resigning as leader of epoch %d: a read of its disk hangs, and the other voters are a majority",
		c.state.epoch)
	c.toResigned(l)
}
