package main

import (
	"fmt"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/config"
	"kstorage/internal/container"
)

// checkVolumes reports a node that would start empty beside an existing volume. Kafka's tool formats regardless, so
// format refuses only with --auto.
func (s *session) checkVolumes(ctx *urfave.Context, conf *config.Config) error {
	if s.Root == nil {
		return nil
	}
	unused := container.FindPassedOver(s.Root, s.WorkingDir, conf)
	switch {
	case unused == nil:
	case unused.Certain && ctx.Bool("auto"):
		return &unused.Problem
	default:
		s.Warn(unused.What + "; " + strings.ReplaceAll(unused.Fix, "\n", "; "))
	}
	return nil
}

// warnUnshared reports what format writes in a container of its own, where the server's container cannot see it.
func (s *session) warnUnshared(ctx *urfave.Context, conf *config.Config) {
	if s.Root == nil {
		return
	}
	paths := append([]string{conf.MetadataLogDir}, conf.LogDirs...)
	if ctx.IsSet(writeConfig) {
		paths = append(paths, ctx.String(writeConfig))
	}
	for _, path := range container.Unshared(s.Root, s.WorkingDir, paths) {
		s.Warn(fmt.Sprintf("%s is on this container's own file system, so the server's container does not see it; "+
			"put it on a volume of both, or run kstorage in Kafka's container: see docs/containers.md", path))
	}
}
