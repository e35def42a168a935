package apis_test

import (
	"bufio"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/apis"
	"kstorage/internal/testing/oracle"
)

// TestDescribeACLs asks for ACLs as a controller of Apache Kafka 4.4.0 with StandardAuthorizer was asked. The first
// line of the recording has the records of its log. internal/kraft/controller/testdata/README.md describes the others.
func TestDescribeACLs(t *testing.T) {
	f, err := os.Open("testdata/describe-acls.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	image := metadata.NewImage()
	rules := oracle.Rules(security.Anonymous.String(), "")
	b := &apis.Broker{Rules: rules, Cluster: func() apis.Cluster { return apis.Cluster{Image: image} }}
	found := 0
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var line struct {
			Version           int16
			Request, Response string
			Values            []string
		}
		if err := json.Unmarshal(lines.Bytes(), &line); err != nil {
			t.Fatal(err)
		}
		for at, value := range line.Values {
			r, err := record.Decode(unhex(t, value))
			if err == nil {
				err = image.Replay(r, raft.Offset(at))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if line.Request == "" {
			continue
		}
		q := kmsg.NewPtrDescribeACLsRequest()
		q.Version = line.Version
		want := q.ResponseKind().(*kmsg.DescribeACLsResponse)
		if err := cmp.Or(q.ReadFrom(unhex(t, line.Request)), want.ReadFrom(unhex(t, line.Response))); err != nil {
			t.Fatal(err)
		}
		got := b.Handle(t.Context(), &wire.Request{Body: q, Principal: security.Anonymous})
		if !oracle.Same(got, want) {
			t.Errorf("%+v:\n got %+v\nwant %+v", q, got, want)
		}
		found += len(want.Resources)
	}
	if err := lines.Err(); err != nil || found == 0 {
		t.Fatalf("%d resources with ACLs: %v", found, err)
	}
}

func unhex(t *testing.T, s string) []byte {
	t.Helper()
	b, err := hex.DecodeString(s)
	if err != nil {
		t.Fatal(err)
	}
	return b
}
