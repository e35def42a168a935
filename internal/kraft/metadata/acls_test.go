package metadata

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/kraft/record"
)

// TestTwinACLs replays an ACL with two ids.
func TestTwinACLs(t *testing.T) {
	a := ACL{ResourceType: 2, Pattern: literalPattern, Resource: "t", Principal: "User:a", Host: "*"}
	i := NewImage()
	replay := func(r record.Record) {
		t.Helper()
		if err := i.Replay(r, 0); err != nil {
			t.Fatal(err)
		}
	}
	remove := func(id byte) record.Record {
		return &record.RemoveAccessControlEntry{ID: uuid.UUID{id}}
	}
	for id := range byte(2) {
		a.ID = uuid.UUID{id}
		replay(a.Record())
	}
	longer := a
	longer.Host = "*1"
	if !i.HasACL(&a) || i.HasACL(&longer) {
		t.Error("an ACL is missing, or one is there that was never added")
	}
	before := i.Clone()
	replay(remove(0))
	if !i.HasACL(&a) {
		t.Error("both are gone")
	}
	replay(remove(1))
	if i.HasACL(&a) || !before.HasACL(&a) {
		t.Error("the last one is left, or gone from an older image too")
	}
	if i.Replay(remove(1), 0) == nil {
		t.Error("removed twice")
	}
}

// TestACLsFor looks for the ACLs of a principal while others are added and removed, and compares with a look at each.
func TestACLsFor(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(of ...string) string { return of[random.IntN(len(of))] }
	name := func() string { return pick("a", "ab", "abc", "abd", "abde", "b", "ba", "*", "**") }
	principal := func() string { return pick("User:a", "User:a\x00b", "User:ab") }
	i, older := NewImage(), NewImage()
	var there, before []*ACL
	check := func(i *Image, there []*ACL) {
		t.Helper()
		kind, resource, principal := int8(2+random.IntN(2)), name(), principal()
		var want []*ACL
		covered := false
		for _, a := range there {
			if a.ResourceType == kind && a.covers(resource) {
				covered = true
				if a.Principal == principal {
					want = append(want, a)
				}
			}
		}
		got := slices.Collect(i.ACLsFor(principal, kind, resource))
		byID := func(a, b *ACL) int { return slices.Compare(a.ID[:], b.ID[:]) }
		slices.SortFunc(got, byID)
		slices.SortFunc(want, byID)
		if !slices.EqualFunc(got, want, func(a, b *ACL) bool { return *a == *b }) || i.HasACLFor(kind, resource) != covered {
			t.Fatalf("%q, %d %q: %d ACLs, want %d; any: %v", principal, kind, resource, len(got), len(want), !covered)
		}
	}
	replay := func(r record.Record) {
		t.Helper()
		if err := i.Replay(r, 0); err != nil {
			t.Fatal(err)
		}
	}
	for n := range 5000 {
		if random.IntN(2) == 0 && len(there) < 40 {
			a := &ACL{
				ID: uuid.UUID{1, byte(n >> 8), byte(n)}, ResourceType: int8(2 + random.IntN(2)), Pattern: int8(3 + random.IntN(2)),
				Resource: name(), Principal: principal(), Host: "*",
			}
			there = append(there, a)
			replay(a.Record())
		} else if len(there) > 0 {
			at := random.IntN(len(there))
			r := &record.RemoveAccessControlEntry{ID: there[at].ID}
			there = slices.Delete(there, at, at+1)
			replay(r)
		}
		if len(there) == 0 && len(i.aclIndex.next) > 0 {
			t.Fatal("something is left of ACLs that are gone")
		}
		if n%50 == 0 {
			older, before = i.Clone(), slices.Clone(there)
		}
		check(i, there)
		check(older, before)
	}
}
