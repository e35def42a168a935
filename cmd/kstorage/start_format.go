package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/autoformat"
	"kstorage/internal/cli"
	"kstorage/internal/config"
	"kstorage/internal/disk"
	"kstorage/internal/logdir"
	"kstorage/internal/node"
	"kstorage/internal/problem"
	"kstorage/internal/raft"
	"kstorage/internal/status"
)

// checkFormatOptions refuses the options for a new cluster if the start would never format one.
func (s *session) checkFormatOptions(ctx *urfave.Context) error {
	if given := s.given("release-version", "add-scram"); given != "" && !ctx.Bool("standalone") && !ctx.Bool("auto") {
		return cli.Usage("without --auto or --standalone, start formats nothing, so it cannot use %s", given)
	}
	return nil
}

// formatStandalone formats the node as a new cluster if its directories are empty.
func (s *session) formatStandalone(ctx *urfave.Context, in config.Input, conf *config.Config, log *slog.Logger) error {
	options, err := s.formatOptions(ctx, in)
	if err != nil {
		return err
	}
	plan, err := autoformat.PlanStandalone(conf, options)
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
	for _, w := range r.Warnings {
		log.Warn(w)
	}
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
	for _, w := range r.Plan.Warnings {
		log.Warn(w)
	}
}

// startAuto formats the node as --auto does. It waits until stopped ends, and serves the status page meanwhile, because
// a liveness probe must not restart a node that waits for its peers.
func (s *session) startAuto(stopped context.Context, ctx *urfave.Context, in config.Input, conf *config.Config,
	log *slog.Logger,
) error {
	options, err := s.formatOptions(ctx, in)
	if err != nil {
		return err
	}
	if _, err := node.CheckSettings(conf, s.LocalHostName); err != nil {
		return err
	}
	page, access, err := s.statusPage(ctx)
	if err != nil {
		return err
	}
	var waits atomic.Value
	waits.Store("the other controllers")
	if started := s.Now(); page != nil {
		server := status.NewServer(func(context.Context, bool) *status.State {
			return &status.State{
				Now: s.Now(), Started: started, Version: version, NodeID: raft.NodeID(conf.NodeID),
				Roles: strings.Join(conf.List("process.roles"), ","),
				Waits: waits.Load().(string), Operations: &status.Operations{},
			}
		}, access, log)
		go server.Serve(page) // the node binds the address again, and reports a failure
		defer page.Close()
		defer server.Close()
	}
	r, err := autoformat.Run(stopped, autoformat.Options{
		Config: conf, Format: options, Scram: ctx.StringSlice("add-scram"), Kstorage: true, Log: log,
		Installed: s.findKafka(ctx),
		Waits: func(p *problem.Problem) {
			waits.Store(p.Error())
			log.Info("Waiting to format the node", "for", p.What, "found", p.Where, "fix", p.Fix)
		},
	})
	if errors.Is(err, context.Canceled) {
		return err
	} else if err != nil {
		return s.explain(err)
	}
	logFormatted(log, r)
	return nil
}

// previewFormat returns the line that says how a start would format the node, or "" if it would not.
func (s *session) previewFormat(ctx *urfave.Context, in config.Input, conf *config.Config) (string, error) {
	const newCluster = "The start would format the log directories as a new cluster.\n"
	if w := s.ignoredClusterID(ctx, conf); w != "" {
		s.Warn(w)
	}
	if !ctx.Bool("standalone") && !ctx.Bool("auto") {
		return "", nil
	}
	options, err := s.formatOptions(ctx, in)
	if err != nil {
		return "", err
	}
	if ctx.Bool("standalone") {
		if plan, err := autoformat.PlanStandalone(conf, options); plan == nil {
			return "", s.explain(err)
		}
		return newCluster, nil
	}
	r, err := autoformat.Run(ctx.Context, autoformat.Options{
		Config: conf, Format: options, Kstorage: true, DryRun: true, Installed: s.findKafka(ctx),
	})
	for _, w := range r.Warnings {
		s.Warn(w)
	}
	switch {
	case err != nil || r.Outcome == autoformat.Nothing:
		return "", s.explain(err)
	case r.Outcome == autoformat.Joined:
		return fmt.Sprintf("The start would format the log directories to join the cluster %s.\n", r.Plan.ClusterID), nil
	case r.Outcome == autoformat.Waiting:
		return fmt.Sprintf("The start would wait for %v.\n", r.Waits), nil
	}
	return newCluster, nil
}

// ignoredClusterID returns a warning if the variables of Kafka's image have an id that the node does not have. That
// image formats with it at each start, which gives an old id an empty log after a lost disk. The variable of
// format --cluster-id does not reach start --auto either.
func (s *session) ignoredClusterID(ctx *urfave.Context, conf *config.Config) string {
	ignored := map[string]bool{
		"CLUSTER_ID": ctx.Bool("config-from-env"), "KSTORAGE_CLUSTER_ID": ctx.Command.Name == "start" && ctx.Bool("auto"),
	}
	for _, name := range slices.Sorted(maps.Keys(ignored)) {
		id, _ := s.Env(name)
		if id == "" || !ignored[name] {
			continue
		}
		if stored, _ := logdir.Load(conf.LogDirs, conf.MetadataLogDir, disk.OS).ClusterID(); stored != id {
			return fmt.Sprintf("%s=%s is ignored: a new cluster gets another id, and brokers that are formatted with "+
				"this one can never join it. To use the id, run kstorage format --cluster-id once on the empty directories of "+
				"each controller. Otherwise remove the variable, and use --auto on all nodes", name, id)
		}
	}
	return ""
}
