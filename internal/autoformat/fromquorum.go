package autoformat

import (
	"fmt"
	"time"

	"kstorage/features"
	"kstorage/format"
	"kstorage/internal/client"
	"kstorage/internal/config"
	"kstorage/internal/problem"
	"kstorage/metaprops"
)

// levelTimeout bounds the wait of a node that has its id, and can be formatted without a response.
const levelTimeout = 5 * time.Second

// Identify asks the controllers. A positive limit shortens the user's timeout.
type Identify func(limit time.Duration) (client.Identity, error)

// FromQuorum completes o for --cluster-id-from-quorum, which option names. A formatted node keeps what it has, and does
// not call identify.
func FromQuorum(conf *config.Config, o format.Options, option string, identify Identify) (format.Options, error) {
	if conf.IsController && o.StaticVoters {
		return o, &problem.Problem{
			What:  fmt.Sprintf("node %d is a static voter: on an empty disk it would vote without its log", conf.NodeID),
			Where: option + " and controller.quorum.voters, " + conf.Source("controller.quorum.voters"),
			Fix:   "pass --auto instead, which waits until that is safe",
		}
	}
	o.NoInitialControllers = conf.IsController
	dirs := readDirectories(conf)
	warnings, err := checkMounts(nil, dirs)
	if err != nil {
		return o, err
	}
	o.Warnings = append(o.Warnings, warnings...)
	if len(dirs.In(metaprops.Formatted)) > 0 {
		lostMetadata := conf.IsController && dirs.metadata().State == metaprops.Empty
		if lostMetadata && o.Server == nil && o.IgnoreFormatted {
			return withLevelOfCluster(o, dirs, identify)
		}
		return o, nil
	}
	if err := dirs.refusePartitions(); err != nil {
		return o, err
	}
	found, err := identify(0)
	if err != nil {
		return o, err
	}
	if found.MetadataVersion.SupportsClusterID() {
		o.Warnings = append(o.Warnings, kafkaCannotJoin(found.MetadataVersion, found.Address))
	}
	o.ClusterID = &found.ClusterID
	o.ClusterIDFrom = "the controller at " + found.Address
	return joinAt(o, found.MetadataVersion)
}

// withLevelOfCluster completes o for a controller that has lost only its metadata directory. It has its id, but its
// files depend on the level.
func withLevelOfCluster(o format.Options, dirs directories, identify Identify) (format.Options, error) {
	id, _ := dirs.ClusterID()
	found, err := identify(levelTimeout)
	otherCluster := id != "" && id != found.ClusterID
	if err != nil || otherCluster {
		o.Warnings = append(o.Warnings, "no controller reports the level of this node's cluster, so the files are for "+
			"Kafka "+features.LatestKafka.Release()+" or newer; for an older server, pass --kafka-version")
		return o, nil
	}
	return joinAt(o, found.MetadataVersion)
}

// joinAt is atLevel with a warning about the options that it drops.
func joinAt(o format.Options, level features.MetadataVersion) (format.Options, error) {
	if text := ignoredOptions(o, level); text != "" {
		o.Warnings = append(o.Warnings, "the node ignores "+text)
	}
	return atLevel(o, level)
}
