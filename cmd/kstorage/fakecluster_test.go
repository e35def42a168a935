package main

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/nodetest"
)

// clusterState says how a fakeCluster differs from a healthy one.
type clusterState struct {
	voters      []int32    // nil: 1, 2 and 3
	down        []int32    // nodes that do not fetch; such a broker is fenced, and its port is closed
	isr         []int32    // nil: all replicas; empty: the partition is offline
	newDisk     bool       // an observer fetches as node 3, with newDirectory
	split       bool       // the second bootstrap address belongs to another cluster
	hidesTopics bool       // the user may not describe all topics
	reelects    bool       // each description of the quorum has a new epoch
	uncommitted bool       // the leader does not know its high watermark
	flaps       bool       // each description of the partition differs from the one before
	migrating   bool       // the log shows an unfinished migration from ZooKeeper
	denies      []kmsg.Key // requests for which the user lacks the permission
}

// secondAddress responds as a broker, but is not listed as one.
const secondAddress = 8

var (
	fakeBrokers  = []int32{4, 5, 6, 7}
	fakeReplicas = []int32{4, 5, 6}
	newDirectory = uuid.UUID{33}
)

// fakeCluster is a cluster in memory, for tests on fake time. Node 1 leads. The only partition is t-0, and only broker
// 4 has records of it. The cluster checks no change, so only the guards of a command can prevent one.
type fakeCluster struct {
	clusterState
	network nodetest.Network
	nodes   map[int32]*nodetest.Fake

	mu           sync.Mutex
	epoch        int32
	lastKnownELR []int32
	changes      []kmsg.Key // that were requested
}

func startFakeCluster(t *testing.T, state clusterState) *fakeCluster {
	c := &fakeCluster{clusterState: state, nodes: map[int32]*nodetest.Fake{}, epoch: 1}
	if c.voters == nil {
		c.voters = []int32{1, 2, 3}
	}
	if c.isr == nil {
		c.isr = fakeReplicas
	}
	for _, id := range append([]int32{1, secondAddress}, fakeBrokers...) {
		if !slices.Contains(c.down, id) {
			respond := func(q kmsg.Request) kmsg.Response { return c.respond(id, q) }
			c.nodes[id] = c.network.StartFake(t, &nodetest.Fake{Respond: respond})
		}
	}
	return c
}

// run runs a command through broker 4 and the second address. Only backup goes to the leader.
func (c *fakeCluster) run(command string) (exit int, output string) {
	var out strings.Builder
	w := testWorld()
	w.Dial = c.network.Dial
	w.Stdout = &out
	w.Stderr = &out
	args := strings.Fields(command)
	connection := "--bootstrap-server=" + c.nodes[4].Address() + "," + c.nodes[secondAddress].Address()
	if args[0] == "backup" {
		connection = "--bootstrap-controller=" + c.nodes[1].Address()
	}
	exit = run(slices.Insert(args, 1, connection), w)
	return exit, out.String()
}

func (c *fakeCluster) respond(id int32, request kmsg.Request) kmsg.Response {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch q := request.(type) {
	case *kmsg.ApiVersionsRequest:
		return fakeVersions(id)
	case *kmsg.DescribeClusterRequest:
		return c.describeCluster(id)
	case *kmsg.DescribeQuorumRequest:
		return c.describeQuorum()
	case *kmsg.FetchRequest:
		return c.fetch(q)
	case *kmsg.MetadataRequest:
		return c.metadata(q)
	case *kmsg.DescribeTopicPartitionsRequest:
		return c.describePartition()
	case *kmsg.DescribeConfigsRequest:
		return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{{
			ResourceName: q.Resources[0].ResourceName,
			Configs: []kmsg.DescribeConfigsResponseResourceConfig{
				{Name: "min.insync.replicas", Value: new("1"), Source: kmsg.ConfigSourceStaticBrokerConfig}},
		}}}
	case *kmsg.ListOffsetsRequest:
		return fakeOffsets(id, q)
	}
	return c.change(request)
}

// change records a request that changes the cluster. Any other request gets an empty response.
func (c *fakeCluster) change(q kmsg.Request) (r kmsg.Response) {
	key := kmsg.Key(q.Key())
	code := c.code(key)
	switch key {
	case kmsg.AddRaftVoter:
		r = &kmsg.AddRaftVoterResponse{ErrorCode: code}
	case kmsg.RemoveRaftVoter:
		r = &kmsg.RemoveRaftVoterResponse{ErrorCode: code}
	case kmsg.UnregisterBroker:
		r = &kmsg.UnregisterBrokerResponse{ErrorCode: code}
	case kmsg.UnregisterController:
		r = &kmsg.UnregisterControllerResponse{ErrorCode: code}
	case kmsg.ElectLeaders:
		r = &kmsg.ElectLeadersResponse{ErrorCode: code}
		if code == 0 {
			c.isr = fakeReplicas[:1]
		}
	default:
		return q.ResponseKind()
	}
	c.changes = append(c.changes, key)
	return r
}

func (c *fakeCluster) code(key kmsg.Key) int16 {
	if slices.Contains(c.denies, key) {
		return kerr.ClusterAuthorizationFailed.Code
	}
	return 0
}

func fakeVersions(id int32) kmsg.Response {
	r := nodetest.VersionsResponse(id == 1, map[string][3]int16{features.MetadataVersionName: {7, 21, 21}})
	for _, key := range []kmsg.Key{
		kmsg.DescribeQuorum, kmsg.Fetch, kmsg.DescribeTopicPartitions, kmsg.DescribeConfigs, kmsg.DescribeACLs,
		kmsg.ListOffsets, kmsg.ListPartitionReassignments, kmsg.AddRaftVoter, kmsg.RemoveRaftVoter,
		kmsg.UnregisterBroker, kmsg.UnregisterController, kmsg.ElectLeaders,
	} {
		api := kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: key.Request().MaxVersion()}
		r.ApiKeys = append(r.ApiKeys, api)
	}
	return r
}

func fakeOffsets(id int32, q *kmsg.ListOffsetsRequest) kmsg.Response {
	const latest = -1
	partitions := make([]kmsg.ListOffsetsResponseTopicPartition, 1)
	if id == 4 && q.Topics[0].Partitions[0].Timestamp == latest {
		partitions[0].Offset = 100
	}
	return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: partitions}}}
}

func (c *fakeCluster) describeCluster(asked int32) kmsg.Response {
	r := nodetest.ClusterResponse(asked, nil)
	r.ClusterID = cluster.ID
	if c.split && asked == secondAddress {
		r.ClusterID = "other"
	}
	members := fakeBrokers
	if asked == 1 {
		members = []int32{1}
	}
	for _, id := range members {
		member := kmsg.DescribeClusterResponseBroker{NodeID: id, Host: "127.0.0.1", Port: id, IsFenced: true}
		if n := c.nodes[id]; n != nil {
			member.Port = n.Port()
			member.IsFenced = false
		}
		r.Brokers = append(r.Brokers, member)
	}
	return r
}

func (c *fakeCluster) describeQuorum() kmsg.Response {
	if c.reelects {
		c.epoch++
	}
	end := int64(len(c.batches()))
	replica := func(id int32, directory uuid.UUID) kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
		fetched := time.Now().UnixMilli()
		if slices.Contains(c.down, id) && directory != newDirectory {
			fetched = -1
		}
		return kmsg.DescribeQuorumResponseTopicPartitionReplicaState{ReplicaID: id, ReplicaDirectoryID: directory,
			LogEndOffset: end, LastFetchTimestamp: fetched, LastCaughtUpTimestamp: fetched}
	}
	p := kmsg.DescribeQuorumResponseTopicPartition{LeaderID: 1, LeaderEpoch: c.epoch, HighWatermark: end}
	if c.uncommitted {
		p.HighWatermark = -1
	}
	for _, id := range c.voters {
		p.CurrentVoters = append(p.CurrentVoters, replica(id, uuid.UUID{byte(id)}))
	}
	for _, id := range fakeBrokers {
		p.Observers = append(p.Observers, replica(id, uuid.UUID{byte(id)}))
	}
	if c.newDisk {
		p.Observers = append(p.Observers, replica(3, newDirectory))
	}
	return &kmsg.DescribeQuorumResponse{Topics: []kmsg.DescribeQuorumResponseTopic{
		{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{p}}}}
}

func (c *fakeCluster) fetch(q *kmsg.FetchRequest) kmsg.Response {
	batches := c.batches()[q.Topics[0].Partitions[0].FetchOffset:]
	r := &raft.FetchResponse{Code: raft.Code(c.code(kmsg.Fetch))}
	return raftrpc.EncodeResponse(q, r, slices.Concat(batches...), nil)
}

// batches returns the metadata log, with one record in each batch.
func (c *fakeCluster) batches() (batches [][]byte) {
	values := [][]byte{snapshot.FeatureLevel(features.MetadataVersionName, 21)}
	if c.migrating {
		value, _ := (&record.ZkMigrationState{ZkMigrationState: 1}).AppendValue(nil)
		values = append(values, value)
	}
	for i, value := range values {
		header := record.BatchHeader{BaseOffset: int64(i), LeaderEpoch: 1}
		batches = append(batches, record.AppendBatch(nil, header, record.Entry{Value: value}))
	}
	return batches
}

func (c *fakeCluster) metadata(q *kmsg.MetadataRequest) kmsg.Response {
	topic := kmsg.MetadataResponseTopic{Topic: new("t"), Partitions: []kmsg.MetadataResponseTopicPartition{
		{Leader: c.partitionLeader(), Replicas: fakeReplicas, ISR: c.isr}}}
	if c.hidesTopics && len(q.Topics) > 0 {
		topic = kmsg.MetadataResponseTopic{Topic: q.Topics[0].Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code}
	}
	return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{topic}}
}

func (c *fakeCluster) describePartition() kmsg.Response {
	if c.flaps && c.lastKnownELR == nil {
		c.lastKnownELR = []int32{4}
	} else {
		c.lastKnownELR = nil
	}
	return &kmsg.DescribeTopicPartitionsResponse{Topics: []kmsg.DescribeTopicPartitionsResponseTopic{{
		Topic: new("t"),
		Partitions: []kmsg.DescribeTopicPartitionsResponseTopicPartition{
			{LeaderID: c.partitionLeader(), Replicas: fakeReplicas, ISR: c.isr, LastKnownELR: c.lastKnownELR}},
	}}}
}

func (c *fakeCluster) partitionLeader() int32 {
	if len(c.isr) == 0 {
		return metadata.NoLeader
	}
	return c.isr[0]
}
