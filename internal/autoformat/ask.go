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

	"kstorage/features"
	"kstorage/internal/apis"
	"kstorage/internal/autoformat/rendezvous"
	"kstorage/internal/client"
	"kstorage/internal/errorcode"
	"kstorage/internal/evidence"
	"kstorage/internal/metadata"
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
	dial := n.meeting.secure(o.Settings.Security, self, n.Dial)
	return func(address string) *wire.Client { return wire.NewClient(address, self, dial) }, err
}

// report is the result of polling an address once.
type report struct {
	rendezvous.Response
	address string // that was asked
	err     error  // why the response is missing or incomplete

	offer string // of a waiting node: see rendezvous.Message

	// These are set if HasLeader is.
	leader   string // its address
	leaderID int32
	epoch    raft.Epoch

	hasRecords evidence.Fact // the node's metadata log has any
}

// ask asks the node at an address. expected is the cluster id that a running controller is asked to confirm, or "".
func ask(ctx context.Context, c *wire.Client, address string, own rendezvous.Status, expected string) report {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r := report{address: address}
	peer, response, err := probe(ctx, c, own, nil)
	if err != nil {
		r.err = err
		return r
	}
	if peer != nil {
		r.Response = rendezvous.Response{Kind: rendezvous.Waiting, Status: peer.Status, Settings: peer.Settings}
		r.offer = peer.Offer
		r.hasRecords = evidence.No() // a node on which a server has run does not listen
		return r
	}
	r.Kind = rendezvous.Running
	switch code := cmp.Or(response.Code, response.Partition); code {
	case raft.NoError, raft.NotLeaderOrFollower, raft.FencedLeaderEpoch:
	default:
		r.err = refusal{kmsg.Fetch, int16(code)}
		return r
	}
	if response.LeaderID != raft.None {
		r.setLeader(response.LeaderView)
	} else if response.Epoch == 0 { // records begin in epoch 1, and a node's epoch is at least that of its log
		r.hasRecords = evidence.No()
	}
	if expected != "" && confirms(ctx, c, own, expected) {
		r.ClusterID = expected
	} else if r.HasLeader {
		r.ClusterID, r.err = askClusterID(ctx, c)
	}
	return r
}

func (r *report) setLeader(view raft.LeaderView) {
	r.HasLeader = true
	r.leaderID = int32(view.LeaderID)
	r.epoch = view.Epoch
	r.leader = r.address
	if view.Endpoint.Host != "" {
		r.leader = view.Endpoint.Address()
	}
}

// errOldLevel means that the controllers will never report their cluster id.
var errOldLevel = errors.New("does not report its cluster id")

func askClusterID(ctx context.Context, c *wire.Client) (string, error) {
	q := &kmsg.DescribeClusterRequest{EndpointType: apis.ControllerEndpoints}
	cluster, err := describe[*kmsg.DescribeClusterResponse](ctx, c, q)
	if err == nil {
		return cluster.ClusterID, nil
	}
	if !errors.Is(err, refusedWithoutLevel) {
		return "", err
	}
	if level, known := askLevel(ctx, c).Get(); known && !level.Includes(metadata.ControllerRegistration) {
		return "", errOldLevel
	}
	return "", err
}

// refusedWithoutLevel is the response of a controller below 3.7-IV0, and also of one that has not loaded the metadata.
var refusedWithoutLevel = refusal{kmsg.DescribeCluster, kerr.UnsupportedVersion.Code}

// askLevel returns the metadata.version that a controller has loaded.
func askLevel(ctx context.Context, c *wire.Client) evidence.Value[features.MetadataVersion] {
	versions, err := describe[*kmsg.ApiVersionsResponse](ctx, c, raftrpc.NewApiVersionsRequest())
	if err != nil {
		return evidence.Missing[features.MetadataVersion]("%v", err)
	}
	for _, f := range versions.FinalizedFeatures {
		// Kafka 3.9 reports 3.0-IV1, which is not known here, until it has loaded the metadata.
		if level := features.MetadataVersion(f.MaxVersionLevel); f.Name == features.MetadataVersionName && level.Known() {
			return evidence.Of(level)
		}
	}
	return evidence.Missing[features.MetadataVersion]("the controller has not loaded the metadata")
}

// probe sends a Fetch that gets no records. peer is nil if a running controller has responded.
func probe(ctx context.Context, c *wire.Client, own rendezvous.Status, clusterID *string) (
	peer *rendezvous.Message, _ *raft.FetchResponse, _ error,
) {
	fetch := &raft.FetchRequest{ClusterID: clusterID, Replica: noReplica, HighWatermark: raft.NoHighWatermark}
	response, err := send(ctx, c, fetch, func(q kmsg.Request) {
		rendezvous.Message{Status: own}.Attach(&q.(*kmsg.FetchRequest).UnknownTags)
	})
	if err != nil {
		return nil, nil, err
	}
	if m, ok := rendezvous.FindMessage(&response.(*kmsg.FetchResponse).UnknownTags); ok {
		return &m, nil, nil
	}
	decoded, _, err := raftrpc.DecodeResponse(response)
	if err != nil {
		return nil, nil, err
	}
	return nil, decoded.(*raft.FetchResponse), nil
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

// isDenied reports whether the node's user lacks a permission.
func isDenied(err error) bool {
	refused, ok := errors.AsType[refusal](err)
	return ok && refused.code == kerr.ClusterAuthorizationFailed.Code
}

// explain describes a failed request. Where completes a sentence that begins with the address, and does not change from
// one attempt to the next.
func explain(err error) *problem.Problem {
	if p := explainCredentials(err); p != nil {
		return p
	}
	const fixSecurity = "check that all nodes have the same TLS and SASL settings for the controller listener"
	const passID = "pass --cluster-id to format --auto, with the cluster.id in meta.properties of another node"
	p := &problem.Problem{Err: err}
	refused, isRefusal := errors.AsType[refusal](err)
	auth, isAuth := errors.AsType[*wire.AuthError](err)
	authExplained := isAuth && (auth.Code != 0 || !errors.As(err, new(*net.OpError)))
	switch {
	case isDenied(err):
		p.Where = refused.Error()
		p.Fix = "give this node's user the " + permissions[refused.api] + " permission on the cluster, " +
			"or add it to super.users of the controllers"
		if refused.api == kmsg.DescribeCluster {
			p.Fix += ", or " + passID
		}
	case errors.Is(err, errOldLevel):
		p.Where = errOldLevel.Error()
		p.Fix = "below metadata.version 3.7-IV0, controllers never report the id: " + passID
	case refused == refusedWithoutLevel:
		p.Where = "has not loaded the metadata yet"
	case errors.Is(err, wire.ErrUnsupported), refused.code == kerr.UnknownTopicID.Code:
		p.Where = "is not a controller"
		p.Fix = "correct controller.quorum.bootstrap.servers or controller.quorum.voters"
	case isRefusal:
		p.Where = refused.Error()
	case errors.As(err, new(*net.DNSError)):
		p.Where = "cannot be resolved"
		p.Fix = "check the host name; it must resolve before its node is ready"
	case errors.Is(err, wire.ErrRefused):
		p.Where = "refuses connections"
	case errors.Is(err, context.DeadlineExceeded):
		p.Where = "does not respond"
	case authExplained:
		p.Where = "fails with " + auth.Error()
		p.Fix = fixSecurity
	case isAuth, errors.Is(err, wire.ErrHandshake):
		p.Where = "closes the connection"
		p.Fix = fixSecurity
	case errors.Is(err, wire.ErrDisconnected):
		p.Where = "cannot be reached"
	default:
		p.Where = "fails with " + err.Error()
	}
	return p
}
