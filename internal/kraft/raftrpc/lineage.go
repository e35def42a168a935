package raftrpc

import (
	"encoding/binary"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
)

// lineageTag is a tagged field of our own at the top level of Fetch. Kafka counts its tags up from 0, and skips unknown
// ones. In a request the field is empty. In a response it has a raft.Lineage: a byte for HasLeader, and the replica
// keys of Initial and Voters.
const lineageTag = 1262

// keyBytes is the size of a replica key: the node id as an int32, and the directory id.
const keyBytes = 4 + 16

func wantsLineage(tags *kmsg.Tags) (found bool) {
	tags.Each(func(tag uint32, _ []byte) { found = found || tag == lineageTag })
	return found
}

func encodeLineage(l *raft.Lineage) []byte {
	b := []byte{0}
	if l.HasLeader {
		b[0] = 1
	}
	for _, key := range append([]raft.ReplicaKey{l.Initial}, l.Voters...) {
		b = append(binary.BigEndian.AppendUint32(b, uint32(key.NodeID)), key.DirectoryID[:]...)
	}
	return b
}

// decodeLineage returns nil if the field is missing, or has another format.
func decodeLineage(tags *kmsg.Tags) (l *raft.Lineage) {
	tags.Each(func(tag uint32, b []byte) {
		if tag != lineageTag || len(b) <= keyBytes || len(b)%keyBytes != 1 {
			return
		}
		var keys []raft.ReplicaKey
		for key := range slices.Chunk(b[1:], keyBytes) {
			id := raft.NodeID(int32(binary.BigEndian.Uint32(key)))
			keys = append(keys, raft.ReplicaKey{NodeID: id, DirectoryID: uuid.UUID(key[4:])})
		}
		l = &raft.Lineage{Initial: keys[0], Voters: keys[1:], HasLeader: b[0] != 0}
	})
	return l
}
