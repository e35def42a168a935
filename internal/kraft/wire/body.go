package wire

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// DecodeRequest decodes a header and a body, such as the payload of an Envelope (KIP-590). Byte fields of q share the
// memory of payload. It returns the errors of DecodeRequestHeader, and an error if the body cannot be decoded.
func DecodeRequest(payload []byte) (h RequestHeader, q kmsg.Request, err error) {
	h, body, err := DecodeRequestHeader(payload)
	if err != nil {
		return h, nil, err
	}
	q, err = decodeBody(h.Key, h.Version, body)
	return h, q, err
}

// maxBodyBytes is enough to reassign 200,000 partitions, or to create 10,000 topics. It protects the memory: a typical
// body takes twice its size when it is decoded, and a crafted one 70 times. So bodies above maxDecodingBytes are
// decoded one at a time.
const maxBodyBytes = 4 << 20

// maxBody returns the size limit for the request body of an API. The consensus core's requests are small, and may wait
// for long, as Fetch and AddRaftVoter do. A large one would block other large requests while it waits.
func maxBody(key int16) int {
	switch {
	case key == int16(kmsg.AlterPartition): // a broker reports all its partitions at once when a follower is slow
		return math.MaxInt
	case key == int16(kmsg.Envelope): // the broker has accepted the request
		return math.MaxInt
	case slices.ContainsFunc(RaftAPIs, func(a API) bool { return a.Key == key }):
		return firstReadBytes
	}
	return maxBodyBytes
}

// decodeBody decodes the request body of a known API. Its allocations are bounded by the length of body, because an
// array length is accepted only if that many minimal elements fit into the remaining bytes. The worst case, structs
// that each have an unknown tagged field, costs 150 times its size. Byte fields of the request share the memory of
// body. As in Kafka, trailing bytes are ignored.
func decodeBody(key, version int16, body []byte) (kmsg.Request, error) {
	q := kmsg.RequestForKey(key)
	q.SetVersion(version)
	if err := q.ReadFrom(body); err != nil {
		return nil, fmt.Errorf("decode the body: %w", err)
	}
	if field := undefinedTag(q); field != "" {
		return nil, fmt.Errorf("version %d has no tagged field %s", version, field)
	}
	if len(body) > maxStringBytes && hasLongString(reflect.ValueOf(q).Elem()) {
		return nil, ErrTooLong
	}
	if unknownACL(q) {
		return nil, errors.New("an ACL has an element of type UNKNOWN")
	}
	return q, nil
}

// maxStringBytes limits a string, also where the encoding allows more. A longer one fits into no record.
const maxStringBytes = 1<<15 - 1

// hasLongString reports whether a string in a message is too long.
func hasLongString(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.String:
		return v.Len() > maxStringBytes
	case reflect.Pointer:
		return !v.IsNil() && hasLongString(v.Elem())
	case reflect.Slice:
		if !hasStrings(v.Type().Elem()) { // such lists have most of the elements
			return false
		}
		for i := range v.Len() {
			if hasLongString(v.Index(i)) {
				return true
			}
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if hasLongString(v.Field(i)) {
				return true
			}
		}
	}
	return false
}

// hasStrings reports whether values of a type can contain strings.
func hasStrings(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.String:
		return true
	case reflect.Pointer, reflect.Slice:
		return hasStrings(t.Elem())
	case reflect.Struct:
		for i := range t.NumField() {
			if hasStrings(t.Field(i).Type) {
				return true
			}
		}
	}
	return false
}

// unknownACL reports whether an ACL request has an element of type 0, UNKNOWN. Kafka refuses to parse such a request.
func unknownACL(q kmsg.Request) bool {
	switch q := q.(type) {
	case *kmsg.DescribeACLsRequest:
		return q.ResourceType == 0 || q.ResourcePatternType == 0 || q.Operation == 0 || q.PermissionType == 0
	case *kmsg.CreateACLsRequest:
		return slices.ContainsFunc(q.Creations, func(c kmsg.CreateACLsRequestCreation) bool {
			return c.ResourceType == 0 || c.ResourcePatternType == 0 || c.Operation == 0 || c.PermissionType == 0
		})
	case *kmsg.DeleteACLsRequest:
		return slices.ContainsFunc(q.Filters, func(f kmsg.DeleteACLsRequestFilter) bool {
			return f.ResourceType == 0 || f.ResourcePatternType == 0 || f.Operation == 0 || f.PermissionType == 0
		})
	}
	return false
}

// undefinedTag returns the name of a tagged field that q has although its version does not define it, or "". kmsg
// accepts a tagged field in every flexible version, whereas Kafka closes the connection. The check covers the APIs
// between nodes, and the fields that were added after the first flexible version.
func undefinedTag(q kmsg.Request) string {
	switch q := q.(type) {
	case *kmsg.FetchRequest:
		return undefinedFetchTag(q)
	case *kmsg.FetchSnapshotRequest:
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				if q.Version < 1 && p.ReplicaDirectoryID != [16]byte{} {
					return "ReplicaDirectoryId"
				}
			}
		}
	case *kmsg.BrokerHeartbeatRequest:
		if q.Version < 1 && len(q.OfflineLogDirs) > 0 {
			return "OfflineLogDirs"
		}
		if q.Version < 2 && q.CordonedLogDirs != nil {
			return "CordonedLogDirs"
		}
	}
	return ""
}

func undefinedFetchTag(q *kmsg.FetchRequest) string {
	state := kmsg.NewFetchRequestReplicaState()
	if q.Version < 15 && (q.ReplicaState.ID != state.ID || q.ReplicaState.Epoch != state.Epoch) {
		return "ReplicaState"
	}
	if q.Version >= 18 {
		return ""
	}
	unset := kmsg.NewFetchRequestTopicPartition()
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			if p.HighWatermark != unset.HighWatermark {
				return "HighWatermark"
			}
			if q.Version < 17 && p.ReplicaDirectoryID != unset.ReplicaDirectoryID {
				return "ReplicaDirectoryId"
			}
		}
	}
	return ""
}
