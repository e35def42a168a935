package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/cli"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/health"
)

// update is the action of upgrade, downgrade and disable.
func (s *session) update(ctx context.Context, o *changeOptions) error {
	o.Waits = o.wait.On
	cluster, err := s.cluster(o.ClusterOptions)
	if err != nil {
		return err
	}
	defer cluster.Close()
	if o.latest.On {
		return s.upgradeToLatest(ctx, o, cluster)
	}
	if o.atLeast.IsSet() {
		return cli.Usage("the option --at-least needs --latest")
	}
	wanted, err := s.levels(o)
	if err != nil {
		return s.explain(err)
	}
	sortLevels(wanted)
	addresses, err := cluster.Features().AskAddresses(ctx)
	if err != nil {
		return s.report(ctx, o, cluster, undecided(wanted, err))
	}
	if split := health.Split(addresses); split != nil {
		return split
	}
	if s.Command == upgrade {
		return s.upgradeToNamed(ctx, o, cluster, wanted)
	}
	return s.lower(ctx, o, cluster, wanted)
}

// lower is downgrade and disable.
func (s *session) lower(ctx context.Context, o *changeOptions, cluster *client.Cluster, wanted []features.Level) error {
	before, wanted, err := o.downgradeTo(wanted).Prepare(ctx, cluster)
	if err != nil {
		return s.report(ctx, o, cluster, undecided(wanted, err))
	}
	s.WarnAll(health.NewerWarnings(before))
	kind := client.SafeDowngrade
	if o.unsafe.On {
		kind = client.UnsafeDowngrade
	}
	u := levelUpdate{before: before, wanted: wanted}
	u.Outcome = o.downgradeTo(wanted).Run(ctx, cluster, kind, o.dryRun.On)
	return s.report(ctx, o, cluster, u)
}

func (o *changeOptions) downgradeTo(levels []features.Level) client.Downgrade {
	return client.Downgrade{Levels: levels, OfRelease: o.releaseVersion.IsSet()}
}

func sortLevels(levels []features.Level) {
	slices.SortFunc(levels, func(a, b features.Level) int { return strings.Compare(a.Name, b.Name) })
}

// levelUpdate is a request for levels, with its outcome.
type levelUpdate struct {
	before []features.Level // what the cluster had; nil if it did not respond
	wanted []features.Level
	client.Outcome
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
		out.WriteString(outcomeLine(s.Command, l, o.dryRun.On, refused[i]))
		if refused[i] != nil {
			failed++
		}
	}
	document := s.updateDocument(o, wanted, refused)
	if failed > 0 {
		total := &problem.Problem{
			Verbatim: true,
			What:     fmt.Sprintf("%d out of %d operation(s) failed.", failed, len(wanted)),
		}
		if s.Command == upgrade {
			total.Fix = cmp.Or(s.fixUpgradeWithoutID(versionIn(u.before), versionIn(wanted)), s.fixUpgradeOfKafka(o, u))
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

// wait waits until every broker, or every controller, reports the change, and prints these nodes.
func (s *session) wait(
	ctx context.Context, o *changeOptions, cluster *client.Cluster, wanted []features.Level, document updateResult,
) (err error) {
	reported, waitErr := s.awaitNodes(ctx, o, cluster, wanted)
	hasSentLevels := len(document.Features) > 0
	if waitErr != nil && hasSentLevels {
		s.Note("The levels are changed, but not every node reports them yet.")
	}
	if s.JSON {
		document.Nodes = reported.Nodes
		err = s.printUpdate(document, "")
	} else if waitErr == nil {
		err = s.Result(nil, reportedText(cluster.NodeKind(), reported))
	}
	return errors.Join(err, s.explain(waitErr))
}

// awaitNodes returns the nodes when all report the levels.
func (s *session) awaitNodes(
	ctx context.Context, o *changeOptions, cluster *client.Cluster, wanted []features.Level,
) (client.Reported, error) {
	if s.Command == downgrade {
		if err := o.downgradeTo(wanted).WaitForFiles(ctx, cluster); err != nil {
			return client.Reported{}, err
		}
	}
	reported, err := cluster.Features().Wait(ctx, wanted)
	s.warnOfSkipped(reported)
	return reported, err
}

// warnOfSkipped names the nodes that a wait has not asked.
func (s *session) warnOfSkipped(reported client.Reported) {
	s.WarnAll(reported.Unseen)
	for _, n := range reported.Gone {
		s.Warn(fmt.Sprintf("%v is down and is not a voter, so the command did not wait for it; "+
			"if it is gone for good, run: %v", n, s.Connection().Kstorage("unregister", fmt.Sprint(n.ID))))
	}
}
