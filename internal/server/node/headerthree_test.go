package node

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/nodetest"
)

// A client of KIP-1313's accepted text sends its instance id only in request header 3, which only newer versions of
// the requests have. So the node refuses the version of its first request, and then serves the older versions.
func TestClientOfHeaderThreeIsServed(t *testing.T) {
	var log lines
	n, stop := serving(t, &log)
	defer stop()
	for _, s := range n.servers {
		c := converse(t, s)

		// Kafka keeps the header of each ApiVersions request readable for older servers, so the id is a tagged field.
		newer := softly()
		newer.Version = wire.MaxApiVersions + 1
		first := nodetest.WithTagZero(newer, idA)
		refusal := c.exchange(first, kmsg.NewPtrApiVersionsRequest()).(*kmsg.ApiVersionsResponse)
		if refusal.ErrorCode != kerr.UnsupportedVersion.Code || len(refusal.ApiKeys) != 1 {
			t.Fatalf("%s: the response to header 3 is %+v", s.Name, refusal)
		}

		older := softly()
		older.Version = refusal.ApiKeys[0].MaxVersion
		describe := kmsg.NewPtrDescribeConfigsRequest()
		describe.Version = 4 // the first with header 2
		for _, q := range []kmsg.Request{older, describe} {
			if code := errorcode.Of(c.exchange(withoutIDs(q), q)); code != 0 {
				t.Errorf("%s: %s: %s", s.Name, kmsg.NameForKey(q.Key()), errorcode.Name(code))
			}
		}
	}
	stop()
	if strings.Contains(log.String(), "INVALID_REQUEST") {
		t.Errorf("the request log has a refusal:\n%s", log.String())
	}
}

// withoutIDs returns the frame of a later request of the accepted text. It has no instance id, and a null client id.
func withoutIDs(q kmsg.Request) []byte {
	const clientIDPosition, null = 12, 0xffff
	frame := wire.AppendRequest(nil, q, wire.Self{}, 2)
	binary.BigEndian.PutUint16(frame[clientIDPosition:], null)
	return frame
}

// exchange sends a frame, and decodes the response as one to q.
func (c *conversation) exchange(frame []byte, q kmsg.Request) kmsg.Response {
	c.t.Helper()
	if _, err := c.c.Write(frame); err != nil {
		c.t.Fatal(err)
	}
	payload, err := wire.ReadFrame(c.r, wire.MaxFrame, nil)
	if err != nil {
		c.t.Fatalf("%s: %v", kmsg.NameForKey(q.Key()), err)
	}
	response, _, err := wire.DecodeResponse(q, payload)
	if err != nil {
		c.t.Fatalf("%s: %v", kmsg.NameForKey(q.Key()), err)
	}
	return response
}
