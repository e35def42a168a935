package main

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/format"
	"kstorage/internal/cli"
	"kstorage/internal/client"
	"kstorage/internal/config"
	"kstorage/internal/disk"
	"kstorage/internal/kafkaid"
	"kstorage/internal/logdir"
	"kstorage/internal/problem"
	"kstorage/metaprops"
)

const fromQuorum = "cluster-id-from-quorum"

// joinQuorum completes o for --cluster-id-from-quorum. A formatted node keeps what it has, and needs no network.
func (s *session) joinQuorum(ctx *urfave.Context, conf *config.Config, o *format.Options) error {
	for _, v := range conf.QuorumVoters {
		if v.NodeID == conf.NodeID {
			return &problem.Problem{
				What:  fmt.Sprintf("node %d is a static voter: on an empty disk it would vote without its log", conf.NodeID),
				Where: s.From[fromQuorum] + " and controller.quorum.voters, " + conf.Source("controller.quorum.voters"),
				Fix:   "for a new cluster, pass --cluster-id; if its disk is lost, see docs/replace-a-disk.md",
			}
		}
	}
	o.NoInitialControllers = conf.IsController
	dirs := logdir.Load(conf.LogDirs, conf.MetadataLogDir, disk.OS)
	if len(dirs.In(metaprops.Formatted)) > 0 {
		return nil
	}
	if err := refusePartitions(dirs); err != nil {
		return err
	}
	found, err := s.identify(ctx, conf)
	if err != nil {
		return err
	}
	if found.MetadataVersion.SupportsClusterID() {
		s.Warn(fmt.Sprintf("Kafka nodes cannot join at the cluster's metadata.version %s. Before you start one, run "+
			"kfeatures --bootstrap-controller %s downgrade --release-version %s --wait",
			found.MetadataVersion, found.Address, features.LatestKafka.Release()))
	}
	o.ClusterID, o.ClusterIDFrom = &found.ClusterID, "the controller at "+found.Address
	return nil
}

// refusePartitions refuses unformatted directories with topic data. The data may be of another cluster than the one
// that responds, and the broker would then give it up.
func refusePartitions(dirs metaprops.Ensemble) error {
	for _, d := range dirs.In(metaprops.Empty) {
		entries, _ := os.ReadDir(d.Path) // format.New reports a directory that cannot be read
		for _, e := range entries {
			if logdir.IsTopicPartition(e.Name()) && !e.Type().IsRegular() {
				return &problem.Problem{
					What:  d.Path + " has partitions, but no meta.properties that names their cluster",
					Where: filepath.Join(d.Path, e.Name()), Fix: logdir.FixLostProperties,
				}
			}
		}
	}
	return nil
}

func (s *session) identify(ctx *urfave.Context, conf *config.Config) (client.Identity, error) {
	o, err := client.QuorumOptions(conf)
	if err != nil {
		return client.Identity{}, err
	}
	o.Program, o.Version, o.Tell = program, version, s.Note
	if text := ctx.String("timeout"); text != "" {
		if o.Settings.Timeout, err = time.ParseDuration(text); err != nil || o.Settings.Timeout <= 0 {
			return client.Identity{}, cli.Usage("the value of %s is not a duration such as 30s: %q", s.From["timeout"], text)
		}
	}
	if o.InstanceID, err = kafkaid.New(s.Random); err != nil {
		return client.Identity{}, err
	}
	quorum := client.NewCluster(o)
	defer quorum.Close()
	return quorum.Identify(ctx.Context)
}
