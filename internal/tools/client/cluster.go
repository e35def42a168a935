package client

import (
	"cmp"
	"time"

	"github.com/google/uuid"

	"kstorage/internal/base/shell"
	"kstorage/internal/config"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/remote"
)

// Options name a cluster and how to reach it.
type Options struct {
	Bootstrap        []string     // host:port, as ParseBootstrap returns them
	Controllers      bool         // they are controllers, else brokers
	Server           *ServerRoute // nil: a bootstrap address may be a tunnel to the leader
	Settings         Settings
	FullTimeout      bool              // wait all of Settings.Timeout for a cluster that is down, not just some seconds
	Program, Version string            // the default client.id, and the version of the client software
	Connection       shell.Target      // how the user has named the cluster, for the commands in advice
	InstanceID       uuid.UUID         // of this process, sent in request headers (KIP-1313)
	Dial             wire.DialFunc     // connects, without TLS and SASL; nil: TCP
	OnWait           func(text string) // is called, from several goroutines, with what the client waits for
	OnProgress       func(text string) // shows how far a long read of the metadata is, and "" erases that; may be nil

	// For errors, one of these says where Bootstrap is from.
	BootstrapOption string         // the option or its variable; "": the option that Controllers implies
	BootstrapConfig *config.Config // the configuration of a node

	// WithoutVoterList is the node id in the user's configuration, if that is of a controller, and lacks
	// controller.quorum.voters.
	WithoutVoterList *int32

	// WaitsAsKafka waits all of Settings.Timeout for a cluster that starts, as Kafka's tools do. Unlike FullTimeout, it
	// does not wait for a name to resolve, and gives a login no further attempt.
	WaitsAsKafka bool
}

// Cluster is a client of a cluster. Only one goroutine may use it, or its parts.
type Cluster struct {
	options     Options
	deadline    time.Time // of all calls together
	connections *connections
	discovery   *discovery
	reader      remote.LogReader // of all surveys and looks, so that a command loads the metadata once

	votersLackTLS bool // askAdvertised has read that the first controller listener has no TLS
}

// NewCluster returns a client. It does not connect yet, but Settings.Timeout, the time for all calls together, starts
// now.
func NewCluster(o Options) *Cluster {
	o.Settings.ClientID = cmp.Or(o.Settings.ClientID, o.Program)
	c := &Cluster{options: o, deadline: time.Now().Add(o.Settings.Timeout)}
	c.connections = newConnections(&c.options)
	c.discovery = &discovery{
		options:     &c.options,
		connections: c.connections,
		remaining:   c.Remaining,
		bootstrap:   o.Bootstrap,
		search:      new(leaderSearch),
	}
	return c
}

// Close ends all connections.
func (c *Cluster) Close() { c.connections.close() }

// ID returns the id of the cluster that the last call has reached, or "" if that is not known.
func (c *Cluster) ID() string { return c.discovery.clusterID }

// NodeKind returns what the bootstrap addresses lead to: "broker" or "controller".
func (c *Cluster) NodeKind() string {
	if c.options.Controllers {
		return "controller"
	}
	return "broker"
}

// Remaining returns what is left of Settings.Timeout.
func (c *Cluster) Remaining() time.Duration { return time.Until(c.deadline) }

// limitedTo returns a client that shares the connections of c, and whose timeout is at most limit from now.
func (c *Cluster) limitedTo(limit time.Duration) *Cluster {
	limited := *c
	if c.Remaining() > limit {
		limited.deadline = time.Now().Add(limit)
		limited.options.Settings.Timeout = limit
	}
	return &limited
}

// Features returns the part that describes and changes the feature levels.
func (c *Cluster) Features() Features { return Features{c} }

// Quorum returns the part that describes the quorum.
func (c *Cluster) Quorum() Quorum { return Quorum{c} }

// Voters returns the part that changes the voter set.
func (c *Cluster) Voters() Voters { return Voters{c} }

// Registrations returns the part that unregisters nodes.
func (c *Cluster) Registrations() Registrations { return Registrations{c} }

// MetadataLog returns the part that fetches the metadata log.
func (c *Cluster) MetadataLog() MetadataLog { return MetadataLog{c} }
