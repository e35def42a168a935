package health

import (
	"fmt"
	"slices"

	"kstorage/internal/base/shell"
)

// mayLackFirstLeader reports whether an outage may be that of a cluster that has never had a leader.
func (c *Census) mayLackFirstLeader(cause Cause) bool {
	running := c.with(Running)
	knowsLeader := func(contact Contact) bool { return !contact.NamedLeader.IsUnknown() }
	if len(running) == 0 || !c.Registered.IsUnknown() || slices.ContainsFunc(running, knowsLeader) {
		return false
	}
	// A kstorage controller stops if the others have another cluster id, and the one that remains is in epoch 0. Only
	// Kafka 3.9, which asks for no pre-votes, raises its epoch without a majority.
	hasEpoch := func(contact Contact) bool { return numberOf(contact.Epoch) > 0 }
	return cause == NoElection || (cause == ControllersDown && !slices.ContainsFunc(running, hasEpoch))
}

// formatMistakes returns the lines of a fix that name the mistakes after which a new cluster elects no leader.
func formatMistakes() string {
	return fmt.Sprintf("if the cluster is new, the cause may be one of three mistakes in formatting it:\n"+
		"- the controllers have different cluster ids; on each one, run: %v\n"+
		"- their --initial-controllers differ, such as in a directory id; on each one, save the output of %v, "+
		"and then run: %v\n"+
		"- all were formatted with --no-initial-controllers; this command then finds no initial voters on any of them: %v",
		shell.FileOfAnyNode().Kstorage("info"),
		shell.Kstorage("check", "--json", "DIR"), shell.Kstorage("check", "FILE1", "FILE2", "FILE3"),
		shell.Kstorage("check", "DIR"))
}
