package recovery

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/base/problem"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/testing/crashdisk"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// diskState is what has happened to the disk of a voter.
type diskState string

const (
	soundDisk   diskState = "sound"
	newDisk     diskState = "new"     // formatted to join, with another directory id
	emptiedDisk diskState = "emptied" // formatted as at first, like that of a voter that has never run
	votedDisk   diskState = "voted"   // the same, after a start without a leader
	absentDisk  diskState = "absent"
)

// withoutLeader is a Describe for a cluster in which only these voters run.
func withoutLeader(running ...int32) Describe {
	return func(voter remote.Member) (*health.Quorum, error) {
		if slices.Contains(running, voter.ID) {
			return nil, nil
		}
		return nil, errors.New("connection refused")
	}
}

// copyInState stores the files of a node. The script kstorage_check_empty_voter has those of real nodes.
func copyInState(t *testing.T, d *crashdisk.Disk, id int, state diskState, isDynamic bool) *storedlog.Copy {
	files := storeFiles(t, d, id)
	if state != soundDisk {
		files.onlyZero()
	}
	if state == votedDisk {
		files.vote()
	}
	c := readCopy(t, d, files.dir)
	if state == newDisk {
		c.DirectoryID = fmt.Sprint("new", id)
	}
	if state == newDisk || (state == emptiedDisk && !isDynamic) {
		c.Voters = nil
	}
	if !isDynamic {
		c.Dynamic = false
		for i := range c.Voters {
			c.Voters[i].DirectoryID = ""
		}
	}
	return c
}

func TestEmptyVoters(t *testing.T) {
	states := []diskState{soundDisk, newDisk, emptiedDisk, votedDisk, absentDisk}
	for _, isDynamic := range []bool{false, true} {
		for n := range 5 * 5 * 5 {
			disks := []diskState{states[n%5], states[n/5%5], states[n/25]}
			t.Run(fmt.Sprint(disks, isDynamic), func(t *testing.T) { testEmptyVoters(t, disks, isDynamic) })
		}
	}
}

func testEmptyVoters(t *testing.T, disks []diskState, isDynamic bool) {
	d := crashdisk.New()
	copies := []*storedlog.Copy{copyInState(t, d, 9, newDisk, isDynamic)} // an observer
	var inDoubt []int32
	for i, state := range disks {
		if state == absentDisk {
			continue
		}
		copies = append(copies, copyInState(t, d, i+1, state, isDynamic))
		onlyObserves := state == newDisk && isDynamic
		if state != soundDisk && !onlyObserves && slices.Contains(disks, soundDisk) {
			inDoubt = append(inDoubt, int32(i+1))
		}
	}
	secured := func(remote.Member) (*health.Quorum, error) { return nil, ErrUndescribed }
	for name, c := range map[string]struct {
		describe Describe
		want     []int32
	}{
		"all are stopped": {withoutLeader(), inDoubt},
		"one runs":        {withoutLeader(1), inDoubt},
		"two run":         {withoutLeader(1, 2), inDoubt},
		"secured":         {secured, inDoubt},
		"with a leader":   {silentVoters(3), nil},
	} {
		s := Compare(copies, c.describe)
		v := s.Judge(d)
		warnings := strings.Join(v.Warnings, "\n")
		if strings.Count(warnings, "lacks committed records") != len(c.want) {
			t.Errorf("%s: warnings %q, want one for each of %v", name, warnings, c.want)
		}
		for _, id := range c.want {
			if !strings.Contains(warnings, fmt.Sprintf("voter %d has no records in /n%[1]d,", id)) {
				t.Errorf("%s: no warning about voter %d: %q", name, id, warnings)
			}
		}
		if !slices.Contains(disks, soundDisk) {
			continue
		}
		for _, id := range s.silentIDs {
			for _, problems := range [][]*problem.Problem{v.Errors, s.Problems} { // the text, and the JSON
				if advisesStart(problems, id) == slices.Contains(c.want, id) {
					t.Errorf("%s: wrong advice for voter %d in %+v", name, id, problems)
				}
			}
		}
	}
}

// advisesStart reports whether any fix says to start a silent voter.
func advisesStart(problems []*problem.Problem, id int32) bool {
	return slices.ContainsFunc(problems, func(p *problem.Problem) bool {
		_, excepted, startsOthers := strings.Cut(p.Fix, "start all except")
		startsIt := strings.HasPrefix(p.What, fmt.Sprint("voter ", id)) && strings.HasPrefix(p.Fix, "start it")
		isAmongOthers := startsOthers && !strings.Contains(excepted, fmt.Sprint(id))
		return startsIt || isAmongOthers || strings.Contains(p.Fix, "start them")
	})
}
