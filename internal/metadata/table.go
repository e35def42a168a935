package metadata

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"kstorage/internal/record"
)

// Records that are kept encoded by a key, in the order of a snapshot.
const (
	keptQuotas = iota
	keptScram
	keptTokens
)

var keptKinds = [...]struct {
	set    *record.Message
	remove *record.Message         // nil: set has a field Remove
	key    func(record.Row) string // of both
}{
	keptQuotas: {record.ClientQuota, nil, quotaKey},
	keptScram:  {record.UserScramCredential, record.RemoveUserScramCredential, scramKey},
	keptTokens: {record.DelegationToken, record.RemoveDelegationToken, tokenKey},
}

func scramKey(r record.Row) string { return string([]byte{byte(r.Int("Mechanism"))}) + r.Text("Name") }

func tokenKey(r record.Row) string { return r.Text("TokenId") }

// quotaKey is the same for entities in any order.
func quotaKey(r record.Row) string {
	var parts []string
	for _, e := range r.Structs("Entity") {
		name := "default"
		if !e.Null("EntityName") {
			name = fmt.Sprintf("%q", e.Text("EntityName"))
		}
		parts = append(parts, fmt.Sprintf("%q %s", e.Text("EntityType"), name))
	}
	slices.Sort(parts)
	return fmt.Sprintf("%s %q", strings.Join(parts, " "), r.Text("Key"))
}

// keep replays a record of kind: it is kept, or what it removes goes.
func (i *Image) keep(kind int, r record.Record) error {
	k := &keptKinds[kind]
	key := k.key(r.Row)
	if r.Message == k.remove || k.remove == nil && r.Bool("Remove") {
		i.kept[kind].Delete(key)
		return nil
	}
	r.Version = k.set.Latest
	value, err := r.AppendValue(nil)
	if err != nil {
		return err
	}
	i.kept[kind].Set(key, string(value))
	return nil
}

// Kept returns the record that r would replace or remove: the quota, SCRAM credential or delegation token of its key.
func (i *Image) Kept(r record.Record) (old record.Record, ok bool) {
	for kind, k := range keptKinds {
		if r.Message != k.set && r.Message != k.remove {
			continue
		}
		value, ok := i.kept[kind].Get(k.key(r.Row))
		if !ok {
			break
		}
		return decodeKept(value), true
	}
	return old, false
}

// HasQuotas reports whether any client quota is set.
func (i *Image) HasQuotas() bool { return i.kept[keptQuotas].Len() > 0 }

// AllKept returns the records that those of type m replace or remove.
func (i *Image) AllKept(m *record.Message) iter.Seq[record.Record] {
	return func(yield func(record.Record) bool) {
		for kind, k := range keptKinds {
			if m == k.set || m == k.remove {
				i.kept[kind].Scan(func(_, value string) bool { return yield(decodeKept(value)) })
			}
		}
	}
}

func decodeKept(value string) record.Record {
	r, err := record.Decode([]byte(value))
	if err != nil {
		panic(fmt.Sprintf("metadata: kept record of %d bytes: %v", len(value), err))
	}
	return r
}
