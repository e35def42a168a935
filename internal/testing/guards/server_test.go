package guards

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/election"
)

// server is one listener of a running node.
type server struct {
	*world
	n        *node
	isBroker bool
}

// serve responds to the requests on a connection.
func (w *world) serve(c net.Conn, n *node, isBroker bool) {
	defer c.Close()
	defer context.AfterFunc(w.ctx, func() { c.Close() })()
	in := bufio.NewReaderSize(c, 512)
	buffer := make([]byte, 512)
	for {
		frame, err := wire.ReadFrame(in, 1<<20, buffer)
		if err != nil {
			return
		}
		header, q, err := wire.DecodeRequest(frame)
		must(err)
		w.mu.Lock()
		response := server{w, n, isBroker}.respond(q)
		w.mu.Unlock()
		if response == nil {
			io.Copy(io.Discard, in) // until the client gives up
			return
		}
		response.SetVersion(q.GetVersion())
		if _, err := c.Write(wire.AppendResponse(nil, response, header.CorrelationID)); err != nil {
			return
		}
	}
}

// respond returns nil if there is no response.
func (s server) respond(q kmsg.Request) kmsg.Response {
	if s.n.power != running {
		return nil
	}
	fault, faulty := s.network.faults[kmsg.Key(q.Key())]
	faulty = faulty && (fault.only == nil || fault.only == s.n)
	if faulty && !fault.refuses {
		return nil
	}
	switch q := q.(type) {
	case *kmsg.ApiVersionsRequest:
		return s.apiVersions()
	case *kmsg.DescribeClusterRequest:
		return s.describeCluster(q, faulty)
	case *kmsg.DescribeQuorumRequest:
		return s.describeQuorum(q, faulty)
	case *kmsg.FetchRequest:
		if s.isBroker {
			return s.fetchPartitions(q, faulty)
		}
		return s.raftRequest(q, faulty)
	case *kmsg.FetchSnapshotRequest:
		return s.raftRequest(q, faulty)
	case *kmsg.ListPartitionReassignmentsRequest:
		return s.listReassignments()
	case *kmsg.AlterPartitionAssignmentsRequest:
		return s.reorder(q)
	case *kmsg.ElectLeadersRequest:
		return s.electLeaders(q)
	case *kmsg.ListOffsetsRequest:
		return s.listOffsets(q, faulty)
	case *kmsg.DescribeTopicPartitionsRequest:
		return s.describePartitions(q)
	case *kmsg.DescribeConfigsRequest:
		return s.describeConfigs(q, faulty)
	case *kmsg.DescribeACLsRequest:
		return s.describeACLs(q, faulty)
	case *kmsg.MetadataRequest:
		return s.metadata(q, faulty)
	}
	panic(fmt.Sprintf("the model does not serve %T", q))
}

func denied(q kmsg.Request) kmsg.Response {
	return errorcode.Response(q, kerr.ClusterAuthorizationFailed.Code, "Cluster authorization failed.")
}

func (s server) apiVersions() kmsg.Response {
	versions := map[kmsg.Key]int16{
		kmsg.ApiVersions: 4, kmsg.DescribeCluster: 2, kmsg.DescribeQuorum: 2, kmsg.DescribeConfigs: 4, kmsg.Fetch: 17,
		kmsg.AlterPartitionAssignments: 1, kmsg.ElectLeaders: 2,
	}
	if s.kafka39 {
		versions[kmsg.DescribeCluster] = 1
		versions[kmsg.AlterPartitionAssignments] = 0
	}
	if s.isBroker {
		versions[kmsg.Metadata] = 12
		versions[kmsg.DescribeACLs] = 3
		versions[kmsg.ListOffsets] = 9
		versions[kmsg.ListPartitionReassignments] = 0
		versions[kmsg.DescribeTopicPartitions] = 0
	} else {
		versions[kmsg.FetchSnapshot] = 1
	}
	r := kmsg.NewPtrApiVersionsResponse()
	for key, newest := range versions {
		r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: newest})
	}
	for _, f := range s.supported() {
		r.SupportedFeatures = append(r.SupportedFeatures,
			kmsg.ApiVersionsResponseSupportedFeature{Name: f.Name, MinVersion: f.Min, MaxVersion: f.Max})
	}
	r.FinalizedFeaturesEpoch = int64(s.n.applied.end) - 1
	levels := s.n.image().FinalizedFeatures()
	if !s.static {
		levels = append(slices.Clone(levels), features.Level{Name: features.KRaftVersionName, Level: 1})
	}
	for _, f := range levels {
		r.FinalizedFeatures = append(r.FinalizedFeatures,
			kmsg.ApiVersionsResponseFinalizedFeature{Name: f.Name, MinVersionLevel: f.Level, MaxVersionLevel: f.Level})
	}
	return r
}

func (s server) describeCluster(q *kmsg.DescribeClusterRequest, refuses bool) kmsg.Response {
	image := s.n.image()
	switch {
	case refuses && !s.isBroker: // a broker needs no permission for it
		return denied(q)
	case image.MetadataVersion() == 0:
		return errorcode.Response(q, kerr.UnsupportedVersion.Code, "The metadata.version is not known yet.")
	}
	r := kmsg.NewPtrDescribeClusterResponse()
	r.ClusterID = s.n.clusterID()
	r.EndpointType = q.EndpointType
	if s.isBroker {
		r.ControllerID = s.n.id
		for _, b := range image.Brokers() {
			if !b.Fenced || q.IncludeFencedBrokers {
				r.Brokers = append(r.Brokers, kmsg.DescribeClusterResponseBroker{
					NodeID: b.ID, Host: b.Endpoints[0].Host, Port: brokerPort, IsFenced: b.Fenced,
				})
			}
		}
		return r
	}
	r.ControllerID = int32(s.leaderView().LeaderID)
	for _, c := range image.Controllers() {
		r.Brokers = append(r.Brokers,
			kmsg.DescribeClusterResponseBroker{NodeID: c.ID, Host: c.Endpoints[0].Host, Port: controllerPort})
	}
	return r
}

func (s server) leaderView() raft.LeaderView {
	l := s.n.leader
	if l == nil {
		return raft.LeaderView{LeaderID: raft.None, Epoch: s.n.metadata().epoch}
	}
	return raft.LeaderView{LeaderID: raft.NodeID(l.node.id), Epoch: l.epoch, Endpoint: l.node.endpoint()}
}

func (l *leadership) highWatermark() raft.Offset {
	if l.committed == nil {
		return raft.Unknown
	}
	return l.committed.end()
}

func (s server) describeQuorum(q *kmsg.DescribeQuorumRequest, refuses bool) kmsg.Response {
	l := s.n.leader
	switch {
	case refuses:
		return denied(q)
	case s.isBroker && (l == nil || l.ended): // the broker waits for a controller to forward the request to
		return nil
	case !s.isBroker && !s.n.leads():
		return raftrpc.EncodeResponse(q, &raft.DescribeQuorumResponse{Partition: raft.NotLeaderOrFollower}, nil, nil)
	}
	r := &raft.DescribeQuorumResponse{
		LeaderID: raft.NodeID(l.node.id), Epoch: l.epoch, HighWatermark: l.highWatermark(), Nodes: s.votersOf(l.node),
	}
	observers := maps.Clone(l.progress)
	for _, v := range r.Nodes {
		r.Voters = append(r.Voters, l.progressOf(v, s.now()))
		delete(observers, v.Key)
	}
	r.Observers = slices.SortedFunc(maps.Values(observers), func(a, b raft.ReplicaState) int {
		return cmp.Or(cmp.Compare(a.Key.NodeID, b.Key.NodeID), cmp.Compare(a.LastFetch, b.LastFetch))
	})
	return raftrpc.EncodeResponse(q, r, nil, s.wallMillis)
}

func (s server) raftRequest(q kmsg.Request, refuses bool) kmsg.Response {
	if refuses {
		return denied(q)
	}
	request, refusal := raftrpc.DecodeRequest(q, s.n.clusterID())
	if refusal != nil {
		return refusal
	}
	if fetch, ok := request.(*raft.FetchRequest); ok {
		response, records := s.fetchLog(fetch)
		return raftrpc.EncodeResponse(q, response, records, nil)
	}
	snapshot := s.n.log().start.bytes
	response := &raft.FetchSnapshotResponse{
		LeaderView: s.leaderView(), SnapshotID: request.(*raft.FetchSnapshotRequest).SnapshotID,
		SizeBytes: int64(len(snapshot)),
	}
	return raftrpc.EncodeResponse(q, response, snapshot, nil)
}

func (s server) fetchLog(q *raft.FetchRequest) (*raft.FetchResponse, []byte) {
	r := &raft.FetchResponse{LeaderView: s.leaderView(), HighWatermark: raft.Unknown}
	log := s.n.log()
	switch {
	case q.ClusterID != nil && *q.ClusterID != s.n.clusterID():
		r.Code = raft.InconsistentClusterID
	case q.Epoch < r.Epoch:
		r.Partition = raft.FencedLeaderEpoch
	case q.Epoch > r.Epoch:
		r.Partition = raft.UnknownLeaderEpoch
	case !s.n.leads():
		r.Partition = raft.NotLeaderOrFollower
	case q.FetchOffset < log.start.end:
		r.HighWatermark = s.n.leader.highWatermark()
		r.SnapshotID = &raft.SnapshotID{EndOffset: log.start.end, Epoch: log.start.epoch}
	default:
		r.HighWatermark = s.n.leader.highWatermark()
		return r, log.bytesFrom(q.FetchOffset)
	}
	return r, nil
}

// describeACLs has an authorizer only if an accident has taken a permission away. It has no ACLs for topics.
func (s server) describeACLs(q *kmsg.DescribeACLsRequest, refuses bool) kmsg.Response {
	switch {
	case refuses:
		return denied(q)
	case s.network.faults[kmsg.Metadata].refuses:
		return kmsg.NewPtrDescribeACLsResponse()
	}
	return errorcode.Response(q, kerr.SecurityDisabled.Code, "No Authorizer is configured on the broker")
}

// metadata silently leaves out the topics that the user may not describe, unless the request names them.
func (s server) metadata(q *kmsg.MetadataRequest, refuses bool) kmsg.Response {
	r := kmsg.NewPtrMetadataResponse()
	r.ClusterID = new(s.n.clusterID())
	for _, t := range q.Topics {
		code := kerr.UnknownTopicOrPartition.Code
		if refuses {
			code = kerr.TopicAuthorizationFailed.Code
		}
		r.Topics = append(r.Topics, kmsg.MetadataResponseTopic{Topic: t.Topic, ErrorCode: code})
	}
	if q.Topics != nil || refuses {
		return r
	}
	for topic := range s.n.image().AllTopics() {
		t := kmsg.MetadataResponseTopic{Topic: &topic.Name, TopicID: topic.ID}
		for p := range s.n.image().Partitions(topic.ID) {
			t.Partitions = append(t.Partitions, kmsg.MetadataResponseTopicPartition{
				Partition: p.ID, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, Replicas: p.Replicas.IDs(), ISR: p.ISR.IDs(),
			})
		}
		r.Topics = append(r.Topics, t)
	}
	return r
}

func (s server) describeConfigs(q *kmsg.DescribeConfigsRequest, refuses bool) kmsg.Response {
	r := kmsg.NewPtrDescribeConfigsResponse()
	for _, asked := range q.Resources {
		resource := kmsg.DescribeConfigsResponseResource{ResourceType: asked.ResourceType, ResourceName: asked.ResourceName}
		isTopic := asked.ResourceType == kmsg.ConfigResourceTypeTopic
		switch {
		case refuses && isTopic:
			resource.ErrorCode = kerr.TopicAuthorizationFailed.Code
		case refuses:
			resource.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		case isTopic && slices.Contains(asked.ConfigNames, election.UncleanKey):
			resource.Configs = append(resource.Configs, kmsg.DescribeConfigsResponseResourceConfig{
				Name: election.UncleanKey, Value: new("false"), Source: kmsg.ConfigSourceDefaultConfig,
			})
			resource.Configs = append(resource.Configs, s.describeTiered(asked)...)
		case isTopic:
			resource.Configs = append(resource.Configs, s.describeMinISR(asked.ResourceName))
		default:
			resource.Configs = append(resource.Configs, s.describeMinISR(""),
				kmsg.DescribeConfigsResponseResourceConfig{Name: "process.roles", Value: new(s.n.roles())})
		}
		r.Resources = append(r.Resources, resource)
	}
	return r
}

// describeMinISR returns the value of a topic, or for "" that of the node, with all its sources.
func (s server) describeMinISR(topic string) kmsg.DescribeConfigsResponseResourceConfig {
	var sources []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym
	add := func(source kmsg.ConfigSource, value string) {
		sources = append(sources,
			kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{Name: minISRKey, Value: &value, Source: source})
	}
	if value, ok := s.n.image().Config(config.OfTopic, topic, minISRKey); ok {
		add(kmsg.ConfigSourceDynamicTopicConfig, value)
	}
	if value, ok := s.n.image().Config(config.OfServer, fmt.Sprint(s.n.id), minISRKey); ok {
		add(kmsg.ConfigSourceDynamicBrokerConfig, value)
	}
	if value, ok := s.n.image().Config(config.OfServer, "", minISRKey); ok {
		add(kmsg.ConfigSourceDynamicDefaultBrokerConfig, value)
	}
	add(kmsg.ConfigSourceStaticBrokerConfig, fmt.Sprint(s.minISRInFile(s.n.id)))
	return kmsg.DescribeConfigsResponseResourceConfig{
		Name: minISRKey, Value: sources[0].Value, Source: sources[0].Source, ConfigSynonyms: sources,
	}
}
