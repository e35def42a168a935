package lifecycle

import (
	"context"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/metadata"
	"kstorage/internal/raft"
	"kstorage/internal/replica"
)

const (
	// Kafka's pauses between attempts to register a controller.
	registrationBackoff    = 100 * time.Millisecond
	registrationBackoffMax = 120 * time.Second

	// registrationShows is how long the record of an accepted registration may be on the way to this node.
	registrationShows = time.Second
)

// Controller keeps a controller registered (KIP-919): as soon as the metadata is there, and each time it
// shows another incarnation under the node's id, or none.
type Controller struct {
	request *kmsg.ControllerRegistrationRequest
	views   *replica.Views
	channel *Channel
	log     *slog.Logger
}

// NewController returns the registration of a controller. It owns channel.
func NewController(request *kmsg.ControllerRegistrationRequest, channel *Channel, log *slog.Logger) *Controller {
	return &Controller{request: request, views: channel.views, channel: channel, log: log}
}

// Run keeps the controller registered until ctx ends.
func (r *Controller) Run(ctx context.Context) {
	defer r.channel.Close()
	backoff := registrationBackoff
	for {
		v := r.views.Load()
		var pause <-chan time.Time
		if v.CaughtUp && v.ClusterID != "" && v.Leader.LeaderID != raft.None && r.missing(v.Image) {
			if err := r.register(ctx); err == nil {
				backoff, pause = registrationBackoff, time.After(registrationShows)
			} else if ctx.Err() == nil {
				r.log.Debug("Controller registration failed", "error", err, "retryIn", backoff)
				pause = time.After(backoff)
				backoff = min(2*backoff, registrationBackoffMax)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-pause:
		case <-next(v, pause):
		}
	}
}

// missing reports whether the cluster keeps registrations of controllers, and lacks this one.
func (r *Controller) missing(image *metadata.Image) bool {
	known := image.Controller(r.request.ControllerID)
	return image.MetadataVersion().Includes(metadata.ControllerRegistration) &&
		(known == nil || known.IncarnationID != r.request.IncarnationID)
}

func (r *Controller) register(ctx context.Context) error {
	resp, err := r.channel.Do(ctx, r.request)
	if err != nil {
		return err
	}
	return codeError(resp.(*kmsg.ControllerRegistrationResponse).ErrorCode)
}
