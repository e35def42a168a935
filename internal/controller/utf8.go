package controller

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/features"
	"kstorage/internal/metadata"
	"kstorage/internal/record"
)

// invalidText refuses a string that would reach a record. Kafka reads each invalid byte as U+FFFD, which takes three
// bytes. So it would hold another name than we do, and one that may be too long for its next snapshot.
//
// Unlike Kafka: its controller stores the name with U+FFFD.
var invalidText = problemf(kerr.InvalidRequest, "A name or value is not valid UTF-8.")

func validText(texts ...string) bool {
	return !slices.ContainsFunc(texts, func(s string) bool { return !utf8.ValidString(s) })
}

func validNullable(s *string) bool { return s == nil || utf8.ValidString(*s) }

// validNodeText checks the strings that registrations of brokers and controllers share.
func validNodeText(endpoints []metadata.Endpoint, ranges []features.Range) bool {
	return !slices.ContainsFunc(endpoints, func(e metadata.Endpoint) bool { return !validText(e.Name, e.Host) }) &&
		!slices.ContainsFunc(ranges, func(r features.Range) bool { return !validText(r.Name) })
}

// toDelete returns the quota or SCRAM credential that the removal r means. Older releases committed invalid names,
// which a Java client cannot send. So U+FFFD also matches a run of invalid bytes.
func (d *Draft) toDelete(r record.Record) (old record.Record, ok bool) {
	if old, ok = d.image.Kept(r); ok {
		return old, true
	}
	shown, _ := shownKey(r)
	if !strings.ContainsRune(shown, utf8.RuneError) {
		return old, false
	}
	if d.invalid == nil {
		d.invalid = map[string]record.Record{}
		for kept := range d.image.AllKept(r.Message) {
			if key, valid := shownKey(kept); !valid {
				d.invalid[key] = kept
			}
		}
	}
	if old, ok = d.invalid[shown]; !ok {
		return old, false
	}
	return d.image.Kept(old)
}

// shownKey identifies a quota or SCRAM credential, with one U+FFFD for each run of them or of invalid bytes.
func shownKey(r record.Record) (key string, valid bool) {
	if r.Message == record.ClientQuota {
		key = r.Text("Key")
		for _, e := range r.Structs("Entity") {
			key += "\x00" + e.Text("EntityType") + "=" + e.Text("EntityName")
		}
	} else {
		key = strconv.FormatInt(r.Int("Mechanism"), 10) + "\x00" + r.Text("Name")
	}
	return strings.ToValidUTF8(strings.ReplaceAll(key, "\uFFFD", "\xff"), "\uFFFD"), utf8.ValidString(key)
}
