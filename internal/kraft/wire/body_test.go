package wire

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/testing/tier"
)

// wantNoGoroutines checks that no goroutine of a server is left. Those that are about to end get a moment for it.
func wantNoGoroutines(t *testing.T) {
	t.Helper()
	left := ""
	for range 60_000 {
		stacks := make([]byte, 1<<20)
		stacks = stacks[:runtime.Stack(stacks, true)]
		left = ""
		for stack := range strings.SplitSeq(string(stacks), "\n\n") {
			if strings.Contains(stack, "wire.(*Server)") || strings.Contains(stack, "wire.(*connection)") {
				left = stack
			}
		}
		if left == "" {
			return
		}
		time.Sleep(time.Millisecond)
	}
	t.Errorf("left over: %s", left)
}

// encoded returns the body of q.
func encoded(q kmsg.Request) []byte { return q.AppendTo(nil) }

func TestDecodeBody(t *testing.T) {
	fetch := func(version int16, change func(*kmsg.FetchRequest, *kmsg.FetchRequestTopicPartition)) kmsg.Request {
		q := kmsg.NewPtrFetchRequest()
		q.Version = version
		p := kmsg.NewFetchRequestTopicPartition()
		change(q, &p)
		q.Topics = []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		return q
	}
	snapshot := func(version int16) kmsg.Request {
		q := kmsg.NewPtrFetchSnapshotRequest()
		q.Version = version
		q.Topics = []kmsg.FetchSnapshotRequestTopic{{Partitions: []kmsg.FetchSnapshotRequestTopicPartition{{
			ReplicaDirectoryID: [16]byte{1},
		}}}}
		return q
	}
	heartbeat := func(version int16, offline, cordoned [][16]byte) kmsg.Request {
		return &kmsg.BrokerHeartbeatRequest{Version: version, OfflineLogDirs: offline, CordonedLogDirs: cordoned}
	}
	clusterID := "c"
	withCluster := func(q *kmsg.FetchRequest, _ *kmsg.FetchRequestTopicPartition) { q.ClusterID = &clusterID }
	withDirectory := func(_ *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) { p.ReplicaDirectoryID = [16]byte{1} }
	withHighWatermark := func(_ *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) { p.HighWatermark = 5 }
	dirs := [][16]byte{{1}}
	topic := func(name string) []byte {
		q := kmsg.NewPtrCreateTopicsRequest()
		q.Version, q.Topics = 7, []kmsg.CreateTopicsRequestTopic{{}, {Topic: name}}
		return encoded(q)
	}
	longest := topic(strings.Repeat("x", 32767))
	// kmsg encodes no longer string, so the test raises the length's varint and adds a byte.
	tooLong := bytes.Replace(longest, []byte("\x80\x80\x02x"), []byte("\x81\x80\x02xx"), 1)
	acls := func(permissions ...kmsg.ACLPermissionType) []byte {
		q := &kmsg.CreateACLsRequest{Version: 3}
		for _, p := range permissions {
			q.Creations = append(q.Creations, kmsg.CreateACLsRequestCreation{
				ResourceType: 2, ResourcePatternType: 3, Operation: 3, PermissionType: p,
			})
		}
		return encoded(q)
	}
	fetch12 := encoded(fetch(12, func(*kmsg.FetchRequest, *kmsg.FetchRequestTopicPartition) {}))
	// Fetch v12 ends with the number of its tagged fields; here it has field 1, ReplicaState, of 13 bytes.
	withReplicaState := append(fetch12[:len(fetch12)-1:len(fetch12)-1], append([]byte{1, 1, 13}, make([]byte, 13)...)...)
	// A tagged field that is sent although it has its default: cluster id null.
	withDefault := append(fetch12[:len(fetch12)-1:len(fetch12)-1], 1, 0, 1, 0)
	tests := []struct {
		name         string
		key, version int16
		body         []byte
		err          string // part of the error; "": none
	}{
		{"tag of all flexible versions", 1, 12, encoded(fetch(12, withCluster)), ""},
		{"directory id too early", 1, 16, encoded(fetch(16, withDirectory)), "no tagged field ReplicaDirectoryId"},
		{"directory id", 1, 17, encoded(fetch(17, withDirectory)), ""},
		{"high watermark too early", 1, 17, encoded(fetch(17, withHighWatermark)), "no tagged field HighWatermark"},
		{"high watermark", 1, 18, encoded(fetch(18, withHighWatermark)), ""},
		{"replica state too early", 1, 12, withReplicaState, "no tagged field ReplicaState"},
		{"snapshot's directory id too early", 59, 0, encoded(snapshot(0)), "no tagged field ReplicaDirectoryId"},
		{"snapshot's directory id", 59, 1, encoded(snapshot(1)), ""},
		{"offline directories too early", 63, 0, encoded(heartbeat(0, dirs, nil)), "no tagged field OfflineLogDirs"},
		{"offline directories", 63, 1, encoded(heartbeat(1, dirs, nil)), ""},
		{"cordoned directories too early", 63, 1, encoded(heartbeat(1, nil, dirs)), "no tagged field CordonedLogDirs"},
		{"cordoned directories", 63, 2, encoded(heartbeat(2, dirs, dirs)), ""},
		{"field sent with its default", 1, 12, withDefault, ""},
		{"field sent with its default, bytes behind", 1, 12, append(withDefault, 0), ""},
		{"bytes behind", 1, 12, append(fetch12[:len(fetch12):len(fetch12)], 0), ""},
		{"bytes behind nothing", 18, 0, []byte{0}, ""},
		{"string", 19, 7, longest, ""},
		{"string too long", 19, 7, tooLong, "more than 32767 bytes"},
		{"ACLs", 30, 3, acls(2, 3), ""},
		{"ACL of type UNKNOWN", 30, 3, acls(2, 0), "UNKNOWN"},
		{"filter of type UNKNOWN", 31, 3, encoded(&kmsg.DeleteACLsRequest{
			Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{{ResourceType: 1, ResourcePatternType: 1, Operation: 1}},
		}), "UNKNOWN"},
		{"question about type UNKNOWN", 29, 3, encoded(&kmsg.DescribeACLsRequest{Version: 3}), "UNKNOWN"},
		{"cut off", 1, 12, fetch12[:len(fetch12)-1], "decode"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			_, err := decodeBody(test.key, test.version, test.body)
			if (err == nil) != (test.err == "") || (err != nil && !strings.Contains(err.Error(), test.err)) {
				t.Errorf("error %v, want %q", err, test.err)
			}
		})
	}
}

// maxGrowth is how many bytes of memory a byte of a body may cost, whatever it is.
const maxGrowth = 200

func TestDecodeBodyIsBoundedByTheFrame(t *testing.T) {
	tier.Long(t)
	const size = 64 << 10
	worst, which := 0.0, ""
	for key := range int16(kmsg.MaxKey + 1) {
		q := kmsg.RequestForKey(key)
		if q == nil {
			continue
		}
		for version := range q.MaxVersion() + 1 {
			for _, pattern := range [][]byte{
				// lengths
				{0}, {1}, {2}, {0xff}, {0, 0, 0, 1}, {0, 0, 0xff, 0xff}, {0, 0, 0x10, 0},
				{0xff, 0xff, 1}, {0xff, 0x7f}, {0x80, 0x80, 3},
				// structs with an unknown tagged field
				{1, 99, 0}, {1, 1, 99, 0}, {2, 0, 1, 99, 0}, {0, 0, 0, 0, 1, 99, 0},
			} {
				body := bytes.Repeat(pattern, size/len(pattern))
				q.SetVersion(version)
				if q.IsFlexible() {
					copy(body, []byte{0x80, 0x60}) // an array of thousands
				}
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				decodeBody(key, version, body)
				runtime.ReadMemStats(&after)
				if growth := float64(after.TotalAlloc-before.TotalAlloc) / size; growth > worst {
					worst, which = growth, fmt.Sprintf("%s v%d with % x", kmsg.NameForKey(key), version, pattern)
				}
			}
		}
	}
	t.Logf("worst: %.0f bytes for one of %s", worst, which)
	if worst > maxGrowth {
		t.Errorf("%.0f bytes for one of %s, want at most %d", worst, which, maxGrowth)
	}
}

// padding is an unknown tagged field.
func padding(sizeBytes int) (tags kmsg.Tags) {
	tags.Set(99, make([]byte, sizeBytes))
	return tags
}

// Bodies have a limit, because decoded they can take 70 times their bytes. A broker may report all its partitions.
// Requests that may wait for long must be short, and so must those of clients without permissions.
func TestLongBodies(t *testing.T) {
	all := &kmsg.AlterPartitionRequest{Version: 3, UnknownTags: padding(maxBodyBytes)}
	ids := func(size int) kmsg.Request { return &kmsg.AllocateProducerIDsRequest{UnknownTags: padding(size)} }
	fetch := func(size int) kmsg.Request { return &kmsg.FetchRequest{Version: 18, Rack: strings.Repeat("x", size)} }
	for _, tt := range []struct {
		reason   string
		q        kmsg.Request
		maxBytes int // so many bytes
		want     error
	}{
		{"a long request", ids(maxBodyBytes), math.MaxInt, errBodyTooLong},
		{"one that is not", ids(maxBodyBytes / 2), math.MaxInt, nil},
		{"the same without permissions", ids(maxBodyBytes / 2), maxBodyBytes / 2, errBodyTooLongForClient},
		{"what every client may send", ids(smallBytes / 2), 0, nil},
		{"a Fetch that others wait for", fetch(firstReadBytes), math.MaxInt, errBodyTooLong},
		{"a Fetch", fetch(firstReadBytes / 2), math.MaxInt, nil},
		{"all partitions of a broker", all, math.MaxInt, nil},
	} {
		t.Run(tt.reason, func(t *testing.T) {
			handler := handlerFunc(func(context.Context, *Request) kmsg.Response { return kmsg.NewPtrFetchResponse() })
			c := &connection{server: &Server{config: ServerConfig{Handler: handler}}, ctx: t.Context()}
			c.session.open = true
			c.server.config.MaxBody = func(*Request) int { return tt.maxBytes }
			c.server.served = map[int16]API{tt.q.Key(): {Key: tt.q.Key(), Max: tt.q.MaxVersion()}}
			c.server.ctx = t.Context()
			client, end := net.Pipe()
			defer client.Close()
			c.net = end
			r, err := c.dispatch(RequestHeader{Key: tt.q.Key(), Version: tt.q.GetVersion()}, tt.q.AppendTo(nil))
			if err != tt.want || (r == nil) != (tt.want != nil) {
				t.Errorf("%v, %v", r, err)
			}
		})
	}
}
