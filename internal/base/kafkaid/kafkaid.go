// Package kafkaid implements Kafka's 16-byte ids: UUIDs whose text form is URL-safe base64 without padding, 22
// characters (org.apache.kafka.common.Uuid). Directory ids are such ids, and so are the cluster ids that the tools
// make.
package kafkaid

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/google/uuid"

	"kstorage/internal/base/javatext"
)

// TextLen is the length of the text that String returns.
const TextLen = 22

// maxTextLen is the length of the longest text that Kafka decodes: 22 characters and two of padding.
const maxTextLen = 24

// reservedBelow is the upper bound of the reserved ids. Their high half is zero, and their low half, read as a signed
// number, is less than this: UNASSIGNED, LOST, MIGRATING and room for more (KIP-858).
const reservedBelow = 100

// String returns the 22-character text form of id.
func String(id uuid.UUID) string {
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// Optional is String, but returns "" for the zero id, which stands for none.
func Optional(id uuid.UUID) string {
	if id == uuid.Nil {
		return ""
	}
	return String(id)
}

// Parse parses the text form of an id. Like Kafka, it accepts padding and ignores the four unused bits of the 22nd
// character, so several texts can mean the same id. An error does not repeat s if s is too long.
func Parse(s string) (uuid.UUID, error) {
	if len(s) > maxTextLen {
		return uuid.Nil, fmt.Errorf("%d characters are too many: an id has %d", len(s), TextLen)
	}
	b, err := javatext.DecodeBase64(base64.URLEncoding, s)
	if err != nil {
		return uuid.Nil, fmt.Errorf("%q is not URL-safe base64", s)
	}
	id, err := uuid.FromBytes(b)
	if err != nil {
		return uuid.Nil, fmt.Errorf("%q holds %d bytes, an id has 16", s, len(b))
	}
	return id, nil
}

// Reserved reports whether Kafka reserves id for its own use. No directory can have such an id.
func Reserved(id uuid.UUID) bool {
	return binary.BigEndian.Uint64(id[:8]) == 0 && int64(binary.BigEndian.Uint64(id[8:])) < reservedBelow
}

// New returns a random id (a version 4 UUID). It never returns a reserved id, or one whose text begins with a dash,
// which a command line would take for an option. It fails only if random does.
func New(random io.Reader) (uuid.UUID, error) {
	for {
		id, err := uuid.NewRandomFromReader(random)
		if err != nil {
			return uuid.Nil, err
		}
		if !Reserved(id) && String(id)[0] != '-' {
			return id, nil
		}
	}
}
