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

// The two ends of the step that adds the cluster id to the metadata, or drops it (KIP-1262).
var (
	withClusterID    = features.Level{Name: features.MetadataVersionName, Level: int16(features.KIP1262)}
	withoutClusterID = features.Level{Name: features.MetadataVersionName, Level: int16(features.BaseOfKIP1262)}
)

// ExcludesKafka reports whether the levels have the metadata.version at which Apache Kafka cannot join.
func ExcludesKafka(levels []features.Level) bool { return slices.Contains(levels, withClusterID) }

// DropsClusterID reports whether the wanted levels take a cluster with the present levels from 4.4-KIP1262 to 4.4-IV2.
func DropsClusterID(present, wanted []features.Level) bool {
	return ExcludesKafka(present) && slices.Contains(wanted, withoutClusterID)
}

// Downgrade is what kfeatures downgrade is asked to do. Its methods add the steps that a downgrade to a release, or
// from 4.4-KIP1262, needs.
type Downgrade struct {
	Levels    []features.Level
	OfRelease bool // the levels are all those of a release, and the user has not named them one by one
	Wait      bool
}

// Prepare returns the levels that the cluster has, and the levels to send. It returns the latter also beside an error.
// With Wait, a downgrade from 4.4-KIP1262 first waits until the voters have registered.
//
// Unlike Kafka, it leaves out the levels of a release that the cluster has not reached, such as kraft.version=1 with a
// static quorum, and the features that it does not know, such as share.version on Kafka 4.0. The cluster would refuse
// the whole request for them. It keeps them if the release itself is too new.
func (d Downgrade) Prepare(ctx context.Context, c *Cluster) (before, levels []features.Level, err error) {
	levels = slices.Clone(d.Levels)
	t := updateTask
	if d.OfRelease || slices.Contains(levels, withoutClusterID) { // the next steps depend on the description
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
	if DropsClusterID(present.Levels, levels) && d.Wait {
		err = c.Features().WaitRegistered(ctx, levels)
	}
	return present.Levels, levels, err
}

// WaitForFiles waits until every node has rewritten its files, if the downgrade goes to 4.4-IV2.
func (d Downgrade) WaitForFiles(ctx context.Context, c *Cluster) error {
	if !slices.Contains(d.Levels, withoutClusterID) {
		return nil
	}
	return c.Features().WaitDowngraded(ctx)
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
