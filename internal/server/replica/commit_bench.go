//go:build bench

package replica

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/record"
)

// Commit is Handle for benchmarks: it writes the given records instead of deciding on a request.
func (m *Metadata) Commit(records []record.Record, respond func(kmsg.Response)) error {
	q := kmsg.NewPtrBrokerHeartbeatRequest() // only gives the response its type
	if !m.isActive() {
		respond(notController(q))
		return nil
	}
	err := m.active.writeRecords(records)
	if err == nil {
		m.active.respond(m.loader.NextOffset(), q, q.ResponseKind(), respond)
	}
	return err
}
