package client

import (
	"errors"
	"regexp"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/features"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/tools/remote"
)

// Only the functions of this file read the text of a message. UpdateFeatures has one error code for all its refusals,
// and no field for the reason. Kafka and released versions of kstorage will never send more than these sentences.

// awaitsRegistration reports whether a refusal of UpdateFeatures ends when a voter has registered.
func awaitsRegistration(err error) bool { return refusalSays(err, controller.NotRegistered) }

// awaitsSupport reports whether the leader refuses kraft.version because a voter has not reported its support. That
// voter may be new, stopped, or too old.
func awaitsSupport(err error) bool { return refusalSays(err, "not all of the voters support it") }

// awaitsVoter reports whether a refusal of UpdateFeatures may end when the leader has heard from each voter.
func awaitsVoter(err error) bool { return awaitsRegistration(err) || awaitsSupport(err) }

// lacksLevel reports whether the leader refuses a level because a node does not support it.
func lacksLevel(err error) bool {
	return refusalSays(err, "only supports versions") || refusalSays(err, "does not support this feature")
}

// BlockedByNode reports whether the leader refuses a level because of the registration of a node, or the lack of one.
func BlockedByNode(err error) bool { return lacksLevel(err) || awaitsRegistration(err) }

func refusalSays(err error, text string) bool {
	r, isRefusal := errors.AsType[*remote.Refusal](err)
	return isRefusal && strings.Contains(r.Message, text)
}

// isPreMigration reports whether the active controller refuses a change until it has the metadata from ZooKeeper. Its
// error code is that of a controller that does not lead.
func isPreMigration(err error) bool {
	r, isRefusal := errors.AsType[*remote.Refusal](err)
	return isRefusal && r.Code == kerr.NotController && strings.Contains(r.Message, "pre-migration mode")
}

var refusedRange = regexp.MustCompile(
	`feature metadata\.version\. (Broker|Controller|Local controller) (\d+) only supports versions (?:\d+-)?(\d+)`)

// blocker is a node that does not support a metadata.version.
type blocker struct {
	id     int32
	broker bool                     // else it is a controller
	newest features.MetadataVersion // that it supports
}

// blockerOf returns the node that a refusal of UpdateFeatures names, in the words of Kafka 3.3 to 4.4 and of kstorage.
func blockerOf(r *remote.Refusal) (_ blocker, found bool) {
	m := refusedRange.FindStringSubmatch(r.Message)
	if m == nil {
		return blocker{}, false
	}
	id, _ := strconv.ParseInt(m[2], 10, 32)
	level, _ := strconv.ParseInt(m[3], 10, 16)
	return blocker{id: int32(id), broker: m[1] == "Broker", newest: features.MetadataVersion(level)}, true
}

// BlockedByKafka reports whether a node without any level of KIP-1262 has caused the refusal of such a level. ofRelease
// is set if the request had the levels of a release, because the refusal may then name any of its features.
func BlockedByKafka(refusal error, ofRelease bool) bool {
	r, isRefusal := errors.AsType[*remote.Refusal](refusal)
	if !isRefusal {
		return false
	}
	if b, found := blockerOf(r); found {
		return b.newest < features.KIP1262
	}
	return ofRelease && lacksLevel(r)
}
