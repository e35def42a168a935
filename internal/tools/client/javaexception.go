package client

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/tools/remote"
)

// ExceptionName returns the Java exception that Kafka's tools print for err, without its package; "" if there is none.
// Operators' scripts look for it on stderr.
func ExceptionName(err error) string {
	if errors.Is(err, ErrNoNode) || errors.Is(err, context.DeadlineExceeded) {
		return "TimeoutException"
	}
	if f, ok := errors.AsType[*remote.Failure](err); ok && f.Cause == remote.TLSFailure {
		return "SslAuthenticationException"
	}
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return ""
	}
	return exceptionOf(code)
}

// exceptionOf returns DuplicateVoterException for DUPLICATE_VOTER.
func exceptionOf(code *kerr.Error) string {
	if name := irregular[code]; name != "" {
		return name
	}
	name := code.Message
	for _, ending := range []string{"_ERROR", "_EXCEPTION", "_FAILURE"} {
		name = strings.TrimSuffix(name, ending)
	}
	if strings.HasSuffix(name, "IZATION_FAILED") || strings.HasSuffix(name, "ICATION_FAILED") {
		name = strings.TrimSuffix(name, "_FAILED")
	}
	var b strings.Builder
	for word := range strings.SplitSeq(name, "_") {
		b.WriteString(word[:1] + strings.ToLower(word[1:]))
	}
	return b.String() + "Exception"
}

// irregular has the names that cannot be derived from the code.
var irregular = map[*kerr.Error]string{
	kerr.CorruptMessage:                   "CorruptRecordException",
	kerr.NotLeaderForPartition:            "NotLeaderOrFollowerException",
	kerr.RequestTimedOut:                  "TimeoutException",
	kerr.MessageTooLarge:                  "RecordTooLargeException",
	kerr.StaleControllerEpoch:             "ControllerMovedException",
	kerr.OffsetMetadataTooLarge:           "OffsetMetadataTooLarge",
	kerr.RecordListTooLarge:               "RecordBatchTooLargeException",
	kerr.TopicAlreadyExists:               "TopicExistsException",
	kerr.InvalidConfig:                    "InvalidConfigurationException",
	kerr.OutOfOrderSequenceNumber:         "OutOfOrderSequenceException",
	kerr.DuplicateSequenceNumber:          "DuplicateSequenceException",
	kerr.InvalidProducerIDMapping:         "InvalidPidMappingException",
	kerr.InvalidTransactionTimeout:        "InvalidTxnTimeoutException",
	kerr.DelegationTokenAuthDisabled:      "DelegationTokenDisabledException",
	kerr.DelegationTokenRequestNotAllowed: "UnsupportedByAuthenticationException",
	kerr.NonEmptyGroup:                    "GroupNotEmptyException",
	kerr.InvalidRegularExpression:         "InvalidRegularExpression",
}
