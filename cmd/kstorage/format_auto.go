package main

import (
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/format"
	"kstorage/internal/autoformat"
	"kstorage/internal/config"
	"kstorage/internal/problem"
)

// formatAuto is format --auto. It calls saveConfig when the node is formatted.
func (s *session) formatAuto(
	ctx *urfave.Context, conf *config.Config, options format.Options, saveConfig func() error,
) error {
	timeout, err := s.formatTimeout(ctx)
	if err != nil {
		return err
	}
	if w := s.ignoredClusterID(ctx, conf); w != "" && options.ClusterID == nil {
		s.Warn(w)
	}
	r, err := autoformat.Run(ctx.Context, autoformat.Options{
		Config:             conf,
		Format:             options,
		Scram:              ctx.StringSlice("add-scram"),
		Installed:          s.installedServer(ctx),
		DryRun:             ctx.Bool("dry-run"),
		Timeout:            timeout,
		AcceptLostReplicas: ctx.Bool("accept-lost-replicas"),
		Waits:              s.noteWait,
	})
	if err != nil {
		return s.explain(err)
	}
	for _, w := range append(r.Plan.Warnings, r.Warnings...) {
		s.Warn(w)
	}
	if err := saveConfig(); err != nil {
		return err
	}
	notes := join("\n", r.Notes...)
	document := s.formatResult(r.Plan, strings.ReplaceAll(notes, "\n", " "), ctx.Bool("dry-run"))
	document.Auto = r.Outcome
	if r.Outcome == autoformat.Waiting {
		document.Notice = "Would wait for " + r.Waits.Error()
		return s.Result(document, "Would wait for "+withFix(r.Waits)+"\n")
	}
	return s.printFormatted(r.Plan, notes, document)
}

// withFix returns a reason to wait, and the way out as an error shows it.
func withFix(p *problem.Problem) string {
	if p.Fix == "" {
		return p.Error()
	}
	return p.Error() + "\n  fix:   " + strings.ReplaceAll(p.Fix, "\n", "\n         ")
}
