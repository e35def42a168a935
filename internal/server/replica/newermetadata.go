package replica

import (
	"errors"
	"fmt"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// explainUnknown adds the way out to an error about metadata that this release does not know: a level of
// metadata.version, or a record. log is the directory of the metadata log, and at is the last level that was loaded.
// Other errors stay as they are.
func explainUnknown(err error, log string, at features.MetadataVersion) error {
	replay, ok := errors.AsType[*metadata.ReplayError](err)
	if !ok {
		return err
	}
	out := &problem.Problem{
		Where: fmt.Sprintf("offset %d of the metadata log %s", replay.Offset, log),
		Fix:   metadata.FixNewer,
		Err:   err,
	}
	if replay.File != "" {
		out.Where = fmt.Sprintf("record %d of the snapshot %s", replay.Offset, replay.File)
	}
	level, isLevel := errors.AsType[*features.UnknownLevelError](err)
	corrupt, isRecord := errors.AsType[*record.CorruptError](err)
	switch {
	case isLevel && level.Level.Level < int16(features.Minimum):
		out.What = fmt.Sprintf("the cluster has metadata.version %d, which is too old for this release: it supports %s",
			level.Level.Level, features.StableLevels())
		out.Fix = fmt.Sprintf("upgrade metadata.version to %d (%v) with the release that the cluster runs now, "+
			"then start this one", features.Minimum, features.Minimum)
	case isLevel:
		out.What = fmt.Sprintf("the cluster has metadata.version %d, which is too new for this release: it supports %s",
			level.Level.Level, features.StableLevels())
	case isRecord && corrupt.Unknown:
		out.What = fmt.Sprintf("the cluster metadata, at metadata.version %d (%v), "+
			"has a record that this release does not know: %s", at, at, corrupt.Reason)
	default:
		return err
	}
	return out
}

// CannotBootstrap returns the error with which the leader of a new cluster stops at an unknown first level.
func CannotBootstrap(level *features.UnknownLevelError, where string) *problem.Problem {
	fix := "run the release that formatted this controller\n" +
		"only if the cluster has never run, empty the directories of all its nodes, and format them again with this release"
	if metadata.IsNewer(level) {
		fix = "upgrade kstorage, or " + fix
	}
	what := "a new cluster cannot start at this level: " + level.Error()
	return &problem.Problem{What: what, Where: where, Fix: fix, Err: level}
}
