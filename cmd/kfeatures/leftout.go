package main

import (
	"slices"
	"strings"

	"kstorage/internal/tools/client"
	"kstorage/internal/tools/health"
)

// leaveOutHeldBack takes the levels that Raise has held back out of the update of a release. They do not fail it,
// because the user has not named them, and the other levels have risen for good.
func (u *levelUpdate) leaveOutHeldBack() {
	for i, refusal := range slices.Backward(u.Refused) {
		if why := client.HeldBack(refusal); why != "" {
			u.leftOut = slices.Insert(u.leftOut, 0, health.LeftOut{Level: u.wanted[i], Reason: why})
			u.wanted = slices.Delete(u.wanted, i, i+1)
			u.Refused = slices.Delete(u.Refused, i, i+1)
		}
	}
}

func (s *session) warnOfLeftOut(leftOut []health.LeftOut) {
	for _, l := range leftOut {
		s.WarnWithSteps(l.Warning())
	}
}

// waysOut returns the lines that follow the reasons of the levels that Raise has held back.
func (u levelUpdate) waysOut() (lines []string) {
	for _, refusal := range u.Refused {
		lines = append(lines, strings.Split(client.HeldBack(refusal), "\n")[1:]...)
	}
	return lines
}

// leftOutText has a line for each level. A preview is a plan or a dry run.
func leftOutText(leftOut []health.LeftOut, isPreview bool) (text string) {
	verb := " was"
	if isPreview {
		verb = " would be"
	}
	for _, l := range leftOut {
		text += l.Name + verb + " left out.\n"
	}
	return text
}
