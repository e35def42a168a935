package client

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/election"
)

// throughOwnListener returns a client of broker 4, which lists no other broker, and describes t-0 as given.
func throughOwnListener(t *testing.T, p kmsg.MetadataResponseTopicPartition, newer ...int32) *Cluster {
	m := newModel(t)
	m.refusals = map[kmsg.Key]*kerr.Error{kmsg.DescribeACLs: kerr.SecurityDisabled}
	listed := m.describeCluster(4).(*kmsg.DescribeClusterResponse)
	listed.Brokers = listed.Brokers[:1]
	p.Replicas = modelBrokers
	described := &kmsg.MetadataResponse{
		Topics: []kmsg.MetadataResponseTopic{{Topic: new("t"), Partitions: []kmsg.MetadataResponseTopicPartition{p}}},
	}
	for _, id := range append(newer, 4) {
		described.Brokers = append(described.Brokers, kmsg.MetadataResponseBroker{NodeID: id})
	}
	nodes := m.network()
	nodes["b4:1"] = responding(responding(nodes["b4:1"], listed), described)
	return m.client(nodes, "b4:1")
}

func TestListenerThatABrokerLacks(t *testing.T) {
	type partition = kmsg.MetadataResponseTopicPartition
	const wayOut = " lacks the listener of b4:1: pass the address of a listener that all brokers have"
	for who, p := range map[string]partition{
		"the leader of a partition": {Leader: metadata.NoLeader, ISR: []int32{5}, ErrorCode: kerr.ListenerNotFound.Code},
		"broker 5":                  {Leader: 4, ISR: []int32{4, 5}},
	} {
		synctest.Test(t, func(t *testing.T) {
			for _, q := range []question{ofPartitions, StopQuestion{NodeID: 4}, StopQuestion{NodeID: 5}} {
				v, _ := q.Ask(t.Context(), throughOwnListener(t, p))
				checkVerdict(t, fmt.Sprintf("%+v", q), v, who+wayOut)
				if strings.Contains(reasonOf(v), "fenced") {
					t.Error(reasonOf(v))
				}
			}
			_, err := throughOwnListener(t, p).Elections().Survey(t.Context(), election.Lost{})
			if err == nil || !strings.Contains(err.Error(), who+wayOut) {
				t.Error(err)
			}
		})
	}
}

func TestUnlistedBrokerMayBeUnregistered(t *testing.T) {
	type partition = kmsg.MetadataResponseTopicPartition
	for name, test := range map[string]struct {
		partition
		newer []int32
		no    string
	}{
		"it is out of sync": {partition{Leader: 4, ISR: []int32{4}}, nil, "1 under-replicated partition"},
		"it was the last in sync": {
			partition{Leader: metadata.NoLeader, ISR: []int32{5}, ErrorCode: kerr.LeaderNotAvailable.Code}, nil,
			"1 offline partition"},
		"it has just been unfenced": {partition{Leader: 5, ISR: []int32{5}}, []int32{5}, "1 under-replicated partition"},
	} {
		synctest.Test(t, func(t *testing.T) {
			v, _ := ofPartitions.Ask(t.Context(), throughOwnListener(t, test.partition, test.newer...))
			checkVerdict(t, name, v, test.no)
		})
	}
}

func TestCountOfBrokersNamesUnlistedNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, _ := ofBrokers.Ask(t.Context(), throughOwnListener(t, kmsg.MetadataResponseTopicPartition{}))
		checkVerdict(t, "three brokers", v, "not 3, node 5 is up, but is not listed as a broker on this listener")
	})
}
