package autoformat

import (
	"syscall"
	"testing"

	"kstorage/internal/storage/logdir"
)

// With that file, the controller could elect the broker for a replica that it has lost.
func TestBrokerDoesNotPassWithItsCleanShutdown(t *testing.T) {
	const file = "d1/" + logdir.CleanShutdownName
	for name, prepare := range map[string]func(*usedBroker) Options{
		"the loss is accepted": func(b *usedBroker) Options {
			b.dropD2()
			return b.accepting()
		},
		"the log is new": func(b *usedBroker) Options {
			b.remove("d1/a-0", "d2/b-0")
			b.image = imageAt(b.t, "4.4")
			b.saveLog()
			return b.options()
		},
		"the leader's log may hide an eligible replica": func(b *usedBroker) Options {
			b.remove("m")
			b.startLeader().last = newerChange
			return b.accepting()
		},
	} {
		for method, path := range map[string]string{"Remove": file, "SyncDir": "d1"} {
			runOnFakeTime(t, name+", "+method+" fails", func(t *testing.T) {
				b := newUsedBroker(t, "broker")
				b.write(file, "")
				o := prepare(b)
				b.fail(method, path, syscall.EIO)
				b.expect(o, "error\ncannot remove .*"+file+": input/output error")
			})
		}
	}
}

// accepting returns the options with --accept-lost-replicas.
func (m *machine) accepting() Options {
	o := m.options()
	o.AcceptLostReplicas = true
	return o
}
