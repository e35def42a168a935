package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/health"
)

// levelUpdate is a request for levels, with its outcome.
type levelUpdate struct {
	before  []features.Level // what the cluster had; nil if it did not respond
	wanted  []features.Level
	leftOut []health.LeftOut // of a release; they are not in wanted
	client.Outcome

	isStepUndecided bool // a dry run cannot tell whether the upgrade would raise kraft.version
}

// isUndecided reports whether the leader's acceptance of a level does not promise that level.
func (u levelUpdate) isUndecided(l features.Level, refusal error) bool {
	return u.isStepUndecided && l.Name == features.KRaftVersionName && refusal == nil
}

// undecided returns an update that has failed before it was sent.
func undecided(wanted []features.Level, err error) levelUpdate {
	return levelUpdate{wanted: wanted, Outcome: client.Outcome{Err: err}}
}

// report prints the outcome of an update, and waits if --wait is given.
func (s *session) report(ctx context.Context, o *changeOptions, cluster *client.Cluster, u levelUpdate) error {
	wanted := u.wanted
	refused := u.Refused
	if u.Err != nil {
		refused = slices.Repeat([]error{client.UpdateReason(u.Err)}, len(wanted))
	}
	var out strings.Builder
	failed := 0
	for i, l := range wanted {
		if u.isUndecided(l, refused[i]) {
			out.WriteString(l.Name + " is undecided.\n")
			continue
		}
		out.WriteString(outcomeLine(s.Command, l, o.dryRun.On, refused[i]))
		if refused[i] != nil {
			failed++
		}
	}
	out.WriteString(leftOutText(u.leftOut, o.dryRun.On))
	document := s.updateDocument(o, wanted, refused, u.leftOut)
	for i, l := range wanted {
		document.Features[i].Undecided = u.isUndecided(l, refused[i])
	}
	if failed > 0 {
		fixes := u.waysOut()
		if fix := s.fixRefusal(ctx, o, cluster, u); fix != "" {
			fixes = slices.Insert(fixes, 0, fix)
		}
		total := &problem.Problem{
			Verbatim: true,
			What:     fmt.Sprintf("%d out of %d operation(s) failed.", failed, len(wanted)),
			Fix:      strings.Join(fixes, "\n"),
			Err:      errors.Join(u.Obstacle, s.explain(u.Err)), // so that this summary has their kind
		}
		if u.GaveUp {
			total.Err = errors.Join(total.Err, problem.ErrGaveUp)
		}
		printErr := s.printUpdate(document, out.String())
		return errors.Join(printErr, total, u.Obstacle, s.explain(u.Err))
	}
	if s.Command == upgrade && client.ExcludesKafka(wanted) && !o.dryRun.On {
		document.ClusterID = cluster.ID()
	}
	if document.ClusterID != "" {
		fmt.Fprintf(&out, "The cluster id %s is committed to the metadata log.\n", s.Field(document.ClusterID))
	}
	if s.JSON && o.wait.On { // the document has the result of the wait
		return s.wait(ctx, o, cluster, wanted, document)
	}
	err := s.printUpdate(document, out.String())
	s.hintChanges(o, u)
	if !o.wait.On {
		return err
	}
	return errors.Join(err, s.wait(ctx, o, cluster, wanted, document))
}

// hintChanges tells a person what a successful update has done. Kafka's lines say "was upgraded" of each level in the
// request, even if the cluster had it already.
func (s *session) hintChanges(o *changeOptions, u levelUpdate) {
	decided := slices.DeleteFunc(slices.Clone(u.wanted), func(l features.Level) bool { return u.isUndecided(l, nil) })
	s.Hint(changesText(u.before, decided, o.dryRun.On))
	if client.DropsClusterID(u.before, u.wanted) && !o.wait.On && !o.dryRun.On {
		s.Hint("Nodes that are down have not rewritten their files for Kafka yet. " +
			"To wait for all nodes, repeat this with --wait.")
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
