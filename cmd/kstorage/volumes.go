package main

import (
	"fmt"

	"kstorage/internal/cli"
	"kstorage/internal/config"
	"kstorage/internal/tools/container"
)

// checkVolumes reports a node that would start empty beside an existing volume.
func (s *session) checkVolumes(conf *config.Config, auto bool) error {
	if s.Root == nil {
		return nil
	}
	warnings, err := container.CheckVolumes(s.Root, s.WorkingDir, conf, auto)
	s.WarnAll(warnings)
	return err
}

// warnUnshared reports what format writes in a container of its own, where the server's container cannot see it.
func (s *session) warnUnshared(conf *config.Config, outputs ...cli.Text) {
	if s.Root == nil {
		return
	}
	paths := append([]string{conf.MetadataLogDir}, conf.LogDirs...)
	for _, file := range outputs {
		if file.IsSet() {
			paths = append(paths, file.Value)
		}
	}
	for _, path := range container.Unshared(s.Root, s.WorkingDir, paths) {
		s.Warn(fmt.Sprintf("%s is on this container's own file system, so the server's container does not see it; put it "+
			"on a volume that both containers share, or run kstorage in Kafka's container: see docs/docker.md", path))
	}
}
