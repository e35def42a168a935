package main

import (
	"fmt"
	"strings"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/health"
)

// hintChanges tells a person what a successful update has done. Kafka's lines say "was upgraded" of each level in the
// request, even if the cluster had it already.
func (s *session) hintChanges(o *changeOptions, u levelUpdate) {
	s.Hint(changesText(u.before, u.wanted, o.dryRun.On))
	if client.DropsClusterID(u.before, u.wanted) && !o.wait.On && !o.dryRun.On {
		s.Hint("Nodes that are down are not converted for Kafka yet. To wait for all nodes, repeat this with --wait.")
	}
}

// changesText names the wanted levels that differ from those before, and counts the others.
func changesText(before, wanted []features.Level, dryRun bool) string {
	var changes []string
	for _, l := range wanted {
		if old := health.LevelOf(before, l.Name); old != l {
			changes = append(changes,
				fmt.Sprintf("%s from %s to %s", l.Name, levelText(l.Name, old.Level), levelText(l.Name, l.Level)))
		}
	}
	staying := len(wanted) - len(changes)
	if changes == nil {
		changes = []string{"nothing"}
	}
	label := "Changed"
	if dryRun {
		label = "Would change"
	}
	text := fmt.Sprintf("%s: %s.", label, strings.Join(changes, ", "))
	if staying > 0 {
		text += fmt.Sprintf(" Unchanged: %s.", problem.Counted(staying, "level"))
	}
	return text
}
