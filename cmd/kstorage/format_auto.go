package main

import (
	"log/slog"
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
		Config: conf, Format: options, Scram: ctx.StringSlice("add-scram"), DryRun: ctx.Bool("dry-run"), Timeout: timeout,
		Log: slog.New(slog.DiscardHandler), Waits: func(p *problem.Problem) { s.Note("Waiting for " + p.Error()) },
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
	if r.Outcome == autoformat.Bootstrapped {
		r.Notes = append(r.Notes, versionNotice(r.Plan, options))
	}
	notes := join("\n", r.Notes...)
	document := s.formatResult(r.Plan, strings.ReplaceAll(notes, "\n", " "), ctx.Bool("dry-run"))
	if document.Auto = r.Outcome; r.Outcome == autoformat.Waiting {
		document.Notice = "Would wait for " + r.Waits.Error()
		return s.Result(document, document.Notice+"\n")
	}
	return s.printFormatted(r.Plan, notes, document)
}
