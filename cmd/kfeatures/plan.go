package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/internal/cli"
	"kstorage/internal/client"
	"kstorage/internal/health"
)

func (s *session) planCommand() *urfave.Command {
	return &urfave.Command{
		Name: "plan", Category: own,
		Usage:     "Show what an upgrade would change, and what is in its way.",
		UsageText: "kfeatures --bootstrap-controller ADDRESSES plan [--release-version RELEASE]",
		Flags: []urfave.Flag{
			text(releaseVersion, "Plan upgrade --release-version with this `RELEASE`. Default: plan upgrade --latest."),
			cli.TimeoutFlag(),
		},
		Description: `It prints the nodes with the newest release that each supports, the present and the new levels, the
blockers with their remedies, and the command to run. It changes nothing. The exit code is 0 if it
could make a plan, also one with blockers.

Through a controller, it reads every registration from the metadata log, which needs the
CLUSTER_ACTION permission. A broker does not show the releases of controllers and stopped brokers.
Validate-only requests then find the first node that is in the way.

Example:
  kfeatures --bootstrap-controller localhost:9093 plan`,
		Action: s.plan,
	}
}

func (s *session) plan(ctx *urfave.Context) error {
	cluster, err := s.cluster(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()
	var targets []*health.Target
	if ctx.IsSet(releaseVersion) {
		version, err := features.ParseVersion(ctx.String(releaseVersion), true)
		if err != nil {
			return s.explain(err)
		}
		targets = append(targets, health.ReleaseTarget(version))
	}
	v, _, err := client.UpgradeSurvey("plan the upgrade").Run(ctx.Context, cluster)
	if err != nil {
		return err
	}
	if !ctx.IsSet(releaseVersion) {
		targets = health.LatestTargets(v)
	}
	if err := cluster.Features().Validate(ctx.Context, v, targets...); err != nil {
		for _, t := range targets { // a user that may only read still gets a plan
			if !t.Accepted && t.Refusal == "" {
				t.Failure = lineReason(err).Error()
			}
		}
	}
	planner := health.Planner{View: v, Connection: cli.Connection(ctx)}
	var plan *health.Plan
	command := fmt.Sprintf("%s %s %s --", s.Program, planner.Connection, upgrade)
	if ctx.IsSet(releaseVersion) {
		plan = planner.Release(targets[0])
		command += releaseVersion + " " + plan.Release
	} else {
		plan = planner.Latest(targets)
		command += latest
	}
	if plan.Levels == nil {
		command = ""
	}
	s.warn(v.Unseen, plan.Warnings)
	return s.Result(struct {
		cli.Document
		*health.Plan
		Command string `json:"command"`
	}{s.Document(), plan, command}, s.planText(plan, command))
}

func (s *session) warn(lists ...[]string) {
	for _, text := range slices.Concat(lists...) {
		s.Warn(text)
	}
}

func (s *session) planText(plan *health.Plan, command string) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tROLE\tSTATE\tNEWEST RELEASE")
	for _, n := range plan.Nodes {
		state := map[bool]health.NodeState{true: health.Up, false: health.Down}[n.Up]
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\n",
			n.NodeID, cmp.Or(strings.Join(n.Roles, ","), "observer"), state, cmp.Or(n.Release, "not seen"))
	}
	fmt.Fprintln(w, "\nFEATURE\tPRESENT\tNEW\tONE-WAY")
	for _, c := range plan.Features {
		next := levelText(c.Name, c.NewLevel)
		oneWay := map[bool]string{true: "yes", false: "no"}[c.OneWay]
		if c.NewLevel == c.Level {
			oneWay = "-"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", s.Field(c.Name), levelText(c.Name, c.Level), next, oneWay)
	}
	w.Flush()
	for _, p := range plan.Blockers {
		fmt.Fprintf(&b, "\nBlocker: %s\n  fix: %s\n", s.Field(p.What), strings.ReplaceAll(p.Fix, "\n", "\n       "))
	}
	switch {
	case command != "":
		fmt.Fprintf(&b, "\nTo upgrade to %s, run:\n  %s\n", plan.Release, command)
	case len(plan.Blockers) == 0:
		b.WriteString("\nThere is nothing to upgrade.\n")
	}
	return b.String()
}
