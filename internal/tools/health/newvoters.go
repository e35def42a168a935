package health

import (
	"fmt"

	"kstorage/internal/base/shell"
)

// AdditionFixes returns a line for each controller that runs, but is missing from the voters until the operator adds
// it. wanted is the number of voters that the quorum must have.
func (v *View) AdditionFixes(wanted int) (fixes []string) {
	q := v.Watch.Last
	if !q.Dynamic() {
		return nil
	}
	for _, n := range v.sortedNodes() {
		file, _ := n.File.Get()
		if !v.Watch.IsUp(n.ID) || file.AutoJoin {
			continue
		}
		addCommand := shell.FileOfNode(n.ID).AddController().With("--replace")
		runIt := fmt.Sprintf("run this on its machine, with its server.properties%s: %s", addCommand.Remark(), addCommand)
		voter, votes := q.Voter(n.ID)
		switch {
		case votes && v.Watch.state(voter) == Down:
			fixes = append(fixes, fmt.Sprintf("node %d runs with another directory id than voter %d has; if its old disk "+
				"is lost, %s", n.ID, n.ID, runIt))
		case !votes && n.Controller.IsYes() && len(q.Voters) < wanted:
			fixes = append(fixes, fmt.Sprintf("controller %d is an observer; to make it a voter, %s", n.ID, runIt))
		}
	}
	return fixes
}
