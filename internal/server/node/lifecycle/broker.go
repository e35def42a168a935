package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/replica"
)

// Kafka's fixed times of the broker lifecycle.
const (
	// fastHeartbeatInterval applies while the broker starts or shuts down, and after failures, each of which doubles it.
	fastHeartbeatInterval = 10 * time.Millisecond
	// After controlledShutdownTimeout, the broker stops without the controller's permission.
	controlledShutdownTimeout = 5 * time.Second
)

// BrokerState is a state of the broker lifecycle. A broker enters them in ascending order.
type BrokerState int32

const (
	brokerStarting BrokerState = iota // registers, and reads up to its own registration
	brokerRecovery                    // has caught up, and asks to be unfenced
	brokerRunning
	brokerStopping // requests a controlled shutdown
)

func (s BrokerState) String() string {
	return [...]string{"STARTING", "RECOVERY", "RUNNING", "PENDING_CONTROLLED_SHUTDOWN"}[s]
}

// Code is Kafka's number of the state.
func (s BrokerState) Code() int { return [...]int{1, 2, 3, 6}[s] }

// BrokerConfig is what a Broker knows about its node.
type BrokerConfig struct {
	Registration        *kmsg.BrokerRegistrationRequest // without the cluster id, features and log directories
	Supported           []features.Range
	LogDirs             func() [][16]byte
	HeartbeatInterval   time.Duration // broker.heartbeat.interval.ms
	RegistrationTimeout time.Duration // initial.broker.registration.timeout.ms
	KeepsRunning        bool          // a replica fences the broker, and does not stop the node
	Config              shell.Target  // names the node's configuration, for commands in advice
}

// Broker is the lifecycle of a broker as the active controller sees it (KIP-631): registration, then heartbeats, first
// fenced until it has caught up, then unfenced; at the end it requests a controlled shutdown.
//
// The broker stores no topics. From 4.3-IV0 on it reports all its directories as cordoned, and below that level it
// warns. If it is assigned a replica anyway, it stops, or with KeepsRunning stays fenced.
//
// Clients ask any broker that they know for a coordinator, a producer id and more, which this broker cannot provide. So
// while another broker stores topics, this one asks to stay fenced, and no Metadata response lists it. It still serves
// as a bootstrap address.
type Broker struct {
	BrokerConfig
	views   *replica.Views
	channel *Channel
	log     *slog.Logger

	failures    failureLog            // of reportDowngrade
	hadReplicas bool                  // at the last call of checkReplicas
	running     chan struct{}         // closed when the broker is in RUNNING
	state       atomic.Int32          // a BrokerState; only Run changes it
	lastFailure atomic.Pointer[error] // of the last attempt to register; nil before the first and after a success
}

// NewBroker returns a broker that has not registered yet. It owns channel.
func NewBroker(cfg BrokerConfig, channel *Channel, log *slog.Logger) *Broker {
	return &Broker{
		BrokerConfig: cfg, views: channel.views, channel: channel, log: log, running: make(chan struct{}),
		failures: failureLog{log: log, role: "Broker"},
	}
}

// State returns the current state.
func (b *Broker) State() BrokerState { return BrokerState(b.state.Load()) }

// Running returns a channel that is closed when the broker enters RUNNING.
func (b *Broker) Running() <-chan struct{} { return b.running }

// WaitsFor returns what keeps the broker from running, or "".
func (b *Broker) WaitsFor() string {
	if b.State() >= brokerRunning {
		return ""
	}
	why := "the active controller to register and unfence this broker"
	if refusal := b.lastFailure.Load(); refusal != nil {
		why += fmt.Sprintf("; the last attempt failed: %v", *refusal)
		if errors.Is(*refusal, responseError(kerr.DuplicateBrokerRegistration.Code)) {
			why += ". The cluster still has a session of a broker with this node.id. Unless that broker is running elsewhere, " +
				"its session ends after broker.session.timeout.ms (default: 9 s)"
		}
	}
	return why
}

// Run requests a controlled shutdown when work is cancelled. It returns when that is granted, when ctx ends, or with
// the reason why the broker must stop.
func (b *Broker) Run(ctx, work context.Context) error {
	defer b.channel.Close()
	requestCtx, cancel := context.WithCancel(ctx) // cancelling work ends the request in flight
	defer cancel()
	defer context.AfterFunc(work, cancel)()
	epoch, registered, err := b.register(requestCtx)
	if !registered {
		return err
	}
	fenced, failure, failures := true, "", 0
	for {
		state := b.State()
		stayFenced := b.staysFenced(b.views.Load().Image)
		b.reportDowngrade(requestCtx)
		resp, err := b.heartbeat(requestCtx, epoch, state, stayFenced)
		image := b.views.Load().Image
		hasCaughtUp := state != brokerStarting || (err == nil && resp.IsCaughtUp)
		if hasCaughtUp && state != brokerStopping {
			if err := b.checkReplicas(image.Replicas(b.Registration.BrokerID)); err != nil {
				return err
			}
		}
		switch {
		case state == brokerStopping && resp != nil && resp.ErrorCode == kerr.StaleBrokerEpoch.Code:
			return nil // it was unregistered
		case err != nil:
			if text := err.Error(); text != failure && !errors.Is(err, context.Canceled) {
				failure = text
				b.log.Warn("Heartbeat failed", "error", err)
			}
		case state == brokerStarting && resp.IsCaughtUp:
			b.enter(brokerRecovery)
			continue
		case state == brokerRecovery && resp.IsFenced == stayFenced:
			b.enter(brokerRunning)
			close(b.running)
			if version := image.MetadataVersion(); !version.SupportsCordonedDirectories() {
				b.log.Warn("An active controller of Apache Kafka may assign partitions to this broker, which cannot store "+
					"them. This broker can prevent that only if metadata.version is 4.3-IV0 or higher",
					"metadata.version", version)
			}
			fenced = stayFenced
			continue // reports the cordoned directories at once
		case state == brokerStopping && resp.ShouldShutdown:
			return nil
		case state == brokerRunning && resp.IsFenced != fenced:
			b.log.Info("The controller fenced or unfenced this broker",
				"fenced", resp.IsFenced, "othersHaveTopics", image.StoresTopics())
		}
		if err == nil {
			fenced, failure, failures = resp.IsFenced, "", 0
		} else {
			failures++
		}
		pause := b.HeartbeatInterval
		if state != brokerRunning || failures > 0 {
			pause = min(pause, fastHeartbeatInterval<<min(failures, 20)) // 20 doublings are hours
		}
		b.awaitNextHeartbeat(requestCtx, pause, stayFenced)
		if requestCtx.Err() == nil {
			continue
		}
		switch {
		case ctx.Err() != nil, state == brokerStarting: // a starting broker is fenced, and needs no controlled shutdown
			return nil
		case state == brokerStopping:
			b.log.Warn("Controlled shutdown timed out; stopping without it", "waited", controlledShutdownTimeout)
			return nil
		}
		b.enter(brokerStopping)
		requestCtx, cancel = context.WithTimeout(ctx, controlledShutdownTimeout)
		defer cancel() // the loop gets here only once
	}
}

// staysFenced reports whether clients must not find this broker, or whether it must not become a leader.
func (b *Broker) staysFenced(image *metadata.Image) bool {
	return image.StoresTopics() || image.Replicas(b.Registration.BrokerID) > 0
}

// awaitNextHeartbeat waits for pause. It returns early when ctx ends, or when the view calls for another stayFenced.
func (b *Broker) awaitNextHeartbeat(ctx context.Context, pause time.Duration, stayFenced bool) {
	over := time.After(pause)
	for {
		v := b.views.Load()
		if b.staysFenced(v.Image) != stayFenced {
			return
		}
		select {
		case <-v.Replaced():
		case <-over:
			return
		case <-ctx.Done():
			return
		}
	}
}

// heartbeat sends a heartbeat. If the response has an error code, it returns both the response and an error.
func (b *Broker) heartbeat(
	ctx context.Context, epoch int64, state BrokerState, stayFenced bool,
) (*kmsg.BrokerHeartbeatResponse, error) {
	image := b.views.Load().Image
	q := kmsg.NewPtrBrokerHeartbeatRequest()
	q.BrokerID, q.BrokerEpoch, q.CurrentMetadataOffset = b.Registration.BrokerID, epoch, int64(image.Offset)
	q.WantFence = state == brokerStarting || (stayFenced && state != brokerStopping)
	q.WantShutdown = state == brokerStopping
	build := func(version int16) (kmsg.Request, error) {
		q.SetVersion(version)
		if version >= 2 && state != brokerStarting && image.MetadataVersion().SupportsCordonedDirectories() {
			q.CordonedLogDirs = b.Registration.LogDirs
		}
		return q, nil
	}
	return checked[*kmsg.BrokerHeartbeatResponse](b.channel.call(ctx, q.Key(), q.MaxVersion(), build))
}

func (b *Broker) enter(s BrokerState) {
	text := fmt.Sprintf("Transitioning from %s to %s", b.State(), s)
	b.log.Info(text, "broker", b.Registration.BrokerID)
	b.state.Store(int32(s))
}

// register returns the broker's epoch. It needs a leader and the cluster id, and waits for both as long as that takes.
func (b *Broker) register(ctx context.Context) (epoch int64, registered bool, err error) {
	var timeout <-chan time.Time
	var failure error
	for {
		v := b.views.Load()
		var pause <-chan time.Time
		if v.ClusterID != "" && v.Leader.LeaderID != raft.None {
			if timeout == nil {
				timeout = time.After(b.RegistrationTimeout)
			}
			epoch, failure = b.sendRegistration(ctx, v)
			if failure == nil {
				b.lastFailure.Store(nil)
				b.log.Info("Broker registered", "broker", b.Registration.BrokerID, "epoch", epoch)
				return epoch, true, nil
			}
			b.lastFailure.Store(new(failure))
			wait := registrationBackoff
			if errors.Is(failure, responseError(kerr.NotController.Code)) {
				wait = fastHeartbeatInterval // the leader is still loading its log
			} else if errors.Is(failure, wire.ErrHandshake) {
				wait = reconnectPause
			}
			pause = time.After(wait)
		}
		select {
		case <-ctx.Done():
			return 0, false, nil
		case <-timeout:
			return 0, false, &problem.Problem{
				What: fmt.Sprintf("broker %d could not register within %v: %v",
					b.Registration.BrokerID, b.RegistrationTimeout, failure),
				Where: "initial.broker.registration.timeout.ms",
				Fix:   registrationFix(failure, false),
			}
		case <-pause:
		case <-nextView(v, pause):
		}
	}
}

// registrationFix returns what the operator can do about a failed registration as a broker or as a controller.
func registrationFix(failure error, asController bool) string {
	code, _ := errors.AsType[responseError](failure)
	switch int16(code) {
	case kerr.DuplicateBrokerRegistration.Code:
		return "another node is running with this node.id: stop it, or give each node its own id"
	case kerr.InvalidRegistration.Code:
		return "a log directory is a copy of one of another broker and has the same directory.id: remove it from log.dirs"
	case kerr.PolicyViolation.Code:
		return fmt.Sprintf("%s: unregister brokers that are gone (%v), or give this one fewer log directories and listeners",
			controller.RegistrationLimits, shell.Kstorage("unregister"))
	case kerr.UnsupportedVersion.Code:
		return fmt.Sprintf("the cluster uses features that this release does not support (%s describe lists them): "+
			"run the release of the other nodes", shell.NameOf("kfeatures"))
	case kerr.ClusterAuthorizationFailed.Code:
		if asController {
			return security.FixRefusedController + "; " + security.ACLForNow + "; " + security.AnonymousCaveat
		}
		return "allow this node's principal CLUSTER_ACTION on the cluster, " +
			"or add it to super.users of all controllers; " + security.AnonymousCaveat
	}
	return "check the active controller and the network between it and this node"
}

// nextView returns a channel that is closed when v is replaced. During a pause it returns nil, so that a new view does
// not cut the pause short.
func nextView(v *replica.View, pause <-chan time.Time) <-chan struct{} {
	if pause != nil {
		return nil
	}
	return v.Replaced()
}

func (b *Broker) sendRegistration(ctx context.Context, v *replica.View) (epoch int64, err error) {
	b.Registration.LogDirs = b.LogDirs() // read late: a directory may have failed when the cluster id was stored
	q := *b.Registration
	q.ClusterID = v.ClusterID
	ranges, _ := b.announce(v)
	for _, f := range ranges {
		q.Features = append(q.Features, kmsg.BrokerRegistrationRequestFeature{
			Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max,
		})
	}
	r, err := checked[*kmsg.BrokerRegistrationResponse](b.channel.Do(ctx, &q))
	if err != nil {
		return 0, err
	}
	return r.BrokerEpoch, nil
}

func (b *Broker) announce(v *replica.View) (ranges []features.Range, due bool) {
	var registered []features.Range
	if known := v.Image.Broker(b.Registration.BrokerID); known != nil {
		registered = known.Features
	}
	return v.Announce(b.Supported, registered)
}

// reportDowngrade registers again when this node has finished a downgrade. The broker keeps its epoch. After a failure,
// the next heartbeat brings another attempt.
func (b *Broker) reportDowngrade(ctx context.Context) {
	v := b.views.Load()
	if _, due := b.announce(v); !due {
		return
	}
	if _, err := b.sendRegistration(ctx, v); ctx.Err() == nil {
		b.failures.note(err)
	}
}
