package controller

import (
	"cmp"
	"io"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/placement"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// Config is what a Controller knows about its node.
type Config struct {
	NodeID    int32
	ClusterID string // from meta.properties; "" while the node has none (KIP-1262)

	SessionTimeoutMillis  raft.Millis // broker.session.timeout.ms
	MaxIdleIntervalMillis raft.Millis // metadata.max.idle.interval.ms; 0: no NoOpRecords
	BalanceMillis         raft.Millis // leader.imbalance.check.interval.seconds; 0: auto.leader.rebalance.enable is off
	UncleanElectionMillis raft.Millis // unclean.leader.election.interval.ms; 0: never

	Settings     *config.Config   // server.properties, which has the defaults of topics; nil: Kafka's defaults
	Supported    []features.Range // what this node claims; see features.Claims
	StaticVoters []int32          // controller.quorum.voters

	Random      io.Reader             // for new ids
	RandomIndex placement.RandomIndex // for the placement of new replicas
}

// NewConfig returns what server.properties says. It lacks ClusterID, Random and RandomIndex.
func NewConfig(file *config.Config) Config {
	// Thirty years are as good as the longest time that a setting can have.
	long := func(key string) raft.Millis { return raft.Millis(min(file.Long(key), 1e12)) }
	c := Config{
		NodeID:                file.NodeID,
		SessionTimeoutMillis:  raft.Millis(file.Int("broker.session.timeout.ms")),
		MaxIdleIntervalMillis: raft.Millis(file.Int("metadata.max.idle.interval.ms")),
		UncleanElectionMillis: long("unclean.leader.election.interval.ms"),
		Settings:              file,
		Supported:             features.Claims(file.UnstableFeatureVersions),
	}
	if file.Bool("auto.leader.rebalance.enable") {
		c.BalanceMillis = 1000 * long("leader.imbalance.check.interval.seconds")
	}
	for _, v := range file.QuorumVoters {
		c.StaticVoters = append(c.StaticVoters, v.NodeID)
	}
	return c
}

// Controller is the active controller of one leader epoch. One goroutine owns it.
type Controller struct {
	cfg             Config
	image           *metadata.Image   // speculative: committed and appended
	inherited       *inherited        // the defaults that topics inherit in image
	transactionOpen bool              // when the epoch began; Activate aborts the transaction
	kraftVersion    int16             // the finalized level; see SetQuorum
	voters          []int32           // the latest voter set; see SetQuorum
	sessions        map[int32]session // by broker id; each belongs to a registered broker
	buckets         buckets           // of mutation quotas

	// hosts caches findHosts, whose result changes only with a record about a registration.
	hosts func() *placement.Cluster

	began  raft.Millis // the time of New
	ticked raft.Millis // the time of the last Tick
	early  earlyFencing
	tasks  []*periodicTask // never empty
}

// session is the controller's memory of a broker's heartbeats.
type session struct {
	epoch          int64       // of the broker; a session of another epoch does not count
	contact        raft.Millis // the last sign of life, moved forward by extendSessions
	metadataOffset int64       // from the last heartbeat; -1: no heartbeat since the registration changed
	shutdownOffset int64       // the last offset of the draft that began the controlled shutdown; -1: none
	replaceable    bool        // the broker may stop or has crashed, so a new incarnation may register at once
	changedAt      raft.Offset // the last offset of the draft that last changed the registration
}

// New returns the controller for an epoch that this node leads. image is the committed state up to the last stable
// offset. The Controller clones it, but does not change it. transactionOpen reports whether an open transaction begins
// there.
func New(cfg Config, image *metadata.Image, now raft.Millis, transactionOpen bool) *Controller {
	if cfg.Settings == nil {
		cfg.Settings = &config.Config{}
	}
	c := &Controller{
		cfg:             cfg,
		image:           image,
		inherited:       newInherited(),
		transactionOpen: transactionOpen,
		sessions:        map[int32]session{},
		began:           now,
		ticked:          now,
		tasks:           periodicTasks(cfg, now),
	}
	c.hosts = sync.OnceValue(c.findHosts)
	for _, b := range image.Brokers() {
		if !b.Fenced {
			c.sessions[b.ID] = newSession(b.Epoch, now)
		}
	}
	return c
}

func newSession(epoch int64, now raft.Millis) session {
	return session{epoch: epoch, contact: now, metadataOffset: -1, shutdownOffset: -1}
}

// Image returns the speculative image. It belongs to the Controller.
func (c *Controller) Image() *metadata.Image { return c.image }

// ClusterID returns the cluster id from the log, else the node's own, else "".
func (c *Controller) ClusterID() string {
	_, dropped := c.image.Downgrade()
	return cmp.Or(c.image.ClusterID(), dropped, c.cfg.ClusterID)
}

// SetQuorum sets what only control records say: the finalized level of kraft.version and the ids of the voters.
func (c *Controller) SetQuorum(kraftVersion int16, voters []int32) {
	c.kraftVersion, c.voters = kraftVersion, voters
}

// Handle decides on a request. It returns what to append at nextOffset, nil for nothing, and the response that is true
// once that is committed. The response is nil if Handle does not know the request.
func (c *Controller) Handle(now raft.Millis, nextOffset raft.Offset, q kmsg.Request) (*Draft, kmsg.Response) {
	d, resp := c.decide(now, nextOffset, q, nil)
	if d == nil {
		return nil, resp
	}
	d.cause = kmsg.NameForKey(q.Key())
	if d.Atomic && !d.fitsBatch() { // no node could read such a batch
		return nil, errorcode.Response(q, kerr.RecordListTooLarge.Code, batchTooLarge)
	}
	return d, resp
}

func (c *Controller) decide(
	now raft.Millis, nextOffset raft.Offset, q kmsg.Request, quota *allowance,
) (*Draft, kmsg.Response) {
	switch q := q.(type) {
	case *Mutation:
		return c.mutate(now, nextOffset, q)
	case *kmsg.BrokerHeartbeatRequest:
		return c.heartbeat(now, nextOffset, q)
	case *kmsg.BrokerRegistrationRequest:
		return c.registerBroker(now, nextOffset, q)
	case *kmsg.UnregisterBrokerRequest:
		return c.unregisterBroker(nextOffset, q)
	case *kmsg.ControllerRegistrationRequest:
		return c.registerController(nextOffset, q)
	case *kmsg.UnregisterControllerRequest:
		return c.unregisterController(nextOffset, q)
	case *kmsg.AllocateProducerIDsRequest:
		return c.allocateProducerIDs(nextOffset, q)
	case *kmsg.AlterConfigsRequest:
		return c.alterConfigs(nextOffset, q)
	case *kmsg.IncrementalAlterConfigsRequest:
		return c.incrementalAlterConfigs(nextOffset, q)
	case *kmsg.CreateTopicsRequest:
		return c.createTopics(nextOffset, q, quota)
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		return c.alterScram(nextOffset, q)
	case *kmsg.AlterClientQuotasRequest:
		return c.alterQuotas(nextOffset, q, nil)
	case *HostQuotas:
		return c.alterQuotas(nextOffset, q.AlterClientQuotasRequest, q.Resolvable)
	case *kmsg.CreateACLsRequest:
		return c.createACLs(nextOffset, q)
	case *kmsg.DeleteACLsRequest:
		return c.deleteACLs(nextOffset, q)
	case *kmsg.CreatePartitionsRequest:
		return c.createPartitions(nextOffset, q, quota)
	case *kmsg.DeleteTopicsRequest:
		return c.deleteTopics(nextOffset, q, quota)
	case *kmsg.AlterPartitionRequest:
		return c.alterPartition(nextOffset, q)
	case *kmsg.AssignReplicasToDirsRequest:
		return c.assignReplicasToDirs(nextOffset, q)
	case *kmsg.ElectLeadersRequest:
		return c.electLeaders(nextOffset, q)
	case *kmsg.AlterPartitionAssignmentsRequest:
		return c.alterReassignments(nextOffset, q)
	}
	return nil, nil
}

// Appended must be called when all of a draft is in the log. The draft's image becomes the speculative one.
func (c *Controller) Appended(d *Draft) {
	c.image, c.inherited = d.image, d.inherited
	if d.onAppended != nil {
		d.onAppended()
	}
	for _, r := range d.brokers {
		switch r := r.(type) {
		case *record.BrokerRegistrationChange:
			c.updateSession(r, d.next()-1)
		case *record.RegisterBroker:
			if s, ok := c.sessions[r.BrokerID]; ok && s.epoch == r.BrokerEpoch {
				c.sessions[r.BrokerID] = newSession(s.epoch, s.contact)
			} else {
				delete(c.sessions, r.BrokerID)
			}
		case *record.UnregisterBroker:
			delete(c.sessions, r.BrokerID)
		}
	}
	if len(d.brokers) > 0 {
		c.hosts = sync.OnceValue(c.findHosts)
	}
}

// updateSession records the start and the end of a controlled shutdown. As in Kafka, the broker's metadata offset is
// unknown until its next heartbeat.
func (c *Controller) updateSession(r *record.BrokerRegistrationChange, end raft.Offset) {
	s, ok := c.sessions[r.BrokerID]
	if !ok {
		return
	}
	s.metadataOffset, s.changedAt = -1, end
	if r.InControlledShutdown == record.BeginControlledShutdown {
		s.shutdownOffset = int64(end)
	}
	if r.Fenced != record.FencingUnchanged {
		s.shutdownOffset = -1
	}
	c.sessions[r.BrokerID] = s
}

// TouchSession renews the session of a broker that still waits for the response to q, and so is alive.
func (c *Controller) TouchSession(now raft.Millis, q *kmsg.BrokerHeartbeatRequest) {
	if s, ok := c.sessions[q.BrokerID]; ok && s.epoch == q.BrokerEpoch {
		s.contact = now
		c.sessions[q.BrokerID] = s
	}
}

// CanRespond reports whether the response to q is valid once the log below next is committed, whatever was decided
// since. That can hold only for a heartbeat, whose response describes just its sender. So the heartbeat does not wait
// while another broker loses all its partitions.
func (c *Controller) CanRespond(q kmsg.Request, next raft.Offset) bool {
	h, ok := q.(*kmsg.BrokerHeartbeatRequest)
	if !ok {
		return false
	}
	s, ok := c.sessions[h.BrokerID]
	return ok && s.epoch == h.BrokerEpoch && s.changedAt < next && c.image.Broker(h.BrokerID).RegisteredAt < next
}

// live reports whether a session has not expired.
func (c *Controller) live(s session, now raft.Millis) bool {
	return now-s.contact <= c.cfg.SessionTimeoutMillis
}
