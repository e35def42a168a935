package recovery

import (
	"bytes"
	"testing"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

func TestUnknownNameLooksLikeAUserOfTheCluster(t *testing.T) {
	image := metadata.NewImage()
	for mechanism, iterations := range map[int8]int32{1: 5000, 2: 8192} {
		salt := bytes.Repeat([]byte{0xfe}, 32)
		user := &record.UserScramCredential{Name: "alice", Mechanism: mechanism, Salt: salt, Iterations: iterations}
		must(t, image.Replay(user, image.Offset+1))
	}
	for mechanism, iterations := range map[string]int{"SCRAM-SHA-256": 5000, "SCRAM-SHA-512": 8192} {
		c, exists := usersOf(image)(mechanism, "bob")
		if exists || len(c.Salt) != 32 || c.Iterations != iterations {
			t.Errorf("%s: exists: %t, salt %x, %d iterations", mechanism, exists, c.Salt, c.Iterations)
		}
	}
}
