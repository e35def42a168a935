package record

import "encoding/binary"

// Record is a metadata or control record: a pointer to one of the generated types. Its field Version may be newer than
// Message.Latest, and the record then has the layout of Latest. Fields that the version lacks are at their defaults.
type Record interface {
	Message() *Message
	// AppendValue appends the value of the record in the form that a batch has. It returns a *RecordError for the first
	// field that does not fit. The value is appended even then, so that a decoder finds a string that is too long.
	AppendValue(dst []byte) ([]byte, error)

	version() int16
	reset(version int16) // sets all fields to their defaults
	decode(d *Decoder)
	appendJSON(dst []byte, version int16) []byte
}

// Version returns the field Version of a record.
func Version(r Record) int16 { return r.version() }

// Is reports whether a record has type T.
func Is[T Record](r Record) bool {
	_, ok := r.(T)
	return ok
}

// Message describes a type of record. Each type has one, such as TopicMessage.
type Message struct {
	Key     int16  // apiKey of a metadata record, type of a control record
	Name    string // Kafka's name of the schema
	Type    string // the name in Kafka's dumps, such as FEATURE_LEVEL_RECORD or SnapshotHeader
	Latest  int16  // newest known version; all versions from 0 on are known
	Control bool

	index int // in messages
	zero  func() Record
}

// New returns a record of a version with all fields at their defaults.
func (m *Message) New(version int16) Record {
	r := m.zero()
	r.reset(version)
	return r
}

// AppendKey appends the key of a control record in the form that a batch has.
func (m *Message) AppendKey(dst []byte) []byte {
	return binary.BigEndian.AppendUint16(append(dst, 0, 0), uint16(m.Key))
}

// Lookup returns the message of a metadata record, or nil if apiKey is unknown.
func Lookup(apiKey int16) *Message { return lookup(apiKey, false) }

// LookupControl returns the message of a control record, or nil if its type is unknown.
func LookupControl(controlType int16) *Message { return lookup(controlType, true) }

func lookup(key int16, control bool) *Message {
	for i := range messages {
		if m := &messages[i]; m.Key == key && m.Control == control {
			return m
		}
	}
	return nil
}
