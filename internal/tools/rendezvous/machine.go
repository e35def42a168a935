package rendezvous

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"
)

const (
	// grace is how long a node waits for slow peers before it joins, and keeps responding before it fails. It exceeds the
	// host's pause between two requests, so that the peer sees a disagreement too.
	grace = 2 * time.Second
	// A formatted node keeps responding for shortLinger once it knows that a majority is formatted, and at most for
	// longLinger: after a restart, its peers may have finished and not be running yet.
	shortLinger = 5 * time.Second
	longLinger  = 30 * time.Second
	// maxCallers bounds the memory that clients can use up.
	maxCallers = 100
)

// Config describes a node.
type Config struct {
	Peers      []string // the addresses to ask, without the node's own
	Bootstraps bool     // the node is an initial voter that may bootstrap a cluster
	ClusterID  string   // the only cluster that the node may join; "" for any
	Settings   Settings
	// ListenUntil is when the nodes of a running cluster have had the time to call. The node bootstraps no earlier.
	ListenUntil time.Time
}

// Action is what the host does next.
type Action int

// The actions.
const (
	Wait    Action = iota // keep polling
	Propose               // store Step.State durably, and call Stored
	Reset                 // store a State with a new directory id, and call Stored
	Format                // format the node as Step.State says, and call Stored
	Finish                // stop responding, and remove the state
	Join                  // join the cluster of Step.Address, or keep polling if a guard forbids that
	Fail                  // report Step.Disagreement
)

// Step is an action with its argument.
type Step struct {
	Action       Action
	State        State
	Address      string
	Disagreement Disagreement
}

// Machine is the rule for one run of one node. It is not safe for concurrent use.
type Machine struct {
	cfg       Config
	state     State               // the last durable state; Status reports no other
	clusterID string              // of state
	latest    map[string]Response // the last response of each peer that was asked
	formatted map[string]bool     // the peers that are known to be formatted with clusterID; only grows
	released  map[string]bool     // the peers that need no more responses; only grows
	callers   []Caller            // each once; only grows

	disagreement Disagreement // the last one found; valid while failAt is set

	// The deadlines are zero until they are set.
	joinAt   time.Time // when the node joins without a result from each peer; set once
	failAt   time.Time // when the node fails; cleared if the disagreement ends, or if a controller runs
	finishAt time.Time // when a formatted node stops responding; only moves earlier
}

// New returns a Machine. A node that has stored nothing passes the zero State.
func New(cfg Config, state State) *Machine {
	m := &Machine{cfg: cfg, latest: map[string]Response{}, formatted: map[string]bool{}, released: map[string]bool{}}
	m.Stored(state)
	return m
}

// Stored reports that a state is durable.
func (m *Machine) Stored(state State) {
	m.state = state
	m.clusterID = state.ClusterID()
}

// SetSettings replaces Config.Settings.
func (m *Machine) SetSettings(settings Settings) { m.cfg.Settings = settings }

// Status returns what the node reports.
func (m *Machine) Status() Status {
	return Status{Voter: m.state.Voter, ClusterID: m.clusterID, Formatted: m.state.Formatted}
}

// Response takes the outcome of a request with the status sent. The host has one request in flight for each address.
func (m *Machine) Response(address string, sent Status, r Response) {
	m.latest[address] = r
	if m.hasCluster(r) {
		m.formatted[address] = true
	}
	otherDisk := r.Kind == Waiting && !slices.Contains(m.state.Proposal, r.Voter)
	needsNoResponse := m.hasCluster(r) || r.Kind == Running || otherDisk
	if sent.Formatted && needsNoResponse {
		m.released[address] = true
	}
}

// Request takes the status of a request, to which the host responds with Status. A request can only end the wait of a
// formatted node: the sender may finish on this response, and would then never respond again.
func (m *Machine) Request(from Status) {
	bothFormatted := m.state.Formatted && from.Formatted && from.ClusterID == m.clusterID
	if bothFormatted && slices.Contains(m.cfg.Peers, from.Address) {
		m.formatted[from.Address] = true
		m.released[from.Address] = true
	}
}

// Called takes the sender of a request that is not part of the rendezvous, and has a cluster id.
func (m *Machine) Called(c Caller) {
	if len(m.callers) < maxCallers && !slices.Contains(m.callers, c) {
		m.callers = append(m.callers, c)
	}
}

// ForeignCallers returns the callers whose cluster is not the one that this node proposes. They forbid a bootstrap.
func (m *Machine) ForeignCallers() []Caller {
	return slices.DeleteFunc(slices.Clone(m.callers), func(c Caller) bool { return c.ClusterID == m.clusterID })
}

// hasCluster reports whether a peer is formatted with the id that this node proposes.
func (m *Machine) hasCluster(r Response) bool {
	return m.clusterID != "" && r.ClusterID == m.clusterID && (r.Formatted || r.Kind == Running)
}

// Next returns what to do at the time now. The host calls it after each input, and several times a second.
func (m *Machine) Next(now time.Time) Step {
	switch {
	case m.state.Formatted:
		return m.linger(now)
	case m.count(m.hasCluster) > 0:
		return m.format()
	case m.count(func(r Response) bool { return r.Kind == Running }) > 0:
		m.failAt = time.Time{} // settings for a new cluster do not matter to a node that joins
		return m.join(now)
	case !m.cfg.Bootstraps:
		return Step{}
	}
	m.updateDisagreement(now)
	switch {
	case m.failAt.IsZero():
		return m.bootstrap(now)
	case now.Before(m.failAt):
		return Step{}
	}
	return Step{Action: Fail, Disagreement: m.disagreement}
}

// count counts the peers whose latest response matches.
func (m *Machine) count(matches func(Response) bool) (n int) {
	for _, r := range m.latest {
		if matches(r) {
			n++
		}
	}
	return n
}

func (m *Machine) format() Step {
	next := m.state
	next.Formatted = true
	return Step{Action: Format, State: next}
}

// bootstrap returns the next step towards a cluster for which no peer is formatted.
func (m *Machine) bootstrap(now time.Time) Step {
	if now.Before(m.cfg.ListenUntil) || len(m.ForeignCallers()) > 0 {
		return Step{}
	}
	voters := []Voter{m.state.Voter}
	for _, address := range m.cfg.Peers {
		r := m.latest[address]
		if !r.mayPropose() {
			return Step{}
		}
		voters = append(voters, r.Voter)
	}
	slices.SortFunc(voters, func(a, b Voter) int { return cmp.Compare(a.Address, b.Address) })
	id := clusterID(voters)
	same := m.count(func(r Response) bool { return r.ClusterID == id })
	empty := m.count(func(r Response) bool { return r.ClusterID == "" })
	compatible := same+empty == len(m.cfg.Peers)
	switch {
	case m.clusterID == "" && compatible:
		return Step{Action: Propose, State: State{Voter: m.state.Voter, Proposal: voters}}
	case m.clusterID == "":
		return Step{}
	case m.clusterID != id || !compatible:
		return Step{Action: Reset}
	case same == len(m.cfg.Peers):
		return m.format()
	}
	return Step{}
}

// updateDisagreement sets failAt while a peer disagrees. A disagreement stays while its peer is silent, because that
// peer has failed on it too.
func (m *Machine) updateDisagreement(now time.Time) {
	if d, found := m.findDisagreement(); found {
		m.disagreement = d
		m.failAt = cmp.Or(m.failAt, now.Add(grace))
	} else if m.latest[m.disagreement.Address].Kind != Silent {
		m.failAt = time.Time{}
	}
}

func (m *Machine) findDisagreement() (Disagreement, bool) {
	nodes := map[int32]string{m.state.NodeID: m.state.Address}
	for _, address := range m.cfg.Peers {
		r := m.latest[address]
		if !r.mayPropose() {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(m.cfg.Settings)) {
			if theirs, ok := r.Settings[name]; ok && theirs != m.cfg.Settings[name] {
				return Disagreement{Address: address, Setting: name, Own: m.cfg.Settings[name], Theirs: theirs}, true
			}
		}
		if r.Address != address {
			return Disagreement{Address: address, Setting: "the address of that voter", Own: address, Theirs: r.Address}, true
		}
		if other, taken := nodes[r.NodeID]; taken {
			setting := "the address of node.id " + strconv.Itoa(int(r.NodeID))
			return Disagreement{Address: address, Setting: setting, Own: other, Theirs: address}, true
		}
		nodes[r.NodeID] = address
	}
	return Disagreement{}, false
}

// join chooses the cluster. Without a given id, all controllers that report one must agree.
func (m *Machine) join(now time.Time) Step {
	var step Step
	id := m.cfg.ClusterID
	for _, address := range m.cfg.Peers {
		r := m.latest[address]
		if r.Kind != Running || r.ClusterID == "" {
			continue
		}
		id = cmp.Or(id, r.ClusterID)
		if r.ClusterID != id && m.cfg.ClusterID == "" {
			return Step{}
		}
		if r.ClusterID == id && r.HasLeader {
			step = Step{Action: Join, Address: address}
		}
	}
	askedAll := len(m.latest) == len(m.cfg.Peers)
	mayDisagree := m.cfg.ClusterID == "" && !askedAll
	if step.Action != Join || !mayDisagree {
		return step
	}
	m.joinAt = cmp.Or(m.joinAt, now.Add(grace))
	if now.Before(m.joinAt) {
		return Step{}
	}
	return step
}

func (m *Machine) linger(now time.Time) Step {
	limit := now.Add(longLinger)
	formatted := len(m.formatted) + 1
	voters := len(m.cfg.Peers) + 1
	if 2*formatted > voters {
		limit = now.Add(shortLinger)
	}
	if m.finishAt.IsZero() || limit.Before(m.finishAt) {
		m.finishAt = limit
	}
	if len(m.released) == len(m.cfg.Peers) || !now.Before(m.finishAt) {
		return Step{Action: Finish}
	}
	return Step{}
}
