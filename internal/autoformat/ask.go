package autoformat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/apis"
	"kstorage/internal/autoformat/rendezvous"
	"kstorage/internal/client"
	"kstorage/internal/errorcode"
	"kstorage/internal/problem"
	"kstorage/internal/raft"
	"kstorage/internal/raftrpc"
	"kstorage/internal/wire"
)

// requestTimeout bounds a request with its connection.
const requestTimeout = 10 * time.Second

// noReplica is the sender of all fetches. The leader does not list it among its observers.
var noReplica = raft.ReplicaKey{NodeID: raft.None}

// connector returns a function that makes clients with the node's TLS and SASL settings.
func (n *node) connector() (func(address string) *wire.Client, error) {
	o, err := client.QuorumOptions(n.Config)
	self := wire.Self{ClientID: fmt.Sprint("auto-format-", n.Config.NodeID)}
	dial := wire.Secure(o.Settings.Security, self, n.Dial)
	return func(address string) *wire.Client { return wire.NewClient(address, self, dial) }, err
}

// report is the result of polling an address once.
type report struct {
	rendezvous.Response
	leader string     // the address of the leader, if there is one
	epoch  raft.Epoch // of the leader
	err    error      // why the response is missing or incomplete
}

// ask asks the node at an address. expected is the cluster id that a running controller is asked to confirm, or "".
func ask(ctx context.Context, c *wire.Client, address string, own rendezvous.Status, expected string) (r report) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	peer, response, err := probe(ctx, c, own, nil)
	if err != nil {
		return report{err: err}
	}
	if peer != nil {
		return report{Response: rendezvous.Response{Kind: rendezvous.Waiting, Status: peer.Status, Settings: peer.Settings}}
	}
	r.Kind = rendezvous.Running
	switch code := cmp.Or(response.Code, response.Partition); code {
	case raft.NoError, raft.NotLeaderOrFollower, raft.FencedLeaderEpoch:
	default:
		r.err = refusal{kmsg.Fetch, int16(code)}
		return r
	}
	r.HasLeader, r.leader, r.epoch = response.LeaderID != raft.None, address, response.Epoch
	if e := response.Endpoint; e.Host != "" {
		r.leader = e.Address()
	}
	if expected != "" && confirms(ctx, c, own, expected) {
		r.ClusterID = expected
	} else if r.HasLeader {
		q := &kmsg.DescribeClusterRequest{EndpointType: apis.ControllerEndpoints}
		var cluster *kmsg.DescribeClusterResponse
		if cluster, r.err = describe[*kmsg.DescribeClusterResponse](ctx, c, q); r.err == nil {
			r.ClusterID = cluster.ClusterID
		}
	}
	return r
}

// probe sends a Fetch that gets no records. peer is nil if a running controller has responded.
func probe(ctx context.Context, c *wire.Client, own rendezvous.Status, clusterID *string) (
	peer *message, _ *raft.FetchResponse, _ error,
) {
	fetch := &raft.FetchRequest{ClusterID: clusterID, Replica: noReplica, HighWatermark: raft.NoHighWatermark}
	response, err := send(ctx, c, fetch, func(q kmsg.Request) {
		message{Status: own}.attach(&q.(*kmsg.FetchRequest).UnknownTags)
	})
	if err != nil {
		return nil, nil, err
	}
	if m, ok := findMessage(&response.(*kmsg.FetchResponse).UnknownTags); ok {
		return &m, nil, nil
	}
	decoded, _, err := raftrpc.DecodeResponse(response)
	r, _ := decoded.(*raft.FetchResponse)
	return nil, r, err
}

// confirms reports whether a running controller has a cluster id. It must also refuse another one, because a node that
// has not learned its id accepts any.
func confirms(ctx context.Context, c *wire.Client, own rendezvous.Status, clusterID string) bool {
	responds := func(id string, want raft.Code) bool {
		_, r, err := probe(ctx, c, own, &id)
		return err == nil && r != nil && r.Code == want
	}
	return responds(clusterID, raft.NoError) && responds("", raft.InconsistentClusterID)
}

// send sends a request of the consensus core. edit may be nil.
func send(ctx context.Context, c *wire.Client, r raft.Request, edit func(kmsg.Request)) (kmsg.Response, error) {
	key := raftrpc.Key(r)
	return c.Call(ctx, key.Int16(), key.Request().MaxVersion(), func(version int16) (kmsg.Request, error) {
		q, err := raftrpc.EncodeRequest(r, version)
		if err == nil && edit != nil {
			edit(q)
		}
		return q, err
	})
}

// describe sends a request. An error code in the response is a refusal.
func describe[R kmsg.Response](ctx context.Context, c *wire.Client, q kmsg.Request) (R, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	response, err := c.Do(ctx, q)
	if err == nil && errorcode.Of(response) != 0 {
		err = refusal{kmsg.Key(q.Key()), errorcode.Of(response)}
	}
	r, _ := response.(R)
	return r, err
}

// refusal is the error code of a response.
type refusal struct {
	api  kmsg.Key
	code int16
}

func (r refusal) Error() string { return "refuses " + r.api.Name() + " with " + errorcode.Name(r.code) }

// permissions has the operation on the cluster that each request needs.
var permissions = map[kmsg.Key]string{
	kmsg.Fetch: "CLUSTER_ACTION", kmsg.FetchSnapshot: "CLUSTER_ACTION", kmsg.DescribeQuorum: "DESCRIBE",
	kmsg.DescribeCluster: "ALTER",
}

// explain describes a failed request. Where completes a sentence that begins with the address, and does not change from
// one attempt to the next.
func explain(err error) *problem.Problem {
	const fixSecurity = "check that all nodes have the same TLS and SASL settings for the controller listener"
	p := &problem.Problem{Err: err}
	refused, isRefusal := errors.AsType[refusal](err)
	auth, isAuth := errors.AsType[*wire.AuthError](err)
	switch {
	case isRefusal && refused.code == kerr.ClusterAuthorizationFailed.Code:
		p.Where = refused.Error()
		p.Fix = "give this node's user the " + permissions[refused.api] + " permission on the cluster, " +
			"or add it to super.users of the controllers"
		if refused.api == kmsg.DescribeCluster {
			p.Fix += ", or pass --cluster-id to format --auto"
		}
	case refused == refusal{kmsg.DescribeCluster, kerr.UnsupportedVersion.Code}:
		p.Where = "does not report its cluster id yet"
		p.Fix = "below metadata.version 3.7-IV0, controllers never report the id: pass --cluster-id to format --auto"
	case errors.Is(err, wire.ErrUnsupported), refused.code == kerr.UnknownTopicID.Code:
		p.Where, p.Fix = "is not a controller", "correct controller.quorum.bootstrap.servers or controller.quorum.voters"
	case isRefusal:
		p.Where = refused.Error()
	case errors.As(err, new(*net.DNSError)):
		p.Where, p.Fix = "cannot be resolved", "check the host name; it must resolve before its node is ready"
	case errors.Is(err, wire.ErrRefused):
		p.Where = "refuses connections"
	case errors.Is(err, context.DeadlineExceeded):
		p.Where = "does not respond"
	case isAuth && (auth.Code != 0 || !errors.As(err, new(*net.OpError))):
		p.Where, p.Fix = "fails with "+auth.Error(), fixSecurity
	case isAuth, errors.Is(err, wire.ErrHandshake):
		p.Where, p.Fix = "closes the connection", fixSecurity
	case errors.Is(err, wire.ErrDisconnected):
		p.Where = "cannot be reached"
	default:
		p.Where = "fails with " + err.Error()
	}
	return p
}
