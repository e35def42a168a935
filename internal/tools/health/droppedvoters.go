package health

// fixDroppedVoters is a line of the fix for an outage. Without a leader, a client cannot see whether the quorum is
// static.
const fixDroppedVoters = "if controller.quorum.voters was removed while the quorum was static, " +
	"put it back as it was, and restart those nodes"

// mayLackVoterList reports whether static voters of Kafka may have started without controller.quorum.voters. They then
// elect no leader, and some may exit, as with wrong addresses. A leader would show that the voters have their list.
func (c *Census) mayLackVoterList(cause Cause) bool {
	return cause != LeaderUnusable && c.mayHaveWrongAddresses(cause)
}
