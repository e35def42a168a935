package main

import (
	"context"
	"fmt"
	"slices"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
	"kstorage/internal/cli"
	"kstorage/internal/client"
)

// The two ends of the step that adds the cluster id to the metadata, or drops it (KIP-1262).
var (
	withClusterID    = features.Level{Name: features.MetadataVersionName, Level: int16(features.KIP1262)}
	withoutClusterID = features.Level{Name: features.MetadataVersionName, Level: int16(features.LatestKafka)}
)

const kafkaCannotJoin = "Apache Kafka cannot join a cluster at metadata.version 4.4-KIP1262; " +
	"to go back, run kfeatures downgrade --release-version 4.4 --wait"

// prepareDowngrade returns the levels to send in a downgrade from 4.4-KIP1262. With --wait, it first waits until the
// voters have registered.
//
// It leaves out the levels of the release that the cluster has not reached, such as kraft.version=1 with a static
// quorum. The cluster would refuse the whole request for them. With --wait this also holds after the downgrade, so that
// the command can be repeated.
func (s *session) prepareDowngrade(
	ctx *urfave.Context, cluster *client.Cluster, wanted []features.Level,
) ([]features.Level, error) {
	if s.Command != downgrade || !slices.Contains(wanted, withoutClusterID) {
		return wanted, nil
	}
	d, err := cluster.Features().Describe(context.Background(), client.AnyNode)
	if err != nil {
		return wanted, err
	}
	current := d.Finalized(features.MetadataVersionName)
	if ctx.IsSet(releaseVersion) && (current == withClusterID || current == withoutClusterID && ctx.Bool(wait)) {
		wanted = slices.DeleteFunc(wanted, func(l features.Level) bool { return !d.Finalized(l.Name).Includes(l) })
	}
	if current == withClusterID && ctx.Bool(wait) {
		err = cluster.Features().WaitRegistered(context.Background(), wanted)
	}
	return wanted, err
}

// awaitNodes returns the nodes when all report the levels. A downgrade to 4.4-IV2 also waits for their files.
func (s *session) awaitNodes(
	ctx *urfave.Context, cluster *client.Cluster, wanted []features.Level,
) ([]client.Node, error) {
	if s.Command == downgrade && slices.Contains(wanted, withoutClusterID) {
		if err := cluster.Features().WaitDowngraded(context.Background()); err != nil {
			return nil, err
		}
	}
	nodes, gone, err := cluster.Features().Wait(context.Background(), wanted)
	for _, n := range gone {
		s.Warn(fmt.Sprintf("%v is down and no voter, so it was not waited for; if it is gone for good, run: "+
			"kstorage unregister %s %d", n, cli.Connection(ctx), n.ID))
	}
	return nodes, err
}
