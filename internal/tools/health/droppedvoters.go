package health

import "fmt"

// fixDroppedVoters is a line of the fix for an outage. Without a leader, a client cannot see whether the quorum is
// static.
const fixDroppedVoters = "if controller.quorum.voters was removed while the quorum was static, " +
	"put it back as it was, and restart those nodes"

// mayLackVoterList reports whether static voters of Kafka may have started without controller.quorum.voters. They then
// elect no leader, and some may exit, as with wrong addresses. A leader would show that the voters have their list.
func (c *Census) mayLackVoterList(cause Cause) bool {
	return cause != LeaderUnusable && c.mayHaveWrongAddresses(cause)
}

// droppedVoterList returns why no node can stop while the file of a controller lacks controller.quorum.voters, or "".
// If that voter has restarted already, the leader counts its fetches, although it cannot vote.
func (v *View) droppedVoterList(controller *int32) string {
	if controller == nil || !v.isStaticVoter(*controller) {
		return ""
	}
	return fmt.Sprintf("the quorum is still static, so voter %d cannot run without controller.quorum.voters, which "+
		"its file lacks: put that setting back as it was, and restart the node if it has started without it",
		*controller)
}
