package sim

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/server/replica"
)

// tamper plants a bug from outside: it changes the core's inputs, its effects, or what recovery finds on the disk. Each
// of its functions may be nil.
type tamper struct {
	input              func(*process, raft.Input) raft.Input
	effect             func(*process, raft.Effect) raft.Effect
	recovered          func(*machine, *raft.Recovered)
	config             func(*raft.Config, *replica.Config)
	request            func(kmsg.Request) kmsg.Request // returns what the controller gets
	response           func(kmsg.Response)             // changes what it sends
	skipBootstrapCheck bool                            // leaders bootstrap the cluster without checking the voters
}
