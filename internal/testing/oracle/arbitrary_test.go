package oracle

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/apis"
)

// TestArbitraryRequests sends controllers and brokers any request that can be encoded. Each gets a response that can be
// encoded, and the log can be replayed.
func TestArbitraryRequests(t *testing.T) {
	for seed := range uint64(60) {
		n := newArbitraryCluster(t, seed)
		for range 400 {
			n.ask(t)
		}
	}
}

// arbitraryCluster generates requests from values that occur in the cluster, or at the limits.
type arbitraryCluster struct {
	random  *rand.Rand
	traffic *Traffic
	now     raft.Millis
	c       *controller.Controller
	next    raft.Offset
	log     *metadata.Image // what a node has that reads the log
	apis    *apis.Controller
	broker  *apis.Broker
}

func newArbitraryCluster(t *testing.T, seed uint64) *arbitraryCluster {
	levels := []features.MetadataVersion{7, 14, 17, 25, 33}
	cluster := NewCluster(levels[seed%uint64(len(levels))])
	file, err := config.Load(os.DevNull, nil, cluster.Properties...)
	if err != nil {
		t.Fatal(err)
	}
	n := &arbitraryCluster{
		random: rand.New(rand.NewPCG(seed, 1)), traffic: NewTraffic(), now: Start, log: metadata.NewImage(),
	}
	cfg := controller.NewConfig(file)
	cfg.ClusterID, cfg.Random, cfg.RandomIndex = ClusterID, rand.NewChaCha8([32]byte{byte(seed)}), n.random.IntN
	n.c = controller.New(cfg, metadata.NewImage(), n.now, false)
	bootstrap, err := decode(cluster.Bootstrap)
	if err != nil {
		t.Fatal(err)
	}
	batches, err := n.c.Activate(bootstrap)
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range batches {
		n.append(t, n.c.Draft(n.next, b))
	}
	known := func() apis.Cluster {
		return apis.Cluster{ID: ClusterID, Controller: 1, Image: n.c.Image(), Loaded: true}
	}
	superUser := Rules(security.Anonymous.String(), "")
	decide := func(_ context.Context, q kmsg.Request) kmsg.Response {
		if q, ok := q.(*kmsg.UpdateFeaturesRequest); ok { // as package node does it
			update := n.c.UpdateFeatures(q)
			n.append(t, n.c.Draft(n.next, update.Records))
			return update.Response
		}
		d, resp := n.c.Handle(n.now, n.next, q)
		n.append(t, d)
		return resp
	}
	n.apis = &apis.Controller{Config: file, Cluster: known, Rules: superUser, Decide: decide}
	n.broker = &apis.Broker{
		Config: file, Cluster: known, Rules: superUser, Random: rand.NewChaCha8([32]byte{}),
		Forward: func(ctx context.Context, r *wire.Request) kmsg.Response {
			e := n.apis.Handle(ctx, from(security.Anonymous.Name, apis.Envelope(r))).(*kmsg.EnvelopeResponse)
			if e.ErrorCode != 0 {
				return errorcode.Refuse(r.Body, e.ErrorCode)
			}
			response, _, err := wire.DecodeResponse(r.Body, e.ResponseData)
			if err != nil {
				t.Fatalf("%+v in an envelope: %v", r.Body, err)
			}
			return response
		},
		Ask: func(context.Context, string, kmsg.Request) (kmsg.Response, error) {
			return nil, errors.New("no broker")
		},
	}
	return n
}

func (n *arbitraryCluster) append(t *testing.T, d *controller.Draft) {
	for i := range d.Len() {
		r, err := record.Decode(d.Value(i))
		if err == nil {
			err = n.log.Replay(r, n.next)
		}
		if err != nil {
			t.Fatal(err)
		}
		requireUTF8(t, r.Message().Name, reflect.ValueOf(r))
		n.next++
	}
	if d.Len() > 0 {
		n.c.Appended(d)
	}
}

func (n *arbitraryCluster) ask(t *testing.T) {
	var q kmsg.Request
	handler := wire.Handler(n.apis)
	if n.now, q = n.traffic.Next(n.random.Uint64(), n.now, n.c.Image()); n.random.IntN(2) == 0 {
		served := wire.ControllerAPIs
		if n.random.IntN(2) == 0 {
			handler, served = n.broker, apis.BrokerAPIs
		}
		api := served[n.random.IntN(len(served))]
		if api.Key == int16(kmsg.Envelope) || slices.Contains(wire.RaftAPIs, api) {
			return
		}
		q = kmsg.RequestForKey(api.Key)
		q.SetVersion(api.Min + int16(n.random.IntN(int(api.Max-api.Min)+1)))
		n.fill(reflect.ValueOf(q).Elem())
	}
	read := kmsg.RequestForKey(q.Key())
	read.SetVersion(q.GetVersion())
	if err := read.ReadFrom(q.AppendTo(nil)); err != nil {
		t.Fatalf("%+v: %v", q, err)
	}
	defer func() {
		if r := recover(); r != nil {
			t.Fatalf("%v\n%s\n%.500s", r, debug.Stack(), fmt.Sprintf("%T %+v", read, read))
		}
	}()
	resp := handler.Handle(t.Context(), from([]string{security.Anonymous.Name, "a"}[n.random.IntN(2)], read))
	if resp == nil {
		t.Fatalf("no response to %+v", read)
	}
	received(resp)
	for n.c.Deadline() <= n.now {
		n.append(t, n.c.Tick(n.now, n.next))
	}
}

// texts are names, settings and values that mean something somewhere.
var texts = []string{
	"", "0", "1", "001", "-1", "2", "x", ".", "a.b", "a_b", "t1", "__cluster_metadata", "\xff", "user", "ip",
	"client-id", "127.0.0.1", "10.0.0.0/8", "User:a", "*", "kafka-cluster", "cleanup.policy", "compact", "retention.ms",
	"min.insync.replicas", "unclean.leader.election.enable", "true", "interval.ms", "metrics", "match", "client_id=(",
	"producer_byte_rate", "connection_creation_rate", "metadata.version", "group.version",
	"\x00null", ClusterID, "cordoned.log.dirs",
	"streams.assignor.name", strings.Repeat("y", 32_767),
}

// fill gives each field of a request a value.
func (n *arbitraryCluster) fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(n.random.IntN(2) == 0)
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		numbers := []int64{
			0, 1, 2, 3, 4, -1, -2, 8, 16, 32, 100, 10_000, int64(n.next), math.MaxInt64, math.MinInt64, math.MaxInt32,
		}
		if v.Kind() == reflect.Int64 {
			for _, b := range n.c.Image().Brokers() {
				numbers = append(numbers, b.Epoch, b.Epoch, b.Epoch)
			}
		}
		v.SetInt(numbers[n.random.IntN(len(numbers))])
	case reflect.Uint16:
		v.SetUint(uint64(n.random.IntN(1 << 16)))
	case reflect.Float64:
		v.SetFloat([]float64{0, 1, 0.5, -1, math.NaN(), math.Inf(1), 1e300}[n.random.IntN(7)])
	case reflect.String:
		text := texts[n.random.IntN(len(texts))]
		if n.random.IntN(3) == 0 {
			for topic := range n.c.Image().AllTopics() {
				if text = topic.Name; n.random.IntN(3) == 0 {
					break
				}
			}
		}
		v.SetString(text)
	case reflect.Pointer:
		if n.random.IntN(4) == 0 {
			v.SetZero()
			return
		}
		v.Set(reflect.New(v.Type().Elem()))
		n.fill(v.Elem())
	case reflect.Array:
		id := uuid.UUID{15: byte(n.random.IntN(4))}
		for topic := range n.c.Image().AllTopics() {
			if id = topic.ID; n.random.IntN(3) == 0 {
				break
			}
		}
		for _, b := range n.c.Image().Brokers() {
			if len(b.LogDirs) > 0 && n.random.IntN(8) == 0 {
				id = b.LogDirs[0]
			}
		}
		v.Set(reflect.ValueOf([16]byte(id)))
	case reflect.Slice:
		if n.random.IntN(6) == 0 {
			v.SetZero()
			return
		}
		v.Set(reflect.MakeSlice(v.Type(), n.random.IntN(4), 4))
		for i := range v.Len() {
			n.fill(v.Index(i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if name := v.Type().Field(i).Name; name != "Version" && name != "UnknownTags" {
				n.fill(v.Field(i))
			}
		}
	}
}
