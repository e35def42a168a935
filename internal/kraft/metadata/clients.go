package metadata

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/tidwall/btree"

	"kstorage/internal/kraft/record"
)

// The image keeps quotas, SCRAM credentials and delegation tokens as records. They must not be changed.

// Quota returns the quota of an entity, whose parts may have any order, or nil.
func (i *Image) Quota(entity []record.QuotaEntity, key string) *record.ClientQuota {
	r, _ := tablesOf(i).quotas.Get(quotaKey(entity, key))
	return r
}

// HasQuotas reports whether any client quota is set.
//
//go:noinline
func (i *Image) HasQuotas() bool { return tablesOf(i).quotas.Len() > 0 }

// Quotas returns all client quotas, sorted by entity and key.
//
//go:noinline
func (i *Image) Quotas() iter.Seq[*record.ClientQuota] { return values(&tablesOf(i).quotas) }

// Credential returns the SCRAM credential of a user, or nil.
func (i *Image) Credential(user string, mechanism int8) *record.UserScramCredential {
	r, _ := tablesOf(i).credentials.Get(credentialKey(user, mechanism))
	return r
}

// Credentials returns all SCRAM credentials, sorted by mechanism and user.
//
//go:noinline
func (i *Image) Credentials() iter.Seq[*record.UserScramCredential] {
	return values(&tablesOf(i).credentials)
}

// FirstCredentials returns at most limit SCRAM credentials of a mechanism, sorted by user.
//
//go:noinline
func (i *Image) FirstCredentials(mechanism int8, limit int) (list []*record.UserScramCredential) {
	tablesOf(i).credentials.Ascend(credentialKey("", mechanism), func(_ string, r *record.UserScramCredential) bool {
		if r.Mechanism != mechanism || len(list) == limit {
			return false
		}
		list = append(list, r)
		return true
	})
	return list
}

// SharedSecret returns random bytes that only the readers of the metadata log know, or nil if no controller is
// registered. They are the incarnation id of the controller with the lowest id, so they change when it restarts. The
// ids that last longer are no secrets: clients get the cluster id, and the metrics have the voters' directory ids.
func (i *Image) SharedSecret() []byte {
	controllers := i.Controllers()
	if len(controllers) == 0 {
		return nil
	}
	return slices.Clone(controllers[0].IncarnationID[:])
}

// DelegationTokens returns all delegation tokens, sorted by id.
//
//go:noinline
func (i *Image) DelegationTokens() iter.Seq[*record.DelegationToken] {
	return values(&tablesOf(i).tokens)
}

func values[V any](m *btree.Map[string, V]) iter.Seq[V] {
	return func(yield func(V) bool) { m.Scan(func(_ string, v V) bool { return yield(v) }) }
}

func credentialKey(user string, mechanism int8) string { return string([]byte{byte(mechanism)}) + user }

func quotaKey(entity []record.QuotaEntity, key string) string {
	var parts []string
	for _, e := range entity {
		name := "default"
		if e.EntityName != nil {
			name = fmt.Sprintf("%q", *e.EntityName)
		}
		parts = append(parts, fmt.Sprintf("%q %s", e.EntityType, name))
	}
	slices.Sort(parts)
	return fmt.Sprintf("%s %q", strings.Join(parts, " "), key)
}

// The functions below copy their record, because a decoder reuses it. The copy has the version that this release knows.

func (i *Image) setQuota(r record.ClientQuota) {
	key := quotaKey(r.Entity, r.Key)
	if r.Remove {
		tablesOf(i).quotas.Delete(key)
		return
	}
	r.Version, r.Entity = r.Message().Latest, slices.Clone(r.Entity)
	tablesOf(i).quotas.Set(key, &r)
}

func (i *Image) setCredential(r record.UserScramCredential) {
	r.Version = r.Message().Latest
	r.Salt, r.StoredKey, r.ServerKey = slices.Clone(r.Salt), slices.Clone(r.StoredKey), slices.Clone(r.ServerKey)
	tablesOf(i).credentials.Set(credentialKey(r.Name, r.Mechanism), &r)
}

func (i *Image) setToken(r record.DelegationToken) {
	r.Version, r.Renewers = r.Message().Latest, slices.Clone(r.Renewers)
	tablesOf(i).tokens.Set(r.TokenID, &r)
}
