package controller

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

const testTimeout raft.Millis = 9000

// world is a Controller with a log that takes all.
type world struct {
	t   testing.TB
	c   *Controller
	end raft.Offset
	now raft.Millis
}

func newWorld(t testing.TB, levels ...record.Record) *world {
	cfg := Config{
		NodeID: 100, ClusterID: "the id", SessionTimeoutMillis: testTimeout,
		BalanceMillis: 300_000, UncleanElectionMillis: 300_000,
	}
	w := &world{t: t, c: New(cfg, imageOf(t, levels...), 0, false)}
	w.end = w.c.Image().Offset + 1
	return w
}

func (w *world) append(records []record.Record) { w.appended(w.c.Draft(w.end, records)) }

func (w *world) appended(d *Draft) {
	w.end += raft.Offset(d.Len())
	if d != nil {
		w.c.Appended(d)
	}
}

// recordsOf returns the records of a draft.
func recordsOf(d *Draft) (list []record.Record) {
	for i := range d.Len() {
		r, err := record.Decode(d.Value(i))
		if err != nil {
			panic(err)
		}
		list = append(list, r)
	}
	return list
}

func (w *world) handle(q kmsg.Request) kmsg.Response {
	w.t.Helper()
	d, resp := w.c.Handle(w.now, w.end, q)
	w.appended(d)
	return resp
}

// pass lets time pass, and returns what the Controller writes meanwhile.
func (w *world) pass(time raft.Millis) (list []record.Record) {
	end := w.now + time
	for w.c.Deadline() <= end {
		w.now = max(w.now, w.c.Deadline())
		d := w.c.Tick(w.now, w.end)
		w.appended(d)
		list = append(list, recordsOf(d)...)
	}
	w.now = end
	return list
}

// knowsClusterID is the feature of a node that knows the level 1262, as only kstorage nodes do.
var knowsClusterID = kmsg.BrokerRegistrationRequestFeature{Name: "kstorage.cluster.id", MaxSupportedVersion: 1}

func registration(id int32, incarnation byte) *kmsg.BrokerRegistrationRequest {
	q := kmsg.NewPtrBrokerRegistrationRequest()
	q.Version = 4
	q.BrokerID, q.ClusterID, q.PreviousBrokerEpoch = id, "the id", -1
	q.IncarnationID = [16]byte{0: 1, 15: incarnation}
	q.Listeners = []kmsg.BrokerRegistrationRequestListener{{Name: "PLAINTEXT", Host: "b", Port: 9092}}
	q.Features = []kmsg.BrokerRegistrationRequestFeature{
		{Name: "metadata.version", MinSupportedVersion: 7, MaxSupportedVersion: 33},
	}
	q.LogDirs = [][16]byte{{0: 2, 15: byte(id)}}
	return q
}

func heartbeat(id int32, epoch int64) *kmsg.BrokerHeartbeatRequest {
	q := kmsg.NewPtrBrokerHeartbeatRequest()
	q.Version = 2
	q.BrokerID, q.BrokerEpoch, q.CurrentMetadataOffset = id, epoch, 1<<40
	return q
}

func (w *world) register(id int32, incarnation byte) (epoch int64, code int16) {
	w.t.Helper()
	resp := w.handle(registration(id, incarnation)).(*kmsg.BrokerRegistrationResponse)
	return resp.BrokerEpoch, resp.ErrorCode
}

func (w *world) beat(q *kmsg.BrokerHeartbeatRequest) *kmsg.BrokerHeartbeatResponse {
	w.t.Helper()
	return w.handle(q).(*kmsg.BrokerHeartbeatResponse)
}

// TestRegistrationRefused has what the recordings have not: a finalized kraft.version (responses of a real 4.4.0), and
// what the real one does not survive.
func TestRegistrationRefused(t *testing.T) {
	type request = *kmsg.BrokerRegistrationRequest
	kraft := func(min, max int16) func(request) {
		return func(q request) {
			q.Features = append(q.Features, kmsg.BrokerRegistrationRequestFeature{
				Name: "kraft.version", MinSupportedVersion: min, MaxSupportedVersion: max,
			})
		}
	}
	listener := func(name, host string, port uint16, protocol int16) func(request) {
		return func(q request) {
			q.Listeners = append(q.Listeners, kmsg.BrokerRegistrationRequestListener{
				Name: name, Host: host, Port: port, SecurityProtocol: protocol,
			})
		}
	}
	for _, test := range []struct {
		reason string
		kraft  int16
		change func(request)
		want   int16
	}{
		{"kraft.version 0 may be left out", 0, func(request) {}, 0},
		{"kraft.version 1 may not", 1, func(request) {}, kerr.UnsupportedVersion.Code},
		{"kraft.version 1 is in the range", 1, kraft(0, 1), 0},
		{"kraft.version 1 is above the range", 1, kraft(0, 0), kerr.UnsupportedVersion.Code},
		{"kraft.version 0 is below the range", 0, kraft(1, 1), kerr.UnsupportedVersion.Code},
		{"two listeners", 0, listener("SSL", "b", 1, 1), 0},
		{"the same listener twice", 0, listener("PLAINTEXT", "b", 1, 1), kerr.InvalidRegistration.Code},
		{"no host", 0, listener("SSL", "", 1, 1), kerr.InvalidRegistration.Code},
		{"no port", 0, listener("SSL", "b", 0, 1), kerr.InvalidRegistration.Code},
		{"no such security protocol", 0, listener("SSL", "b", 1, 4), kerr.InvalidRegistration.Code},
		{"a negative security protocol", 0, listener("SSL", "b", 1, -1), kerr.InvalidRegistration.Code},
		{"another cluster", 0, func(q request) { q.ClusterID = "The id" }, kerr.InconsistentClusterID.Code},
	} {
		t.Run(test.reason, func(t *testing.T) {
			w := newWorld(t, feature("metadata.version", 33))
			w.c.SetQuorum(test.kraft, nil)
			q := registration(1, 1)
			test.change(q)
			resp := w.handle(q).(*kmsg.BrokerRegistrationResponse)
			if resp.ErrorCode != test.want {
				t.Errorf("error %d, want %d", resp.ErrorCode, test.want)
			}
			if registered := w.c.Image().Broker(1) != nil; registered != (test.want == 0) {
				t.Errorf("registered: %v", registered)
			}
		})
	}
}

func TestClusterID(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 1262), clusterID("of the log"))
	w.c.cfg.ClusterID = ""
	q := registration(1, 1)
	q.Features = append(q.Features, knowsClusterID)
	another := kerr.InconsistentClusterID.Code
	for id, want := range map[string]int16{"": another, "the id": another, "of the log": 0} {
		q.ClusterID = id
		if _, resp := w.c.Handle(0, w.end, q); resp.(*kmsg.BrokerRegistrationResponse).ErrorCode != want {
			t.Errorf("cluster id %q: %+v", id, resp)
		}
	}
	q.ClusterID, q.Features = "of the log", q.Features[:1] // a Kafka broker
	_, resp := w.c.Handle(0, w.end, q)
	if resp.(*kmsg.BrokerRegistrationResponse).ErrorCode != kerr.UnsupportedVersion.Code {
		t.Errorf("a broker that does not know the level: %+v", resp)
	}
	w = newWorld(t, feature("metadata.version", 33))
	w.c.cfg.ClusterID, q.ClusterID = "", ""
	if _, resp := w.c.Handle(0, w.end, q); resp.(*kmsg.BrokerRegistrationResponse).ErrorCode != another {
		t.Errorf("the cluster id is unknown: %+v", resp)
	}
}

func TestControllerWithoutEndpoint(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 33))
	q := kmsg.NewPtrControllerRegistrationRequest()
	q.Listeners = []kmsg.ControllerRegistrationRequestListener{{Name: "CONTROLLER", Host: "c"}}
	resp := w.handle(q).(*kmsg.ControllerRegistrationResponse)
	if resp.ErrorCode != kerr.InvalidRequest.Code || resp.ErrorMessage == nil {
		t.Errorf("%+v", resp)
	}
	if len(w.c.Image().Controllers()) != 0 {
		t.Error("registered")
	}
}

func TestUnknownRequest(t *testing.T) {
	if records, resp := newWorld(t).c.Handle(0, 0, kmsg.NewPtrMetadataRequest()); records != nil || resp != nil {
		t.Errorf("%v, %v", records, resp)
	}
}

// TestRestartAfterShutdown is a broker that shuts down and comes back at once.
func TestRestartAfterShutdown(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 33))
	epoch, _ := w.register(1, 1)
	w.beat(heartbeat(1, epoch))
	if _, code := w.register(1, 2); code != kerr.DuplicateBrokerRegistration.Code {
		t.Fatalf("it lives, and another one gets %d", code)
	}
	q := heartbeat(1, epoch)
	q.WantShutdown = true
	if resp := w.beat(q); !resp.ShouldShutdown || !resp.IsFenced {
		t.Fatalf("%+v", resp)
	}
	if _, code := w.register(1, 2); code != 0 {
		t.Errorf("it is gone, and the next one gets %d", code)
	}

	// One that thinks better of it is in the way again.
	w = newWorld(t, feature("metadata.version", 33))
	epoch, _ = w.register(1, 1)
	q.BrokerEpoch = epoch
	w.beat(q)
	w.beat(heartbeat(1, epoch))
	if _, code := w.register(1, 2); code != kerr.DuplicateBrokerRegistration.Code {
		t.Errorf("it lives, and another one gets %d", code)
	}
}

func TestSessionsOfAnotherLeader(t *testing.T) {
	old := newWorld(t, feature("metadata.version", 33))
	fenced, _ := old.register(1, 1)
	unfenced, _ := old.register(2, 1)
	old.beat(heartbeat(2, unfenced))

	w := &world{t: t, now: 50_000, end: old.end}
	w.c = New(old.c.cfg, old.c.Image().Clone(), w.now, false)
	if _, code := w.register(1, 2); code != 0 {
		t.Errorf("broker 1 was fenced, and the next one gets %d", code)
	}
	if _, code := w.register(2, 2); code != kerr.DuplicateBrokerRegistration.Code {
		t.Errorf("broker 2 was not fenced, and another one gets %d", code)
	}
	if resp := w.beat(heartbeat(1, fenced)); resp.ErrorCode != kerr.StaleBrokerEpoch.Code {
		t.Errorf("old epoch: %+v", resp)
	}
	if r := w.pass(testTimeout); r != nil {
		t.Errorf("fenced in time: %s", texts(r))
	}
	if r := w.pass(testTimeout / checksPerTimeout); len(r) != 1 || !w.c.Image().Broker(2).Fenced {
		t.Errorf("not fenced: %s", texts(r))
	}
	if _, code := w.register(2, 2); code != 0 {
		t.Errorf("broker 2 is gone, and the next one gets %d", code)
	}
}

func TestFencedOneByOne(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 33))
	for id := int32(5); id > 0; id-- {
		epoch, _ := w.register(id, 1)
		w.beat(heartbeat(id, epoch))
		w.now++
	}
	var order []int32
	for _, r := range w.pass(testTimeout + testTimeout/checksPerTimeout + 5*continueMillis) {
		order = append(order, r.(*record.BrokerRegistrationChange).BrokerID)
	}
	if want := []int32{5, 4, 3, 2, 1}; !slices.Equal(order, want) {
		t.Errorf("fenced %v, want %v: silent for longest first", order, want)
	}
	if r := w.pass(2 * testTimeout); r != nil || len(w.c.sessions) != 0 {
		t.Errorf("%d sessions of fenced brokers are left, which are fenced again: %s", len(w.c.sessions), texts(r))
	}
}

func TestNoOp(t *testing.T) {
	w := newWorld(t)
	w.c = New(Config{SessionTimeoutMillis: testTimeout, MaxIdleIntervalMillis: 500}, metadata.NewImage(), 0, false)
	for range 20 {
		if r := w.pass(499); r != nil {
			t.Errorf("too early: %s", texts(r))
		}
		if r := w.pass(1); len(r) != 1 || !record.Is[*record.NoOp](r[0]) {
			t.Errorf("after 500 ms: %s", texts(r))
		}
	}
	w.c = New(Config{SessionTimeoutMillis: testTimeout}, metadata.NewImage(), w.now, false)
	if r := w.pass(10_000); r != nil {
		t.Errorf("switched off: %s", texts(r))
	}
}

// TestSameDirectoryAfterUnregistration: a log directory is free when its broker is.
func TestSameDirectoryAfterUnregistration(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 33))
	w.register(1, 1)
	q := registration(2, 1)
	q.LogDirs = registration(1, 1).LogDirs
	if resp := w.handle(q).(*kmsg.BrokerRegistrationResponse); resp.ErrorCode != kerr.InvalidRegistration.Code {
		t.Errorf("%+v", resp)
	}
	u := kmsg.NewPtrUnregisterBrokerRequest()
	u.BrokerID = 1
	w.handle(u)
	if resp := w.handle(q).(*kmsg.BrokerRegistrationResponse); resp.ErrorCode != 0 {
		t.Errorf("its owner is gone: %+v", resp)
	}
}

// TestDirectoryAddedAtRestart: a broker's own directories do not hide one of another broker.
func TestDirectoryAddedAtRestart(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 33))
	w.register(1, 1)
	w.register(2, 1)
	q := registration(2, 2)
	q.LogDirs = append(q.LogDirs, registration(1, 1).LogDirs...)
	if resp := w.handle(q).(*kmsg.BrokerRegistrationResponse); resp.ErrorCode != kerr.InvalidRegistration.Code {
		t.Errorf("%+v", resp)
	}
}

// TestSettled: a heartbeat waits for what was decided about its broker, and not for others.
func TestSettled(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 33))
	committed := w.end
	settled := func(what string, q kmsg.Request, want bool) {
		t.Helper()
		if got := w.c.CanRespond(q, committed); got != want {
			t.Errorf("%s: settled %v", what, got)
		}
	}
	epoch, _ := w.register(1, 1)
	q := heartbeat(1, epoch)
	settled("before its first heartbeat", q, false)
	w.beat(q)
	settled("registered and unfenced", q, false)
	committed = w.end - 1
	settled("registered", q, false)
	committed = w.end
	settled("all committed", q, true)
	other, _ := w.register(2, 1)
	w.beat(heartbeat(2, other))
	w.beat(q)
	settled("another broker", q, true)
	settled("an earlier registration", heartbeat(1, epoch-1), false)
	settled("another request", kmsg.NewPtrAllocateProducerIDsRequest(), false)
	q.WantFence = true
	w.beat(q)
	settled("fenced", q, false)
}

// TestHeartbeats has what the recordings have not of controlled shutdowns. Brokers 1 and 2 lead a partition each.
func TestHeartbeats(t *testing.T) {
	type beat struct {
		broker         int32
		behind         bool // has read its registration only
		fence, down    bool
		fenced, mayGo  bool // wanted
		failoverBefore bool
	}
	for _, test := range []struct {
		reason string
		beats  []beat
	}{
		{"brokers that shut down don't wait for each other", []beat{
			{broker: 1, behind: true, down: true}, {broker: 2, behind: true, down: true}, {broker: 3},
			{broker: 1, behind: true, down: true, fenced: true, mayGo: true},
		}},
		{"the others have to read of it", []beat{
			{broker: 1, down: true}, {broker: 2}, {broker: 1, down: true}, {broker: 3},
			{broker: 1, down: true, fenced: true, mayGo: true},
		}},
		{"a fenced broker need not", []beat{
			{broker: 3, behind: true, fence: true, fenced: true}, {broker: 1, down: true}, {broker: 2},
			{broker: 1, down: true, fenced: true, mayGo: true},
		}},
		{"fenced after a shutdown, it starts anew", []beat{
			{broker: 1, down: true}, {broker: 2}, {broker: 3}, {broker: 1, down: true, fenced: true, mayGo: true},
			{broker: 1}, {broker: 1}, {broker: 1, fence: true, fenced: true},
		}},
		{"a new leader has not seen the shutdown begin, but nothing is led", []beat{
			{broker: 1, down: true}, {broker: 1, down: true, failoverBefore: true, fenced: true, mayGo: true},
		}},
	} {
		t.Run(test.reason, func(t *testing.T) {
			w := newWorld(t, feature("metadata.version", 33))
			epochs := map[int32]int64{}
			for id := int32(1); id <= 3; id++ {
				epochs[id], _ = w.register(id, 1)
				w.beat(heartbeat(id, epochs[id]))
			}
			w.append(topicOf(1, 2, 3))
			w.append(topicOf(2, 1, 3))
			for id := int32(1); id <= 3; id++ {
				q := heartbeat(id, epochs[id])
				q.CurrentMetadataOffset = epochs[id]
				w.beat(q)
			}
			for i, b := range test.beats {
				if b.failoverBefore {
					w.c = New(w.c.cfg, w.c.Image().Clone(), w.now, false)
				}
				q := heartbeat(b.broker, epochs[b.broker])
				q.WantFence, q.WantShutdown = b.fence, b.down
				if b.behind {
					q.CurrentMetadataOffset = epochs[b.broker]
				}
				if resp := w.beat(q); resp.ErrorCode != 0 || resp.IsFenced != b.fenced || resp.ShouldShutdown != b.mayGo {
					t.Fatalf("heartbeat %d: %+v", i, resp)
				}
			}
		})
	}
}

// topicOf returns the records of a topic with one partition.
func topicOf(replicas ...int32) []record.Record {
	id := uuid.UUID{0: byte(replicas[0]), 1: 1}
	return []record.Record{
		&record.Topic{Name: fmt.Sprint("t", replicas[0]), TopicID: id},
		&record.Partition{
			Version: 2, TopicID: id, Replicas: replicas, ISR: replicas, Leader: replicas[0],
			Directories: make([]uuid.UUID, len(replicas)),
		},
	}
}

// TestCaughtUpAfterAnotherRegistration: the same incarnation registers again, and has to read that record too.
func TestCaughtUpAfterAnotherRegistration(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 33))
	epoch, _ := w.register(1, 1)
	again := int64(w.end)
	w.register(1, 1)
	q := heartbeat(1, epoch)
	for offset, want := range map[int64]bool{epoch: false, again - 1: false, again: true} {
		q.CurrentMetadataOffset = offset
		if _, resp := w.c.Handle(w.now, w.end, q); resp.(*kmsg.BrokerHeartbeatResponse).IsCaughtUp != want {
			t.Errorf("offset %d of %d: %+v", offset, again, resp)
		}
	}
}
