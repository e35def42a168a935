package controller

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// TestLongRegistrations: those of large honest brokers are accepted, and nothing is written of longer ones.
func TestLongRegistrations(t *testing.T) {
	type request = *kmsg.BrokerRegistrationRequest
	listeners := func(n int, host string) func(request) {
		return func(q request) {
			for i := range n {
				q.Listeners = append(q.Listeners, kmsg.BrokerRegistrationRequestListener{
					Name: fmt.Sprint("LISTENER", i), Host: host, Port: 9092,
				})
			}
		}
	}
	directories := func(n int) func(request) {
		return func(q request) {
			for i := range n {
				q.LogDirs = append(q.LogDirs, [16]byte{0: 3, 14: byte(i >> 8), 15: byte(i)})
			}
		}
	}
	rack := strings.Repeat("r", maxRegistrationBytes)
	for _, test := range []struct {
		reason  string
		change  func(request)
		refused bool
	}{
		{"a large broker", func(q request) {
			listeners(10, strings.Repeat("h", 100))(q)
			directories(100)(q)
		}, false},
		{"many listeners", listeners(1000, "b"), true},
		{"a long host name", listeners(1, rack), true},
		{"a text that does not fit into a record", listeners(1, strings.Repeat("h", 40_000)), true},
		{"many log directories", directories(1000), true},
		{"a long rack", func(q request) { q.Rack = &rack }, true},
		{"many features: the length comes first, since other checks would take seconds", func(q request) {
			q.ClusterID = "another"
			for i := range 30_000 {
				q.Features = append(q.Features, kmsg.BrokerRegistrationRequestFeature{Name: fmt.Sprint(i)})
			}
		}, true},
	} {
		t.Run(test.reason, func(t *testing.T) {
			w := newWorld(t, feature("metadata.version", 33))
			q := registration(1, 1)
			test.change(q)
			code := w.handle(q).(*kmsg.BrokerRegistrationResponse).ErrorCode
			if test.refused != (code == kerr.PolicyViolation.Code) || test.refused != (w.c.Image().Broker(1) == nil) {
				t.Errorf("error %d", code)
			}

			c := kmsg.NewPtrControllerRegistrationRequest()
			for _, l := range q.Listeners {
				c.Listeners = append(c.Listeners, kmsg.ControllerRegistrationRequestListener(l))
			}
			for _, f := range q.Features {
				c.Features = append(c.Features, kmsg.ControllerRegistrationRequestFeature(f))
			}
			resp := w.handle(c).(*kmsg.ControllerRegistrationResponse)
			if long := test.refused && len(q.LogDirs) == 1 && q.Rack == nil; long != (resp.ErrorCode != 0) {
				t.Errorf("as a controller: %+v", resp)
			} else if long && !strings.Contains(*resp.ErrorMessage, "8192 bytes") {
				t.Error(*resp.ErrorMessage)
			}
		})
	}
}

// crowded returns a cluster with maxBrokers brokers, from 1 on, which are fenced and silent.
func crowded(t *testing.T) *world {
	records := []record.Record{feature("metadata.version", 33)}
	for id := range int32(maxBrokers) {
		b := metadata.Broker{ID: id + 1, Epoch: int64(len(records)), Fenced: true, LogDirs: []uuid.UUID{{1: 1}}}
		records = append(records, b.Record(33))
	}
	return newWorld(t, records...)
}

// TestTooManyBrokers: a client that registers many brokers neither blocks nor evicts the real ones.
func TestTooManyBrokers(t *testing.T) {
	w := crowded(t)
	if _, code := w.register(9_999, 1); code != kerr.PolicyViolation.Code {
		t.Errorf("error %d from a new controller, which does not know yet which brokers are silent", code)
	}
	w.now += testTimeout + 1
	// Broker 1 starts, 2 runs, and 3 is down and has a replica.
	w.beat(heartbeat(2, 2))
	starting := heartbeat(1, 1)
	starting.WantFence = true
	w.beat(starting)
	w.append(topicOf(3))
	for id := range int32(10) {
		if _, code := w.register(10_000+id, 1); code != 0 {
			t.Fatalf("error %d", code)
		}
	}
	if n := len(w.c.Image().Brokers()); n != maxBrokers {
		t.Errorf("%d brokers", n)
	}
	for id := range int32(20) {
		if have, want := w.c.Image().Broker(id+1) != nil, id+1 <= 3 || id+1 > 13; have != want {
			t.Errorf("broker %d is registered: %v", id+1, have)
		}
	}

	// If all send heartbeats, none is evicted. A registered broker can register again.
	for _, b := range w.c.Image().Brokers() {
		w.beat(heartbeat(b.ID, b.Epoch))
	}
	if _, code := w.register(20_000, 1); code != kerr.PolicyViolation.Code {
		t.Errorf("error %d", code)
	}
	w.now += testTimeout + 1
	if _, code := w.register(2, 2); code != 0 {
		t.Errorf("error %d", code)
	}
}

// TestUnregisterMakesRoom follows the fix for a full cluster. A broker with replicas is never evicted, so the operator
// must unregister it. Its partitions stay.
func TestUnregisterMakesRoom(t *testing.T) {
	w := crowded(t)
	var all []int32
	for _, b := range w.c.Image().Brokers() {
		all = append(all, b.ID)
	}
	w.append(topicOf(all...))
	w.now += testTimeout + 1
	if _, code := w.register(9_999, 1); code != kerr.PolicyViolation.Code {
		t.Fatalf("error %d from a full cluster", code)
	}
	q := kmsg.NewPtrUnregisterBrokerRequest()
	q.BrokerID = 7
	w.handle(q)
	if _, code := w.register(9_999, 1); code != 0 {
		t.Errorf("error %d after a broker was unregistered", code)
	}
	image := w.c.Image()
	if brokers, replicas := len(image.Brokers()), image.Replicas(7); brokers != maxBrokers || replicas != 1 {
		t.Errorf("%d brokers, and %d replicas on the unregistered one", brokers, replicas)
	}
}

// TestForgottenBrokers: the controller keeps nothing of a broker that is unregistered.
func TestForgottenBrokers(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 33))
	epoch, _ := w.register(1, 1)
	w.beat(heartbeat(1, epoch))
	q := kmsg.NewPtrUnregisterBrokerRequest()
	q.BrokerID = 1
	w.handle(q)
	if len(w.c.sessions) != 0 {
		t.Errorf("%v", w.c.sessions)
	}
}

func TestTooManyControllers(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 33))
	w.c.SetQuorum(1, []int32{5000})
	register := func(id int32) *kmsg.ControllerRegistrationResponse {
		q := kmsg.NewPtrControllerRegistrationRequest()
		q.ControllerID = id
		return w.handle(q).(*kmsg.ControllerRegistrationResponse)
	}
	for id := range int32(maxControllers) {
		if resp := register(id); resp.ErrorCode != 0 {
			t.Fatalf("%+v", resp)
		}
	}
	if resp := register(4000); resp.ErrorCode != kerr.PolicyViolation.Code ||
		!strings.Contains(*resp.ErrorMessage, "100 controllers") {
		t.Errorf("%+v", resp)
	}
	for _, id := range []int32{1, 5000} { // again, and a voter
		if resp := register(id); resp.ErrorCode != 0 {
			t.Errorf("controller %d: %+v", id, resp)
		}
	}
}

// TestManyDirectoriesInHeartbeat: a broker can cordon what it has, and no more.
func TestManyDirectoriesInHeartbeat(t *testing.T) {
	w := newWorld(t, feature("metadata.version", int64(features.Baseline)))
	epoch, _ := w.register(1, 1)
	q := heartbeat(1, epoch)
	q.CordonedLogDirs = make([][16]byte, maxDirectories+1)
	if resp := w.beat(q); resp.ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("%+v", resp)
	}
	q.CordonedLogDirs = q.CordonedLogDirs[1:]
	if resp := w.beat(q); resp.ErrorCode != 0 || len(w.c.Image().Broker(1).CordonedLogDirs) != maxDirectories {
		t.Errorf("%+v", resp)
	}
}

// TestBatchThatNoNodeCouldRead: each setting becomes a record with the name of its server, which may have any number of
// leading zeros.
func TestBatchThatNoNodeCouldRead(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 33))
	w.append([]record.Record{(&metadata.Broker{ID: 1}).Record(33)})
	for _, settings := range []int{255, 256, 100_000} {
		q := kmsg.NewPtrAlterConfigsRequest()
		q.Resources = []kmsg.AlterConfigsRequestResource{{ResourceType: 4, ResourceName: strings.Repeat("0", 32_766) + "1"}}
		for i := range settings {
			q.Resources[0].Configs = append(q.Resources[0].Configs,
				kmsg.AlterConfigsRequestResourceConfig{Name: strconv.Itoa(i), Value: new(string)})
		}
		d, resp := w.c.Handle(w.now, w.end, q)
		code := resp.(*kmsg.AlterConfigsResponse).Resources[0].ErrorCode
		if fits := settings < 256; fits != (code == 0) || fits != (d != nil) {
			t.Errorf("%d settings: %s, %d records", settings, errorcode.Name(code), d.Len())
		}
	}
}

// TestLongNameOfManyPartitions: each partition of a request gets an error with the name of its topic.
func TestLongNameOfManyPartitions(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 33))
	name := strings.Repeat("x", 32_767)
	q := kmsg.NewPtrElectLeadersRequest()
	q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: name, Partitions: []int32{0}}}
	elected := w.handle(q).(*kmsg.ElectLeadersResponse).Topics[0].Partitions[0]
	_, reassigned := w.reassign(name, 0, nil, false)
	if len(*elected.ErrorMessage) > 300 || len(reassigned) > 300 {
		t.Errorf("%d and %d bytes", len(*elected.ErrorMessage), len(reassigned))
	}
}
