package controller

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/record"
)

// newDowngradeWorld is at 4.4-KIP1262, with the voters 100 and 101. Its leader took office without a cluster id.
func newDowngradeWorld(t *testing.T) *world {
	w := newWorld(t, feature(features.MetadataVersionName, 1262), clusterID("the id"))
	w.c.cfg.Supported, w.c.cfg.ClusterID = features.Claims(false), ""
	w.c.SetQuorum(0, []int32{100, 101})
	return w
}

// announce registers a broker, or from id 100 on a controller.
func (w *world) announce(id int32, ranges []features.Range) {
	w.t.Helper()
	b, c := registration(id, 1), &kmsg.ControllerRegistrationRequest{ControllerID: id}
	b.Features = nil
	for _, r := range ranges {
		f := kmsg.BrokerRegistrationRequestFeature{Name: r.Name, MinSupportedVersion: r.Min, MaxSupportedVersion: r.Max}
		b.Features, c.Features = append(b.Features, f), append(c.Features, kmsg.ControllerRegistrationRequestFeature(f))
	}
	var q kmsg.Request = b
	if id >= 100 {
		q = c
	}
	if code := errorcode.Of(w.handle(q)); code != 0 {
		w.t.Fatalf("node %d: %s", id, errorcode.Name(code))
	}
}

// setVersion changes metadata.version, or expects a refusal that contains want.
func (w *world) setVersion(level int16, kind int8, want string) {
	w.t.Helper()
	u := w.c.UpdateFeatures(updates(update(level, kind, features.MetadataVersionName)))
	if got := text(u.Response.ErrorMessage); u.failed() != (want != "") || !strings.Contains(got, want) {
		w.t.Fatalf("to %d: got %q, want %q", level, got, want)
	}
	w.append(u.Records)
	if err := w.c.Image().Check(); err != nil {
		w.t.Fatal(err)
	}
}

func TestDowngradeNeedsEveryVoter(t *testing.T) {
	w := newDowngradeWorld(t)
	current, _ := Announce(features.Claims(false), nil, false)
	if !hasFlag(current, "kstorage.downgrade") {
		t.Errorf("a leader of an earlier release would refuse the downgrade: %v", current)
	}
	w.setVersion(33, safeDowngrade, "Controller 100 has not registered")
	w.announce(100, current)
	w.setVersion(33, safeDowngrade, "Controller 101 has not registered")
	w.announce(101, current)
	w.setVersion(33, upgrade, "Can't downgrade")
	at := w.end
	w.setVersion(33, safeDowngrade, "")
	if offset, id := w.c.Image().Downgrade(); offset != at || id != "the id" || w.c.Image().ClusterID() != "" {
		t.Errorf("dropped %q at %d, has %q", id, offset, w.c.Image().ClusterID())
	}
	w.setVersion(1262, upgrade, "")
	if w.c.Image().ClusterID() != "the id" {
		t.Errorf("upgraded again with %q", w.c.Image().ClusterID())
	}
}

// The logs of releases 0.1.0 and 0.2.0 have registrations without downgradeSupported. Their nodes count as unfinished
// until they have run this release, and rewritten their files.
func TestDowngradeWithStoredRegistrations(t *testing.T) {
	w, claims := newDowngradeWorld(t), features.Claims(false)
	current, _ := Announce(claims, nil, false)
	w.announce(100, current)
	w.announce(101, kafkaClaims(record.Format1Level))
	w.announce(1, claims)
	w.setVersion(33, safeDowngrade, "")
	done, _ := Announce(claims, w.c.Image().Broker(1).Features, true)
	for _, step := range []struct {
		ranges  []features.Range
		pending []int32
	}{{current, []int32{1, 100, 101}}, {done, []int32{100}}} {
		w.announce(1, step.ranges)
		w.announce(101, step.ranges)
		if got := PendingDowngrade(w.c.Image()); !slices.Equal(got, step.pending) {
			t.Errorf("pending %v, want %v", got, step.pending)
		}
	}
}

func TestPendingDowngrade(t *testing.T) {
	w, claims := newDowngradeWorld(t), features.Claims(false)
	pending := func(when string, want ...int32) {
		t.Helper()
		if got := ReportedPending(w.c.UpdateFeatures(updates()).Response); !slices.Equal(got, want) {
			t.Fatalf("%s: pending %v, want %v", when, got, want)
		}
	}
	all := func(ranges []features.Range) {
		for _, id := range []int32{1, 100, 101} {
			w.announce(id, ranges)
		}
	}
	unaware, _ := Announce(claims, nil, true)
	all(unaware)
	epoch := w.c.Image().Broker(1).Epoch
	w.beat(heartbeat(1, epoch))
	w.setVersion(33, safeDowngrade, "")
	all(unaware)
	pending("nodes with clean files have not seen the downgrade", 1, 100, 101)

	marked := w.c.Image().Broker(1).Features
	_, early := Announce(claims, marked, false)
	done, due := Announce(claims, marked, true)
	w.announce(1, done)
	w.announce(100, done)
	pending("two have finished", 101)
	b := w.c.Image().Broker(1)
	if _, again := Announce(claims, b.Features, true); early || !due || again || b.Fenced || b.Epoch != epoch {
		t.Errorf("due before %v, when finished %v, afterwards %v: %+v", early, due, again, b)
	}

	w.setVersion(1262, upgrade, "")
	w.setVersion(33, unsafeDowngrade, "")
	all(done)
	pending("late requests about the first downgrade", 1, 100, 101)
	all(kafkaClaims(33))
	pending("Kafka has replaced the nodes")
}
