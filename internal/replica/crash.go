package replica

import (
	"kstorage/internal/controller"
	"kstorage/internal/raft"
)

// BrokerCrashed lets the active controller, if this node is that, decide on evidence of a crash.
func (m *Metadata) BrokerCrashed(crash controller.Crash) error {
	if !m.isActive() {
		return nil
	}
	return m.active.write(nil, func(next raft.Offset) *controller.Draft {
		return m.active.controller.FenceCrashed(m.host.Now(), next, crash)
	})
}
