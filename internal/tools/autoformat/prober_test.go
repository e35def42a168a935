package autoformat

import (
	"fmt"
	"testing"

	"kstorage/internal/tools/rendezvous"
)

// recover takes such a voter as proof that its disk has no records.
func TestFindEmptyVoter(t *testing.T) {
	for _, c := range []struct {
		name  string
		start func(*machine)
		want  string
	}{
		{"empty", func(m *machine) { m.startWaitingPeer(rendezvous.Message{}) }, "voter 2 is empty"},
		{"silent", func(*machine) {}, ".*connection refused"},
		{"running", func(m *machine) { m.startLeader() }, "a controller runs"},
		{"formatted", func(m *machine) {
			m.startWaitingPeer(rendezvous.Message{Status: rendezvous.Status{ClusterID: testCluster, Formatted: true}})
		}, ".*has formatted it"},
		{"this node cannot authenticate it", func(m *machine) {
			m.set("listener.security.protocol.map=C:SSL", "ssl.truststore.location=$/none")
			m.startWaitingPeer(rendezvous.Message{})
		}, ".*ssl.truststore.location"},
	} {
		runOnFakeTime(t, c.name, func(t *testing.T) {
			m := newMachine(t, "controller")
			c.start(m)
			found := NewProber(m.options().Config).FindEmptyVoter(t.Context(), m.dial, "n2:9093")
			got := found.Reason()
			if voter, isEmpty := found.Get(); isEmpty {
				got = fmt.Sprintf("voter %d is empty", voter.NodeID)
			}
			matches(t, got, c.want)
		})
	}
}
