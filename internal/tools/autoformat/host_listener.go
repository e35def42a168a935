package autoformat

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
	"kstorage/internal/config/addressing"
	"kstorage/internal/kraft/scram"
	"kstorage/internal/security"
	"kstorage/internal/tools/listener"
	"kstorage/internal/tools/rendezvous"
)

// listenTime is how long a node listens before it proposes a cluster. Brokers call the address of a missing controller
// within 0.6 s, and a leader within 2 s. But Java remembers a failed lookup for 10 s, so a node whose name has just
// returned may hear no call. The brokers then refuse the new cluster, and keep their data.
const listenTime = 3 * time.Second

// mustListen reports whether the node listens for listenTime before it bootstraps. The quorum of a lone static voter
// cannot have grown. A cluster on one machine is for development, where a quick start matters more.
func (m *host) mustListen() bool {
	if m.Format.StaticVoters && len(m.peers()) == 0 {
		return false
	}
	return slices.ContainsFunc(m.voters, func(address string) bool { return !addressing.IsLoopback(address) })
}

// listen starts the listener if the node needs one, and sets m.listenUntil.
func (m *host) listen(state rendezvous.State) (stop func(), err error) {
	alone := len(m.peers()) == 0
	awaitsCallers := m.mustListen() && !state.Formatted
	needed := m.bootstraps() && (!alone || awaitsCallers)
	if !needed || m.DryRun {
		return func() {}, nil
	}
	users, err := m.scramUsers()
	if err != nil {
		return nil, err
	}
	l, err := listener.Start(listener.Options{
		Config:  m.Config,
		Users:   users,
		Called:  m.called,
		Respond: m.respond,
		Listen:  m.Listen,
		Log:     m.Log,

		OnlyServed: m.meeting.servesSubset(),
	})
	if err != nil && alone {
		// The command may run outside the server's container, or the server may have plugins for its listener.
		m.warnOfUnheardCalls(problem.All(err)[0])
		return func() {}, nil
	}
	if err != nil {
		return nil, err
	}
	if cause := m.meeting.unheardCalls(); awaitsCallers && cause != nil {
		m.warnOfUnheardCalls(cause)
	}
	if awaitsCallers {
		m.listenUntil = time.Now().Add(listenTime)
	}
	return func() {
		if err := l.Close(); err != nil {
			m.warnOfUnheardCalls(err)
		}
	}, nil
}

func (m *host) warnOfUnheardCalls(cause error) {
	m.warn("cannot see whether the nodes of a running cluster use this address: %v", cause)
}

// respond serves the probe of a node that runs --auto. It returns nil for other requests. So a probe never counts as a
// call, not even with the cluster id that its sender expects.
func (m *host) respond(request kmsg.Request) kmsg.Response {
	q, isFetch := request.(*kmsg.FetchRequest)
	if !isFetch {
		return nil
	}
	from, isProbe := rendezvous.FindMessage(&q.UnknownTags)
	if !isProbe {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.machine.Request(from.Status)
	signal(m.changed)
	if m.reports[from.Address].Status != from.Status {
		signal(m.wake[from.Address])
	}
	response := q.ResponseKind().(*kmsg.FetchResponse)
	own := rendezvous.Message{Status: m.machine.Status(), Settings: m.settings, Offer: m.bootstrapping.offer()}
	own.Attach(&response.UnknownTags)
	return response
}

// called takes a request of a node that runs. A sender without a cluster id has not joined a cluster yet.
func (m *host) called(c listener.Call) {
	id, known := c.ClusterID.Get()
	if !known {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.machine.Called(rendezvous.Caller{Name: c.Sender(), ClusterID: id})
}

// scramUsers returns the users of --add-scram, the only ones that a new cluster has.
func (n *node) scramUsers() (security.Users, error) {
	type key struct{ mechanism, user string }
	credentials := map[key]security.Credential{}
	shapes := map[string][]security.SaltShape{} // by mechanism
	for _, text := range n.Scram {
		argument, err := scram.Parse(text)
		if err != nil {
			return nil, err
		}
		r, err := argument.Record(n.Format.Random)
		if err != nil {
			return nil, err
		}
		credentials[key{argument.Mechanism, argument.Name}] = security.Credential{
			Salt: r.Salt, StoredKey: r.StoredKey, ServerKey: r.ServerKey, Iterations: int(r.Iterations),
		}
		shapes[argument.Mechanism] = append(shapes[argument.Mechanism], security.ShapeOf(r.Salt, int(r.Iterations)))
	}
	return func(mechanism, user string) (security.Credential, bool) {
		decoy := security.Decoy(nil, mechanism, user, shapes[mechanism]) // also for a real user, to take as long
		if c, ok := credentials[key{mechanism, user}]; ok {
			return c, true
		}
		return decoy, false
	}, nil
}
