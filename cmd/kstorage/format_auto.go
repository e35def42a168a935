package main

import (
	"context"
	"runtime/debug"
	"strings"

	"kstorage/format"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/tools/autoformat"
	"kstorage/internal/tools/installed"
)

// imageClusterID is the variable from which Kafka's container image takes the cluster id.
const imageClusterID = "CLUSTER_ID"

// formatAuto is format --auto. found is the installed Kafka, or nil. It calls writeOutput when the node is formatted.
func (s *session) formatAuto(
	ctx context.Context, o *formatOptions, conf *config.Config, options format.Options, found *installed.Kafka,
	writeOutput func() error,
) error {
	// An init container has little memory, and by default the heap would grow to twice the size of the metadata.
	usual := debug.SetGCPercent(25)
	defer debug.SetGCPercent(usual)
	timeout, err := o.parseTimeout()
	if err != nil {
		return err
	}
	if o.ConfigFromEnv.On && !o.clusterID.IsSet() {
		s.WarnAll(autoformat.IgnoredClusterID(conf, s.Env, imageClusterID))
	}
	if o.kafkaVersion.IsSet() {
		found = nil // the option overrules the installed release
	}
	r, err := autoformat.Run(ctx, autoformat.Options{
		Config:             conf,
		Format:             options,
		Scram:              o.scram.Values,
		Installed:          found,
		Root:               s.Root,
		DryRun:             o.dryRun.On,
		Timeout:            timeout,
		AcceptLostReplicas: o.acceptLostReplicas.On,
		WriteTopicIDs:      o.writeTopicIDs.On,
		Waits:              s.noteWait,
	})
	if err != nil {
		s.WarnAll(r.Warnings)
		return s.explain(err)
	}
	s.WarnAll(r.Plan.Warnings)
	s.WarnAll(r.Warnings)
	s.noteRemoved(r.Plan)
	if err := writeOutput(); err != nil {
		return err
	}
	notes := join("\n", r.Notes...)
	document := s.formatResult(r.Plan, strings.ReplaceAll(notes, "\n", " "), o.dryRun.On)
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
	return p.Error() + "\n  fix:   " + p.FixIndented(9)
}
