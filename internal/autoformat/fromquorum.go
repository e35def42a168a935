package autoformat

import (
	"fmt"

	"kstorage/format"
	"kstorage/internal/client"
	"kstorage/internal/config"
	"kstorage/internal/problem"
	"kstorage/metaprops"
)

// FromQuorum completes o for --cluster-id-from-quorum, which option names. A formatted node keeps what it has, and does
// not call identify.
func FromQuorum(conf *config.Config, o format.Options, option string, identify func() (client.Identity, error)) (
	format.Options, error,
) {
	if conf.IsController && o.StaticVoters {
		return o, &problem.Problem{
			What:  fmt.Sprintf("node %d is a static voter: on an empty disk it would vote without its log", conf.NodeID),
			Where: option + " and controller.quorum.voters, " + conf.Source("controller.quorum.voters"),
			Fix:   "pass --auto instead, which waits until that is safe",
		}
	}
	o.NoInitialControllers = conf.IsController
	dirs := readDirectories(conf)
	if len(dirs.In(metaprops.Formatted)) > 0 {
		return o, nil
	}
	if err := dirs.refusePartitions(); err != nil {
		return o, err
	}
	found, err := identify()
	if err != nil {
		return o, err
	}
	if found.MetadataVersion.SupportsClusterID() {
		o.Warnings = append(o.Warnings, kafkaCannotJoin(found.MetadataVersion, found.Address))
	}
	o.ClusterID, o.ClusterIDFrom = &found.ClusterID, "the controller at "+found.Address
	return atLevel(o, found.MetadataVersion)
}
