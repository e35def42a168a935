package lifecycle

import (
	"context"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/server/replica"
)

const (
	// The pauses between attempts to register a controller. Unlike Kafka, which backs off up to 120 s: a downgrade waits
	// for the registration.
	registrationBackoff    = 100 * time.Millisecond
	registrationBackoffMax = 2 * time.Second

	// registrationLag is how long the record of an accepted registration may take to reach this node.
	registrationLag = time.Second

	// registrationCheckInterval is how often a registered controller checks the view. Waking at each commit would slow
	// the commits down.
	registrationCheckInterval = 250 * time.Millisecond
)

// Controller keeps a controller registered (KIP-919). It registers once the node has caught up, and again whenever the
// metadata has no registration under the node's id, or one of another incarnation.
type Controller struct {
	request   *kmsg.ControllerRegistrationRequest
	supported []features.Range
	views     *replica.Views
	channel   *Channel
	log       *slog.Logger
}

// NewController returns the registration of a controller. It owns channel.
func NewController(
	request *kmsg.ControllerRegistrationRequest, supported []features.Range, channel *Channel, log *slog.Logger,
) *Controller {
	return &Controller{request: request, supported: supported, views: channel.views, channel: channel, log: log}
}

// Run keeps the controller registered until ctx ends.
func (r *Controller) Run(ctx context.Context) {
	defer r.channel.Close()
	backoff := registrationBackoff
	failures := failureLog{log: r.log, role: "Controller", isController: true}
	for {
		v := r.views.Load()
		var pause <-chan time.Time
		if q := DueRegistration(r.request, r.supported, v); q != nil {
			_, err := checked[kmsg.Response](r.channel.Do(ctx, q))
			if ctx.Err() != nil {
				return
			}
			failures.note(err)
			if err == nil {
				backoff, pause = registrationBackoff, time.After(registrationLag)
			} else {
				pause = time.After(backoff)
				backoff = min(2*backoff, registrationBackoffMax)
			}
		} else if v.CaughtUp && v.Image.Controller(r.request.ControllerID) != nil {
			if v.Leader.LeaderID != raft.None {
				failures.note(nil) // a request whose response was lost may have been committed
			}
			pause = time.After(registrationCheckInterval)
		}
		select {
		case <-ctx.Done():
			return
		case <-pause:
		case <-nextView(v, pause):
		}
	}
}

// DueRegistration returns the request that a controller must send by this view, or nil. own lacks the features.
func DueRegistration(
	own *kmsg.ControllerRegistrationRequest, supported []features.Range, v *replica.View,
) *kmsg.ControllerRegistrationRequest {
	if !v.CaughtUp || v.ClusterID == "" || v.Leader.LeaderID == raft.None ||
		!v.Image.MetadataVersion().SupportsControllerRegistration() {
		return nil
	}
	known := v.Image.Controller(own.ControllerID)
	var registered []features.Range
	if known != nil {
		registered = known.Features
	}
	ranges, due := v.Announce(supported, registered)
	if !due && known != nil && known.IncarnationID == own.IncarnationID {
		return nil
	}
	q := *own
	for _, f := range ranges {
		q.Features = append(q.Features, kmsg.ControllerRegistrationRequestFeature{
			Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max,
		})
	}
	return &q
}
