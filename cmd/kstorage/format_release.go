package main

import (
	"fmt"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/format"
	"kstorage/internal/installed"
)

const kafkaVersion = "kafka-version"

// findKafka returns the installed release, or nil. start needs none, so it only looks at its own distribution.
func (s *session) findKafka(ctx *urfave.Context) *installed.Kafka {
	machine := installed.Machine{
		Root: s.Root, WorkingDir: s.WorkingDir, Env: s.Env, Program: s.CalledAs, Config: ctx.String("config"),
	}
	switch {
	case s.Root == nil:
		return nil
	case ctx.Command.Name == "start":
		return installed.Beside(machine)
	}
	return installed.Find(machine)
}

// readServer returns the release that --kafka-version or the program's own distribution names, or nil.
func (s *session) readServer(ctx *urfave.Context) (*features.Release, error) {
	found := s.findKafka(ctx)
	if ctx.IsSet(kafkaVersion) {
		server, err := features.ParseRelease(ctx.String(kafkaVersion))
		if err == nil && found != nil && found.Release != server {
			s.Warn(fmt.Sprintf("%s names Kafka %v, and wins over %s", s.From[kafkaVersion], server, found.Jar))
		}
		return server, err
	}
	if found == nil || !found.BesideProgram {
		return nil, nil
	}
	s.From[kafkaVersion] = found.Jar
	return found.Release, found.Unsupported
}

// installedServer is findKafka, unless --kafka-version overrules it.
func (s *session) installedServer(ctx *urfave.Context) *installed.Kafka {
	if ctx.IsSet(kafkaVersion) {
		return nil
	}
	return s.findKafka(ctx)
}

// olderKafka returns a warning for format without --auto, if that does not use an older installed release.
func olderKafka(found *installed.Kafka, o format.Options) string {
	if o.Server != nil || found == nil {
		return ""
	}
	const defaults = "but without --auto, format has the defaults of Kafka"
	switch newest := features.LatestKafka.Release(); {
	case found.Release == nil:
		return fmt.Sprintf("%s is of an unsupported release; if that is this node's server, use its own kafka-storage",
			found.Jar)
	case !found.Release.ReadsZeroCheckpoint():
		return fmt.Sprintf("%s is of Kafka %v, %s %s; if that is this node's server, pass --kafka-version %[2]v",
			found.Jar, found.Release, defaults, newest)
	}
	return ""
}
