package remote

import (
	"context"
	"errors"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/rendezvous"
)

// noReplica is the sender of all fetches of the tools. The leader does not list it among its observers.
var noReplica = raft.ReplicaKey{NodeID: raft.None}

// EndpointType is the kind of a listener, with its number in DescribeCluster (KIP-919).
type EndpointType int8

// The endpoint types.
const (
	Broker     EndpointType = 1
	Controller EndpointType = 2
)

// EndpointType returns whether a broker or a controller listens at the address. Only brokers serve Metadata.
func (c *Client) EndpointType(ctx context.Context) (EndpointType, error) {
	_, err := c.Version(ctx, kmsg.Metadata)
	switch {
	case errors.Is(err, wire.ErrUnsupported):
		return Controller, nil
	case err != nil:
		return 0, err
	}
	return Broker, nil
}

// UsesZooKeeper reports whether a broker runs in ZooKeeper mode, as it does until late in a migration (KIP-866). Only
// such a broker serves LeaderAndIsr.
func (c *Client) UsesZooKeeper(ctx context.Context) (bool, error) {
	_, err := c.Version(ctx, kmsg.LeaderAndISR)
	if errors.Is(err, wire.ErrUnsupported) {
		return false, nil
	}
	return err == nil, err
}

// DescribeCluster returns the cluster id, and the brokers or the controllers that the node knows.
func (c *Client) DescribeCluster(ctx context.Context, t EndpointType) (*kmsg.DescribeClusterResponse, error) {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.EndpointType = int8(t)
	connection := c.Connection()
	r, err := Query[*kmsg.DescribeClusterResponse](ctx, c, q)
	if err == nil && connection != nil && connection == c.Connection() {
		connection.clusterID.Store(&r.ClusterID)
	}
	return r, err
}

// errNoPartition is the error for a response to DescribeQuorum that is about another partition, or none.
var errNoPartition = &Failure{Cause: Corrupt, Reason: "no response for the metadata partition", Final: true}

// DescribeQuorum returns the quorum without its cluster id. Only the leader, or a broker that forwards the request,
// describes it. Another controller sends a *Refusal for the partition.
func (c *Client) DescribeQuorum(ctx context.Context) (*health.Quorum, error) {
	r, err := Query[*kmsg.DescribeQuorumResponse](ctx, c, raftrpc.DescribeQuorumRequest())
	if err != nil {
		return nil, err
	}
	if d := raftrpc.DecodeDescribeQuorumResponse(r); d != nil {
		return health.NewQuorum(d), nil
	}
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return nil, errNoPartition
	}
	p := r.Topics[0].Partitions[0]
	return nil, partitionRefusal(kmsg.DescribeQuorum, p.ErrorCode, p.ErrorMessage)
}

// SendRaft sends a request of the consensus core.
func (c *Client) SendRaft(ctx context.Context, r raft.Request) (kmsg.Response, error) {
	key := raftrpc.Key(r)
	return c.call(ctx, key.Int16(), key.Request().MaxVersion(), func(version int16) (kmsg.Request, error) {
		return raftrpc.EncodeRequest(r, version)
	})
}

// Probed is the response to a probe. Exactly one of its fields is set.
type Probed struct {
	Waiting *rendezvous.Message // from a node that waits under --auto
	Running *raft.FetchResponse // from a controller
}

// Probe sends a Fetch of no replica in epoch 0, with the status of the sender in a tagged field. It gets no records,
// and changes the state of no controller. clusterID may be nil.
func (c *Client) Probe(ctx context.Context, own rendezvous.Status, clusterID *string) (Probed, error) {
	fetch := &raft.FetchRequest{ClusterID: clusterID, Replica: noReplica, HighWatermark: raft.NoHighWatermark}
	newest := kmsg.Fetch.Request().MaxVersion()
	response, err := c.call(ctx, kmsg.Fetch.Int16(), newest, func(version int16) (kmsg.Request, error) {
		q, err := raftrpc.EncodeRequest(fetch, version)
		if err != nil {
			return nil, err
		}
		rendezvous.Message{Status: own}.Attach(&q.(*kmsg.FetchRequest).UnknownTags)
		return q, nil
	})
	if err != nil {
		return Probed{}, err
	}
	if m, found := rendezvous.FindMessage(&response.(*kmsg.FetchResponse).UnknownTags); found {
		return Probed{Waiting: &m}, nil
	}
	decoded, _, err := raftrpc.DecodeResponse(response)
	if err != nil {
		return Probed{}, &Failure{Cause: Corrupt, Reason: err.Error(), Final: true, Err: err}
	}
	return Probed{Running: decoded.(*raft.FetchResponse)}, nil
}

// NodeSettings returns the request for some settings of one broker or controller.
func NodeSettings(id int32, keys ...string) *kmsg.DescribeConfigsRequest {
	return &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(id)), ConfigNames: keys,
	}}}
}

// SetMinISR sets the dynamic min.insync.replicas for all brokers, and replaces any that the cluster has. The user needs
// the ALTER_CONFIGS permission on the cluster. If the response is lost, the value may have been stored.
func (c *Client) SetMinISR(ctx context.Context, value int, validateOnly bool) error {
	setting := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	setting.Name = "min.insync.replicas"
	setting.Op = kmsg.IncrementalAlterConfigOpSet
	setting.Value = new(strconv.Itoa(value))
	allBrokers := kmsg.NewIncrementalAlterConfigsRequestResource() // the empty name stands for all brokers
	allBrokers.ResourceType = kmsg.ConfigResourceTypeBroker
	allBrokers.Configs = append(allBrokers.Configs, setting)
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = append(q.Resources, allBrokers)
	q.ValidateOnly = validateOnly

	r, err := Query[*kmsg.IncrementalAlterConfigsResponse](ctx, c, q)
	if err != nil {
		return err
	}
	if len(r.Resources) != 1 {
		return &Failure{Cause: Corrupt, Reason: "the response does not have one result", Final: true, Err: wire.ErrCorrupt}
	}
	return Refuse(kmsg.IncrementalAlterConfigs, r.Resources[0].ErrorCode, r.Resources[0].ErrorMessage)
}
