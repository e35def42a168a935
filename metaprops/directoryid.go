package metaprops

import (
	"github.com/google/uuid"

	"kstorage/internal/base/kafkaid"
)

// DirectoryID is the id of a log directory (KIP-858). The zero value stands for no id.
type DirectoryID uuid.UUID

// IsZero reports whether id is the zero value.
func (id DirectoryID) IsZero() bool { return id == DirectoryID{} }

// String returns the 22 characters of URL-safe base64 that Kafka prints, such as IPSRFnY5RtqEmJV5clXmdA.
func (id DirectoryID) String() string { return kafkaid.String(uuid.UUID(id)) }

// MarshalText returns the same text as String.
func (id DirectoryID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText reads the text that String returns.
func (id *DirectoryID) UnmarshalText(text []byte) error {
	parsed, err := kafkaid.Parse(string(text))
	if err == nil {
		*id = DirectoryID(parsed)
	}
	return err
}
