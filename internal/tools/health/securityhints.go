package health

// These lines of a fix name the security settings with which running voters elect no leader. A client cannot see the
// settings, and a correct quorum that lacks voters gives the same responses. So the lines follow the other advice.
const (
	FixSCRAM = "if Kafka's controllers use SCRAM among themselves, they cannot elect a leader: " +
		"see docs/troubleshooting.md"
	FixSecuredQuorum = FixSCRAM + "\n" +
		"if there is an authorizer, the controllers must authenticate as users in super.users: see the same page"
)

// mayRefuseEachOther reports whether enough controllers may be running for an election.
func (c *Census) mayRefuseEachOther(cause Cause) bool {
	majorityRuns := isMajority(len(c.with(Running)), len(c.Contacts))
	return cause == NoElection || (cause == ControllersDown && majorityRuns)
}
