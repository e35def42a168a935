package recovery

import (
	"fmt"
	"slices"
	"strings"

	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/storage/storedlog"
)

// This file finds the mistakes of format after which a new cluster never elects a leader.

// hasNoRecords reports whether each copy is intact and empty, as in a cluster that has never had a leader.
func (s *Survey) hasNoRecords() bool {
	return !slices.ContainsFunc(s.Copies, func(c *storedlog.Copy) bool { return c.EndOffset > 0 || c.Corrupt })
}

// initialVoters returns the voters that format has written, as in "1:DIRECTORY_ID,2:DIRECTORY_ID", or "". The copy must
// have no records. The addresses are left out, because different ones may lead to the same voter.
func initialVoters(c *storedlog.Copy) string {
	var voters []string
	for _, v := range c.Voters {
		if v.DirectoryID != "" { // a static voter has none
			voters = append(voters, fmt.Sprintf("%d:%s", v.NodeID, v.DirectoryID))
		}
	}
	return strings.Join(voters, ",")
}

// otherInitialVoters looks for controllers of a new cluster that refuse each other's votes.
func (s *Survey) otherInitialVoters() []*problem.Problem {
	if !s.hasNoRecords() {
		return nil
	}
	var first *storedlog.Copy
	for _, c := range s.Copies {
		switch {
		case initialVoters(c) == "":
			continue
		case first == nil:
			first = c
		case initialVoters(c) != initialVoters(first):
			return []*problem.Problem{newProblem(
				"the nodes were formatted with different --initial-controllers",
				fmt.Sprintf("%s has %s, and %s has %s", first.Path, initialVoters(first), c.Path, initialVoters(c)),
				s.fixFormatAgain("--initial-controllers"))}
		}
	}
	return nil
}

// fixFormatAgain is the way out if the nodes were formatted with different values of an option. No copy may have a
// record.
//
// The empty nodes may instead be the new disks of an old cluster. With the same voters, they would elect a leader, and
// overwrite the log of a surviving voter. So the advice needs a copy of each voter, and deletes nothing.
func (s *Survey) fixFormatAgain(option string) string {
	if missing := s.votersWithoutCopy(); missing != nil {
		return fmt.Sprintf("check all controllers together, with %s, to see whether any has records",
			problem.Named("node", missing))
	}
	fix := moveAside + ", and format all with the same " + option
	if !s.namesVoters() { // a static quorum, of which any copy may be missing
		return "if the cluster is new, and only if no node has a record, " + fix + "\n" + fixNewClusterOnEmptyDisk
	}
	return "if the cluster is new, " + fix
}

func (s *Survey) namesVoters() bool {
	return slices.ContainsFunc(s.Copies, func(c *storedlog.Copy) bool { return len(c.Voters) > 0 })
}

const fixNewClusterOnEmptyDisk = "if a controller has created a new cluster on an empty disk, " +
	"see docs/disaster-recovery.md"

const moveAside = "stop the controllers, move meta.properties and __cluster_metadata-0 out of their log directories"

// votersWithoutCopy returns the voters that a copy names, and that have no copy themselves.
func (s *Survey) votersWithoutCopy() (ids []int32) {
	for _, c := range s.Copies {
		for _, v := range c.Voters {
			if !slices.ContainsFunc(s.Copies, func(other *storedlog.Copy) bool { return other.NodeID == v.NodeID }) {
				ids = append(ids, v.NodeID)
			}
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

var fixNew = fmt.Sprintf("if the node is new, start it; if you have copied this directory as a backup, use %v instead",
	shell.Kstorage("backup"))

// noMetadata is the problem of a survey whose furthest copy is intact and empty. fixStart says whether its node may
// start.
func (s *Survey) noMetadata(fixStart string) *problem.Problem {
	p := newProblem(s.furthest().Path+" has no metadata", "", fixStart)
	if s.hasNoRecords() && !s.namesVoters() {
		p.What += " and no initial voters"
		p.AddFix("without controller.quorum.voters, a new cluster cannot elect a leader if all controllers were " +
			"formatted with --no-initial-controllers\n" +
			"in that case, and only if no node has a record, " + moveAside + ", and format all with the same " +
			"--initial-controllers")
	}
	return p
}
