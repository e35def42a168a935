package controller

import (
	"cmp"
	"iter"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/features"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// invalidText refuses a string that would reach a record. Kafka reads each invalid byte as U+FFFD, which takes three
// bytes. So it would hold another name than this controller, and one that may be too long for its next snapshot.
//
// Unlike Kafka: its controller stores the name with U+FFFD.
var invalidText = apiErrorf(kerr.InvalidRequest, "A name or value is not valid UTF-8.")

func validText(texts ...string) bool {
	return !slices.ContainsFunc(texts, func(s string) bool { return !utf8.ValidString(s) })
}

func validNullable(s *string) bool { return s == nil || utf8.ValidString(*s) }

// validNodeText checks the strings that registrations of brokers and controllers share.
func validNodeText(endpoints []metadata.Endpoint, ranges []features.Range) bool {
	return !slices.ContainsFunc(endpoints, func(e metadata.Endpoint) bool { return !validText(e.Name, e.Host) }) &&
		!slices.ContainsFunc(ranges, func(r features.Range) bool { return !validText(r.Name) })
}

// Older releases committed invalid names, which a Java client cannot send. So in a removal, U+FFFD also matches a run
// of invalid bytes.

// quotaToDelete returns the quota that a removal means, or nil.
func (d *Draft) quotaToDelete(entity []record.QuotaEntity, key string) *record.ClientQuota {
	if r := d.image.Quota(entity, key); r != nil {
		return r
	}
	name := func(r *record.ClientQuota) string {
		name := r.Key
		for _, e := range r.Entity {
			name += "\x00" + e.EntityType + "=" + *cmp.Or(e.EntityName, new(""))
		}
		return name
	}
	if r, ok := d.invalidQuotas.find(&record.ClientQuota{Entity: entity, Key: key}, d.image.Quotas(), name); ok {
		return d.image.Quota(r.Entity, r.Key)
	}
	return nil
}

// credentialToDelete returns the SCRAM credential that a removal means, or nil.
func (d *Draft) credentialToDelete(user string, mechanism int8) *record.UserScramCredential {
	if r := d.image.Credential(user, mechanism); r != nil {
		return r
	}
	name := func(r *record.UserScramCredential) string { return strconv.Itoa(int(r.Mechanism)) + "\x00" + r.Name }
	wanted := &record.UserScramCredential{Name: user, Mechanism: mechanism}
	if r, ok := d.invalidCredentials.find(wanted, d.image.Credentials(), name); ok {
		return d.image.Credential(r.Name, r.Mechanism)
	}
	return nil
}

// invalidNames has the records with invalid names, by a key that has one U+FFFD for each run of invalid bytes or U+FFFD
// characters. It is nil until a request needs it, and may have records that the request has removed since.
type invalidNames[R record.Record] map[string]R

func (index *invalidNames[R]) find(wanted R, all iter.Seq[R], name func(R) string) (r R, ok bool) {
	shown := func(r R) string { return strings.ToValidUTF8(strings.ReplaceAll(name(r), "\uFFFD", "\xff"), "\uFFFD") }
	if *index == nil && strings.ContainsRune(shown(wanted), utf8.RuneError) {
		*index = invalidNames[R]{}
		for r := range all {
			if !utf8.ValidString(name(r)) {
				(*index)[shown(r)] = r
			}
		}
	}
	r, ok = (*index)[shown(wanted)]
	return r, ok
}
