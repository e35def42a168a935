package autoformat

import (
	"context"
	"crypto/rand"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/nodetest"
)

// describing returns a node that responds to DescribeCluster, or refuses it with a code. It serves no Fetch, and has no
// leader, because --cluster-id-from-quorum needs neither.
func describing(clusterID string, code *kerr.Error, otherAPIs ...kmsg.Key) func(net.Conn) {
	respond := func(q kmsg.Request) kmsg.Response {
		if q.Key() == kmsg.ApiVersions.Int16() {
			r := nodetest.VersionsResponse(true, map[string][3]int16{features.MetadataVersionName: {1, 30, 27}})
			r.ApiKeys = nil
			for _, key := range append(otherAPIs, kmsg.ApiVersions, kmsg.DescribeCluster) {
				r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{
					ApiKey: key.Int16(), MaxVersion: key.Request().MaxVersion(),
				})
			}
			return r
		}
		if code != nil {
			return errorcode.Response(q, code.Code, "")
		}
		return &kmsg.DescribeClusterResponse{ClusterID: clusterID, ControllerID: -1}
	}
	return func(conn net.Conn) {
		defer conn.Close()
		for {
			frame, err := wire.ReadFrame(conn, wire.MaxFrame, nil)
			if err != nil {
				return
			}
			header, _, _ := wire.DecodeRequestHeader(frame)
			r := respond(kmsg.RequestForKey(header.Key))
			r.SetVersion(header.Version)
			conn.Write(wire.AppendResponse(nil, r, header.CorrelationID))
		}
	}
}

func TestIdentify(t *testing.T) {
	running := describing(testCluster, nil)
	loading := describing("", kerr.UnsupportedVersion)
	closes := func(conn net.Conn) { conn.Close() }
	broker := describing(testCluster, nil, kmsg.Metadata)
	frozen := func(net.Conn) {}
	const both = "127.0.0.1:1,127.0.0.2:1"
	const found = "nothing$"
	for name, test := range map[string]struct {
		list          string
		first, second func(net.Conn) // nil: no process listens
		want          string
		takes         time.Duration // at most
	}{
		"one controller is enough":   {both, nil, running, found, 0},
		"a frozen one delays little": {both, frozen, running, found, disagreementTimeout},
		"one name for both":          {"controllers:1", describing("", nil), running, found, maxPause},
		"the first behind it loads":  {"controllers:1", loading, running, found, maxPause},
		"two clusters":               {both, running, describing("other", nil), "error\n.*different clusters", 0},
		"no permission":              {both, nil, describing("", kerr.ClusterAuthorizationFailed), "error\n.*ALTER", 0},
		"a broker":                   {both, nil, broker, "error\n.*not a controller", 0},
		"no metadata before the end": {both, nil, loading, "error\n.*within 1m0s.*refused; .*not loaded", time.Minute},
		"no ACLs before the end":     {both, nil, describing("", kerr.UnknownServerError), "error\n.*within", time.Minute},
		"a closed connection":        {both, closes, closes, "error\n.*within.*TLS and SASL settings", time.Minute},
		"no response before the end": {both, frozen, frozen, "error\n.*within 1m0s.*no response in time", time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := map[string]func(net.Conn){"127.0.0.1:1": test.first, "127.0.0.2:1": test.second}
				dialer := &wire.Dialer{
					Lookup: func(context.Context, string, string) ([]netip.Addr, error) {
						return []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")}, nil
					},
					Connect: func(_ context.Context, address string) (net.Conn, error) {
						if nodes[address] == nil {
							return nil, syscall.ECONNREFUSED
						}
						near, far := net.Pipe()
						go nodes[address](far)
						return near, nil
					},
				}
				conf := newMachine(t, "broker", "controller.quorum.bootstrap.servers="+test.list).options().Config
				quorum := Quorum{Config: conf, Random: rand.Reader, Dial: dialer.Dial, Waits: func(*problem.Problem) {}}
				start := time.Now()
				id, err := quorum.identify(t.Context(), time.Minute)
				matches(t, textOf(Result{Outcome: Nothing}, err), test.want)
				if err == nil && (id.clusterID != testCluster || id.level != 27) {
					t.Errorf("found %+v", id)
				}
				if took := time.Since(start); took > test.takes {
					t.Errorf("it took %v", took)
				}
			})
		})
	}
}
