package main

import (
	"errors"
	"fmt"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/config"
	"kstorage/internal/node"
)

// dryRunResult is the JSON document of start --dry-run. Obstacles are errors.
type dryRunResult struct {
	cli.Document
	NodeID  int32 `json:"nodeId"`
	Formats bool  `json:"formats"` // whether --standalone or --auto would format the node
}

// dryRun reports all obstacles to a start.
func (s *session) dryRun(ctx *urfave.Context, in config.Input) error {
	conf, invalid := config.ParsePartly(in, s.Env)
	_, err := s.statusAccess(ctx)
	obstacles := errors.Join(invalid, err)
	if conf == nil {
		return obstacles
	}
	check, formatting := node.Check, ""
	if invalid == nil {
		formatting, err = s.previewFormat(ctx, in, conf)
		obstacles = errors.Join(obstacles, err)
		if formatting != "" {
			check = node.CheckSettings
		}
	}
	warnings, err := check(conf, s.LocalHostName)
	for _, w := range append(conf.Warnings, warnings...) {
		s.Warn(w)
	}
	if err := errors.Join(obstacles, err); err != nil {
		return err
	}
	text := fmt.Sprintf("Found no obstacle to starting node %d with kstorage.\n", conf.NodeID)
	return s.Result(dryRunResult{s.Document(), conf.NodeID, formatting != ""}, text+formatting)
}
