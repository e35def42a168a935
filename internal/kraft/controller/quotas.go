package controller

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// quotaEntity is the subject of a quota: the name of a user, a client id or an address, by type. A nil name stands for
// the default entity of its type.
type quotaEntity map[string]*string

// quotaType is the type of a quota. The zero value is any number.
type quotaType struct {
	whole string // Kafka's name for a type of whole numbers
	max   float64
}

var (
	clientQuotas = map[string]quotaType{
		"producer_byte_rate": {"a LONG", math.MaxInt64},
		"consumer_byte_rate": {"a LONG", math.MaxInt64},
		"request_percentage": {},
		mutationRate:         {},
	}
	addressQuotas = map[string]quotaType{"connection_creation_rate": {"an INT", math.MaxInt32}}
)

// HostQuotas is an AlterClientQuotas request with the results of looking up its host names, for Handle.
type HostQuotas struct {
	*kmsg.AlterClientQuotasRequest
	Resolvable map[string]bool
}

// Unwrap lets package errorcode refuse the request.
func (h *HostQuotas) Unwrap() kmsg.Request { return h.AlterClientQuotasRequest }

// alterQuotas decides about an AlterClientQuotasRequest (KIP-546). A repeated entity is refused, but its first entry is
// still applied, as in Kafka.
func (c *Controller) alterQuotas(
	next raft.Offset, q *kmsg.AlterClientQuotasRequest, resolvable map[string]bool,
) (*Draft, kmsg.Response) {
	if len(q.Entries) > maxItems {
		return nil, tooManyItems(q)
	}
	d := c.draft(next)
	d.Atomic = true
	resp := q.ResponseKind().(*kmsg.AlterClientQuotasResponse)
	places := map[string]int{} // of the entities in the response
	for _, e := range q.Entries {
		entity := quotaEntity{}
		for _, part := range e.Entity {
			entity[part.Type] = part.Name
		}
		key, _ := json.Marshal(entity) // it sorts the types
		place, again := places[string(key)]
		if !again {
			place = len(resp.Entries)
			places[string(key)] = place
			resp.Entries = append(resp.Entries, kmsg.AlterClientQuotasResponseEntry{Entity: entity.parts()})
		}
		refused := apiErrorf(kerr.InvalidRequest, "Ignoring duplicate entity %s", entity)
		if !again && !repeated(e.Ops) {
			refused = d.alterQuotasOf(entity, e.Ops, resolvable)
		}
		if refused.code != 0 {
			resp.Entries[place].ErrorCode, resp.Entries[place].ErrorMessage = refused.code, refused.text()
		}
	}
	if q.ValidateOnly {
		return nil, resp
	}
	return d, resp
}

// repeated reports whether a quota key occurs twice.
func repeated(ops []kmsg.AlterClientQuotasRequestEntryOp) bool {
	keys := map[string]bool{}
	for _, op := range ops {
		keys[op.Key] = true
	}
	return len(keys) < len(ops)
}

// alterQuotasOf changes quotas of an entity: all of them, or none if one is refused.
func (d *Draft) alterQuotasOf(
	entity quotaEntity, ops []kmsg.AlterClientQuotasRequestEntryOp, resolvable map[string]bool,
) apiError {
	types, refused := d.quotaTypes(entity, resolvable)
	if refused.code != 0 {
		return refused
	}
	var changes []record.Record
	for _, op := range ops {
		if op.Remove {
			if old := d.quotaToDelete(entity.record(), op.Key); old != nil {
				changes = append(changes, &record.ClientQuota{Entity: entityOf(old).record(), Key: op.Key, Remove: true})
			}
			continue
		}
		if !validNullable(entity["user"]) || !validNullable(entity["client-id"]) {
			return invalidText
		}
		if refused := checkQuota(types, op.Key, op.Value); refused.code != 0 {
			return refused
		}
		if old := d.image.Quota(entity.record(), op.Key); old == nil || old.Value != op.Value {
			changes = append(changes, &record.ClientQuota{Entity: entity.record(), Key: op.Key, Value: op.Value})
		}
	}
	for _, r := range changes {
		d.add(r)
	}
	return apiError{}
}

// quotaTypes returns the types of the quotas that an entity can have.
func (d *Draft) quotaTypes(entity quotaEntity, resolvable map[string]bool) (map[string]quotaType, apiError) {
	for _, part := range entity.parts() {
		switch {
		case part.Type != "user" && part.Type != "client-id" && part.Type != "ip":
			return nil, apiErrorf(kerr.InvalidRequest, "Unhandled client quota entity type: %s", part.Type)
		case part.Name != nil && *part.Name == "":
			return nil, apiErrorf(kerr.InvalidRequest, "Empty %s not supported", part.Type)
		}
	}
	address, ok := entity["ip"]
	switch {
	case len(entity) == 0:
		return nil, apiErrorf(kerr.InvalidRequest, "Invalid empty client quota entity")
	case !ok:
		return clientQuotas, apiError{}
	case len(entity) > 1:
		return nil, apiErrorf(kerr.InvalidRequest,
			"Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId")
	case address != nil && !resolvable[*address] && !d.validAddress(entity, *address):
		return nil, apiErrorf(kerr.InvalidRequest, "%s is not a valid IP or resolvable host.", *address)
	}
	return addressQuotas, apiError{}
}

// validAddress reports whether entity can have quotas for an address that was not resolved.
//
// Unlike Kafka: the quota of a host name that no longer resolves can be changed and removed.
func (d *Draft) validAddress(entity quotaEntity, address string) bool {
	if ip, err := netip.ParseAddr(address); err == nil && ip.Zone() == "" {
		return true
	}
	return d.image.Quota(entity.record(), "connection_creation_rate") != nil
}

func checkQuota(types map[string]quotaType, key string, value float64) apiError {
	t, ok := types[key]
	switch {
	case !ok:
		return apiErrorf(kerr.InvalidRequest, "Invalid configuration key %s", key)
	case math.IsNaN(value) || math.IsInf(value, 0):
		return apiErrorf(kerr.InvalidRequest, "Quota %s must be a finite number", key)
	case value <= 0:
		return apiErrorf(kerr.InvalidRequest, "Quota %s must be greater than 0", key)
	case t.whole == "":
		return apiError{}
	case value > t.max:
		return apiErrorf(kerr.InvalidRequest, "Proposed value for %s is too large for %s.", key, t.whole)
	case math.Mod(value, 1) > 1e-6:
		return apiErrorf(kerr.InvalidRequest, "%s cannot be a fractional value.", key)
	}
	return apiError{}
}

// parts returns the types and names, sorted by type.
func (e quotaEntity) parts() []kmsg.AlterClientQuotasResponseEntryEntity {
	var parts []kmsg.AlterClientQuotasResponseEntryEntity
	for _, kind := range slices.Sorted(maps.Keys(e)) {
		parts = append(parts, kmsg.AlterClientQuotasResponseEntryEntity{Type: kind, Name: e[kind]})
	}
	return parts
}

// String returns the entity as Kafka prints it in messages.
func (e quotaEntity) String() string {
	var parts []string
	for _, part := range e.parts() {
		name := "null"
		if part.Name != nil {
			name = *part.Name
		}
		parts = append(parts, part.Type+"="+name)
	}
	return fmt.Sprintf("ClientQuotaEntity(entries={%s})", strings.Join(parts, ", "))
}

// entityOf returns the entity of a ClientQuotaRecord.
func entityOf(r *record.ClientQuota) quotaEntity {
	entity := quotaEntity{}
	for _, part := range r.Entity {
		entity[part.EntityType] = part.EntityName
	}
	return entity
}

// record returns the entity as a ClientQuotaRecord has it, sorted by type.
func (e quotaEntity) record() []record.QuotaEntity {
	var parts []record.QuotaEntity
	for _, part := range e.parts() {
		parts = append(parts, record.QuotaEntity{EntityType: part.Type, EntityName: part.Name})
	}
	return parts
}
