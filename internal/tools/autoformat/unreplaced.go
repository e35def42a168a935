package autoformat

import (
	"fmt"

	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/metaprops"
)

// refuseUnreplaced refuses to format a directory whose name still refers to a config provider. A boot that lacks the
// variable would otherwise create an empty node, or a second cluster, beside the real one. A formatted directory with
// such a name passes, because it has the node's data.
func refuseUnreplaced(conf *config.Config, dirs directories) error {
	var problems []*problem.Problem
	for _, dir := range dirs.In(metaprops.Empty) {
		if conf.RefersToProvider(dir.Path) {
			problems = append(problems, &problem.Problem{
				What:  fmt.Sprintf("cannot format %q, because a reference in its name was not replaced", dir.Path),
				Where: conf.DirectorySource(dir.Path),
				Fix: "give this command the variable or the file that the reference names\n" +
					`if it has that already, see "If a reference is not replaced" in docs/configuration.md`,
			})
		}
	}
	return conf.Conceal(problem.Join(problems))
}
