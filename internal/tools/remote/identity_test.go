package remote

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
)

// testBroker is what responds on one connection.
type testBroker struct {
	clusterID, nodeID string
	received          []kmsg.Key
	conn              net.Conn
}

func (b *testBroker) count(key kmsg.Key) int {
	return len(slices.DeleteFunc(slices.Clone(b.received), func(k kmsg.Key) bool { return k != key }))
}

func (b *testBroker) serve() {
	for {
		frame, err := wire.ReadFrame(b.conn, wire.MaxFrame, nil)
		if err != nil {
			return
		}
		header, q, _ := wire.DecodeRequest(frame)
		b.received = append(b.received, kmsg.Key(q.Key()))
		b.conn.Write(wire.AppendResponse(nil, b.respond(q), header.CorrelationID))
	}
}

func (b *testBroker) respond(q kmsg.Request) kmsg.Response {
	response := q.ResponseKind()
	switch r := response.(type) {
	case *kmsg.ApiVersionsResponse:
		for _, key := range []kmsg.Key{kmsg.Metadata, kmsg.DescribeCluster, kmsg.DescribeConfigs, kmsg.UpdateFeatures} {
			r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: 1})
		}
	case *kmsg.DescribeClusterResponse:
		r.ClusterID = b.clusterID
	case *kmsg.DescribeConfigsResponse:
		r.Resources = make([]kmsg.DescribeConfigsResponseResource, 1)
		if q.(*kmsg.DescribeConfigsRequest).Resources[0].ResourceName != b.nodeID {
			r.Resources[0].ErrorCode = kerr.InvalidRequest.Code
		}
	}
	return response
}

// disconnect returns when the client has noticed the end of the connection.
func (b *testBroker) disconnect() {
	b.conn.Close()
	synctest.Wait()
}

// clientOf returns a client whose connections lead to these brokers in turn.
func clientOf(t *testing.T, brokers ...*testBroker) *Client {
	c := NewClient("b1:9092", Options{Dial: func(context.Context, string) (near net.Conn, _ error) {
		b := brokers[0]
		brokers = brokers[1:]
		near, b.conn = net.Pipe()
		go b.serve()
		return near, nil
	}})
	t.Cleanup(c.Close)
	return c
}

var ownMember = Member{ID: 1, Address: "b1:9092", ClusterID: "own", NamedBy: "tunnel:9092"}

func TestNoUpdateReachesAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own := &testBroker{clusterID: "own"}
		other := &testBroker{clusterID: "other"}
		c := clientOf(t, own, other).As(&ownMember)
		for range 2 {
			if _, err := c.Do(t.Context(), kmsg.NewPtrUpdateFeaturesRequest()); err != nil {
				t.Fatal(err)
			}
		}
		if own.count(kmsg.DescribeCluster) != 1 || own.count(kmsg.UpdateFeatures) != 2 {
			t.Errorf("the own cluster has received %v", own.received)
		}
		own.disconnect()
		_, err := c.Do(t.Context(), kmsg.NewPtrUpdateFeaturesRequest())
		if !IsOtherCluster(err) || other.count(kmsg.UpdateFeatures) > 0 {
			t.Errorf("got %v, and the other cluster has received %v", err, other.received)
		}
	})
}

// hookedContext calls a function each time that the client derives the timeout of a request from it.
type hookedContext struct {
	context.Context
	beforeRequest func()
}

func (c hookedContext) Deadline() (time.Time, bool) {
	c.beforeRequest()
	return c.Context.Deadline()
}

func TestConnectionIsReplacedAfterTheCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own := &testBroker{clusterID: "own"}
		other := &testBroker{clusterID: "other"}
		c := clientOf(t, own, other).As(&ownMember)
		c.options.RequestTimeout = time.Minute
		ctx := hookedContext{t.Context(), func() {
			if own.count(kmsg.DescribeCluster) > 0 {
				own.disconnect()
			}
		}}
		_, err := c.Do(ctx, kmsg.NewPtrUpdateFeaturesRequest())
		if !errors.Is(err, errReconnected) || other.count(kmsg.UpdateFeatures) > 0 {
			t.Errorf("got %v, and the other cluster has received %v", err, other.received)
		}
	})
}

// The advertised addresses lead to another cluster, and the tunnel to broker 1.
func TestLocateAtTunnel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own := &testBroker{clusterID: "own", nodeID: "1"}
		clients := map[string]*Client{
			ownMember.NamedBy: clientOf(t, own),
			ownMember.Address: clientOf(t, &testBroker{clusterID: "other", nodeID: "2"}),
		}
		for _, id := range []int32{2, 2, 1, 1, 3} {
			m := ownMember
			m.ID = id
			m.MayBeAtTunnel = true
			m, err := Locate(t.Context(), m, func(address string) *Client { return clients[address] })
			if m.IsAtTunnel != (id == 1) || IsOtherCluster(err) != (id != 1) {
				t.Errorf("broker %d is at %s: %v", id, m.Route(), err)
			}
		}
		if asked := own.count(kmsg.DescribeConfigs); asked != 2 {
			t.Errorf("the tunnel was asked %d times, not once for broker 2 and once for broker 1", asked)
		}
	})
}

func TestFixForTheAddressOfALeaderNamesTheBrokers(t *testing.T) {
	for _, leads := range []bool{false, true} {
		fix := otherCluster(Member{Address: "localhost:9093", Leads: leads}, "another cluster").Fix
		for _, text := range []string{fix.Client, fix.Node} {
			if strings.Contains(text, "controller.quorum.bootstrap.servers") != leads {
				t.Errorf("leads is %v: %s", leads, text)
			}
		}
	}
}
