package replica

import (
	"slices"

	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/raft"
)

// BrokerCrashed passes evidence of a crash to the active controller. Any other node ignores it. Later calls of Tick
// finish the decision, and call connected.
//
// connected reports whether the Fetches of a broker come from the process that is registered. A restarted broker
// fetches too while its old session lasts, but may have lost its records.
func (m *Metadata) BrokerCrashed(crash controller.Crash, connected func(broker int32) bool) error {
	if !m.isActive() {
		return nil
	}
	a := m.active
	a.connected = connected
	return a.writeOrLog(func(next raft.Offset) *controller.Draft {
		return a.controller.Suspect(a.host.Now(), next, crash)
	})
}

// checkSuspect passes the brokers' fetch offsets to the controller.
func (a *active) checkSuspect() error {
	response, err := a.host.Call(&raft.DescribeQuorumRequest{})
	if err != nil {
		return err
	}
	quorum := response.(*raft.DescribeQuorumResponse)
	if quorum.Partition != raft.NoError || quorum.Epoch != a.writer.epoch {
		a.writer.deposed = true
		return nil
	}
	offsets := map[int32]raft.Offset{}
	for _, r := range slices.Concat(quorum.Voters, quorum.Observers) { // a Kafka broker can be a controller too
		if id := int32(r.Key.NodeID); r.LogEnd > offsets[id] && a.connected(id) {
			offsets[id] = r.LogEnd
		}
	}
	return a.writeOrLog(func(next raft.Offset) *controller.Draft {
		return a.controller.FenceSuspect(a.host.Now(), next, offsets)
	})
}

// writeOrLog is write for a decision that may have events without records. Those wait for no commit.
func (a *active) writeOrLog(decide func(next raft.Offset) *controller.Draft) error {
	return a.write(nil, func(next raft.Offset) *controller.Draft {
		d := decide(next)
		if d != nil && d.Len() == 0 {
			a.events.log(nil, d.Events()...)
		}
		return d
	})
}
