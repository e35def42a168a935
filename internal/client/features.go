package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/health"
	"kstorage/internal/problem"
	"kstorage/internal/wire"
)

// Description is a node's view of the features of the cluster.
type Description struct {
	Epoch  int64            // of the finalized levels; -1: not known
	Ranges []features.Range // that the node supports, by name; never nil
	Levels []features.Level // the finalized levels of these features
}

// AnyNode can be passed to Describe instead of a node id.
const AnyNode = -1

// Describe returns the features as the node with this id sees them. With AnyNode, it chooses the node.
func (c *Cluster) Describe(ctx context.Context, nodeID int32) (Description, error) {
	return c.describe(ctx, "describe the features", nodeID)
}

func (c *Cluster) describe(ctx context.Context, doing string, nodeID int32) (d Description, err error) {
	err = c.retry(ctx, doing, func(ctx context.Context) error {
		n, err := c.named(ctx, nodeID)
		if err == nil {
			d, err = c.features(ctx, n)
		}
		return err
	})
	return d, err
}

// notInVersion matches what a node refuses in the version of a client (KIP-511). It also refuses an empty version, and
// one with a dot or a dash at either end.
var notInVersion = regexp.MustCompile(`[^a-zA-Z0-9.-]`)

// features asks a node for its view of the features.
func (c *Cluster) features(ctx context.Context, n Node) (Description, error) {
	q := kmsg.NewPtrApiVersionsRequest()
	q.ClientSoftwareName = c.options.Program
	q.ClientSoftwareVersion = strings.Trim(notInVersion.ReplaceAllString(c.options.Version, "-"), ".-")
	q.ClientSoftwareVersion = cmp.Or(q.ClientSoftwareVersion, "unknown")
	r, err := query[*kmsg.ApiVersionsResponse](ctx, c, n, q)
	if err != nil {
		return Description{}, err
	}
	d := Description{Epoch: r.FinalizedFeaturesEpoch, Ranges: []features.Range{}}
	for _, s := range r.SupportedFeatures {
		d.Ranges = append(d.Ranges, features.Range{Name: s.Name, Min: s.MinVersion, Max: s.MaxVersion})
		for _, f := range r.FinalizedFeatures {
			if f.Name == s.Name {
				d.Levels = append(d.Levels, features.Level{Name: f.Name, Level: f.MaxVersionLevel})
			}
		}
	}
	slices.SortFunc(d.Ranges, func(a, b features.Range) int { return strings.Compare(a.Name, b.Name) })
	return d, nil
}

// Finalized returns the finalized level of a feature; 0: none.
func (d Description) Finalized(feature string) features.Level {
	return health.LevelOf(d.Levels, feature)
}

// named returns the node with this id, or for AnyNode the responsible one.
func (c *Cluster) named(ctx context.Context, id int32) (Node, error) {
	if id == AnyNode {
		return c.responsible(ctx)
	}
	n, err := c.find(ctx)
	if err != nil {
		return Node{}, err
	}
	var known []string
	for _, m := range n.members() {
		if m.ID == id {
			return m, nil
		}
		known = append(known, fmt.Sprintf("%d at %s", m.ID, m.Address))
	}
	kind := "brokers"
	if c.options.Controllers {
		kind = "controllers"
	}
	return Node{}, &problem.Problem{
		What:  fmt.Sprintf("there is no node %d", id),
		Where: fmt.Sprintf("the %s that %v knows: %s", kind, n, strings.Join(known, ", ")),
	}
}

// UpgradeType is the direction in which a level may change.
type UpgradeType int8

// The types of UpdateFeatures.
const (
	Upgrade         UpgradeType = 1
	SafeDowngrade   UpgradeType = 2
	UnsafeDowngrade UpgradeType = 3 // even if metadata may be lost
)

// Update changes the levels of features. With validateOnly, the cluster only checks the change. A
// feature may already have its new level. refused has, for each level, the reason why the cluster refuses it, or nil.
// err is set if the cluster did not decide, or if its decision is not known.
func (c *Cluster) Update(
	ctx context.Context, levels []features.Level, t UpgradeType, validateOnly bool,
) (refused []error, err error) {
	sent := false
	err = c.retry(ctx, "update the features", func(ctx context.Context) error {
		n, err := c.responsible(ctx)
		if err != nil {
			return err
		}
		switch newest, err := c.version(ctx, n.Address, kmsg.UpdateFeatures); {
		case errors.Is(err, wire.ErrUnsupported):
			return &problem.Problem{
				What: fmt.Sprintf("%v does not support feature updates", n),
				Fix:  "Apache Kafka's brokers support them from 3.3 on, its controllers from 3.7 on",
			}
		case err == nil && newest == 0: // version 0 has no validateOnly: it would make the change
			return &problem.Problem{
				What: fmt.Sprintf("%v only supports feature updates as they were before KRaft", n),
				Fix:  "upgrade the cluster to Apache Kafka 3.3 or newer",
			}
		}
		response, err := c.ask(ctx, n, updateRequest(levels, t, validateOnly, c.options.Settings.RequestTimeout), true)
		mayHaveArrived := err == nil || !classify(err).unsent
		sent = sent || (mayHaveArrived && !validateOnly)
		if err != nil {
			return err
		}
		refused, err = c.refusals(n, levels, response.(*kmsg.UpdateFeaturesResponse))
		return err
	})
	if sent {
		err = maybeDone(err, "check the levels with describe")
	}
	return refused, err
}

func updateRequest(levels []features.Level, t UpgradeType, validateOnly bool, timeout time.Duration) kmsg.Request {
	q := kmsg.NewPtrUpdateFeaturesRequest()
	q.TimeoutMillis = int32(timeout.Milliseconds())
	q.ValidateOnly = validateOnly
	for _, l := range levels {
		u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
		u.Feature = l.Name
		u.MaxVersionLevel = l.Level
		u.UpgradeType = int8(t)
		q.FeatureUpdates = append(q.FeatureUpdates, u)
	}
	return q
}

// refusals returns the result for each level. The top-level error code applies to all levels. Versions below 2 also
// have a code for each feature.
func (c *Cluster) refusals(n Node, levels []features.Level, r *kmsg.UpdateFeaturesResponse) ([]error, error) {
	out := make([]error, len(levels))
	for i, l := range levels {
		out[i] = refused(r.ErrorCode, r.ErrorMessage)
		for _, result := range r.Results {
			if out[i] == nil && result.Feature == l.Name {
				out[i] = refused(result.ErrorCode, result.ErrorMessage)
			}
		}
		if err := c.failed(n, out[i]); isRetriable(err) {
			return nil, err
		}
	}
	return out, nil
}

// Wait waits until every broker, or with Options.Controllers every controller, reports these levels, and returns these
// nodes. It does not wait for fenced brokers, nor for the controllers in gone: they are registered, but are down and
// not voters.
func (c *Cluster) Wait(ctx context.Context, levels []features.Level) (nodes, gone []Node, err error) {
	behindOnly := false // the last attempt failed only for nodes that do not report the levels
	err = c.retry(ctx, "confirm the levels on every node", func(ctx context.Context) error {
		n, err := c.find(ctx)
		if err != nil {
			behindOnly = behindOnly && expired(ctx)
			return err
		}
		nodes = n.members()
		if len(nodes) == 0 {
			return retriablef("%v knows no nodes", n)
		}
		if c.options.Controllers && !behindOnly {
			gone = goneControllers(ctx, c, nodes)
		}
		nodes = slices.DeleteFunc(nodes, func(m Node) bool {
			return slices.ContainsFunc(gone, func(g Node) bool { return g.ID == m.ID })
		})
		// All at once, so that a node that hangs does not use up the time of the others.
		behind := make([]error, len(nodes))
		var asked sync.WaitGroup
		for i, m := range nodes {
			asked.Go(func() { behind[i] = c.reports(ctx, m, levels) })
		}
		asked.Wait()
		if err := errors.Join(behind...); err != nil {
			behindOnly = true
			return &retriable{err: err}
		}
		return nil
	})
	if behindOnly && err != nil {
		setFix(err, "start the nodes that do not report the levels, or check their logs; to wait longer, pass --timeout")
	}
	return nodes, gone, err
}

// goneControllers returns the registered controllers that are down and not voters. Without a leader, it returns none.
func goneControllers(ctx context.Context, c *Cluster, controllers []Node) []Node {
	ctx, cancel := context.WithTimeout(ctx, c.Remaining()/2)
	defer cancel()
	q, err := c.askCommitted(ctx)
	if err != nil {
		return nil
	}
	w := health.NewWatch(q)
	gone := func() []Node {
		return slices.DeleteFunc(slices.Clone(controllers), func(n Node) bool {
			_, votes := w.Last.Voter(n.ID)
			return votes || w.IsUp(n.ID)
		})
	}
	if c.watch(ctx, w, func() bool { return len(gone()) == 0 }) != nil {
		return nil
	}
	return gone()
}

// reports returns an error if a node does not report all levels.
func (c *Cluster) reports(ctx context.Context, n Node, levels []features.Level) error {
	d, err := c.features(ctx, n)
	if err != nil {
		return err
	}
	for _, l := range levels {
		if has := d.Finalized(l.Name); has != l {
			return fmt.Errorf("%v reports %v", n, has)
		}
	}
	return nil
}
