package client

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// model is a cluster in memory with one partition, t-0. The voters are at c1:1 and so on, and node 1 leads. The brokers
// 4 to 6, at b4:1 to b6:1, have the replicas, and min.insync.replicas=1 in their files.
type model struct {
	t           *testing.T
	voters      []int32
	isr, adding []int32
	topicMinISR string // "": not set

	stale        []int32 // brokers that still describe a full ISR
	staleFetches bool    // they fetch the log, but do not apply it
	shuttingDown int32
	joinsAt      time.Time // if set, controller 3 is an observer with auto-join until then
	leadsAt      time.Time // if set, the quorum has no leader until then

	migration   []int8  // the states in the ZkMigrationStateRecords
	onZooKeeper []int32 // brokers that use ZooKeeper
	rolledBack  int32   // one of them that is fenced, and no longer fetches

	static       bool          // the voters have no directory ids
	unregistered bool          // no controller lists the leader
	fetchDenials *atomic.Int32 // if set, the user may not fetch

	localVoters bool                     // DescribeQuorum has the addresses localhost:1 and so on
	noEndpoints bool                     // DescribeQuorum has no addresses
	refusals    map[kmsg.Key]*kerr.Error // of the brokers; that of DescribeConfigs is for topics
	hidesTopic  bool                     // the user may not describe t

	listeners map[int32][]metadata.Endpoint // in the registrations of the brokers; nil: one without security each

	moreBrokers []int32  // they have no replicas and no server, and need listeners
	fixedLog    [][]byte // if set, the result of batches, which is slow with hundreds of brokers

	deniesSettings bool // the user may not describe the settings of a broker
}

var modelBrokers = []int32{4, 5, 6}

func newModel(t *testing.T) *model { return &model{t: t, voters: []int32{1, 2, 3}, isr: modelBrokers} }

func (m *model) network() network {
	apis := slices.Concat(quorumAPIs, []int16{int16(kmsg.Fetch), int16(kmsg.DescribeConfigs),
		int16(kmsg.SASLHandshake), int16(kmsg.SASLAuthenticate)})
	brokerAPIs := slices.Concat(apis, []int16{int16(kmsg.Metadata), int16(kmsg.DescribeACLs),
		int16(kmsg.DescribeLogDirs), int16(kmsg.ListPartitionReassignments), int16(kmsg.DescribeTopicPartitions)})
	nodes := network{}
	for id := int32(1); id <= 6; id++ {
		respond := func(q kmsg.Request) (kmsg.Response, error) { return m.respond(id, q) }
		if id <= 3 {
			nodes[fmt.Sprintf("c%d:1", id)] = speaks(m.t, apis, respond)
			continue
		}
		if slices.Contains(m.onZooKeeper, id) {
			withoutQuorum := slices.DeleteFunc(slices.Clone(brokerAPIs), func(key int16) bool {
				return key == int16(kmsg.DescribeQuorum)
			})
			nodes[fmt.Sprintf("b%d:1", id)] = speaks(m.t, append(withoutQuorum, int16(kmsg.LeaderAndISR)), respond)
			continue
		}
		nodes[fmt.Sprintf("b%d:1", id)] = speaks(m.t, brokerAPIs, respond, func(r *kmsg.ApiVersionsResponse) {
			r.FinalizedFeaturesEpoch = int64(len(m.batches())) - 1
			if slices.Contains(m.stale, id) {
				r.FinalizedFeaturesEpoch--
			}
		})
	}
	return nodes
}

// client returns a client of the controllers or the brokers, by the first letter of its addresses.
func (m *model) client(nodes network, bootstrap string) *Cluster {
	c := newTalk(m.t, nodes, bootstrap, bootstrap[0] == 'c').Cluster
	c.options.OnWait = func(string) {}
	return c
}

func (m *model) batches() (batches [][]byte) {
	if m.fixedLog != nil {
		return m.fixedLog
	}
	topicID := uuid.UUID{1}
	var records []record.Record
	for _, id := range slices.Concat(modelBrokers, m.moreBrokers) {
		b := metadata.Broker{ID: id, InControlledShutdown: id == m.shuttingDown,
			Fenced: id == m.rolledBack, MigratingZooKeeper: slices.Contains(m.onZooKeeper, id),
			Endpoints: []metadata.Endpoint{{Host: fmt.Sprint("b", id), Port: 1}}}
		if m.listeners != nil {
			b.Endpoints = m.listeners[id]
		}
		records = append(records, b.Record(21))
	}
	records = append(records, &record.Topic{Name: "t", TopicID: topicID}, &record.Partition{
		TopicID: topicID, Replicas: modelBrokers, ISR: m.isr, AddingReplicas: m.adding, Leader: m.isr[0]})
	if m.topicMinISR != "" {
		records = append(records,
			&record.Config{ResourceType: config.OfTopic, ResourceName: "t", Name: minISRKey, Value: &m.topicMinISR})
	}
	for _, state := range m.migration {
		records = append(records, &record.ZkMigrationState{ZkMigrationState: state})
	}
	values := [][]byte{snapshot.FeatureLevel(features.MetadataVersionName, 21)}
	for _, r := range records {
		value, _ := r.AppendValue(nil)
		values = append(values, value)
	}
	for i, value := range values {
		header := record.BatchHeader{BaseOffset: int64(i)}
		batches = append(batches, record.AppendBatch(nil, header, record.Entry{Value: value}))
	}
	return batches
}

func (m *model) code(key kmsg.Key) int16 {
	if err := m.refusals[key]; err != nil {
		return err.Code
	}
	return 0
}

func (m *model) respond(id int32, request kmsg.Request) (kmsg.Response, error) {
	switch q := request.(type) {
	case *kmsg.DescribeClusterRequest:
		return m.describeCluster(id), nil
	case *kmsg.DescribeQuorumRequest:
		if time.Now().Before(m.leadsAt) {
			return quorumOf(-1, kerr.NotLeaderForPartition.Code), nil
		}
		if id == 2 || id == 3 {
			return quorumOf(1, kerr.NotLeaderForPartition.Code), nil
		}
		return m.describeQuorum(), nil
	case *kmsg.FetchRequest:
		if m.fetchDenials != nil {
			m.fetchDenials.Add(1)
			denial := &raft.FetchResponse{Code: raft.Code(kerr.ClusterAuthorizationFailed.Code)}
			return raftrpc.EncodeResponse(q, denial, nil, nil), nil
		}
		if id == 2 || id == 3 {
			leader := raft.LeaderView{LeaderID: 1, Endpoint: raft.Endpoint{Host: "c1", Port: 1}}
			redirect := &raft.FetchResponse{Partition: raft.NotLeaderOrFollower, LeaderView: leader}
			return raftrpc.EncodeResponse(q, redirect, nil, nil), nil
		}
		batches := m.batches()[q.Topics[0].Partitions[0].FetchOffset:]
		return raftrpc.EncodeResponse(q, &raft.FetchResponse{}, slices.Concat(batches...), nil), nil
	case *kmsg.DescribeConfigsRequest:
		return &kmsg.DescribeConfigsResponse{
			Resources: []kmsg.DescribeConfigsResponseResource{m.describeConfigs(id, q.Resources[0])}}, nil
	case *kmsg.MetadataRequest:
		return m.metadata(id, q), nil
	case *kmsg.DescribeACLsRequest:
		return &kmsg.DescribeACLsResponse{ErrorCode: m.code(kmsg.DescribeACLs)}, nil
	case *kmsg.DescribeLogDirsRequest:
		return &kmsg.DescribeLogDirsResponse{ErrorCode: m.code(kmsg.DescribeLogDirs),
			Dirs: []kmsg.DescribeLogDirsResponseDir{{Topics: []kmsg.DescribeLogDirsResponseDirTopic{{Topic: "t"}}}}}, nil
	case *kmsg.ListPartitionReassignmentsRequest:
		return &kmsg.ListPartitionReassignmentsResponse{ErrorCode: m.code(kmsg.ListPartitionReassignments),
			Topics: []kmsg.ListPartitionReassignmentsResponseTopic{{Topic: "t",
				Partitions: []kmsg.ListPartitionReassignmentsResponseTopicPartition{
					{Replicas: modelBrokers, AddingReplicas: m.adding}}}}}, nil
	}
	return request.ResponseKind(), nil
}

func (m *model) describeCluster(asked int32) kmsg.Response {
	r := clusterOf(1)
	r.Brokers = nil
	for id := int32(1); id <= 3; id++ {
		member := kmsg.DescribeClusterResponseBroker{NodeID: id, Host: fmt.Sprint("c", id), Port: 1}
		if asked > 3 {
			member = kmsg.DescribeClusterResponseBroker{NodeID: id + 3, Host: fmt.Sprint("b", id+3), Port: 1}
			if listeners := m.listeners[id+3]; len(listeners) > 0 {
				member.Host = listeners[0].Host
			}
		}
		r.Brokers = append(r.Brokers, member)
	}
	if asked > 3 {
		for _, id := range m.moreBrokers {
			r.Brokers = append(r.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: id, Host: m.listeners[id][0].Host, Port: 1})
		}
	}
	if m.unregistered && asked <= 3 {
		r.Brokers = r.Brokers[1:]
		r.ControllerID = -1
	}
	return r
}

func (m *model) describeQuorum() kmsg.Response {
	r := quorumOf(1, 0)
	p := &r.Topics[0].Partitions[0]
	p.HighWatermark = int64(len(m.batches()))
	p.CurrentVoters = nil
	now := time.Now().UnixMilli()
	replica := func(id int32) kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
		return kmsg.DescribeQuorumResponseTopicPartitionReplicaState{ReplicaID: id, ReplicaDirectoryID: uuid.UUID{byte(id)},
			LogEndOffset: p.HighWatermark, LastFetchTimestamp: now, LastCaughtUpTimestamp: now}
	}
	for _, id := range m.voters {
		if id == 3 && time.Now().Before(m.joinsAt) {
			p.Observers = append(p.Observers, replica(id))
			continue
		}
		p.CurrentVoters = append(p.CurrentVoters, replica(id))
		if !m.noEndpoints {
			listener := kmsg.DescribeQuorumResponseNodeListener{Name: "CONTROLLER", Host: fmt.Sprint("c", id), Port: 1}
			if m.localVoters {
				listener.Host = "localhost"
				listener.Port = uint16(id)
			}
			r.Nodes = append(r.Nodes, kmsg.DescribeQuorumResponseNode{NodeID: id,
				Listeners: []kmsg.DescribeQuorumResponseNodeListener{listener}})
		}
	}
	if m.static {
		for i := range p.CurrentVoters {
			p.CurrentVoters[i].ReplicaDirectoryID = uuid.Nil
		}
	}
	for _, id := range slices.Concat(modelBrokers, m.moreBrokers) {
		observer := replica(id)
		isCutOff := slices.Contains(m.stale, id) && !m.staleFetches
		if isCutOff || id == m.rolledBack {
			observer.LastFetchTimestamp -= time.Minute.Milliseconds()
		}
		p.Observers = append(p.Observers, observer)
	}
	return r
}

func (m *model) describeConfigs(id int32, q kmsg.DescribeConfigsRequestResource) kmsg.DescribeConfigsResponseResource {
	r := kmsg.DescribeConfigsResponseResource{ResourceName: q.ResourceName}
	r.Configs = describedConfigs{{Name: minISRKey, Value: new("1"), Source: kmsg.ConfigSourceStaticBrokerConfig}}
	switch {
	case q.ResourceType == kmsg.ConfigResourceTypeBroker && id <= 3:
		r.Configs = append(r.Configs, describedConfigs{
			{Name: rolesKey, Value: new("controller")}, {Name: autoJoinKey, Value: new("true")}}...)
	case q.ResourceType == kmsg.ConfigResourceTypeBroker && m.deniesSettings:
		r.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		r.Configs = nil
	case q.ResourceType == kmsg.ConfigResourceTypeBroker && q.ResourceName != fmt.Sprint(id):
		r.ErrorCode = kerr.InvalidRequest.Code
		r.Configs = nil
	case q.ResourceType == kmsg.ConfigResourceTypeBroker:
	case m.code(kmsg.DescribeConfigs) != 0:
		r.ErrorCode = m.code(kmsg.DescribeConfigs)
		r.Configs = nil
	case m.topicMinISR != "":
		r.Configs = describedConfigs{{Name: minISRKey, Value: &m.topicMinISR, Source: kmsg.ConfigSourceDynamicTopicConfig}}
	}
	return r
}

func (m *model) metadata(id int32, q *kmsg.MetadataRequest) kmsg.Response {
	r := &kmsg.MetadataResponse{}
	for _, named := range q.Topics {
		code := kerr.UnknownTopicOrPartition.Code
		if m.hidesTopic && *named.Topic == "t" {
			code = kerr.TopicAuthorizationFailed.Code
		}
		r.Topics = append(r.Topics, kmsg.MetadataResponseTopic{Topic: named.Topic, ErrorCode: code})
	}
	if len(q.Topics) > 0 || m.hidesTopic {
		return r
	}
	isr := m.isr
	if slices.Contains(m.stale, id) {
		isr = modelBrokers
	}
	r.Topics = []kmsg.MetadataResponseTopic{{Topic: new("t"),
		Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: isr[0], Replicas: modelBrokers, ISR: isr}}}}
	return r
}
