package listener

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/evidence"
	"kstorage/internal/config"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/cluster"
)

func controllerAt(t *testing.T, address string, settings ...string) *config.Config {
	t.Helper()
	text := "process.roles=controller\nnode.id=1\ncontroller.listener.names=C\nlisteners=C://" + address +
		"\ncontroller.quorum.bootstrap.servers=" + address + "\n" + strings.Join(settings, "\n")
	conf, err := config.Parse(config.Input{Content: []byte(text)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return conf
}

// A Kafka broker looks for another controller only when its connection closes. If the listener lacked an API, the
// broker would fail its heartbeats without sending them, and be fenced.
func TestReportsAndDisconnectsNodes(t *testing.T) {
	address := cluster.FreshAddress()
	calls := make(chan Call, 1)
	l, err := Start(Options{Config: controllerAt(t, address), Called: func(c Call) { calls <- c }})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client := wire.NewClient(address, wire.Self{}, nil)
	defer client.Close()

	id := new("X")
	fetch := func(node raft.NodeID, clusterID *string) kmsg.Request {
		q, err := raftrpc.EncodeRequest(&raft.FetchRequest{
			ClusterID: clusterID, Replica: raft.ReplicaKey{NodeID: node}, FetchOffset: 40, LastFetchedEpoch: 3,
		}, 17)
		if err != nil {
			t.Fatal(err)
		}
		return q
	}
	node, ofX, end := evidence.Of[int32](2), evidence.Of("X"), evidence.Of(raft.EpochEnd{Epoch: 3, EndOffset: 40})
	for _, c := range []struct {
		request kmsg.Request
		want    Call
	}{
		{fetch(2, id), Call{NodeID: node, ClusterID: ofX, LogEnd: end}},
		{fetch(raft.None, nil), Call{LogEnd: end}},
		{&kmsg.FetchSnapshotRequest{ClusterID: id, ReplicaID: 2}, Call{NodeID: node, ClusterID: ofX}},
		{&kmsg.VoteRequest{ClusterID: id, Topics: []kmsg.VoteRequestTopic{{
			Partitions: []kmsg.VoteRequestTopicPartition{{CandidateID: 2}},
		}}}, Call{NodeID: node, ClusterID: ofX}},
		{&kmsg.VoteRequest{ClusterID: new("")}, Call{}},
		{&kmsg.BeginQuorumEpochRequest{ClusterID: id, Topics: []kmsg.BeginQuorumEpochRequestTopic{{
			Partitions: []kmsg.BeginQuorumEpochRequestTopicPartition{{LeaderID: 2}},
		}}}, Call{NodeID: node, ClusterID: ofX}},
		{&kmsg.EndQuorumEpochRequest{ClusterID: id, Topics: []kmsg.EndQuorumEpochRequestTopic{{
			Partitions: []kmsg.EndQuorumEpochRequestTopicPartition{{LeaderID: 2}},
		}}}, Call{NodeID: node, ClusterID: ofX}},
		{&kmsg.UpdateRaftVoterRequest{ClusterID: id, VoterID: 2}, Call{NodeID: node, ClusterID: ofX}},
		{&kmsg.AddRaftVoterRequest{ClusterID: id, VoterID: 2}, Call{ClusterID: ofX}},
		{&kmsg.RemoveRaftVoterRequest{ClusterID: id, VoterID: 2}, Call{ClusterID: ofX}},
		{&kmsg.BrokerRegistrationRequest{ClusterID: "X", BrokerID: 2}, Call{NodeID: node, ClusterID: ofX}},
		{&kmsg.BrokerHeartbeatRequest{BrokerID: 2}, Call{NodeID: node}},
		{&kmsg.ControllerRegistrationRequest{ControllerID: 2}, Call{NodeID: node}},
		{&kmsg.AlterPartitionRequest{}, Call{}},
		{&kmsg.EnvelopeRequest{}, Call{}},
	} {
		c.want.API = kmsg.Key(c.request.Key())
		c.want.Host = cluster.SharedHost
		if _, err := client.Do(t.Context(), c.request); !errors.Is(err, wire.ErrDisconnected) {
			t.Fatalf("%s: %v", c.want.API.Name(), err)
		}
		if got := <-calls; got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.want.API.Name(), got, c.want)
		}
	}
}

func TestRefusesAnUnresolvedPassword(t *testing.T) {
	conf := controllerAt(t, cluster.FreshAddress(),
		"listener.security.protocol.map=C:SASL_PLAINTEXT", "sasl.enabled.mechanisms=PLAIN",
		"config.providers=vault", "config.providers.vault.class=com.example.Vault",
		"listener.name.c.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "+
			`user_node="${vault:password}";`)
	if _, err := Start(Options{Config: conf}); err == nil || !strings.Contains(err.Error(), "${vault:password}") {
		t.Errorf("got %v", err)
	}
}
