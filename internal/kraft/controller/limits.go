package controller

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// Registrations are limited, because every node of the cluster keeps them in memory.
const (
	// maxRegistrationBytes is what a registration can take in memory. 100 log directories and 10 listeners take 3 KiB.
	maxRegistrationBytes = 8 << 10
	maxDirectories       = maxRegistrationBytes / 16 // in a heartbeat

	maxBrokers     = 2000 // twice the number of the largest clusters
	maxControllers = 100  // above it, only voters can register
)

// maxItems is how many users, quotas, ACLs or configurations a request can change, and how many records can create its
// topics, as in Kafka.
const maxItems = 10_000

// tooManyItems refuses a request with more than maxItems.
func tooManyItems(q kmsg.Request) kmsg.Response {
	return errorcode.Response(q, kerr.PolicyViolation.Code, "Unable to perform excessively large batch operation.")
}

// batchTooLarge is the error message for a request whose records do not fit into one batch.
var batchTooLarge = fmt.Sprintf("The records exceed the maximum allowed batch size of %d bytes.", record.MaxBatchBytes)

// truncatedName returns a topic name for the error of a partition. Otherwise a request of 4 MiB could cause 20 GiB of
// errors. No topic has a longer name.
func truncatedName(topic string) string { return topic[:min(len(topic), 249)] }

// RegistrationLimits explains why a registration was refused with POLICY_VIOLATION.
var RegistrationLimits = fmt.Sprintf("a registration can have at most %d bytes, and a cluster at most %d brokers "+
	"and %d controllers that are not voters", maxRegistrationBytes, maxBrokers, maxControllers)

// sizeOf returns about how many bytes the listeners and features of a node take in memory.
func sizeOf(endpoints []metadata.Endpoint, ranges []features.Range) int {
	const item = 40 // without its texts
	bytes := item * (len(endpoints) + len(ranges))
	for _, e := range endpoints {
		bytes += len(e.Name) + len(e.Host)
	}
	for _, r := range ranges {
		bytes += len(r.Name)
	}
	return bytes
}

// makeRoom reports whether one more broker can register, and which broker must be unregistered for it if the cluster is
// full. That is the oldest registration that is fenced and has neither a session nor replicas. Such a broker registers
// again when it starts, but not while it runs, so a new controller first waits for heartbeats.
//
// Unlike Kafka: there, only an UnregisterBrokerRequest removes a broker. An unauthenticated client could fill the
// cluster with brokers that never start.
func (c *Controller) makeRoom(now raft.Millis) (gone *metadata.Broker, ok bool) {
	brokers := c.image.Brokers()
	if len(brokers) < maxBrokers {
		return nil, true
	}
	for _, b := range brokers {
		s, known := c.sessions[b.ID]
		if !known {
			s.contact = c.began
		}
		if b.Fenced && !c.live(s, now) && c.image.Replicas(b.ID) == 0 && (gone == nil || b.Epoch < gone.Epoch) {
			gone = b
		}
	}
	return gone, gone != nil
}

// isVoter reports whether a controller is a voter. In a dynamic quorum, controller.quorum.voters may be outdated.
func (c *Controller) isVoter(id int32) bool {
	staticVoter := c.kraftVersion == 0 && slices.Contains(c.cfg.StaticVoters, id)
	return slices.Contains(c.voters, id) || staticVoter
}
