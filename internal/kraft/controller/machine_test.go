package controller

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"kstorage/features"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// machine drives a Controller with requests, time, appends that come too late, and changes of the leader. All that it
// appends is kept as bytes; an image that replays them is the judge of the speculative one.
type machine struct {
	c   *Controller
	cfg Config
	now raft.Millis
	log [][]byte // by offset

	contacts        map[contact]raft.Millis // the last accepted heartbeat, or a new leader's start
	shutdownAllowed map[contact]bool        // by the response to that heartbeat
	epochs          map[int32]int64         // the highest epoch that a broker had
	level           features.MetadataVersion
	withELR         bool

	partitions map[partitionKey]metadata.Partition // before the last action
}

type contact struct {
	id    int32
	epoch int64
}

func TestMachine(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &machine{
			cfg: Config{
				NodeID: 100, ClusterID: "the id", SessionTimeoutMillis: 800, BalanceMillis: 700, UncleanElectionMillis: 900,
				Random: new(counter),
			},
			contacts: map[contact]raft.Millis{}, shutdownAllowed: map[contact]bool{}, epochs: map[int32]int64{},
			partitions: map[partitionKey]metadata.Partition{},
			level:      rapid.SampledFrom([]features.MetadataVersion{11, 12, 17, 33, 1262}).Draw(t, "level"),
		}
		m.withELR = m.level.SupportsEligibleReplicas() && rapid.Bool().Draw(t, "elr")
		m.c = New(m.cfg, metadata.NewImage(), m.now, false)
		boot := []record.Record{feature("metadata.version", int64(m.level)), feature("kraft.version", 1)}
		if m.withELR {
			boot = append(boot, feature(metadata.EligibleReplicasFeature, 1))
		}
		appends, err := m.c.Activate(boot)
		if err != nil {
			t.Fatal(err)
		}
		for _, records := range appends {
			m.append(m.c.Draft(m.next(), records))
		}
		t.Repeat(map[string]func(*rapid.T){
			"registers":   m.register,
			"heartbeats":  m.heartbeat,
			"heartbeats2": m.heartbeat, // more often than the others
			"unregister":  m.unregister,
			"controller":  m.controller,
			"time":        m.time,
			"topic":       m.createTopic,
			"isr":         m.alterISR,
			"isr2":        m.alterISR,
			"reassign":    m.reassign,
			"elect":       m.elect,
			"directory":   m.assign,
			"leader":      m.failover,
			"snapshot":    m.compareSnapshot,
			"half":        m.half,
			"":            m.check,
		})
	})
}

func (m *machine) next() raft.Offset { return raft.Offset(len(m.log)) }

func (m *machine) append(d *Draft) {
	if d != nil {
		m.c.Appended(d)
	}
	for i := range d.Len() {
		m.log = append(m.log, d.Value(i))
	}
}

// handle lets the Controller decide. Now and then the log has another end, and it is asked again.
func (m *machine) handle(t *rapid.T, q kmsg.Request) kmsg.Response {
	before := snapshotOf(t, m.c.Image())
	late := rapid.IntRange(0, 5).Draw(t, "too late") == 0
	d, resp := m.c.Handle(m.now, m.next(), q)
	if !bytes.Equal(before, snapshotOf(t, m.c.Image())) {
		t.Fatalf("Handle has changed the image")
	}
	if late {
		first := d.Len()
		m.append(m.c.Draft(m.next(), []record.Record{&record.NoOp{}}))
		d, resp = m.c.Handle(m.now, m.next(), q)
		if d.Len() != first {
			t.Fatalf("asked again, it writes %d records instead of %d", d.Len(), first)
		}
	}
	if code := errorCode(resp); code != 0 && d.Len() > 0 {
		t.Fatalf("error %d and %s", code, texts(recordsOf(d)))
	}
	m.append(d)
	return resp
}

// errorCode returns the code of a response without records.
func errorCode(resp kmsg.Response) int16 {
	code := errorcode.Of(resp)
	if _, ok := resp.(*kmsg.ElectLeadersResponse); ok || code == kerr.NewLeaderElected.Code {
		return 0 // other partitions may have changed, or this one
	}
	return code
}

func (m *machine) broker(t *rapid.T) int32 { return int32(rapid.IntRange(1, 4).Draw(t, "broker")) }

func (m *machine) register(t *rapid.T) {
	q := registration(m.broker(t), byte(rapid.IntRange(1, 3).Draw(t, "incarnation")))
	q.Version = int16(rapid.IntRange(2, 4).Draw(t, "version"))
	q.LogDirs = [][16]byte{{0: 2, 14: 1, 15: byte(q.BrokerID)}, {0: 2, 14: 2, 15: byte(q.BrokerID)}}
	for _, name := range []string{"kraft.version", metadata.EligibleReplicasFeature} {
		q.Features = append(q.Features, kmsg.BrokerRegistrationRequestFeature{Name: name, MaxSupportedVersion: 1})
	}
	if m.level.SupportsClusterID() {
		q.Features = append(q.Features, knowsClusterID)
	}
	old := m.c.Image().Broker(q.BrokerID)
	if old != nil && old.IncarnationID == q.IncarnationID {
		// What a process has lost does not come back to it.
		q.LogDirs = nil
		for _, dir := range old.LogDirs {
			q.LogDirs = append(q.LogDirs, dir)
		}
	}
	if old != nil && rapid.Bool().Draw(t, "clean") {
		q.PreviousBrokerEpoch = old.Epoch
	}
	resp := m.handle(t, q).(*kmsg.BrokerRegistrationResponse)
	b := m.c.Image().Broker(q.BrokerID)

	inTheWay := false
	if old != nil && old.IncarnationID != q.IncarnationID {
		key := contact{old.ID, old.Epoch}
		at, ok := m.contacts[key]
		inTheWay = ok && m.now-at <= m.cfg.SessionTimeoutMillis && !m.shutdownAllowed[key]
	}
	switch {
	case inTheWay != (resp.ErrorCode == kerr.DuplicateBrokerRegistration.Code):
		t.Fatalf("broker %d: error %d; a live session of another incarnation: %v", q.BrokerID, resp.ErrorCode, inTheWay)
	case resp.ErrorCode != 0 && !inTheWay:
		t.Fatalf("broker %d: error %d", q.BrokerID, resp.ErrorCode)
	case resp.ErrorCode != 0:
		return
	}
	same := old != nil && old.IncarnationID == q.IncarnationID
	if b == nil || b.Epoch != resp.BrokerEpoch || b.IncarnationID != q.IncarnationID {
		t.Fatalf("registered with the epoch %d: %+v", resp.BrokerEpoch, b)
	}
	if (same && (b.Epoch != old.Epoch || b.Fenced != old.Fenced)) || (!same && (b.Epoch <= m.epochs[b.ID] || !b.Fenced)) {
		t.Fatalf("before %+v, the highest epoch %d, now %+v", old, m.epochs[b.ID], b)
	}
	m.epochs[b.ID] = b.Epoch
	m.shutdownAllowed[contact{b.ID, b.Epoch}] = false // a new registration cancels an allowed shutdown
}

func (m *machine) heartbeat(t *rapid.T) {
	id := m.broker(t)
	q := heartbeat(id, rapid.SampledFrom([]int64{0, m.epochs[id]}).Draw(t, "epoch"))
	if rapid.Bool().Draw(t, "current") {
		q.BrokerEpoch = m.epochs[id]
	}
	q.CurrentMetadataOffset = int64(rapid.IntRange(-1, len(m.log)).Draw(t, "offset"))
	if rapid.Bool().Draw(t, "caught up") {
		q.CurrentMetadataOffset = int64(len(m.log)) - 1
	}
	q.WantFence = rapid.IntRange(0, 4).Draw(t, "fence") == 0
	q.WantShutdown = rapid.IntRange(0, 4).Draw(t, "shutdown") == 0
	if rapid.IntRange(0, 6).Draw(t, "loses a directory") == 0 {
		q.OfflineLogDirs = [][16]byte{{0: 2, 14: 1, 15: byte(id)}}
	}
	if rapid.Bool().Draw(t, "says what is cordoned") {
		q.CordonedLogDirs = [][16]byte{{0: 2, 14: 2, 15: byte(id)}}
	}
	old := m.c.Image().Broker(id)
	resp := m.handle(t, q).(*kmsg.BrokerHeartbeatResponse)
	b := m.c.Image().Broker(id)
	if valid := old != nil && old.Epoch == q.BrokerEpoch; valid != (resp.ErrorCode == 0) {
		t.Fatalf("%+v gets %+v of %+v", q, resp, old)
	} else if !valid {
		return
	}
	key := contact{id, q.BrokerEpoch}
	m.contacts[key], m.shutdownAllowed[key] = m.now, resp.ShouldShutdown
	if resp.IsFenced != b.Fenced || (resp.ShouldShutdown && !b.Fenced) {
		t.Fatalf("response %+v, and it is %+v", resp, b)
	}
	if !b.Fenced && old.Fenced && (!resp.IsCaughtUp || q.WantFence) {
		t.Fatalf("unfenced by %+v, response %+v", q, resp)
	}
	if resp.ShouldShutdown && m.c.Image().Leads(id) > 0 {
		t.Fatal("may go, and leads")
	}
}

func (m *machine) unregister(t *rapid.T) {
	q := kmsg.NewPtrUnregisterBrokerRequest()
	q.BrokerID = m.broker(t)
	known := m.c.Image().Broker(q.BrokerID) != nil
	code := m.handle(t, q).(*kmsg.UnregisterBrokerResponse).ErrorCode
	if known != (code == 0) || m.c.Image().Broker(q.BrokerID) != nil {
		t.Fatalf("registered %v, error %d", known, code)
	}
}

func (m *machine) controller(t *rapid.T) {
	if !m.level.SupportsControllerRegistration() {
		return
	}
	q := kmsg.NewPtrControllerRegistrationRequest()
	q.ControllerID = m.broker(t)
	q.IncarnationID = [16]byte{15: byte(q.ControllerID)}
	m.handle(t, q)
	if m.c.Image().Controller(q.ControllerID).IncarnationID != q.IncarnationID {
		t.Fatal("not registered")
	}
}

// time passes, with Ticks when they are due.
func (m *machine) time(t *rapid.T) {
	end := m.now + raft.Millis(rapid.IntRange(0, 1200).Draw(t, "ms"))
	for m.c.Deadline() <= end {
		m.now = max(m.now, m.c.Deadline())
		if d := m.c.Tick(m.now, m.next()); d.Len() == 0 && m.c.Deadline() <= m.now {
			t.Fatalf("nothing to do at %d, and the deadline is %d", m.now, m.c.Deadline())
		} else {
			m.append(d)
		}
	}
	m.now = end
}

func (m *machine) failover(t *rapid.T) {
	m.c = New(m.cfg, m.replayed(t), m.now, false)
	m.contacts, m.shutdownAllowed = map[contact]raft.Millis{}, map[contact]bool{}
	for _, b := range m.c.Image().Brokers() {
		if !b.Fenced {
			m.contacts[contact{b.ID, b.Epoch}] = m.now
		}
	}
}

// compareSnapshot checks that a controller decides the same after a restart from a snapshot as after a replay of the
// log, also when eligible leader replicas were just turned off.
func (m *machine) compareSnapshot(t *rapid.T) {
	replayed := m.replayed(t)
	if rapid.Bool().Draw(t, "turned off") {
		if err := replayed.Replay(feature(metadata.EligibleReplicasFeature, 0), m.next()-1); err != nil {
			t.Fatal(err)
		}
	}
	loader, file := metadata.NewLoader(metadata.SnapshotPolicy{}, 0), bytes.NewReader(snapshotOf(t, replayed))
	if err := loader.LoadSnapshot(file, "snapshot", raft.SnapshotID{EndOffset: m.next()}, 0); err != nil {
		t.Fatal(err)
	}
	requests := []kmsg.Request{&kmsg.ElectLeadersRequest{}, &kmsg.ElectLeadersRequest{ElectionType: 1}}
	for _, b := range replayed.Brokers() {
		requests = append(requests, heartbeat(b.ID, b.Epoch), &kmsg.UnregisterBrokerRequest{BrokerID: b.ID})
	}
	for _, q := range requests {
		decide := func(image *metadata.Image) string {
			d, resp := New(m.cfg, image, m.now, false).Handle(m.now, m.next(), q)
			return fmt.Sprint(texts(recordsOf(d)), resp.AppendTo(nil))
		}
		if got, want := decide(loader.Image()), decide(replayed); got != want {
			t.Fatalf("%T\nfrom the snapshot %s\nfrom the log %s", q, got, want)
		}
	}
}

// half lets the leader be lost while it writes the batches of a decision about a broker. The next one soon puts that
// right.
func (m *machine) half(t *rapid.T) {
	b := m.c.Image().Broker(m.broker(t))
	if b == nil {
		return
	}
	beat := heartbeat(b.ID, b.Epoch)
	next := registration(b.ID, 9)
	next.LogDirs = [][16]byte{{0: 2, 14: 9, 15: byte(b.ID)}}
	gone := kmsg.NewPtrUnregisterBrokerRequest()
	gone.BrokerID = b.ID
	q := rapid.SampledFrom([]kmsg.Request{beat, next, gone}).Draw(t, "request")
	beat.WantFence = rapid.Bool().Draw(t, "fence")
	beat.WantShutdown = rapid.Bool().Draw(t, "shutdown")
	if rapid.Bool().Draw(t, "loses a directory") {
		beat.OfflineLogDirs = [][16]byte{{0: 2, 14: 1, 15: byte(b.ID)}}
	}
	d, _ := m.c.Handle(m.now, m.next(), q)
	if d.Len() > 1 && !d.Atomic {
		for i := range rapid.IntRange(0, d.Len()-1).Draw(t, "records") {
			m.log = append(m.log, d.Value(i))
		}
	}
	m.failover(t)
	b = m.c.Image().Broker(b.ID)
	if b.InControlledShutdown && !b.Fenced {
		q := heartbeat(b.ID, b.Epoch)
		q.WantShutdown = true
		m.shutdownAllowed[contact{b.ID, b.Epoch}] = m.handle(t, q).(*kmsg.BrokerHeartbeatResponse).ShouldShutdown
	}
	for m.now = m.c.Deadline(); m.c.Deadline() <= m.now; {
		m.append(m.c.Tick(m.now, m.next()))
	}
}

func (m *machine) replayed(t *rapid.T) *metadata.Image {
	image := metadata.NewImage()
	for offset, value := range m.log {
		r, err := record.Decode(value)
		if err != nil {
			t.Fatal(err)
		}
		if err := image.Replay(r, raft.Offset(offset)); err != nil {
			t.Fatal(err)
		}
	}
	return image
}

func snapshotOf(t *rapid.T, image *metadata.Image) []byte {
	var b bytes.Buffer
	w, err := snapshot.NewWriter(&b, snapshot.Header{})
	if err == nil {
		err = image.WriteSnapshot(w)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func (m *machine) check(t *rapid.T) {
	image := m.replayed(t)
	if !bytes.Equal(snapshotOf(t, image), snapshotOf(t, m.c.Image())) {
		t.Fatal("the speculative image is not what the log gives")
	}
	if err := image.Check(); err != nil {
		t.Fatal(err)
	}
	slack := m.cfg.SessionTimeoutMillis/checksPerTimeout + 4*continueMillis
	for _, b := range image.Brokers() {
		at, ok := m.contacts[contact{b.ID, b.Epoch}]
		if !b.Fenced && (!ok || m.now-at > m.cfg.SessionTimeoutMillis+slack) {
			t.Fatalf("broker %d is not fenced; last contact %d, now %d", b.ID, at, m.now)
		}
	}
	m.checkPartitions(t)
}
