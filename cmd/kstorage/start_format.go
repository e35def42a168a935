package main

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"

	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/server/monitor"
	"kstorage/internal/server/node"
	"kstorage/internal/tools/autoformat"
	"kstorage/internal/tools/installed"
)

// autoOptions returns the options with which start formats the node. The node runs no Kafka server, so of the installed
// distributions only the one that contains this program matters.
func (s *session) autoOptions(o *startOptions, in config.Input, conf *config.Config) (autoformat.Options, error) {
	own := s.findKafka(installed.Beside, o.ConfigFile)
	options, err := s.planOptions(in, &o.bootstrapOptions, own)
	return autoformat.Options{
		Config: conf, Format: options, Scram: o.scram.Values, Kstorage: true, Installed: own, Root: s.Root,
	}, err
}

// formatStandalone formats the node as a new cluster if its directories are empty.
func (s *session) formatStandalone(o *startOptions, in config.Input, conf *config.Config, log *slog.Logger) error {
	options, err := s.autoOptions(o, in, conf)
	if err != nil {
		return err
	}
	plan, err := autoformat.PlanStandalone(options)
	if plan == nil {
		return s.explain(err)
	}
	if _, err := node.CheckSettings(conf, s.LocalHostName); err != nil {
		return err
	}
	if err := plan.Apply(); err != nil {
		return s.explain(err)
	}
	logFormatted(log, autoformat.Result{Outcome: autoformat.Bootstrapped, Plan: plan})
	return nil
}

func logFormatted(log *slog.Logger, r autoformat.Result) {
	logWarnings(log, r.Warnings)
	switch {
	case len(r.Plan.Format) == 0:
		return
	case r.Outcome == autoformat.Bootstrapped:
		log.Warn("Formatted a new cluster, because the log directories were empty",
			"clusterId", r.Plan.ClusterID, "metadataVersion", r.Plan.MetadataVersion.String())
	case r.Outcome == autoformat.Nothing:
		for _, d := range r.Plan.Format {
			log.Warn("Formatted an empty data directory. If it is not new, check that its disk is mounted", "dir", d.Path)
		}
	}
	for _, note := range r.Notes {
		log.Info(note)
	}
	logWarnings(log, r.Plan.Warnings)
}

// startAuto formats the node as --auto does. It waits until ctx ends, and serves the status page meanwhile, because
// a liveness probe must not restart a node that waits for its peers.
func (s *session) startAuto(
	ctx context.Context, o *startOptions, in config.Input, conf *config.Config, log *slog.Logger,
) error {
	options, err := s.autoOptions(o, in, conf)
	if err != nil {
		return err
	}
	if _, err := node.CheckSettings(conf, s.LocalHostName); err != nil {
		return err
	}
	page, access, err := o.statusPage(s.OptionFiles, conf)
	if err != nil {
		return err
	}
	var waits atomic.Value
	waits.Store("the other controllers")
	if page != nil {
		server := monitor.NewServer(s.waitingState(conf, &waits), access, log)
		var serving sync.WaitGroup
		serving.Go(func() { server.Serve(page) }) // the node binds the address again, and reports a failure
		defer serving.Wait()                      // only then is the address free
		defer server.Close()
	}
	options.Log = log
	options.Waits = func(p *problem.Problem) {
		waits.Store(p.Error())
		log.Info("Waiting to format the node", "for", p.What, "found", p.Where, "fix", p.Fix)
	}
	r, err := autoformat.Run(ctx, options)
	if err != nil {
		logWarnings(log, r.Warnings)
	}
	if errors.Is(err, context.Canceled) {
		return err
	}
	if err != nil {
		return s.explain(err)
	}
	logFormatted(log, r)
	return nil
}

// waitingState returns the state that the status server shows until the node is formatted. waits has the reason to
// wait, as a string.
func (s *session) waitingState(conf *config.Config, waits *atomic.Value) func(context.Context, bool) *monitor.State {
	started := s.Now()
	return func(context.Context, bool) *monitor.State {
		return &monitor.State{
			Now:        s.Now(),
			Started:    started,
			Version:    version,
			NodeID:     raft.NodeID(conf.NodeID),
			Roles:      strings.Join(conf.List("process.roles"), ","),
			Waits:      waits.Load().(string),
			Operations: &monitor.Operations{},
		}
	}
}
