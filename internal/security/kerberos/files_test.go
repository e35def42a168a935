package kerberos

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

var alice = parsePrincipal("alice@KAFKA.TEST")

func read(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func temporary(t *testing.T, data []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestKeytab(t *testing.T) {
	k, err := readKeytab("testdata/alice.keytab", alice, aesTypes)
	if err != nil {
		t.Fatal(err)
	}
	if len(k.all) != 3 || k.all[0].version != 3 || len(k.ofType(18)) != 2 || len(k.ofType(20)) != 1 {
		t.Errorf("%d keys, the first with version %d", len(k.all), k.all[0].version)
	}
	requireOutcome(t, outcome(readKeytab("testdata/alice.keytab", alice, []int32{17})), "has no AES key")
	requireOutcome(t, outcome(readKeytab("testdata/none", alice, aesTypes)), "no such file")

	// gokrb5's own error for this file has all its bytes.
	whole := read(t, "alice.keytab")
	path := temporary(t, whole[:len(whole)-9])
	requireOutcome(t, outcome(readKeytab(path, alice, aesTypes)), "cannot read the keytab "+path+": it is corrupt; set")
}

func TestTicketCache(t *testing.T) {
	whole := read(t, "alice.cache")
	for _, name := range []string{"testdata/alice.cache", "FILE:" + temporary(t, whole[:len(whole)-9])} {
		tgt, err := readCache(name, principal{})
		if err != nil || !tgt.client.equal(alice) || tgt.server.tgtRealm() != alice.realm || !tgt.renewable {
			t.Errorf("%s: %v", name, err)
		}
	}
	requireOutcome(t, outcome(readCache("testdata/alice.cache", parsePrincipal("bob@KAFKA.TEST"))),
		"is for alice@KAFKA.TEST, not for bob@KAFKA.TEST; run kinit -c FILE:testdata/alice.cache bob@KAFKA.TEST")
	requireOutcome(t, outcome(readCache("testdata/alice.keytab", alice)), "it is not a ticket cache")
	requireOutcome(t, outcome(readCache(temporary(t, whole[:300]), alice)), "it is corrupt")
	for _, name := range []string{"KCM:", "keyring:persistent:0", "DIR:/run/caches"} {
		requireOutcome(t, outcome(readCache(name, alice)), "only a file can be read")
	}
}

// Without a KDC, the ticket cannot be renewed. It serves until its end.
func TestTicketExpires(t *testing.T) {
	profile := temporary(t, nil)
	synctest.Test(t, func(t *testing.T) {
		c := New(Config{Cache: "testdata/alice.cache", Profile: profile, Resolver: hosts{}})
		tgt, err := c.tgt.Get(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Until(tgt.end) - time.Second)
		if _, err := c.tgt.Get(t.Context()); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second)
		requireOutcome(t, outcome(c.tgt.Get(t.Context())), "has expired at")
	})
}

func FuzzTicketCache(f *testing.F) {
	f.Add(read(f, "alice.cache"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if tgt, err := decodeCache(data); tgt != nil && (err != nil || tgt.server.tgtRealm() != tgt.client.realm) {
			t.Errorf("a ticket for %v, %v", tgt.server, err)
		}
	})
}
