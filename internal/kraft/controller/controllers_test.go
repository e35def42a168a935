package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/record"
)

// TestRemovedControllerFreesUpgrade removes a controller of Kafka 3.9. Its id may linger in controller.quorum.voters.
func TestRemovedControllerFreesUpgrade(t *testing.T) {
	for _, static := range [][]int32{nil, {100, 101}} {
		w := newWorld(t, feature(features.MetadataVersionName, 21), controllerOf(101, kafkaClaims(21)))
		w.c.cfg.Supported, w.c.cfg.StaticVoters = features.Claims(false), static
		unregister := &kmsg.UnregisterControllerRequest{ControllerID: 101}
		w.c.SetQuorum(1, []int32{100, 101})
		if errorcode.Of(w.handle(unregister)) == 0 {
			t.Fatal("a voter was unregistered")
		}
		w.c.SetQuorum(1, []int32{100})
		w.setVersion(25, upgrade, "Controller 101 only supports versions 7-21")

		d, r := w.c.Handle(0, w.end, unregister)
		if errorcode.Of(r) != 0 || d.Len() != 1 || !record.Is[*record.RegisterController](recordsOf(d)[0]) {
			t.Fatalf("error %d, records %s", errorcode.Of(r), short(recordsOf(d)))
		}
		w.appended(d)
		w.announce(101, kafkaClaims(21)) // it was still running
		w.setVersion(25, upgrade, "Controller 101 only supports versions 7-21")
		w.handle(unregister)
		w.setVersion(25, upgrade, "")
		if w.c.Image().Controller(101) == nil {
			t.Error("an UnregisterControllerRecord below 4.4-IV2")
		}

		w.c.SetQuorum(1, []int32{100, 101})
		w.setVersion(1262, upgrade, "controller 101 has not registered")
		w.c.SetQuorum(1, []int32{100})
		w.c.cfg.Supported = features.Claims(true) // more than the leader of the unregistration had
		w.setVersion(34, upgrade, "")
		if w.c.Image().Controller(101) != nil {
			t.Error("the tombstone is left")
		}
	}
}
