package security

import (
	"bytes"
	"fmt"
	"math/big"
	"slices"
	"testing"
)

func TestDecoySalt(t *testing.T) {
	salt := func(secret []byte, mechanism, user string) string {
		return string(Decoy(secret, mechanism, user, nil).Salt)
	}
	seen := map[string]bool{}
	for _, secret := range [][]byte{nil, []byte("a"), []byte("b")} {
		for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
			for _, user := range []string{"", "alice", "bob"} {
				got := salt(secret, mechanism, user)
				number, isNumber := new(big.Int).SetString(got, 36)
				if !isNumber || number.BitLen() > 130 || seen[got] || got != salt(secret, mechanism, user) {
					t.Errorf("secret %q, %s, %q: salt %q", secret, mechanism, user, got)
				}
				seen[got] = true
			}
		}
	}
}

// One user is from format, and three are from kafka-configs, with more iterations.
func TestDecoysLookLikeTheUsers(t *testing.T) {
	ours := ShapeOf(bytes.Repeat([]byte{0xfe}, 32), 4096)
	kafkas := ShapeOf([]byte("1x4o7m0q9zk3c5v8b2n6w1e4r"), 8192)
	users := []SaltShape{kafkas, ours, kafkas, kafkas}
	counts, changed := map[SaltShape]int{}, 0
	for i := range 1000 {
		name := fmt.Sprint("user", i)
		c := Decoy([]byte("secret"), "SCRAM-SHA-256", name, users)
		counts[ShapeOf(c.Salt, c.Iterations)]++
		later := Decoy([]byte("secret"), "SCRAM-SHA-256", name, slices.Concat(users, []SaltShape{kafkas}))
		if !bytes.Equal(later.Salt, c.Salt) {
			changed++
		}
	}
	if len(counts) != 2 || counts[ours] < 200 || counts[ours] > 300 || counts[kafkas] == 0 {
		t.Errorf("shapes of 1000 decoys: %v", counts)
	}
	if changed > 80 { // the share of the first shape falls from 25% to 20%
		t.Errorf("a new user changes %d of 1000 decoys", changed)
	}
}
