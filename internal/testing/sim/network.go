package sim

import (
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
)

// network carries requests and responses between processes. Each packet takes a random time, so packets overtake each
// other. A packet may be lost, arrive twice (requests), or arrive with a wrong byte (records).
type network struct {
	w *world

	delay      micros   // packets usually take between 0.1 and 1.1 times this
	spikes     float64  // the share of packets that take up to 4 s instead
	loss       float64  // the share of packets that are lost
	duplicates float64  // the share of requests that arrive twice
	corruption float64  // the share of responses with a wrong byte
	cut        [][]bool // by sender and receiver: no packet gets through
	refusing   []bool   // by machine: connections are refused although a process runs
}

// call is a request with its response.
type call struct {
	id                raft.RequestID
	from              *process // nil: a tool outside the cluster, whose packets are never lost
	request           raft.Request
	controllerRequest kmsg.Request // instead of request
	timeout           micros
	done              func(outcome)
	ended             bool     // done has been called, or must not be; final
	server            *process // the process that received it; nil before that, and for a request of the upper layer
	receivedAt        micros   // when the consensus side received it
}

// outcome is the end of a call: a response or with the reason why there is none.
type outcome struct {
	response           raft.Response
	controllerResponse kmsg.Response // instead of response
	records            []byte        // of a FetchResponse, as sent over the network
	failed             bool
	reason             raft.SendFailure
}

func newNetwork(w *world, machines int) *network {
	n := &network{w: w, delay: millisecond, refusing: make([]bool, machines)}
	for range machines {
		n.cut = append(n.cut, make([]bool, machines))
	}
	return n
}

// send delivers a request to the machine that listens at the endpoint.
func (n *network) send(c *call, to raft.Endpoint) {
	n.w.after(c.timeout, func() { n.end(c, outcome{failed: true, reason: raft.TimedOut}) })
	if c.from != nil {
		if len(c.from.calls) > 100 {
			c.from.calls = slices.DeleteFunc(c.from.calls, func(c *call) bool { return c.ended })
		}
		c.from.calls = append(c.from.calls, c)
	}
	m := n.w.listenerAt(to)
	switch {
	case m == nil:
		n.fail(c, nil, raft.Refused)
		return
	case m.process == nil && m.powerOff, n.lost(c.from, m):
		return
	case m.process == nil, n.refusing[m.index]:
		n.fail(c, m, raft.Refused)
		return
	}
	copies := 1
	if n.w.chance(n.duplicates) {
		copies = 2
	}
	for range copies {
		n.w.after(n.packet(), func() { n.arrive(c, m) })
	}
}

func (n *network) arrive(c *call, m *machine) {
	p := m.process
	switch {
	case n.isCut(c.from, m):
	case p != nil:
		p.run(func() {
			c.server = p
			p.serve(c)
		})
	case !m.powerOff:
		n.fail(c, m, raft.Disconnected)
	}
}

// respond returns the response to the sender.
func (n *network) respond(c *call, a outcome) {
	m := c.server.machine
	if c.ended || c.from != nil && n.lost(m.process, c.from.machine) {
		return
	}
	corruption := n.corruption
	if _, ok := a.response.(*raft.FetchSnapshotResponse); ok {
		corruption *= 4 // there are few of them
	}
	if n.w.chance(corruption) {
		a = n.corrupt(a)
	}
	n.w.after(n.packet(), func() {
		if c.from == nil || !n.isCut(m.process, c.from.machine) {
			n.end(c, a)
		}
	})
}

// corrupt changes a byte of the records or of the snapshot in a response. In records it is a byte that is covered by a
// checksum: TCP data is hardly ever corrupt, and no node could detect a change elsewhere.
func (n *network) corrupt(a outcome) outcome {
	const checksummed = 21 // from this byte on
	if len(a.records) > 0 {
		a.records = slices.Clone(a.records)
		size := 12 + int(binary.BigEndian.Uint32(a.records[8:]))
		a.records[checksummed+n.w.intN(size-checksummed)] ^= byte(1 + n.w.intN(255))
	}
	if r, ok := a.response.(*raft.FetchSnapshotResponse); ok && len(r.Bytes) > 0 {
		corrupted := *r
		corrupted.Bytes = slices.Clone(r.Bytes)
		corrupted.Bytes[n.w.intN(len(corrupted.Bytes))] ^= byte(1 + n.w.intN(255))
		a.response = &corrupted
	}
	return a
}

// fail ends a call without a response, after the time that the sender needs to notice.
func (n *network) fail(c *call, from *machine, reason raft.SendFailure) {
	n.w.after(n.packet()+n.packet(), func() {
		if c.from == nil || from == nil || !n.cut[from.index][c.from.machine.index] {
			n.end(c, outcome{failed: true, reason: reason})
		}
	})
}

func (n *network) end(c *call, a outcome) {
	if c.ended {
		return
	}
	if c.from == nil {
		c.ended = true
		c.done(a)
		return
	}
	c.from.run(func() {
		if !c.ended {
			c.ended = true
			c.done(a)
		}
	})
}

// failCalls fails the open calls to a process, because the process is gone.
func (n *network) failCalls(p *process) {
	for _, other := range n.w.machines {
		if other.process != nil {
			n.disconnect(other.process, func(c *call) bool { return c.server == p })
		}
	}
}

// disconnect breaks the connections of the chosen calls of a process.
func (n *network) disconnect(p *process, chosen func(*call) bool) {
	for _, c := range p.calls {
		if !c.ended && c.server != nil && chosen(c) {
			n.fail(c, c.server.machine, raft.Disconnected)
		}
	}
}

// packet returns how long a packet takes.
func (n *network) packet() micros {
	if n.w.chance(n.spikes) {
		return n.w.micros(4 * second)
	}
	return n.delay/10 + n.w.micros(n.delay)
}

func (n *network) lost(from *process, to *machine) bool {
	return n.isCut(from, to) || from != nil && from.machine != to && n.w.chance(n.loss)
}

func (n *network) isCut(from *process, to *machine) bool {
	return from != nil && n.cut[from.machine.index][to.index]
}

// heal ends all faults except delays.
func (n *network) heal() {
	n.spikes, n.loss, n.duplicates, n.corruption = 0, 0, 0, 0
	clear(n.refusing)
	for _, row := range n.cut {
		clear(row)
	}
}

// decode converts a response from the network to an input.
func decode(id raft.RequestID, a outcome) raft.Input {
	if a.failed {
		return raft.SendFailed{ID: id, Reason: a.reason}
	}
	if r, ok := a.response.(*raft.FetchResponse); ok && len(a.records) > 0 {
		filled := *r
		filled.Read = raft.LogRange{}
		var err error
		if filled.Batches, err = raft.DecodeBatches(a.records); err != nil {
			return raft.SendFailed{ID: id, Reason: raft.Corrupt}
		}
		return raft.Responded{ID: id, Response: &filled}
	}
	return raft.Responded{ID: id, Response: a.response}
}
