package client

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/evidence"
	"kstorage/internal/config"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// This file keeps the brokers' min.insync.replicas when an upgrade enables eligible leader replicas. Package health
// decides whether there is a value to store.

// sendWithELR is send for levels of which the one with the index i enables the feature, while the view has a value to
// store, or has not judged the values. It validates the levels first, so that a refused upgrade stores nothing.
func (u LevelUpgrade) sendWithELR(ctx context.Context, f Features, v *health.View, i int) Outcome {
	o := f.update(ctx, u.Levels, Upgrade, true)
	acceptsAny := slices.Contains(o.Refused, nil)
	if o.Err != nil || !acceptsAny {
		return o
	}
	if o.Refused[i] != nil { // only Kafka 3.9 accepts a part of a request
		return u.sendWithout(ctx, f, v, i, o.Refused[i])
	}
	if v.HasNodeWithoutELR() { // that node has registered a newer release since the view was made
		return u.sendWithNewView(ctx, f, v, i)
	}
	value := v.MinISRToStore()
	found, err := f.cluster.storeMinISR(ctx, value, u.ValidateOnly)
	if refusal := storeRefusalIn(err); refusal != nil {
		return u.holdBack(ctx, f, v, i, v.StoreObstacle(u.Levels[i], *refusal))
	}
	if err != nil { // once metadata.version has risen, a repeated --latest would no longer enable the feature
		return Outcome{Err: err}
	}
	if found != health.NotSet && found != value {
		change := fmt.Sprintf("the cluster-wide default has just been set to min.insync.replicas=%d, "+
			"whereas the brokers had %d", found, value)
		return u.holdBack(ctx, f, v, i, v.OutdatedObstacle(change))
	}
	if u.OnStore != nil {
		u.OnStore(value)
	}
	u.hasStored = true
	return u.send(ctx, f, v)
}

// sendWithNewView is send after the leader has accepted the feature, although v has a node that lacks it.
func (u LevelUpgrade) sendWithNewView(ctx context.Context, f Features, v *health.View, i int) Outcome {
	v, err := f.renewView(ctx, v, u.Levels[i])
	if err != nil {
		return Outcome{Err: err}
	}
	if v.HasNodeWithoutELR() {
		const change = "the leader accepts the feature, but a node reports a release that does not support it"
		return u.holdBack(ctx, f, v, i, v.OutdatedObstacle(change))
	}
	return u.send(ctx, f, v)
}

// renewView returns a view with the present values of min.insync.replicas. l enables the feature.
func (f Features) renewView(ctx context.Context, v *health.View, l features.Level) (*health.View, error) {
	current, err := f.ViewBeforeUpgrade(ctx, []features.Level{l}, v.Request)
	if err != nil {
		return nil, err
	}
	current.Step = v.Step
	return current, nil
}

// storeMinISR gives the cluster a value, unless it has one. It returns the value that it has found, or health.NotSet.
//
// Kafka has no request that sets a value only if there is none. So each attempt reads the value right before it writes,
// because an operator may have set one since the view was made, or during an election.
func (c *Cluster) storeMinISR(ctx context.Context, value int, validateOnly bool) (found int, err error) {
	mayHaveArrived := false
	err = c.retry(ctx, task{doing: "store the brokers' min.insync.replicas"}, func(ctx context.Context) error {
		q, err := c.Quorum().askCommitted(ctx)
		if err != nil {
			return err
		}
		n, err := c.discovery.responsible(ctx)
		if err != nil {
			return err
		}
		found, err = c.readMinISR(ctx, q, n)
		if err != nil || found != health.NotSet {
			return err
		}
		err = c.setMinISR(ctx, n, value, validateOnly)
		if err != nil && remote.Classify(err).MayHaveTakenEffect() {
			mayHaveArrived = true
		}
		return err
	})
	if err != nil && mayHaveArrived && !validateOnly {
		err = maybeDone(err, "each broker has the same min.insync.replicas either way, so repeat the upgrade")
	}
	return found, err
}

func (c *Cluster) setMinISR(ctx context.Context, n Node, value int, validateOnly bool) error {
	_, err := send(ctx, c.discovery, n, idempotentRequest, func(ctx context.Context, client *remote.Client) (any, error) {
		return nil, client.SetMinISR(ctx, value, validateOnly)
	})
	return err
}

// storeRefusalIn returns nil unless the cluster has refused for good to show or to take its value.
func storeRefusalIn(err error) *health.StoreRefusal {
	r, isRefusal := errors.AsType[*remote.Refusal](err)
	concernsValue := isRefusal && (r.API == kmsg.IncrementalAlterConfigs || r.API == kmsg.DescribeConfigs)
	if !concernsValue || !remote.Classify(r).Final {
		return nil
	}
	return &health.StoreRefusal{Reason: r.Error(), Denied: r.Code == kerr.ClusterAuthorizationFailed}
}

// readMinISR returns the cluster's value at the high watermark of q, or health.NotSet. A controller does not show how
// old its settings are, so its client reads the log. Without the log, that client has no value to store.
func (c *Cluster) readMinISR(ctx context.Context, q *health.Quorum, n Node) (int, error) {
	if !c.options.Controllers {
		return c.askMinISR(ctx, q, n)
	}
	if _, err := c.readMetadata(ctx, q); err != nil {
		return 0, err
	}
	return requireMinISR(minISROf(c.reader.Backup().Image, config.OfServer, ""))
}

// askMinISR returns the cluster's value as a node describes it, or health.NotSet. A broker must first reach the high
// watermark of q.
func (c *Cluster) askMinISR(ctx context.Context, q *health.Quorum, n Node) (int, error) {
	if !c.options.Controllers {
		limited, cancel := context.WithTimeout(ctx, nodeTimeout)
		defer cancel()
		if !c.awaitMetadata(limited, n, q.HighWatermark).IsYes() {
			return 0, pendingf("%v is behind in the metadata log, or does not respond", n)
		}
	}
	request := remote.NodeSettings(n.ID, minISRKey)
	request.Resources[0].ResourceName = "" // stands for all brokers
	all, err := c.askConfigs(ctx, n, request)
	if err != nil {
		return 0, err
	}
	return requireMinISR(minISRFrom(all, kmsg.ConfigSourceDynamicDefaultBrokerConfig))
}

func requireMinISR(value evidence.Value[int]) (int, error) {
	if known, isKnown := value.Get(); isKnown {
		return known, nil
	}
	return 0, errors.New(value.Reason())
}

// addClusterMinISR completes what the view needs to judge the feature. n is the responsible node.
func (s *surveyor) addClusterMinISR(ctx context.Context, n Node) {
	v := s.view
	ctx, cancel := context.WithTimeout(ctx, s.timeFor(nodeTimeout))
	defer cancel()
	// The value is unknown if the client has read neither the log nor the settings of a broker.
	if v.DefaultMinISR.IsUnknown() && !v.ConfigsDenied {
		value, err := s.cluster.askMinISR(ctx, v.Watch.Last, n)
		switch {
		case err == nil:
			v.DefaultMinISR = evidence.Of(value)
		case errors.Is(err, kerr.ClusterAuthorizationFailed):
			v.ConfigsDenied = true
			s.unseen("cannot read the cluster's %s: %s", minISRKey, deniedConfigs)
		default:
			s.unseen("cannot read the cluster's %s: %s", minISRKey, reasons(err))
		}
	}
	// So a plan does not promise what the upgrade would leave out. If this request is lost, the store itself decides.
	if value := v.MinISRToStore(); value != health.NotSet {
		v.StoreRefusal = storeRefusalIn(s.cluster.setMinISR(ctx, n, value, true))
	}
}
