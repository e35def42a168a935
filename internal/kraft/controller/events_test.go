package controller

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/config"
	"kstorage/internal/kraft/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// requireEvents appends the draft of a request, and compares the beginnings of its events. "t-." is any partition.
func (w *world) requireEvents(q kmsg.Request, want ...string) *Draft {
	w.t.Helper()
	d, response := w.c.Handle(w.now, w.end, q)
	if d == nil {
		w.t.Fatalf("no draft: %+v", response)
	}
	w.requireDraftEvents(d, want...)
	return d
}

func (w *world) requireDraftEvents(d *Draft, want ...string) {
	w.t.Helper()
	w.appended(d)
	var got []string
	for _, e := range d.Events() {
		got = append(got, fmt.Sprintf("%v %s %v", e.Level, e.Message, e.Attrs))
	}
	matches := func(got, want string) bool {
		return regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(want), `t-\.`, `t-\d+`)).MatchString(got)
	}
	if !slices.EqualFunc(got, want, matches) {
		w.t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestEventsOfFailures(t *testing.T) {
	w := newTopicsWorld(t)
	w.createTopics(newTopic("t", 900, 3))
	beat := func(id int32) *kmsg.BrokerHeartbeatRequest { return heartbeat(id, w.c.image.Broker(id).Epoch) }
	fence, shutdown, loss := beat(1), beat(2), beat(3)
	fence.WantFence, shutdown.WantShutdown, loss.OfflineLogDirs = true, true, registration(3, 1).LogDirs
	const changed = "INFO Partitions changed [partitions=900 first=t-. "

	d := w.requireEvents(fence, "INFO Broker fenced [broker=1 ", changed+"newLeaders=300 reason=Broker fenced]")
	if d.Counts() != (Counts{Elections: 300}) {
		t.Errorf("%+v", d.Counts())
	}
	w.requireEvents(shutdown, "INFO Broker shutting down [broker=2 ", changed)
	w.requireEvents(loss, "WARN Broker lost a log directory [broker=3 ", changed+"newLeaders=0 ",
		"WARN Partitions without a leader [partitions=900 first=t-. reason=Broker lost a log directory]")
	w.requireEvents(&kmsg.UnregisterBrokerRequest{BrokerID: 3}, "INFO Broker unregistered [broker=3 ")
	w.requireEvents(beat(1), "INFO Broker unfenced [broker=1 ")
	d = w.requireEvents(&kmsg.ElectLeadersRequest{ElectionType: 1}, changed+"newLeaders=900 ",
		"WARN Unclean leader election: records may be lost [partitions=900 first=t-. reason=ElectLeaders]")
	if d.Counts() != (Counts{Elections: 900, UncleanElections: 900}) {
		t.Errorf("%+v", d.Counts())
	}
}

func TestEventsOfTopics(t *testing.T) {
	w := newTopicsWorld(t)
	w.requireEvents(&kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{
		newTopic("t", 1, 2), newTopic("refused", 1, 9),
	}}, "INFO Topic created [topic=t ")
	w.requireEvents(&kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "t", Count: 3}}},
		"INFO Partitions added [topic=t from=1 to=3]")
	reassign := func(replicas ...int32) kmsg.Request {
		q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		q.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{
			{Topic: "t", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas}}},
		}
		return q
	}
	topic, _ := w.c.image.TopicByName("t")
	const started, changed = "INFO Reassignment started [partitions=1 first=t-0]", "DEBUG Partitions changed"
	w.requireEvents(reassign(4), started, changed)
	w.requireEvents(reassign(), "INFO Reassignment cancelled", changed)
	w.requireEvents(reassign(w.partition(topic.ID).Leader), started, "INFO Reassignment completed", changed)
	w.requireEvents(&kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: topic.ID}}},
		"INFO Topic deleted [topic=t ")
}

func TestEventsOfSettings(t *testing.T) {
	w := newTopicsWorld(t)
	for name, shown := range map[string]string{
		"log.retention.ms": "12345", "listener.name.a.ssl.key.password": "[hidden]",
		"listener.name.a.plain.sasl.jaas.config": "[hidden]", "plugin.token": "[hidden]",
	} {
		d := w.c.draft(w.end)
		d.add(configOf(config.OfServer, "1", name, "12345"))
		w.requireDraftEvents(d, "INFO Configuration set [resourceType=BROKER resource=1 name="+name+" value="+shown+"]")
	}
	w.requireEvents(&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: "bob", Mechanism: 2, Iterations: 4096, Salt: []byte("salt"), SaltedPassword: []byte("secret")},
	}}, "INFO SCRAM credential set [user=bob mechanism=SCRAM-SHA-512]")
	w.requireEvents(&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user"}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 100}},
	}}}, "INFO Quota set [user=<default> name=producer_byte_rate value=100]")

	const acl = "[permission=ALLOW for=User:bob host=* operation=READ resourceType=TOPIC pattern=LITERAL resource=t]"
	w.requireEvents(&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "t", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:bob", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}}, "INFO ACL created "+acl)
	const all = 1
	w.requireEvents(&kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{
		{ResourceType: all, ResourcePatternType: all, Operation: all, PermissionType: all},
	}}, "INFO ACL deleted "+acl)

	u := &FeatureUpdate{KRaftVersion: 1, Records: []record.Record{feature("group.version", 1)}}
	w.requireDraftEvents(w.c.FeatureDraft(w.end, u),
		"INFO Feature level changed [feature=kraft.version from=0 to=1]",
		"INFO Feature level changed [feature=group.version from=0 to=1]")
}
