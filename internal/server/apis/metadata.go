package apis

import (
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/nullable"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/responsesize"
	"kstorage/internal/server/acl"
)

// brokerMetadata returns the brokers and the leaders of the partitions. It does not create a missing topic: the client
// asks for that topic again at a Kafka broker.
func brokerMetadata(c client, listener string, self int32, q *kmsg.MetadataRequest) kmsg.Response {
	byID := slices.ContainsFunc(q.Topics, func(t kmsg.MetadataRequestTopic) bool { return t.TopicID != uuid.Nil })
	unnamed := slices.ContainsFunc(q.Topics, func(t kmsg.MetadataRequestTopic) bool { return t.Topic == nil })
	idUnsupported := byID && q.Version < 12
	unidentified := unnamed && !byID
	if idUnsupported || unidentified {
		return errorcode.Refuse(q, kerr.InvalidRequest.Code)
	}
	resp := q.ResponseKind().(*kmsg.MetadataResponse)
	resp.ControllerID, resp.ClusterID = -1, nullable.NullIfEmpty(c.ID)
	for _, b := range inService(c.Image, listener, self) {
		e, _ := b.Endpoint(listener)
		n := kmsg.NewMetadataResponseBroker()
		n.NodeID, n.Host, n.Port, n.Rack = b.ID, e.Host, int32(e.Port), b.Rack
		resp.Brokers = append(resp.Brokers, n)
		resp.ControllerID = b.ID // any broker will do, because each forwards
	}
	if q.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = c.clusterOperations()
	}
	view := topicView{client: c, listener: listener, version: q.Version}
	switch {
	case q.Topics == nil || (q.Version == 0 && len(q.Topics) == 0):
		for t := range c.Image.AllTopics() {
			if view.postponed(&view.size) {
				return nil
			}
			if c.may(acl.Describe, acl.Topic(t.Name)) {
				resp.Topics = append(resp.Topics, view.topic(t))
			}
		}
	case byID:
		resp.Topics = view.byID(q.Topics)
	default:
		resp.Topics = view.byName(q.Topics)
	}
	if view.postponed(&view.size) {
		return nil
	}
	if q.IncludeTopicAuthorizedOperations {
		for i := range resp.Topics {
			if t := &resp.Topics[i]; t.Topic != nil && t.ErrorCode != deniedTopic.code {
				t.AuthorizedOperations = c.operations(onTopics, acl.Topic(*t.Topic))
			}
		}
	}
	return resp
}

// inService returns the unfenced brokers that have the listener. If there is none, it returns this broker, although it
// is fenced. Without any broker, clients could not even describe the cluster.
func inService(image *metadata.Image, listener string, self int32) (found []*metadata.Broker) {
	for _, b := range image.Brokers() {
		if !b.Fenced && hasListener(b, listener) {
			found = append(found, b)
		}
	}
	if b := image.Broker(self); len(found) == 0 && b != nil && hasListener(b, listener) {
		found = append(found, b)
	}
	return found
}

// topicView describes topics for the clients of a listener, in a version of Metadata.
type topicView struct {
	client
	listener string
	version  int16
	size     responsesize.Counter // of the topics that exist
}

func (v *topicView) byID(asked []kmsg.MetadataRequestTopic) (topics []kmsg.MetadataResponseTopic) {
	seen := map[uuid.UUID]bool{uuid.Nil: true} // items without an id are ignored
	for _, a := range asked {
		if v.postponed(&v.size) {
			return nil
		}
		if seen[a.TopicID] {
			continue
		}
		seen[a.TopicID] = true
		none := kmsg.NewMetadataResponseTopic()
		none.TopicID, none.ErrorCode = a.TopicID, kerr.UnknownTopicID.Code
		if t, ok := v.Image.TopicByID(a.TopicID); ok {
			if v.may(acl.Describe, acl.Topic(t.Name)) {
				topics = append(topics, v.topic(t))
				continue
			}
			none.ErrorCode = deniedTopic.code
		}
		topics = append(topics, none)
	}
	return topics
}

func (v *topicView) byName(asked []kmsg.MetadataRequestTopic) (topics []kmsg.MetadataResponseTopic) {
	seen := map[string]bool{}
	for _, a := range asked {
		if v.postponed(&v.size) {
			return nil
		}
		name := *a.Topic
		if seen[name] {
			continue
		}
		seen[name] = true
		none := kmsg.NewMetadataResponseTopic()
		none.Topic = &name
		if !v.may(acl.Describe, acl.Topic(name)) {
			none.ErrorCode = deniedTopic.code
		} else if t, ok := v.Image.TopicByName(name); ok {
			topics = append(topics, v.topic(t))
			continue
		} else {
			none.ErrorCode, none.IsInternal = unknownTopic(name), metadata.InternalTopic(name)
		}
		topics = append(topics, none)
	}
	return topics
}

// unknownTopic returns the error code for a topic that does not exist.
func unknownTopic(name string) int16 {
	if metadata.CheckTopicName(name) != "" {
		return kerr.InvalidTopicException.Code
	}
	return kerr.UnknownTopicOrPartition.Code
}

func (v *topicView) topic(t metadata.Topic) kmsg.MetadataResponseTopic {
	topic := kmsg.NewMetadataResponseTopic()
	topic.Topic, topic.TopicID, topic.IsInternal = &t.Name, t.ID, metadata.InternalTopic(t.Name)
	topic.Partitions = make([]kmsg.MetadataResponseTopicPartition, 0, t.Partitions)
	for p := range v.Image.Partitions(t.ID) {
		topic.Partitions = append(topic.Partitions, v.partition(p))
	}
	v.size.Add(&topic)
	return topic
}

func (v *topicView) partition(p *metadata.Partition) kmsg.MetadataResponseTopicPartition {
	out := kmsg.NewMetadataResponseTopicPartition()
	out.Partition, out.LeaderEpoch = p.ID, p.LeaderEpoch
	out.Replicas, out.ISR, out.OfflineReplicas = p.Replicas.IDs(), p.ISR.IDs(), offline(v.Image, v.listener, p)
	if v.version == 0 { // these clients cannot handle unavailable replicas
		out.Replicas, out.ISR = v.alive(out.Replicas), v.alive(out.ISR)
	}
	leader := v.Image.Broker(p.Leader)
	switch {
	case leader == nil:
		out.Leader, out.ErrorCode = metadata.NoLeader, kerr.LeaderNotAvailable.Code
	case !hasListener(leader, v.listener) && v.version >= 6:
		out.Leader, out.ErrorCode = metadata.NoLeader, kerr.ListenerNotFound.Code
	case !hasListener(leader, v.listener):
		out.Leader, out.ErrorCode = metadata.NoLeader, kerr.LeaderNotAvailable.Code
	default:
		out.Leader = p.Leader
		if len(out.Replicas) < p.Replicas.Len() || len(out.ISR) < p.ISR.Len() {
			out.ErrorCode = kerr.ReplicaNotAvailable.Code
		}
	}
	return out
}

// alive returns those of the brokers that clients can reach.
func (v *topicView) alive(brokers []int32) []int32 {
	return slices.DeleteFunc(brokers, func(id int32) bool {
		b := v.Image.Broker(id)
		return b == nil || b.Fenced || !hasListener(b, v.listener)
	})
}

func hasListener(b *metadata.Broker, listener string) bool {
	_, ok := b.Endpoint(listener)
	return ok
}

// offline returns the replicas that clients cannot reach.
func offline(image *metadata.Image, listener string, p *metadata.Partition) []int32 {
	return slices.DeleteFunc(p.Replicas.IDs(), func(id int32) bool {
		b := image.Broker(id)
		return b != nil && !b.Fenced && hasListener(b, listener) && b.Online(p.Directory(id))
	})
}
