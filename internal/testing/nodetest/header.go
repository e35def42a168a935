package nodetest

import (
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// WithTagZero returns the frame of a flexible request whose header has a client instance id in tagged field 0, as
// KIP-1313 has it. Our own clients use another tag.
func WithTagZero(q kmsg.Request, instance uuid.UUID) []byte {
	const correlationID, tagCount, tag = 1, 1, 0
	b := kbin.AppendInt16(nil, q.Key())
	b = kbin.AppendInt16(b, q.GetVersion())
	b = kbin.AppendInt32(b, correlationID)
	b = kbin.AppendString(b, "tag-zero")
	b = append(b, tagCount, tag, byte(len(instance)))
	b = append(b, instance[:]...)
	return kbin.AppendBytes(nil, q.AppendTo(b))
}

// hasTagZero reports whether the header of a request, or that of the request in an Envelope, has tagged field 0.
// Kafka 4.5 refuses that field in header 2. frame is the request without its length, and q is its body.
func hasTagZero(frame []byte, q kmsg.Request) bool {
	if slices.Contains(headerTags(frame), 0) {
		return true
	}
	envelope, isEnvelope := q.(*kmsg.EnvelopeRequest)
	return isEnvelope && slices.Contains(headerTags(envelope.RequestData), 0)
}

// headerTags returns the tags in the header of a request. It does not use package wire, which accepts tag 0.
func headerTags(frame []byte) (tags []uint32) {
	r := &kbin.Reader{Src: frame}
	q := kmsg.RequestForKey(r.Int16())
	if q == nil {
		return nil
	}
	q.SetVersion(r.Int16())
	if !q.IsFlexible() {
		return nil
	}
	r.Int32()          // the correlation id
	r.NullableString() // the client id
	fields := kmsg.ReadTags(r)
	fields.Each(func(tag uint32, _ []byte) { tags = append(tags, tag) })
	return tags
}
