package replica

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

func alice() []slog.Attr { return []slog.Attr{slog.String("principal", "User:alice")} }

func (n *testNode) requireLogged(times int, text string) {
	n.t.Helper()
	if got := strings.Count(n.logged.String(), text); got != times {
		n.t.Fatalf("%s is logged %d times, want %d:\n%s", text, got, times, &n.logged)
	}
}

func TestEventFollowsCommit(t *testing.T) {
	n := newActive(t, clusterA)
	n.must(n.metadata.Handle(alice, brokerRegistration(7), func(kmsg.Response) {}))
	n.requireLogged(0, "Broker registered")
	n.settle()
	n.requireLogged(1, `msg="Broker registered" broker=7 brokerEpoch=2 reason="new broker" principal=User:alice`)
}

func TestEventAtEndOfEpoch(t *testing.T) {
	n := newActive(t, clusterA)
	n.must(n.metadata.Handle(alice, brokerRegistration(7), func(kmsg.Response) {}))
	n.metadata.Deactivate()
	n.settle()
	n.requireLogged(0, `msg="Broker registered"`)
	n.requireLogged(1, `msg="Outcome unknown" decision="Broker registered" broker=7`)
	n.requireLogged(1, "User:alice")
}

// deposedAfter is a host whose node loses its leadership after some appends.
type deposedAfter struct {
	*testNode
	appends int
}

func (h *deposedAfter) Call(q raft.Request) (raft.Response, error) {
	h.appends--
	if h.appends < 0 {
		return &raft.AppendResponse{Code: raft.NotLeaderOrFollower}, nil
	}
	return h.testNode.Call(q)
}

// The first batches of a decision can be committed without the others.
func TestEventOfPartlyAppendedDraft(t *testing.T) {
	for appends := range 2 {
		n := newActive(t, clusterA)
		a, q := n.metadata.active, kmsg.NewPtrDeleteTopicsRequest()
		for _, name := range []string{"a", "b"} {
			r, id := &record.Topic{}, uuid.UUID{name[0]}
			r.Name = name
			r.TopicID = id
			n.must(a.writeRecords([]record.Record{r}))
			q.Topics = append(q.Topics, kmsg.DeleteTopicsRequestTopic{TopicID: id})
		}
		a.writer.host, a.writer.maxBatchRecords = &deposedAfter{n, appends}, 1
		n.request(q)
		n.metadata.Deactivate()
		if topics, _ := n.Load().Image.Topics(); topics != 2-appends {
			t.Fatalf("%d topics are left after %d appends", topics, appends)
		}
		n.requireLogged(0, `msg="Topic deleted"`)
		n.requireLogged(appends, `msg="Outcome unknown" decision="Topic deleted" topic=a`)
	}
}

func TestExpiredSessionIsLoggedAndCounted(t *testing.T) {
	n := newActive(t, clusterA)
	epoch := n.request(brokerRegistration(7)).(*kmsg.BrokerRegistrationResponse).BrokerEpoch
	n.request(&kmsg.BrokerHeartbeatRequest{BrokerID: 7, BrokerEpoch: epoch, CurrentMetadataOffset: epoch})
	for n.now < 12_000 {
		n.now = n.metadata.Deadline()
		n.must(n.metadata.Tick())
		n.settle()
	}
	n.requireLogged(1, `level=WARN msg="Broker fenced" broker=7 brokerEpoch=2 reason="session expired" silentMillis=10125`)
	if counts := n.metadata.Stats().Counts; counts.ExpiredSessions != 1 {
		t.Errorf("%+v", counts)
	}
}

func TestRefusalsAreLimited(t *testing.T) {
	n := newActive(t, clusterA)
	for interval := 1; interval <= 2; interval++ {
		for i := range int32(200) {
			q := brokerRegistration(i / 2)
			q.ClusterID = "another"
			n.request(q)
		}
		n.requireLogged(interval, `broker=7 error=INCONSISTENT_CLUSTER_ID reason="it has another cluster id"`)
		n.requireLogged(interval*maxRefusals, "Broker refused")
		n.now += refusalIntervalMillis
	}
}
