package metadata

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/google/uuid"

	"kstorage/internal/kraft/record"
)

// ACL allows or denies a principal an operation on resources. Its numbers are Kafka's codes.
type ACL struct {
	ID uuid.UUID

	ResourceType, Pattern, Operation, Permission int8

	Resource  string // the name or its prefix: see Pattern
	Principal string // such as User:alice
	Host      string // an address, a range of addresses, or *
}

// Codes of an ACLFilter, and patterns of an ACL.
const (
	AnyACL          int8 = 1 // in each of the four numbers
	MatchingPattern int8 = 2 // the ACLs that apply to a resource of this name
	literalPattern  int8 = 3
	prefixedPattern int8 = 4
)

// allResources is the name by which an ACL with a literal pattern applies to all resources.
const allResources = "*"

// ACLFilter selects ACLs. A nil text selects all.
type ACLFilter struct {
	ResourceType, Pattern, Operation, Permission int8
	Resource, Principal, Host                    *string
}

func (f *ACLFilter) matches(a *ACL) bool {
	code := func(want, have int8) bool { return want == AnyACL || want == have }
	text := func(want *string, have string) bool { return want == nil || *want == have }
	entryMatches := code(f.ResourceType, a.ResourceType) && code(f.Operation, a.Operation) &&
		code(f.Permission, a.Permission) && text(f.Principal, a.Principal) && text(f.Host, a.Host)
	if !entryMatches {
		return false
	}
	covered := f.Pattern == MatchingPattern && (f.Resource == nil || a.covers(*f.Resource))
	named := code(f.Pattern, a.Pattern) && text(f.Resource, a.Resource)
	return covered || named
}

// covers reports whether a applies to a resource of its type.
func (a *ACL) covers(resource string) bool {
	if a.Prefixed() {
		return strings.HasPrefix(resource, a.Resource)
	}
	return a.Resource == resource || a.Resource == allResources
}

// Prefixed reports whether a applies to all resources whose names begin with its own.
func (a *ACL) Prefixed() bool { return a.Pattern == prefixedPattern }

// ACLs returns the ACLs that f selects. Those of a resource and pattern come one after another.
func (i *Image) ACLs(f ACLFilter) iter.Seq[*ACL] {
	first := "" // the common prefix of the keys that f can select
	if f.ResourceType != AnyACL && f.Pattern != MatchingPattern && f.Resource != nil {
		first = string(resourceKey(f.ResourceType, *f.Resource))
	}
	return func(yield func(*ACL) bool) {
		i.eachACLFrom(first, func(key string, a *ACL) bool {
			return strings.HasPrefix(key, first) && (!f.matches(a) || yield(a))
		})
	}
}

//go:noinline
func (i *Image) eachACLFrom(first string, yield func(key string, a *ACL) bool) {
	tablesOf(i).acls.Ascend(first, yield)
}

// ACLsFor yields the ACLs of a principal that apply to a resource.
func (i *Image) ACLsFor(principal string, kind int8, resource string) iter.Seq[*ACL] {
	return func(yield func(*ACL) bool) {
		i.aclIndex.of(aclIndexKey(principal, kind, resource), func(a *ACL) bool {
			return a.Principal != principal || !a.covers(resource) || yield(a)
		})
	}
}

// HasACLFor reports whether any ACL applies to a resource.
func (i *Image) HasACLFor(kind int8, resource string) (found bool) {
	i.aclIndex.of(aclIndexKey(anyPrincipal, kind, resource), func(a *ACL) bool {
		found = a.covers(resource)
		return !found
	})
	return found
}

// anyPrincipal is the principal under which aclIndex has one ACL for each resource and pattern.
const anyPrincipal = ""

// aclIndexKey returns the key of a resource in aclIndex. The key of each ACL that applies to the resource is a prefix
// of it.
func aclIndexKey(principal string, kind int8, resource string) string {
	return string([]byte{byte(kind)}) + principal + "\x00" + resource
}

// updateACLIndex changes the list of ACLs that aclIndex has for a principal and the resource of a.
func (i *Image) updateACLIndex(principal string, a *ACL, change func([]*ACL) []*ACL) {
	resource := a.Resource
	if resource == allResources && !a.Prefixed() {
		resource = "" // a prefix of all names
	}
	i.aclIndex = i.aclIndex.writable(i.owner)
	i.aclIndex.set(aclIndexKey(principal, a.ResourceType, resource), change)
}

// hasPattern reports whether there is an ACL with the resource and pattern of a.
func (i *Image) hasPattern(a *ACL) bool {
	return i.hasKey(string(append(resourceKey(a.ResourceType, a.Resource), byte(a.Pattern))))
}

// HasACL reports whether there is an ACL that equals a except for its id.
func (i *Image) HasACL(a *ACL) bool { return i.hasKey(a.key()) }

// hasKey reports whether the key of an ACL begins with first.
func (i *Image) hasKey(first string) (found bool) {
	i.eachACLFrom(first, func(key string, _ *ACL) bool {
		found = strings.HasPrefix(key, first)
		return false
	})
	return found
}

// key sorts ACLs by resource and pattern. No key is a prefix of another.
func (a *ACL) key() string {
	key := append(resourceKey(a.ResourceType, a.Resource), byte(a.Pattern), byte(a.Operation), byte(a.Permission))
	return string(appendText(appendText(key, a.Principal), a.Host))
}

func resourceKey(kind int8, name string) []byte { return appendText([]byte{byte(kind)}, name) }

func appendText(key []byte, text string) []byte {
	return append(binary.AppendUvarint(key, uint64(len(text))), text...)
}

// addACL replays an AccessControlEntryRecord. Old Kafka controllers could give the same ACL two ids.
func (i *Image) addACL(r *record.AccessControlEntry) {
	a := &ACL{
		ID:           r.ID,
		ResourceType: r.ResourceType,
		Pattern:      r.PatternType,
		Operation:    r.Operation,
		Permission:   r.PermissionType,
		Resource:     r.ResourceName,
		Principal:    r.Principal,
		Host:         r.Host,
	}
	add := func(acls []*ACL) []*ACL { return append(slices.Clip(acls), a) }
	if !i.hasPattern(a) {
		i.updateACLIndex(anyPrincipal, a, add)
	}
	i.updateACLIndex(a.Principal, a, add)
	key := a.key() + string(a.ID[:])
	tablesOf(i).acls.Set(key, a)
	tablesOf(i).aclKeys.Set(string(a.ID[:]), key)
}

func (i *Image) removeACL(id uuid.UUID) error {
	key, ok := tablesOf(i).aclKeys.Delete(string(id[:]))
	if !ok {
		return fmt.Errorf("no ACL has the id %s", id)
	}
	a, _ := tablesOf(i).acls.Delete(key)
	i.updateACLIndex(a.Principal, a, func(acls []*ACL) []*ACL {
		return slices.DeleteFunc(slices.Clone(acls), func(other *ACL) bool { return other == a })
	})
	if !i.hasPattern(a) {
		i.updateACLIndex(anyPrincipal, a, func(acls []*ACL) []*ACL {
			return slices.DeleteFunc(slices.Clone(acls), func(other *ACL) bool { return other.Pattern == a.Pattern })
		})
	}
	return nil
}

// Record returns a as an AccessControlEntryRecord.
func (a *ACL) Record() *record.AccessControlEntry {
	return &record.AccessControlEntry{
		ID: a.ID, ResourceType: a.ResourceType, ResourceName: a.Resource, PatternType: a.Pattern,
		Principal: a.Principal, Host: a.Host, Operation: a.Operation, PermissionType: a.Permission,
	}
}
