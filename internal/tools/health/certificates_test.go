package health

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/base/evidence"
)

const lacksSignature = "its key usage lacks digitalSignature"

// onKstorage makes nodes run kstorage.
func onKstorage(v *View, nodes ...int32) {
	for _, id := range nodes {
		v.Node(id).Ranges = evidence.Of([]features.Range{{Name: features.ClusterIDName, Max: 1}})
	}
}

// addAdminListener adds a listener at which voter 1 has a certificate that Kafka refuses. Broker 4 uses ofBroker.
func addAdminListener(v *View, ofBroker string) {
	for _, id := range ids(1, 2, 3) {
		address := fmt.Sprintf("c%d:9094", id)
		v.Probes = append(v.Probes, Probe{NodeID: id, Listener: "ADMIN", Address: address, Outcome: Responded})
	}
	v.Probes[3].KeyUseFault = lacksSignature
	v.Node(4).File = evidence.Of(Settings{MinISR: 1, ControllerListener: ofBroker})
}

func TestCertificatesThatKafkaRefuses(t *testing.T) {
	for name, test := range map[string]struct {
		faulty  []int32
		change  func(*View)
		refused []int32 // of the voters 1 to 3, the broker 4 and the observer 5
	}{
		"none":                 {},
		"the leader":           {faulty: ids(1), refused: ids(2, 3)},
		"a follower":           {faulty: ids(2), refused: ids(1, 3)},
		"two voters":           {faulty: ids(1, 2), refused: ids(3)},
		"all voters":           {faulty: ids(1, 2, 3)},
		"no node runs Kafka":   {faulty: ids(1), change: func(v *View) { onKstorage(v, 4) }},
		"only a voter runs it": {ids(1), func(v *View) { onKstorage(v, 4); runs(v.Node(3), "4.4") }, ids(2, 3)},
		"the broker is fenced": {ids(1), func(v *View) { v.Node(4).Unfenced = evidence.No() }, ids(2, 3)},
		"a release is unknown": {ids(1), func(v *View) { v.Node(4).Ranges = Node{}.Ranges }, ids(2, 3)},
		"a broker may be hidden": {faulty: ids(1), refused: ids(2, 3), change: func(v *View) {
			onKstorage(v, 4)
			v.HasFencedBrokers = evidence.No()
		}},
		"another voter needs repair":  {ids(1), func(v *View) { v.Probes[2].Outcome = Refused }, ids(2)},
		"it may only be out of reach": {ids(1), func(v *View) { v.Probes[2].Outcome = NoConnection }, ids(2, 3)},

		"a listener that Kafka does not use":  {change: func(v *View) { addAdminListener(v, "controller") }},
		"a listener that it uses":             {nil, func(v *View) { addAdminListener(v, "ADMIN") }, ids(2, 3)},
		"the broker has its own name for it":  {nil, func(v *View) { addAdminListener(v, "QUORUM") }, ids(2, 3)},
		"an unused listener excuses no voter": {ids(2), func(v *View) { addAdminListener(v, "CONTROLLER") }, ids(1, 3)},
		"the broker's listener is unknown": {refused: ids(2, 3), change: func(v *View) {
			addAdminListener(v, "CONTROLLER")
			v.Node(4).File = Node{}.File
		}},
		"a load balancer excuses no voter": {faulty: ids(2), refused: ids(1, 3), change: func(v *View) {
			addAdminListener(v, "")
			for i := 3; i < 6; i++ {
				v.Probes[i].Address = "all:9094"
			}
		}},
	} {
		v := cluster{voters: ids(1, 2, 3), brokers: ids(4), observers: ids(5)}.view()
		onKstorage(v, 1, 2, 3, 5)
		if test.change != nil {
			test.change(v)
		}
		before := NewStatus(v, Requirements{})
		for _, id := range test.faulty {
			v.Probes[id-1].KeyUseFault = lacksSignature
		}
		after := NewStatus(v, Requirements{})
		if after.Reason != before.Reason || !slices.Equal(after.Warnings, before.Warnings) {
			t.Errorf("%s: the status has changed to %+v", name, after)
		}
		var refused []int32
		for id := int32(1); id <= 5; id++ {
			stop, _ := CanStop(v, StopRequest{NodeID: id})
			if !stop.Allowed && strings.Contains(stop.Reason, lacksSignature+" (renew that certificate") {
				refused = append(refused, id)
			}
		}
		if !slices.Equal(refused, test.refused) {
			t.Errorf("%s: refuses %v, want %v", name, refused, test.refused)
		}
	}
}
