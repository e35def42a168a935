package oracle

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var accessKinds = []kind{
	{"quotas", 12, (*Traffic).alterQuotas},
	{"users", 12, (*Traffic).alterUsers},
	{"acls", 12, (*Traffic).createACLs},
	{"acls", 6, (*Traffic).deleteACLs},
	{"producers", 6, (*Traffic).allocateProducerIDs},
}

// SuperUser may do everything. The other users need ACLs.
const SuperUser = "admin"

// User returns the user that sends the request from the last call of Next.
func (t *Traffic) User() string {
	return pick(t, SuperUser, SuperUser, SuperUser, SuperUser, "alice", "bob")
}

func (t *Traffic) userName() string { return pick(t, "alice", "bob", "carol", "dave", "") }

func (t *Traffic) alterQuotas() kmsg.Request {
	q := kmsg.NewPtrAlterClientQuotasRequest()
	q.Version = int16(t.random.IntN(2))
	q.ValidateOnly = t.oneIn(10)
	entry := kmsg.NewAlterClientQuotasRequestEntry()
	types := pick(t, []string{"user"}, []string{"user"}, []string{"client-id"}, []string{"user", "client-id"},
		[]string{"ip"}, []string{"ip", "user"}, []string{"group"}, []string{})
	for _, name := range types {
		e := kmsg.NewAlterClientQuotasRequestEntryEntity()
		if e.Type = name; !t.oneIn(4) {
			e.Name = kmsg.StringPtr(t.userName())
			if name == "ip" {
				e.Name = kmsg.StringPtr(pick(t, "127.0.0.1", "::1", "not an address!"))
			}
		}
		entry.Entity = append(entry.Entity, e)
	}
	keys := []string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"}
	if slices.Contains(types, "ip") {
		keys = []string{"connection_creation_rate"}
	}
	for _, key := range t.distinct(t.random.IntN(3), func() string { return pick(t, keys...) }) {
		op := kmsg.NewAlterClientQuotasRequestEntryOp()
		op.Key, op.Remove, op.Value = key, t.oneIn(3), pick(t, 1, 1024, 1e12)
		entry.Ops = append(entry.Ops, op)
	}
	if len(entry.Ops) > 0 && t.oneIn(4) { // only one is wrong: Kafka finds the first wrong one in a hash map
		op := &entry.Ops[0]
		if op.Value = pick(t, 0.5, 100.25, 0, -1, math.NaN(), 1e30); t.oneIn(3) {
			op.Key = pick(t, "nonsense", "connection_creation_rate", "producer_byte_rate")
		}
	}
	q.Entries = append(q.Entries, entry)
	return q
}

func (t *Traffic) alterUsers() kmsg.Request {
	q := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for _, name := range t.distinct(1+t.random.IntN(2), t.userName) {
		mechanism := int8(pick(t, 1, 1, 2, 2, 0, 3))
		if t.oneIn(3) {
			d := kmsg.NewAlterUserSCRAMCredentialsRequestDeletion()
			d.Name, d.Mechanism = name, mechanism
			q.Deletions = append(q.Deletions, d)
			continue
		}
		u := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
		u.Name, u.Mechanism = name, mechanism
		u.Iterations = pick[int32](t, 4096, 4096, 8192, 16384, 4095, 16385)
		u.Salt, u.SaltedPassword = []byte{1, 2, 3, byte(t.random.IntN(9))}, []byte{4, 5, 6}
		q.Upsertions = append(q.Upsertions, u)
	}
	return q
}

func (t *Traffic) createACLs() kmsg.Request {
	q := kmsg.NewPtrCreateACLsRequest()
	q.Version = int16(1 + t.random.IntN(3))
	for range 1 + t.random.IntN(3) {
		c := kmsg.NewCreateACLsRequestCreation()
		c.ResourceType = kmsg.ACLResourceType(pick(t, 2, 2, 3, 4, 5, 6, 7))
		if c.ResourceName = pick(t, topicNames...); c.ResourceType == kmsg.ACLResourceTypeCluster && !t.oneIn(5) {
			c.ResourceName = "kafka-cluster"
		} else if t.oneIn(4) {
			c.ResourceName = "*"
		}
		c.ResourcePatternType = kmsg.ACLResourcePatternType(pick(t, 3, 3, 4))
		c.Principal = pick(t, "User:alice", "User:bob", "User:*", "Group:x")
		c.Host = pick(t, "*", "*", "127.0.0.1")
		c.Operation = kmsg.ACLOperation(pick(t, 2, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12))
		c.PermissionType = kmsg.ACLPermissionType(pick(t, 3, 3, 2))
		if t.oneIn(20) {
			c.Principal = pick(t, "", "alice", "User:")
		}
		q.Creations = append(q.Creations, c)
	}
	return q
}

func (t *Traffic) deleteACLs() kmsg.Request {
	q := kmsg.NewPtrDeleteACLsRequest()
	q.Version = int16(1 + t.random.IntN(3))
	for range 1 + t.random.IntN(2) {
		q.Filters = append(q.Filters, t.aclFilter())
	}
	return q
}

func (t *Traffic) aclFilter() kmsg.DeleteACLsRequestFilter {
	f := kmsg.NewDeleteACLsRequestFilter()
	f.ResourceType = kmsg.ACLResourceType(pick(t, 1, 2, 2, 3, 4))
	f.ResourcePatternType = kmsg.ACLResourcePatternType(pick(t, 1, 2, 3, 4))
	if !t.oneIn(3) {
		f.ResourceName = kmsg.StringPtr(pick(t, topicNames...))
	}
	if t.oneIn(3) {
		f.Principal = kmsg.StringPtr(pick(t, "User:alice", "User:bob", "User:*"))
	}
	if t.oneIn(5) {
		f.Host = kmsg.StringPtr("*")
	}
	f.Operation = kmsg.ACLOperation(pick(t, 1, 1, 1, 3, 4))
	f.PermissionType = kmsg.ACLPermissionType(pick(t, 1, 1, 2, 3))
	return f
}

func (t *Traffic) allocateProducerIDs() kmsg.Request {
	q := kmsg.NewPtrAllocateProducerIDsRequest()
	q.BrokerID = int32(1 + t.random.IntN(maxBrokers))
	if b := t.image.Broker(q.BrokerID); b != nil {
		q.BrokerEpoch = b.Epoch - int64(t.mistake(10))
	}
	return q
}
