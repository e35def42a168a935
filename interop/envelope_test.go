//go:build interop

package interop

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
)

// A Kafka broker forwards long requests. Each gets a response, and none is sent again until its client times out.
func TestLongForwardedRequests(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	controllers := quorumOf(t, dir, 1)
	broker := newNode(t, dir, 2, "broker", []string{"d1"}).write(t, bootstrapServers(controllers...))
	byKstorage.format(t, controllers[0], "--standalone")
	byKstorage.format(t, broker)
	startAll(t, ofKstorage, controllers...)
	startAll(t, ofKafka, broker)
	client := wire.NewClient(broker.brokerAddress(), wire.Self{ClientID: "interop"}, nil)
	defer client.Close()
	for _, test := range []struct {
		reason string
		mib    int
		ok     bool
	}{
		{"above the limit of a direct request", 5, true},
		{"above the limit of a batch", 10, false},
		{"above the limit of a frame", 17, false},
		{"the connection still works", 1, true},
	} {
		r, err := client.Do(t.Context(), longQuotas(test.mib))
		if err != nil {
			t.Fatal(test.reason, err)
		}
		code := r.(*kmsg.AlterClientQuotasResponse).Entries[0].ErrorCode
		t.Logf("%d MiB: %s", test.mib, errorcode.Name(code))
		if (code == 0) != test.ok || errorcode.Name(code) == "REQUEST_TIMED_OUT" {
			t.Fatalf("%s: %s", test.reason, errorcode.Name(code))
		}
	}
}

// longQuotas returns a request of so many MiB that sets the quotas of clients with long ids.
func longQuotas(mib int) kmsg.Request {
	const idBytes = 16 << 10
	q := kmsg.NewPtrAlterClientQuotasRequest()
	for i := range mib << 20 / idBytes {
		id := fmt.Sprint(mib, strings.Repeat("x", idBytes), i)
		q.Entries = append(q.Entries, kmsg.AlterClientQuotasRequestEntry{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: &id}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1024}},
		})
	}
	return q
}
