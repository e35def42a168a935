package logdir

import (
	"fmt"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/metaprops"
)

// RefuseUnreplaced refuses to format a directory whose name still refers to a config provider. Each command that
// formats calls it first, also in a dry run. A formatted directory with such a name passes, because it has the node's
// data. Errors are *problem.Problem, joined.
//
// Unlike Kafka, which takes the text of the reference for the name. A boot that lacks the variable then creates an
// empty node, or a second cluster, beside the real one.
func RefuseUnreplaced(conf *config.Config) error { return RefuseUnreplacedFor("format", conf) }

// RefuseUnreplacedFor is RefuseUnreplaced for another use of the directories, whose words precede the name in errors.
func RefuseUnreplacedFor(use string, conf *config.Config) error {
	var problems []*problem.Problem
	for _, dir := range Load(conf.LogDirs, conf.MetadataLogDir, disk.OS).In(metaprops.Empty) {
		if conf.RefersToProvider(dir.Path) {
			problems = append(problems, &problem.Problem{
				What:  fmt.Sprintf("cannot %s %q, because a reference in its name was not replaced", use, dir.Path),
				Where: conf.DirectorySource(dir.Path),
				Fix:   problem.FixUnreplaced("this command"),
			})
		}
	}
	return conf.Conceal(problem.Join(problems))
}
