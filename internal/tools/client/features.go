package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// Features describes and changes the feature levels of a cluster (KIP-584).
type Features struct{ cluster *Cluster }

// Description is a node's view of the features of the cluster.
type Description struct {
	Epoch  int64            // of the finalized levels; -1: not known
	Ranges []features.Range // that the node supports, by name; never nil
	Levels []features.Level // the finalized levels of these features
}

// Finalized returns the finalized level of a feature; 0: none.
func (d Description) Finalized(feature string) features.Level {
	return health.LevelOf(d.Levels, feature)
}

// AnyNode can be passed to Describe instead of a node id.
const AnyNode = -1

var (
	describeTask = task{doing: "describe the features"}
	updateTask   = task{doing: "update the features"}
)

// Describe returns the features as the node with this id sees them. With AnyNode, it chooses the node.
func (f Features) Describe(ctx context.Context, nodeID int32) (Description, error) {
	return f.describe(ctx, describeTask, nodeID)
}

func (f Features) describe(ctx context.Context, t task, nodeID int32) (d Description, err error) {
	err = f.cluster.retry(ctx, t, func(ctx context.Context) error {
		n, err := f.cluster.discovery.named(ctx, nodeID)
		if err != nil {
			return err
		}
		d, err = f.askNode(ctx, n)
		return err
	})
	return d, err
}

// notInVersion matches what a node refuses in the version of a client (KIP-511). It also refuses an empty version, and
// one with a dot or a dash at either end.
var notInVersion = regexp.MustCompile(`[^a-zA-Z0-9.-]`)

// askNode asks a node once for its view of the features.
func (f Features) askNode(ctx context.Context, n Node) (Description, error) {
	version := notInVersion.ReplaceAllString(f.cluster.options.Version, "-")
	q := kmsg.NewPtrApiVersionsRequest()
	q.ClientSoftwareName = raftrpc.Software // a leader withholds the ClusterIdRecord from a connection with another name
	q.ClientSoftwareVersion = cmp.Or(strings.Trim(version, ".-"), "unknown")
	r, err := query[*kmsg.ApiVersionsResponse](ctx, f.cluster, n, q)
	if err != nil {
		return Description{}, err
	}
	d := Description{Epoch: r.FinalizedFeaturesEpoch, Ranges: []features.Range{}}
	for _, supported := range r.SupportedFeatures {
		name := supported.Name
		d.Ranges = append(d.Ranges, features.Range{Name: name, Min: supported.MinVersion, Max: supported.MaxVersion})
		for _, finalized := range r.FinalizedFeatures {
			if finalized.Name == name {
				d.Levels = append(d.Levels, features.Level{Name: name, Level: finalized.MaxVersionLevel})
			}
		}
	}
	slices.SortFunc(d.Ranges, func(a, b features.Range) int { return strings.Compare(a.Name, b.Name) })
	return d, nil
}

// UpgradeType is the direction in which a level may change.
type UpgradeType int8

// The types of UpdateFeatures.
const (
	Upgrade         UpgradeType = 1
	SafeDowngrade   UpgradeType = 2
	UnsafeDowngrade UpgradeType = 3 // even if metadata may be lost
)

// Outcome is how an update of levels has ended.
type Outcome struct {
	Refused   []error // for each level, why the cluster refuses it, or nil; empty if Err is set
	Obstacle  error   // what the client knows about a refusal beyond its text, such as a voter that is down
	Err       error   // the cluster did not decide, or its decision is not known
	MaybeDone bool    // Err is set, and the request may have taken effect
	GaveUp    bool    // the client has waited for the voters, and the refusals have outlasted that wait
}

// Update changes the levels of features. With validateOnly, the cluster only checks the change. A feature may already
// have its new level, so the request is idempotent. refused has, for each level, the reason why the cluster refuses it,
// or nil. err is set if the cluster did not decide, or if its decision is not known.
func (f Features) Update(
	ctx context.Context, levels []features.Level, t UpgradeType, validateOnly bool,
) (refused []error, err error) {
	o := f.update(ctx, levels, t, validateOnly)
	return o.Refused, o.Err
}

func (f Features) update(ctx context.Context, levels []features.Level, t UpgradeType, validateOnly bool) (o Outcome) {
	c := f.cluster
	mayHaveArrived := false
	o.Err = c.retry(ctx, updateTask, func(ctx context.Context) error {
		n, err := c.discovery.responsible(ctx)
		if err != nil {
			return err
		}
		if err := f.checkUpdatable(ctx, n); err != nil {
			return err
		}
		q := updateRequest(levels, t, validateOnly, c.options.Settings.RequestTimeout)
		response, err := ask[*kmsg.UpdateFeaturesResponse](ctx, c, n, q)
		if err == nil || remote.Classify(err).MayHaveTakenEffect() {
			mayHaveArrived = true
		}
		if err != nil {
			return err
		}
		o.Refused, err = f.refusals(n, levels, response)
		return err
	})
	o.MaybeDone = o.Err != nil && mayHaveArrived && !validateOnly
	if o.MaybeDone {
		o.Err = maybeDone(o.Err, "check the levels with "+c.options.Connection.Kfeatures("describe").String())
	}
	return o
}

// checkUpdatable returns an error if a node is known to be too old for an update.
func (f Features) checkUpdatable(ctx context.Context, n Node) error {
	newest, err := f.cluster.connections.of(n).Version(ctx, kmsg.UpdateFeatures)
	switch {
	case errors.Is(err, wire.ErrUnsupported):
		return &problem.Problem{
			What: fmt.Sprintf("%v does not support feature updates", n),
			Fix:  "Apache Kafka's brokers support them from 3.3 on, its controllers from 3.7 on",
		}
	case err != nil:
		return f.cluster.options.explain(n, idempotentRequest, err)
	case newest == 0: // version 0 has no validateOnly: it would make the change
		return &problem.Problem{
			What: fmt.Sprintf("%v only supports feature updates as they were before KRaft", n),
			Fix:  "upgrade the cluster to Apache Kafka 3.3 or newer",
		}
	}
	return nil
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
// have a code for each feature. A code such as NOT_CONTROLLER is no result, but a failed request.
func (f Features) refusals(n Node, levels []features.Level, r *kmsg.UpdateFeaturesResponse) ([]error, error) {
	out := make([]error, len(levels))
	for i, l := range levels {
		out[i] = remote.RefusalOf(r)
		for _, result := range r.Results {
			if out[i] == nil && result.Feature == l.Name {
				out[i] = remote.Refuse(kmsg.UpdateFeatures, result.ErrorCode, result.ErrorMessage)
			}
		}
		if out[i] != nil && !remote.Classify(out[i]).Final {
			return nil, f.cluster.options.explain(n, idempotentRequest, out[i])
		}
	}
	return out, nil
}
