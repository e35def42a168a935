package controller

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/json"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// ownWords are messages that are not Kafka's: why a range of addresses is wrong, and after UNKNOWN_SERVER_ERROR.
var ownWords = regexp.MustCompile(`(Invalid CIDR notation '[^']*'|"ErrorCode":-1,"ErrorMessage":)[^}]*`)

// TestAccess sends a Controller the requests about users, quotas and ACLs that a real one was sent, and compares
// responses and records.
func TestAccess(t *testing.T) {
	files, err := filepath.Glob("testdata/access/*.jsonl")
	if err != nil || len(files) == 0 {
		t.Fatalf("no recordings: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".jsonl"), func(t *testing.T) {
			c := New(Config{}, metadata.NewImage(), 0, false)
			for _, e := range readExchanges(t, file) {
				want := e.records(t)
				if e.Key < 0 {
					c.Appended(c.Draft(e.Base, want))
					continue
				}
				q := e.request(t)
				c.cfg.Random = io.MultiReader(bytes.NewReader(aclIDs(want)), rand.Reader)
				d, got := c.Handle(0, e.Base, q)
				recorded := q.ResponseKind()
				if err := recorded.ReadFrom(unhex(t, e.Response)); err != nil {
					t.Fatal(err)
				}
				recorded.(kmsg.SetThrottleResponse).SetThrottle(0) // some of the new quotas count for the client itself
				if g, w := sortedResponse(t, got), sortedResponse(t, recorded); g != w {
					t.Errorf("at %d: %+v\n got %s\nwant %s", e.Base, q, g, w)
				}
				if g, w := sortedTexts(recordsOf(d)), sortedTexts(want); !slices.Equal(g, w) {
					t.Errorf("at %d: %+v\n got %s\nwant %s", e.Base, q, strings.Join(g, "\n     "), strings.Join(w, "\n     "))
				}
				if d != nil {
					c.Appended(d)
				}
			}
		})
	}
}

// aclIDs returns the ids of new ACLs, to be drawn again.
func aclIDs(records []record.Record) []byte {
	var ids []byte
	for _, r := range records {
		if r, ok := r.(*record.AccessControlEntry); ok {
			id := r.ID
			ids = append(ids, id[:]...)
		}
	}
	return ids
}

// sortedTexts shows records without their order, which Kafka's hash maps give.
func sortedTexts(records []record.Record) []string {
	var list []string
	for _, r := range records {
		list = append(list, string(record.AppendJSON(nil, r)))
	}
	slices.Sort(list)
	return list
}

// sortedResponse shows a response. What Kafka takes from hash maps is sorted.
func sortedResponse(t *testing.T, r kmsg.Response) string {
	switch r := r.(type) {
	case *kmsg.AlterUserSCRAMCredentialsResponse:
		slices.SortFunc(r.Results, func(a, b kmsg.AlterUserSCRAMCredentialsResponseResult) int {
			return cmp.Compare(a.User, b.User)
		})
	case *kmsg.AlterClientQuotasResponse:
		for _, e := range r.Entries {
			sortJSON(t, e.Entity)
		}
		sortJSON(t, r.Entries)
	case *kmsg.DeleteACLsResponse:
		for _, result := range r.Results {
			sortJSON(t, result.MatchingACLs)
		}
	}
	text, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	return ownWords.ReplaceAllString(string(text), "$1")
}

func sortJSON[T any](t *testing.T, list []T) {
	slices.SortFunc(list, func(a, b T) int {
		x, errX := json.Marshal(a)
		y, errY := json.Marshal(b)
		if errX != nil || errY != nil {
			t.Fatal(errX, errY)
		}
		return bytes.Compare(x, y)
	})
}
