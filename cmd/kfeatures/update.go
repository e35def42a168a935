package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/internal/cli"
	"kstorage/internal/client"
	"kstorage/internal/problem"
)

// result is the result of a command for one feature. Scripts know the beginning of the line from Kafka's tool.
func result(command string, l features.Level, dry bool, refused error) string {
	could, did := "Could", "was"
	if dry {
		could, did = "Can", "can be"
	}
	to := ""
	if command != disable {
		to = fmt.Sprintf(" to %d", l.Level)
	}
	if refused != nil {
		return fmt.Sprintf("%s not %s %s%s. %s\n", could, command, l.Name, to, refused)
	}
	return fmt.Sprintf("%s %s %sd%s.\n", l.Name, did, command, to)
}

// errNoNode is what Kafka's tool prints in these lines if no node responds.
//
//lint:ignore ST1005 it is Kafka's sentence
var errNoNode = errors.New("Timed out waiting for a node assignment. Call: updateFeatures")

// update changes levels.
func (s *session) update(ctx *urfave.Context) error {
	cluster, err := s.cluster(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()
	if ctx.Bool(latest) {
		return s.upgradeToLatest(ctx, cluster)
	}
	wanted, err := s.levels(ctx)
	if err != nil {
		return s.explain(err)
	}
	sortLevels(wanted)
	if s.Command == upgrade {
		refused, err := s.raise(ctx, cluster, wanted)
		return s.report(ctx, cluster, wanted, refused, err)
	}
	wanted, err = s.prepareDowngrade(ctx, cluster, wanted)
	if err != nil {
		return s.report(ctx, cluster, wanted, nil, err)
	}
	t := client.SafeDowngrade
	if ctx.Bool(unsafe) {
		t = client.UnsafeDowngrade
	}
	refused, err := cluster.Features().Update(context.Background(), wanted, t, ctx.Bool(dryRun))
	return s.report(ctx, cluster, wanted, refused, err)
}

func sortLevels(levels []features.Level) {
	slices.SortFunc(levels, func(a, b features.Level) int { return strings.Compare(a.Name, b.Name) })
}

// report prints the outcome of Cluster.Update, and waits if it is asked to.
func (s *session) report(
	ctx *urfave.Context, cluster *client.Cluster, wanted []features.Level, refused []error, err error,
) error {
	if err != nil {
		refused = slices.Repeat([]error{lineReason(err)}, len(wanted))
	}
	var out strings.Builder
	failed := 0
	for i, l := range wanted {
		out.WriteString(result(s.Command, l, ctx.Bool(dryRun), refused[i]))
		if refused[i] != nil {
			failed++
		}
	}
	if failed > 0 {
		total := &problem.Problem{Verbatim: true, What: fmt.Sprintf("%d out of %d operation(s) failed.", failed, len(wanted))}
		return errors.Join(s.Result(s.updateDocument(ctx, wanted, refused, nil), out.String()), total, s.explain(err))
	}
	if s.Command == upgrade && slices.Contains(wanted, withClusterID) {
		s.Warn(kafkaCannotJoin)
	}
	if !ctx.Bool(wait) {
		return s.Result(s.updateDocument(ctx, wanted, refused, nil), out.String())
	}
	return s.wait(ctx, cluster, wanted, out.String())
}

// lineReason is the reason for the line of each feature if the cluster did not decide.
func lineReason(err error) error {
	if errors.Is(err, client.ErrNoNode) {
		return errNoNode
	}
	if p, ok := errors.AsType[*problem.Problem](err); ok {
		return errors.New(strings.ReplaceAll(p.Error(), "\n", "; "))
	}
	return err
}

// wait waits until every node reports the change. It prints lines, the result of the change, first.
func (s *session) wait(ctx *urfave.Context, cluster *client.Cluster, wanted []features.Level, lines string) error {
	var err error
	if !s.JSON {
		err = s.Result(nil, lines)
	}
	nodes, waitErr := s.awaitNodes(ctx, cluster, wanted)
	if waitErr != nil {
		s.Note("The levels are changed, but not every node reports them yet.")
		nodes = nil
	}
	if s.JSON {
		err = s.Result(s.updateDocument(ctx, wanted, make([]error, len(wanted)), nodes), "")
	} else if waitErr == nil {
		err = errors.Join(err, s.Result(nil, reportedText(nodes)))
	}
	return errors.Join(err, s.explain(waitErr))
}

func reportedText(nodes []client.Node) string {
	var names []string
	for _, n := range nodes {
		names = append(names, fmt.Sprintf("%d at %s", n.ID, n.Address))
	}
	return "Reported by every node: " + strings.Join(names, ", ") + ".\n"
}

func (s *session) updateDocument(
	ctx *urfave.Context, wanted []features.Level, refused []error, nodes []client.Node,
) any {
	type row struct {
		Name  string `json:"name"`
		Level int16  `json:"level"`
		Error string `json:"error,omitempty"`
	}
	rows := []row{}
	for i, l := range wanted {
		r := row{Name: l.Name, Level: l.Level}
		if refused[i] != nil {
			r.Error = refused[i].Error()
		}
		rows = append(rows, r)
	}
	return struct {
		cli.Document
		Operation string        `json:"operation"`
		DryRun    bool          `json:"dryRun"`
		Features  []row         `json:"features"`
		Nodes     []client.Node `json:"reportedBy,omitempty"` // all nodes, if they were waited for
	}{s.Document(), s.Command, ctx.Bool(dryRun), rows, nodes}
}
