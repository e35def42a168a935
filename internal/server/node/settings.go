package node

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"kstorage/internal/base/hostport"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/config/javaprops"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/acl"
	"kstorage/internal/server/node/nodedirs"
	"kstorage/internal/storage/raftlog"
)

// settings are a configuration as the parts of a node need it: typed, with Kafka's defaults, and without anything
// that this node would have to refuse.
type settings struct {
	nodedirs.Config // the identity of the node, and its directories

	Listeners  []listen        // to bind, in the order of the file
	Advertised []raft.Endpoint // the endpoints that a broker registers
	// How this node connects to the listeners of controllers and of other brokers; nil: PLAINTEXT.
	ToControllers, ToBrokers *security.Client
	Rules                    *acl.Rules // nil: no authorizer, all requests are allowed
	Rack                     *string    // broker.rack

	Raft       raft.Config // complete but for DirectoryID, ClusterID and Random
	Snapshots  metadata.SnapshotPolicy
	Controller controller.Config // complete but for ClusterID, Random and RandomIndex
	Server     wire.ServerConfig // the limits of a listener

	MaxConnections      int // of all listeners
	MaxConnectionsPerIP int

	HeartbeatInterval   time.Duration // of a broker
	RegistrationTimeout time.Duration // of a broker's first registration

	NoBootstrap error // why the node must not write the first records of a cluster, or nil

	Warnings []string
	Outdated []*problem.Problem // the trusted certificates that Warnings names
}

// listen is a listener to bind.
type listen struct {
	Name         string
	Host         string // "": all interfaces
	Port         uint16 // 0: any
	IsController bool
	Security     *security.Server // nil: PLAINTEXT
}

// Address returns the argument for net.Listen.
func (l listen) Address() string { return hostport.Join(l.Host, l.Port) }

// defaultConnections replaces Kafka's default for max.connections, which is no limit. A thousand brokers have a few
// connections each to a controller. Ten thousand idle connections take 100 MB.
const defaultConnections = 10_000

// newSettings reads a configuration. localHostName returns the name of this host, for listeners that advertise none.
// users looks up SCRAM credentials. Errors are *problem.Problem, joined: security settings that are not supported or
// invalid, and ports out of range.
func newSettings(c *config.Config, localHostName func() string, users security.Users) (settings, error) {
	r := settingsReader{Config: c, localHostName: localHostName, badPort: map[string]bool{}}
	r.refuseUnsupported()
	rules, err := acl.ReadRules(c.Plugin)
	r.errs = errors.Join(r.errs, err)
	s := settings{
		Config: nodedirs.Config{
			File:         c.File,
			Arguments:    c.Arguments,
			NodeID:       c.NodeID,
			NodeIDFrom:   c.NodeIDSource(),
			IsBroker:     c.IsBroker,
			IsController: c.IsController,
			LogDirs:      c.LogDirs,
			MetadataDir:  c.MetadataLogDir,
			Log: raftlog.Config{
				SegmentBytes:  int64(c.Int("metadata.log.segment.bytes")),
				SegmentMillis: c.Long("metadata.log.segment.ms"),
			},
		},

		Listeners:     r.listeners(users),
		Rules:         rules,
		ToControllers: r.client(c.ControllerListener(), "sasl.mechanism.controller.protocol"),

		Raft: r.raft(),
		Snapshots: metadata.SnapshotPolicy{
			MaxBytes:          c.Long("metadata.log.max.record.bytes.between.snapshots"),
			MaxIntervalMillis: raft.Millis(c.Long("metadata.log.max.snapshot.interval.ms")),
			Adaptive:          !c.Has("metadata.log.max.record.bytes.between.snapshots"),
		},
		Controller: controller.NewConfig(c),
		Server: wire.ServerConfig{
			MaxFrameBytes: min(c.Int("socket.request.max.bytes"), maxRequestBytes),
		},

		MaxConnections:      defaultConnections,
		MaxConnectionsPerIP: c.Int("max.connections.per.ip"),

		HeartbeatInterval:   time.Duration(c.Int("broker.heartbeat.interval.ms")) * time.Millisecond,
		RegistrationTimeout: time.Duration(c.Int("initial.broker.registration.timeout.ms")) * time.Millisecond,
	}
	for _, l := range s.Listeners {
		if l.Name == c.ControllerListener() { // the other controllers probably have the same settings
			s.ToControllers.ConnectsTo(l.Security)
		}
	}
	s.StaticVoters = s.Raft.StaticVoters
	if p := c.RefuseNewCluster(localHostName); p != nil {
		s.NoBootstrap = p
	}
	if c.Has("max.connections") {
		s.MaxConnections = max(c.Int("max.connections"), 1) // 0 would be no limit
	}
	if c.IsBroker {
		s.Advertised = r.endpoints(c.AdvertisedListeners)
		s.ToBrokers = r.client(c.BrokerListener, "sasl.mechanism.inter.broker.protocol")
		if !c.Null("broker.rack") {
			s.Rack = new(c.String("broker.rack"))
		}
	}
	if idle := c.Long("connections.max.idle.ms"); idle >= 0 {
		idle = min(max(idle, 1), math.MaxInt64/int64(time.Millisecond)) // operators write Long.MAX_VALUE for "never"
		s.Server.IdleTimeout = time.Duration(idle) * time.Millisecond
	}
	if rules == nil && c.Has("super.users") {
		s.Warnings = append(s.Warnings,
			"super.users protects nothing without authorizer.class.name: "+c.Source("super.users"))
	}
	if _, ignored := r.Unsupported(); len(ignored) > 0 {
		for i, key := range ignored {
			if !javaprops.IsName(key) {
				ignored[i] = "the key at " + r.Source(key)
			}
		}
		slices.Sort(ignored)
		s.Warnings = append(s.Warnings,
			fmt.Sprintf("%s has settings that kstorage ignores: %s", r.File, strings.Join(ignored, ", ")))
	}
	warnings, outdated, notEnforced := securityWarnings(c, &s)
	s.Warnings = append(s.Warnings, warnings...)
	s.Outdated = outdated
	return s, c.Conceal(distinct(errors.Join(r.errs, notEnforced)))
}

// distinct leaves out problems that follow from an earlier one. Several listeners may share a wrong setting. And if the
// value of a store cannot be resolved, reading the store fails too.
func distinct(errs error) error {
	var reported []*problem.Problem
	return problem.Explain(errs, func(err error) error {
		p, ok := errors.AsType[*problem.Problem](err)
		if !ok {
			return err
		}
		if slices.ContainsFunc(reported, func(other *problem.Problem) bool {
			same := p.What == other.What && p.Where == other.Where
			follows := p.Source != "" && p.Source == other.Where
			return same || follows
		}) {
			return nil
		}
		reported = append(reported, p)
		return err
	})
}

// bound replaces port 0 in the advertised endpoints of a listener by the port to which it was bound.
func (s *settings) bound(listener string, port uint16) {
	for _, endpoints := range [][]raft.Endpoint{s.Raft.Listeners, s.Advertised} {
		for i := range endpoints {
			if endpoints[i].Listener == listener && endpoints[i].Port == 0 {
				endpoints[i].Port = port
			}
		}
	}
}

// settingsReader converts settings, and collects their errors.
type settingsReader struct {
	*config.Config
	localHostName func() string
	badPort       map[string]bool // the listeners whose port has been reported
	errs          error           // joined
}

func (r *settingsReader) fail(key, reason, fix string) {
	r.errs = errors.Join(r.errs, &problem.Problem{What: key + ": " + reason, Where: r.Source(key), Fix: fix})
}

// refuseUnsupported reports the settings that ask for an unsupported protection: the node must not start without it.
func (r *settingsReader) refuseUnsupported() {
	keys, _ := r.Unsupported()
	for _, key := range keys {
		r.fail(key, "kstorage does not implement this protection",
			"run Apache Kafka on this node, or protect it in another way and remove the setting")
	}
	r.errs = errors.Join(r.errs, r.CheckSecurity())
}

// client returns the TLS and SASL settings with which this node connects to a listener of other nodes.
func (r *settingsReader) client(listener, mechanismKey string) *security.Client {
	own := r.TrackSecurity(listener)
	c, err := security.ReadClient(r.Protocols[listener], mechanismKey, own.Lookup)
	r.errs = errors.Join(r.errs, own.UnlessFollowUp(err))
	c.Suspect(r.IsPlaceholder)
	return c
}

func (r *settingsReader) millis(key string) raft.Millis { return raft.Millis(r.Int(key)) }

// port returns the port of a listener. Kafka's configuration also accepts numbers out of range. Such a port is reported
// once, although the listener is both bound and advertised.
func (r *settingsReader) port(key string, l config.Listener) uint16 {
	if 0 <= l.Port && l.Port <= math.MaxUint16 {
		return uint16(l.Port)
	}
	if !r.badPort[l.Name] {
		r.badPort[l.Name] = true
		r.fail(key, fmt.Sprintf("listener %s has port %d, which is out of range", l.Name, l.Port),
			"use a port from 1 to 65535, or 0 for any free port")
	}
	return 0
}

func (r *settingsReader) listeners(users security.Users) []listen {
	var out []listen
	for _, l := range r.Listeners {
		own := r.TrackSecurity(l.Name)
		protection, err := security.ReadNodeServer(r.Protocols[l.Name], own.Lookup, users, r.IsPlaceholder)
		r.errs = errors.Join(r.errs, own.UnlessFollowUp(err))
		isController := slices.Contains(r.ControllerListenerNames, l.Name)
		out = append(out, listen{l.Name, l.Host, r.port("listeners", l), isController, protection})
	}
	return out
}

// endpoints converts advertised listeners. One without a host gets the name of this host.
func (r *settingsReader) endpoints(listeners []config.Listener) []raft.Endpoint {
	var out []raft.Endpoint
	for _, l := range listeners {
		e := raft.Endpoint{Listener: l.Name, Host: l.Host, Port: r.port("advertised.listeners", l)}
		if e.Host == "" {
			e.Host = r.localHostName()
		}
		out = append(out, e)
	}
	return out
}

func (r *settingsReader) raft() raft.Config {
	c := raft.DefaultConfig()
	c.NodeID = raft.NodeID(r.NodeID)
	c.CanBeVoter, c.OpensElection = r.IsController, true
	c.DefaultListener = r.ControllerListener()
	if r.IsController {
		c.Listeners = r.endpoints(r.AdvertisedControllerListeners)
	}
	at := func(a config.Address) raft.Endpoint {
		// As Java resolves it.
		return raft.Endpoint{Listener: c.DefaultListener, Host: cmp.Or(a.Host, "localhost"), Port: a.Port}
	}
	for _, v := range r.QuorumVoters {
		c.StaticVoters = append(c.StaticVoters, raft.Voter{
			Key: raft.ReplicaKey{NodeID: raft.NodeID(v.NodeID)}, Endpoints: []raft.Endpoint{at(v.Address)},
		})
	}
	for _, a := range r.Controllers() {
		c.BootstrapServers = append(c.BootstrapServers, at(a))
	}
	c.AutoJoin = r.AutoJoin
	c.ElectionTimeoutMillis = r.millis("controller.quorum.election.timeout.ms")
	c.ElectionBackoffMaxMillis = r.millis("controller.quorum.election.backoff.max.ms")
	c.FetchTimeoutMillis = r.millis("controller.quorum.fetch.timeout.ms")
	c.RequestTimeoutMillis = r.millis("controller.quorum.request.timeout.ms")
	c.RetryBackoffMillis = r.millis("controller.quorum.retry.backoff.ms")
	c.FetchMaxBytes = int32(r.Int("controller.quorum.fetch.max.bytes"))
	c.SnapshotMaxBytes = int32(r.Int("controller.quorum.fetch.snapshot.max.bytes"))
	c.RetentionMillis = r.Long("metadata.max.retention.ms")
	c.RetentionBytes = r.Long("metadata.max.retention.bytes")
	return c
}
