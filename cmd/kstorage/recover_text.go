package main

import (
	"fmt"
	"slices"
	"strings"

	"kstorage/internal/base/problem"
	"kstorage/internal/tools/recovery"
)

// recoverText is the result of recover. piped is set if a copy has come from stdin.
func recoverText(r *recovery.Result, self int32, piped bool) string {
	if r.Recovered {
		text := fmt.Sprintf("Nothing to recover: node %d is the only voter already.", self)
		if len(r.Steps) > 1 { // the start may not be the first one
			return text + " Start it as these steps say.\n\n" + stepsText(r.Steps)
		}
		return text + " Start it.\n"
	}
	text := planText(r, self) + "\n"
	if r.Written {
		return text + "Recovered. To undo it before the start: " + r.UndoCommand() + "\n\n" + stepsText(r.Steps)
	}
	if len(r.Survey.Voters) > 1 {
		text += "If the other voters are only stopped, the cluster needs no recovery: see docs/troubleshooting.md.\n"
	}
	if piped {
		return text + "Nothing was written. To recover the cluster, pipe the same copy into:\n  " + r.Confirm + "\n"
	}
	return text + "Nothing was written. To recover the cluster:\n  " + r.Confirm + "\n"
}

func planText(r *recovery.Result, self int32) string {
	var b strings.Builder
	b.WriteString(surveyText(r.Survey, r.Heard, r.Survey.Seen))
	fmt.Fprintf(&b, "\nNode %d will continue with the metadata of node %d, the newest here. "+
		"Topics: %d, partitions: %d.\n", self, r.From.NodeID, r.Topics, r.Partitions)
	fmt.Fprintf(&b, "Records committed after offset %d may be lost.\n", r.From.EndOffset-1)
	for _, c := range r.Survey.Copies {
		if c.Corrupt {
			fmt.Fprintf(&b, "The copy in %s is corrupt, and is used only up to offset %d.\n", c.Path, c.EndOffset-1)
		}
	}
	b.WriteString(lostRecordsText(r))
	if r.From.Unfinished {
		b.WriteString("The last transaction in the newest copy is incomplete and is discarded.\n")
	}
	if len(r.Unchecked) > 0 {
		fmt.Fprintf(&b, problem.ForCount(r.Unchecked,
			"Voter %s was not checked. If it still runs, there will be two clusters.\n",
			"Voters %s were not checked. If they still run, there will be two clusters.\n"), problem.IDs(r.Unchecked))
	}
	b.WriteString("This command cannot see controllers behind a network split. " +
		"Make sure that a majority is not running there.\n")
	if len(r.Lost) > 0 {
		fmt.Fprintf(&b, "If %s %s is still running, restart it before it reaches this controller. "+
			"It may have newer metadata,\nand would delete topics that are not in these copies.\n",
			problem.ForCount(r.Lost, "broker", "one of the brokers"), problem.IDs(r.Lost))
	}
	b.WriteString(offlineText(r, self))
	var others []int32
	for _, v := range r.Survey.Voters {
		if v.NodeID != self {
			others = append(others, v.NodeID)
		}
	}
	if len(others) > 0 {
		fmt.Fprintf(&b, "If an old disk of %s is found, do not start it before node %d runs.\n",
			problem.Named("controller", others), self)
		b.WriteString("If several controllers are left, recover only one of them.\n")
	}
	if len(r.Formatted) > 0 {
		fmt.Fprintf(&b, "Directories to format: %s\n", strings.Join(r.Formatted, ", "))
	}
	fmt.Fprintf(&b, "New file: %s\n", r.File)
	return b.String()
}

// lostRecordsText names the records that the plan leaves out, because its copy has followed an earlier recovery.
func lostRecordsText(r *recovery.Result) string {
	if len(r.LostRecords) == 0 {
		return ""
	}
	text := fmt.Sprintf("The metadata of node %d is from after an earlier recovery, "+
		"so this plan leaves out records of older copies:\n", r.From.NodeID)
	for _, p := range r.LostRecords {
		text += "  " + p.Error() + "\n"
	}
	return text + "These records may have topics, so " + r.LostRecords[0].Fix + ".\n"
}

// offlineText says what the recovery means for the partitions.
func offlineText(r *recovery.Result, self int32) string {
	var b strings.Builder
	if len(r.LostDisks) > 0 {
		fmt.Fprintf(&b, "The replicas of %s count as lost. If these disks may still have partitions, use --lost instead.\n",
			problem.Named("broker", r.LostDisks))
	}
	trusted := slices.DeleteFunc(slices.Clone(r.Lost), func(id int32) bool { return slices.Contains(r.LostDisks, id) })
	if len(trusted) > 0 {
		fmt.Fprintf(&b, "Partitions may wait for the replicas of %s. If these are lost too, use --lost-disks instead.\n",
			problem.Named("broker", trusted))
	}
	if len(r.Missing) > 0 {
		fmt.Fprintf(&b, "Node %d lacks its replicas of %s. They count as lost, so check that its disks are mounted.\n",
			self, problem.Abbreviate(r.Missing, shownPartitions))
	}
	if len(r.Strays) > 0 {
		fmt.Fprintf(&b, "Node %d has partitions that this metadata lacks, and Kafka will give them up: %s.\n"+
			"Unless their topics were deleted, recover from a newer copy of the metadata, with --from.\n",
			self, problem.Abbreviate(r.Strays, shownPartitions))
	}
	if len(r.Restarted) > 0 {
		fmt.Fprintf(&b, problem.ForCount(r.Restarted,
			"Broker %s has restarted during the outage, and may have lost records. Stop it",
			"Brokers %s have restarted during the outage, and may have lost records. Stop them"), problem.IDs(r.Restarted))
		fmt.Fprintf(&b, " after you confirm this plan,\nand before node %d starts.\n", self)
	}
	if len(r.Silent) > 0 {
		fmt.Fprintf(&b, "If %s %s has restarted during the outage, stop it before node %d starts.\n",
			problem.ForCount(r.Silent, "broker", "one of the brokers"), problem.IDs(r.Silent), self)
	}
	if len(r.Offline) > 0 {
		fmt.Fprintf(&b, "After the start of node %d, %s will be offline: %s.\n",
			self, problem.Counted(len(r.Offline), "partition"), problem.Abbreviate(r.Offline, shownPartitions))
	}
	return b.String()
}

func stepsText(steps []recovery.Step) string {
	var b strings.Builder
	b.WriteString(stepsHeading)
	for i, step := range steps {
		b.WriteString(stepText(i, step.Text, step.Command))
	}
	return b.String()
}

const stepsHeading = "Next steps, one after the other:\n"

// stepText returns the step with this index. command may be "".
func stepText(index int, text, command string) string {
	lines := fmt.Sprintf("%2d. %s\n", index+1, text)
	if command != "" {
		lines += "      " + command + "\n"
	}
	return lines
}
