package remote

import (
	"cmp"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
)

// Refusal is an error code that a node has sent. It wraps the *kerr.Error of the code.
type Refusal struct {
	API         kmsg.Key
	Code        *kerr.Error
	Message     string // the node's, or ""
	OfPartition bool   // the code is that of the metadata partition, not of the whole response
}

// Error returns the node's message, or else the meaning of the code.
func (r *Refusal) Error() string {
	if r.OfPartition && r.Code == kerr.NotLeaderForPartition { // the usual texts are about the partitions of topics
		return "The node does not lead the metadata quorum."
	}
	return cmp.Or(r.Message, r.Code.Description)
}

func (r *Refusal) Unwrap() error { return r.Code }

// Is gives a refusal its problem.Kind. With REQUEST_TIMED_OUT, the node has waited in place of the client.
func (r *Refusal) Is(target error) bool {
	switch r.Code {
	case kerr.ClusterAuthorizationFailed:
		return target == problem.ErrNotAdmitted
	case kerr.RequestTimedOut:
		return target == problem.ErrGaveUp
	}
	return false
}

// Refuse returns the *Refusal for an error code, and nil for 0. message may be nil.
func Refuse(api kmsg.Key, code int16, message *string) error {
	if code == 0 {
		return nil
	}
	return newRefusal(api, code, message)
}

func newRefusal(api kmsg.Key, code int16, message *string) *Refusal {
	r := &Refusal{API: api, Code: kerr.TypedErrorForCode(code)}
	if message != nil {
		r.Message = *message
	}
	return r
}

func partitionRefusal(api kmsg.Key, code int16, message *string) *Refusal {
	r := newRefusal(api, code, message)
	r.OfPartition = true
	return r
}

// RefusalOf is Refuse for the top-level error code of a response.
func RefusalOf(r kmsg.Response) error {
	code, message := errorcode.TopLevel(r)
	return Refuse(kmsg.Key(r.Key()), code, message)
}

// RaftRefusal is Refuse for the two error codes in a response of the consensus core.
func RaftRefusal(api kmsg.Key, top, partition raft.Code) error {
	if top == raft.NoError && partition != raft.NoError {
		return partitionRefusal(api, int16(partition), nil)
	}
	return Refuse(api, int16(top), nil)
}

// IsPartitionRefusal reports whether a controller has accepted a request, and refuses it for the metadata partition.
// For DescribeQuorum, that shows that it does not lead.
func IsPartitionRefusal(err error) bool {
	r, isRefusal := errors.AsType[*Refusal](err)
	return isRefusal && r.OfPartition
}

// isTemporary reports whether another attempt may get another response.
func (r *Refusal) isTemporary() bool {
	fetches := r.API == kmsg.Fetch || r.API == kmsg.FetchSnapshot
	// The leader or its snapshot has changed. For FetchSnapshot, Kafka 4.4.0 reports that as UNKNOWN_SERVER_ERROR.
	sourceChanged := fetches && (r.OfPartition || r.Code == kerr.UnknownServerError)
	return sourceChanged || kerr.IsRetriable(r.Code)
}
