package main

import (
	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/config"
)

// previewFormat returns the line that says how a start would format the node, or "" if it would not.
func (s *session) previewFormat(ctx *urfave.Context, in config.Input, conf *config.Config) (string, error) {
	if !ctx.Bool("standalone") {
		return "", nil
	}
	if plan, err := s.planStandalone(in, conf); plan == nil {
		return "", err
	}
	return "The start would format the log directories as a new cluster.\n", nil
}
