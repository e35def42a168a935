//go:build interop

package interop

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/apis"
	harness "kstorage/internal/testing/cluster"
)

// A token takes 10,000 s, so the time that the test takes does not show. A bucket holds 4 tokens at this rate.
const slowRate = 1e-4

// TestMutationQuota forwards the same requests to a Kafka controller and to ours, and compares errors and debts.
func TestMutationQuota(t *testing.T) {
	t.Parallel()
	var results [2][]string
	for i, start := range []func(*testing.T, *node) *server{startServer, startKstorage} {
		n := newNode(t, t.TempDir(), 1, "controller", []string{"d1"}, "broker.session.timeout.ms=600000",
			"controller.quota.window.num=2", "controller.quota.window.size.seconds=20000")
		byKstorage.format(t, n.write(t, bootstrapServers(n)), "-s")
		s := start(t, n)
		s.wait(t, started)
		registerIdleBroker(t, n, 2)
		m := &mutator{t: t, address: n.controllerAddress()}
		m.requests()
		m.precedence()
		results[i] = m.results
		killServers(s)
	}
	for i, want := range results[0] {
		if t.Log(want); results[1][i] != want {
			t.Errorf("kstorage: %s", results[1][i])
		}
	}
}

// mutator acts as a broker, and records the responses to its clients.
type mutator struct {
	t       *testing.T
	address string
	results []string
	probes  int
}

func (m *mutator) requests() {
	m.setQuota("user=a", slowRate)
	m.setQuota("user=b", slowRate)
	dryRun := creation(7, "dry", 5)
	dryRun.ValidateOnly = true
	m.record("b", "c", dryRun)
	m.record("b", "c", dryRun)
	grow := func(version int16, count int32, to ...kmsg.CreatePartitionsRequestTopicAssignment) kmsg.Request {
		return &kmsg.CreatePartitionsRequest{Version: version, TimeoutMillis: 60_000,
			Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "t1", Count: count, Assignment: to}}}
	}
	remove := func(version int16, topic string) kmsg.Request {
		return &kmsg.DeleteTopicsRequest{Version: version, TimeoutMillis: 60_000, TopicNames: []string{topic}}
	}
	two, unplaceable := creation(7, "t2", 3), creation(7, "t5", 1)
	two.Topics = append(two.Topics, creation(7, "t3", 1).Topics...)
	unplaceable.Topics[0].ReplicationFactor = 2
	for _, q := range []kmsg.Request{
		creation(5, "t1", 3), two, creation(6, "t4", 1), creation(5, "t4", 2), creation(7, "t1", 1), creation(5, "t1", 1),
		unplaceable, grow(3, 5), grow(2, 5), grow(3, 5),
		grow(2, 6, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: []int32{9}}),
		remove(5, "t1"), remove(4, "t1"), remove(5, "none"),
	} {
		m.record("a", "c", q)
	}
}

// precedence adds ever more specific quotas. The debts show which one applies, and which clients share a bucket.
func (m *mutator) precedence() {
	for i, entity := range []string{
		"client-id", "client-id=c", "user", "user client-id", "user client-id=c", "user=u", "user=u client-id",
		"user=u client-id=c",
	} {
		m.setQuota(entity, slowRate*float64(int(1)<<(i%2)))
		for _, user := range []string{"u", "v"} {
			for _, client := range []string{"c", "d", ""} {
				m.record(user, client, creation(5, fmt.Sprint("p", len(m.results)), 10))
			}
		}
	}
}

func creation(version int16, topic string, partitions int32) *kmsg.CreateTopicsRequest {
	return &kmsg.CreateTopicsRequest{Version: version, TimeoutMillis: 60_000,
		Topics: []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: partitions, ReplicationFactor: 1}}}
}

// quotaChange sets a mutation rate. entity is a list of TYPE=NAME, or TYPE for the default.
func quotaChange(entity string, rate float64) *kmsg.AlterClientQuotasRequest {
	entry := kmsg.AlterClientQuotasRequestEntry{
		Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: "controller_mutation_rate", Value: rate}},
	}
	for part := range strings.FieldsSeq(entity) {
		e := kmsg.AlterClientQuotasRequestEntryEntity{Type: part}
		if kind, name, ok := strings.Cut(part, "="); ok {
			e.Type, e.Name = kind, &name
		}
		entry.Entity = append(entry.Entity, e)
	}
	return &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{entry}}
}

// setQuota returns when the quota applies. Kafka applies it after the response, so this waits for a later one, of a
// user that is only a probe. Its rate is far lower than the others.
func (m *mutator) setQuota(entity string, rate float64) {
	m.results = append(m.results, "quota for "+entity)
	m.ask(quotaChange(entity, rate))
	for range 2 { // Kafka may load the first probe together with the quota, and apply it first
		m.probes++
		user, q := fmt.Sprint("probe", m.probes), creation(7, "probe", 1)
		q.ValidateOnly = true
		m.ask(quotaChange("user="+user, slowRate/20))
		eventually(m.t, "the quota", func() error {
			if millis, _ := m.forward(user, "", q).Throttle(); millis < 1e8 {
				return fmt.Errorf("throttled for %d ms", millis)
			}
			return nil
		})
	}
}

func (m *mutator) record(user, client string, q kmsg.Request) {
	r := m.forward(user, client, q)
	millis, _ := r.Throttle()
	line := fmt.Sprintf("%s/%s %s v%d: %.0f ks", user, client, kmsg.NameForKey(q.Key()), q.GetVersion(),
		math.Round(float64(millis)/1e6))
	add := func(code int16, message *string) {
		if line += ", " + errorcode.Name(code); message != nil {
			line += " " + *message
		}
	}
	switch r := r.(type) {
	case *kmsg.CreateTopicsResponse:
		for _, topic := range r.Topics {
			add(topic.ErrorCode, topic.ErrorMessage)
		}
	case *kmsg.CreatePartitionsResponse:
		add(r.Topics[0].ErrorCode, r.Topics[0].ErrorMessage)
	case *kmsg.DeleteTopicsResponse:
		add(r.Topics[0].ErrorCode, r.Topics[0].ErrorMessage)
	}
	m.results = append(m.results, line)
}

func (m *mutator) forward(user, client string, q kmsg.Request) kmsg.ThrottleResponse {
	envelope := apis.Envelope(&wire.Request{
		Body: q, Header: wire.RequestHeader{ClientID: &client}, Principal: security.Principal{Type: "User", Name: user},
	})
	envelope.ClientHostAddress = []byte{127, 0, 0, 1}
	r, _, err := wire.DecodeResponse(q, m.ask(envelope).(*kmsg.EnvelopeResponse).ResponseData)
	if err != nil {
		m.t.Fatal(err)
	}
	return r.(kmsg.ThrottleResponse)
}

func (m *mutator) ask(q kmsg.Request) kmsg.Response {
	r := askActive(m.t, m.address, q)
	if code := errorcode.Of(r); code != 0 {
		m.t.Fatalf("%T: %s", q, errorcode.Name(code))
	}
	return r
}

// askActive sends a request until the node responds as the active controller.
func askActive(t *testing.T, address string, q kmsg.Request) (response kmsg.Response) {
	t.Helper()
	err := harness.Ask([]string{address}, q, func(r kmsg.Response) (bool, error) {
		response = r
		return !errorcode.IsNotController(r), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return response
}
