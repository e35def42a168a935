package oracle

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/server/apis"
	"kstorage/internal/testing/oracle/javarandom"
)

// Start is the time at which clusters begin. The value is arbitrary.
const Start raft.Millis = 1_000_000

// ClusterID is the id of all clusters here.
const ClusterID = "MkU3OEVBNTcwNTJENDM2Qg"

// NewCluster returns a cluster at a level of metadata.version, with the other features at the levels that belong to it.
// settings are more lines of server.properties.
func NewCluster(level features.MetadataVersion, settings ...string) *Cluster {
	c := &Cluster{Properties: []string{
		"process.roles=controller",
		"node.id=1",
		"controller.quorum.voters=1@localhost:9093",
		"controller.listener.names=CONTROLLER",
		"listeners=CONTROLLER://localhost:9093",
		"num.partitions=3",
		"default.replication.factor=2",
		// Kafka puts off a task that is due at the same time as another one. One of them comes every 60 s.
		"leader.imbalance.check.interval.seconds=7",
		"unclean.leader.election.interval.ms=5001",
	}}
	c.Properties = append(c.Properties, settings...)
	c.Bootstrap = [][]byte{snapshot.FeatureLevel(features.MetadataVersionName, int16(level))}
	for _, f := range features.All() {
		if l := f.DefaultLevel(level); l > 0 && f.Name() != features.KRaftVersionName {
			c.Bootstrap = append(c.Bootstrap, snapshot.FeatureLevel(f.Name(), l))
		}
	}
	return c
}

// Twin is our controller, behind the checks of package apis. It repeats the steps of Kafka's controller.
type Twin struct {
	Intended map[string]int // how often each intended difference has occurred, by its reason

	cfg       controller.Config
	bootstrap []record.Record
	c         *controller.Controller
	apis      *apis.Controller
	next      raft.Offset   // the end of Kafka's log
	random    func(int) int // Java's generator, seeded for each request as in Kafka's controller
	ids       []byte        // the ids that Kafka drew for the request, and that our controller has not drawn yet
	unknown   int           // how many other ids our controller has drawn for the request

	mayShutDown  map[int32]bool // brokers whose last heartbeat response had ShouldShutdown
	shuttingDown map[int32]bool // brokers whose controlled shutdown began under the active controller

	now    raft.Millis       // the time of the current request
	draft  *controller.Draft // the records of the current request, or nil
	passed *Difference       // the records of the last Pass, until Follow compares them
}

// Image returns the state after the last step.
func (t *Twin) Image() *metadata.Image { return t.c.Image() }

// KafkaMayFail reports whether a reassignment has removed a last known leader. The controller of Kafka 4.4.0 throws an
// exception when it tries to elect that replica, and resigns. So the comparison ends there.
func (t *Twin) KafkaMayFail() bool {
	for _, p := range t.Image().AllPartitions() {
		if minus(p.LastKnownELR, p.Replicas).Without(metadata.NoLeader) != none {
			return true
		}
	}
	return false
}

// Follow lets our controller do a step. It returns a *Difference if the result differs from Kafka's.
func (t *Twin) Follow(s Step) error {
	records, err := decode(s.Records)
	if err != nil {
		return err
	}
	d := &Difference{Step: s, before: metadata.NewImage()}
	switch {
	case s.Cluster != nil:
		if err = t.start(s.Cluster); err == nil {
			err = t.lead(d)
		}
	case s.Failover:
		d.before = t.c.Image()
		err = t.lead(d)
	case s.Key < 0:
		if t.passed == nil {
			t.Pass(s.Now, s.Now)
		}
		d.before, d.ours, t.passed = t.passed.before, t.passed.ours, nil
	default:
		d.before = t.c.Image()
		err = t.request(d, records)
	}
	if err == nil && !d.same() {
		if err = t.explain(d); err == nil && s.Key < 0 {
			err = t.adopt(d.before, records)
		}
	}
	t.next += raft.Offset(len(records))
	for _, r := range records {
		switch r := r.(type) {
		case *record.RegisterBroker:
			delete(t.shuttingDown, r.BrokerID)
		case *record.BrokerRegistrationChange:
			if r.Fenced != record.FencingUnchanged {
				delete(t.shuttingDown, r.BrokerID)
			} else if r.InControlledShutdown == record.BeginControlledShutdown {
				t.shuttingDown[r.BrokerID] = true
			}
		}
	}
	if r, ok := d.response.(*kmsg.BrokerHeartbeatResponse); ok && r.ErrorCode == 0 {
		q := d.request.(*kmsg.BrokerHeartbeatRequest)
		t.mayShutDown[q.BrokerID] = r.ShouldShutdown
	}
	return err
}

// adopt gives partitions the state that they have with Kafka, after an intended difference.
func (t *Twin) adopt(before *metadata.Image, theirs []record.Record) error {
	kafka := before.Clone()
	for _, r := range theirs {
		if err := kafka.Replay(r, t.next); err != nil {
			return err
		}
	}
	var other [][]byte
	for topic, p := range kafka.AllPartitions() {
		if ours, _ := t.Image().Partition(topic, p.ID); ours != *p {
			other = append(other, p.AppendRecord(nil, topic, record.PartitionMessage.Latest))
		}
	}
	records, err := decode(other)
	if err == nil {
		t.c.Appended(t.c.Draft(t.next, records))
	}
	return err
}

// explain returns d, or nil if the difference is intended.
func (t *Twin) explain(d *Difference) error {
	for _, why := range intended {
		if why.applies(d, t) {
			t.Intended[why.reason]++
			return nil
		}
	}
	reasons := d.partitionReasons(t)
	if reasons == nil {
		return d
	}
	for _, reason := range reasons {
		t.Intended[reason]++
	}
	return nil
}

// start begins another cluster.
func (t *Twin) start(c *Cluster) error {
	bootstrap, err := decode(c.Bootstrap)
	if err != nil {
		return err
	}
	file, err := config.Load(os.DevNull, nil, c.Properties...)
	if err != nil {
		return err
	}
	*t = Twin{Intended: map[string]int{}, cfg: controller.NewConfig(file), bootstrap: bootstrap}
	t.cfg.MaxIdleIntervalMillis = 0 // the JVM's controller does not write such records
	t.cfg.ClusterID, t.cfg.Random, t.cfg.RandomIndex = ClusterID, t, func(n int) int { return t.random(n) }
	t.apis = &apis.Controller{
		Config:  file,
		Cluster: func() apis.Cluster { return apis.Cluster{ID: ClusterID, Image: t.c.Image(), Loaded: true} },
		Rules:   Rules("User:"+SuperUser, ""),
		Decide: func(_ context.Context, q kmsg.Request) (resp kmsg.Response) {
			if q, ok := q.(*kmsg.UpdateFeaturesRequest); ok {
				update := t.c.UpdateFeatures(q)
				t.draft = t.c.Draft(t.next, update.Records)
				return update.Response
			}
			if m, ok := q.(*controller.Mutation); ok { // the JVM does not apply the quotas that it stores
				q = m.Request
			}
			t.draft, resp = t.c.Handle(t.now, t.next, q)
			return resp
		},
	}
	return nil
}

// lead makes another controller the active one.
func (t *Twin) lead(d *Difference) error {
	t.mayShutDown, t.shuttingDown = map[int32]bool{}, map[int32]bool{}
	t.c = controller.New(t.cfg, d.before, d.Step.Now, false)
	t.c.SetQuorum(1, []int32{t.cfg.NodeID})
	appends, err := t.c.Activate(t.bootstrap)
	if err != nil {
		return err
	}
	draft := t.c.Draft(t.next, slices.Concat(appends...))
	t.c.Appended(draft)
	d.ours = values(draft)
	return nil
}

// Pass lets time pass until our controller does something by itself, or until end. It returns the step to follow. Our
// controller chooses when a broker's session expires, because in Kafka that depends on the order of a hash map.
func (t *Twin) Pass(now, end raft.Millis) Step {
	s := Step{Now: min(end, max(t.c.Deadline(), now+1)), Key: -1}
	t.passed = &Difference{before: t.c.Image()}
	for t.c.Deadline() <= s.Now {
		draft := t.c.Tick(s.Now, t.next+raft.Offset(len(t.passed.ours)))
		if draft != nil {
			t.c.Appended(draft)
			t.passed.ours = append(t.passed.ours, values(draft)...)
		}
	}
	for _, b := range t.passed.before.Brokers() {
		if !b.Fenced && t.c.Image().Broker(b.ID).Fenced {
			s.Silent = b.ID
		}
	}
	return s
}

func (t *Twin) request(d *Difference, theirs []record.Record) error {
	q, err := d.Step.Message()
	if err != nil {
		return err
	}
	d.request = q
	if d.response = t.ask(d); d.response == nil {
		return fmt.Errorf("our controller has no response to %s", &d.Step)
	}
	d.ours = values(t.draft)
	// After a difference, our controller applies Kafka's records, so that both stay in the same state.
	if !slices.EqualFunc(d.ours, d.Step.Records, bytes.Equal) {
		t.draft = t.c.Draft(t.next, theirs)
	}
	if t.draft != nil {
		t.c.Appended(t.draft)
	}
	return nil
}

// ask returns our response to the request of a step, or nil, and leaves our records in t.draft. Our controller draws
// the random numbers and ids that Kafka's has drawn.
func (t *Twin) ask(d *Difference) kmsg.Response {
	t.now, t.draft, t.random, t.ids, t.unknown = d.Step.Now, nil, javarandom.New(int64(t.next)), nil, 0
	theirs, _ := decode(d.Step.Records) // Follow has checked them
	for _, r := range theirs {
		switch r := r.(type) {
		case *record.Topic:
			t.created(r.TopicID)
		case *record.AccessControlEntry:
			t.created(r.ID)
		}
	}
	if r, ok := d.theirs().(*kmsg.CreateTopicsResponse); ok && d.request.(*kmsg.CreateTopicsRequest).ValidateOnly {
		for _, topic := range r.Topics {
			if topic.TopicID != uuid.Nil {
				t.created(topic.TopicID)
			}
		}
	}
	response := t.apis.Handle(context.Background(), from(d.Step.User, d.request))
	if response == nil {
		return nil
	}
	return received(response)
}

// received returns a response as a client gets it: without what its version does not have.
func received(r kmsg.Response) kmsg.Response {
	got := kmsg.ResponseForKey(r.Key())
	got.SetVersion(r.GetVersion())
	if err := got.ReadFrom(r.AppendTo(nil)); err != nil {
		panic(err)
	}
	return got
}

// created notes an id that Kafka has drawn, so that ours draws the same one.
func (t *Twin) created(id uuid.UUID) { t.ids = append(t.ids, id[:]...) }

// Read implements io.Reader for our controller's random ids.
func (t *Twin) Read(p []byte) (int, error) {
	n := copy(p, t.ids)
	t.ids = t.ids[n:]
	if n == 0 { // Kafka has created nothing
		t.unknown++
		n = copy(p, fmt.Sprintf("%016d", t.unknown))
	}
	return n, nil
}

func values(d *controller.Draft) (list [][]byte) {
	for i := range d.Len() {
		list = append(list, d.Value(i))
	}
	return list
}

func decode(values [][]byte) ([]record.Record, error) {
	list := make([]record.Record, len(values))
	for i, v := range values {
		var err error
		if list[i], err = record.Decode(v); err != nil {
			return nil, err
		}
	}
	return list, nil
}
