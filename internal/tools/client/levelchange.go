package client

import (
	"context"
	"errors"
	"slices"
	"strings"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/tools/health"
)

// ExcludesKafka reports whether the levels have a metadata.version at which Apache Kafka cannot join.
func ExcludesKafka(levels []features.Level) bool { return health.VersionIn(levels).SupportsClusterID() }

// DropsClusterID reports whether the wanted levels drop the cluster id from the metadata (KIP-1262).
func DropsClusterID(present, wanted []features.Level) bool {
	return health.VersionIn(present).DropsClusterID(health.VersionIn(wanted))
}

// mayDropClusterID reports whether they do so for any present levels.
func mayDropClusterID(wanted []features.Level) bool {
	version := health.VersionIn(wanted)
	return version.WithClusterID().DropsClusterID(version)
}

// Downgrade is what kfeatures downgrade is asked to do. Its methods add the steps that a downgrade to a release, or
// from 4.4-KIP1262, needs.
type Downgrade struct {
	Levels    []features.Level
	OfRelease bool // the levels are all those of a release, and the user has not named them one by one
}

// Prepare returns the levels that the cluster has, and the levels to send. It returns the latter also beside an error.
//
// Unlike Kafka, it leaves out the levels of a release that the cluster has not reached, such as kraft.version=1 with a
// static quorum, and the features that it does not know, such as share.version on Kafka 4.0. The cluster would refuse
// the whole request for them. It keeps them if the release itself is too new.
func (d Downgrade) Prepare(ctx context.Context, c *Cluster) (before, levels []features.Level, err error) {
	levels = slices.Clone(d.Levels)
	t := updateTask
	if d.OfRelease || mayDropClusterID(levels) { // the next steps depend on the description
		t = describeTask
	}
	present, err := c.Features().describe(ctx, t, AnyNode)
	if err != nil {
		return nil, levels, err
	}
	current := present.Finalized(features.MetadataVersionName)
	if d.OfRelease && current.Includes(health.LevelOf(levels, features.MetadataVersionName)) {
		levels = slices.DeleteFunc(levels, func(l features.Level) bool {
			isKnown := slices.ContainsFunc(present.Ranges, func(r features.Range) bool { return r.Name == l.Name })
			return !isKnown || !present.Finalized(l.Name).Includes(l)
		})
	}
	return present.Levels, levels, nil
}

// errNoAssignment is what Kafka's tool prints if no node responds.
//
//lint:ignore ST1005 it is Kafka's sentence
var errNoAssignment = errors.New("Timed out waiting for a node assignment. Call: updateFeatures")

// UpdateReason returns an error of an update that the cluster has not decided, in a form for the line of each feature.
func UpdateReason(err error) error {
	if errors.Is(err, ErrNoNode) {
		return errNoAssignment
	}
	if p, ok := errors.AsType[*problem.Problem](err); ok {
		return errors.New(strings.ReplaceAll(p.Error(), "\n", "; "))
	}
	return err
}
