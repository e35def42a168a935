package main

import (
	"context"
	"errors"
	"fmt"

	"kstorage/internal/cli"
	"kstorage/internal/config"
	"kstorage/internal/server/node"
	"kstorage/internal/tools/autoformat"
	"kstorage/internal/tools/quorumauth"
	"kstorage/internal/tools/remote"
)

// dryRunResult is the JSON document of start --dry-run. Obstacles are errors.
type dryRunResult struct {
	cli.Document
	NodeID  int32 `json:"nodeId"`
	Formats bool  `json:"formats"` // whether --standalone or --auto would format the node
}

// dryRun reports all obstacles to a start.
func (s *session) dryRun(ctx context.Context, o *startOptions, in config.Input) error {
	conf, invalid := config.ParsePartly(in, s.Env)
	_, err := o.statusAccess(s.OptionFiles, conf)
	obstacles := errors.Join(invalid, err)
	if conf == nil {
		return obstacles
	}
	formatting := ""
	if invalid == nil {
		formatting, err = s.previewFormat(ctx, o, in, conf)
		obstacles = errors.Join(obstacles, s.checkVolumes(conf, o.auto.On), err)
	}
	check := node.Check
	if formatting != "" { // the directories are still empty, so only the settings can be checked
		check = node.CheckSettings
	}
	warnings, err := check(conf, s.LocalHostName)
	s.WarnAll(conf.Warnings)
	s.WarnAll(warnings)
	if invalid == nil { // otherwise conf has defaults in place of the invalid settings
		s.WarnAll(quorumauth.Node{Config: conf, LocalHostName: s.LocalHostName}.Warnings())
	}
	if err := errors.Join(obstacles, explainDeniedLog(conf, err), s.checkNames(ctx, o, conf)); err != nil {
		return err
	}
	text := fmt.Sprintf("Found no obstacle to starting node %d with kstorage.\n", conf.NodeID)
	document := dryRunResult{Document: s.Document(), NodeID: conf.NodeID, Formats: formatting != ""}
	return s.Result(document, text+formatting)
}

// checkNames resolves the hosts that the start needs.
func (s *session) checkNames(ctx context.Context, o *startOptions, conf *config.Config) error {
	warnings, err := node.CheckNames(ctx, conf, remote.ControllerAddresses(conf))
	s.WarnAll(warnings)
	if unresolved := node.Resolve(ctx, o.metricsListen.Value); unresolved != nil {
		return errors.Join(err, o.addressError(unresolved))
	}
	return err
}

// previewFormat returns the line that says how a start would format the node, or "" if it would not.
func (s *session) previewFormat(
	ctx context.Context, o *startOptions, in config.Input, conf *config.Config,
) (string, error) {
	const newCluster = "The start would format the log directories as a new cluster.\n"
	s.WarnAll(s.ignoredInputs(o, conf))
	if err := node.CheckUnformattedDirs(conf); err != nil || !o.mayFormat() {
		return "", err
	}
	options, err := s.autoOptions(o, in, conf)
	if err != nil {
		return "", err
	}
	if o.standalone.On {
		plan, err := autoformat.PlanStandalone(options)
		if plan == nil {
			return "", s.explain(err)
		}
		return newCluster, nil
	}
	options.DryRun = true
	r, err := autoformat.Run(ctx, options)
	s.WarnAll(r.Warnings)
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
