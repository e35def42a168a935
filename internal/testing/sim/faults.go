package sim

import (
	"reflect"
	"slices"
	"syscall"

	"kstorage/internal/kraft/raft"
)

// inject repeats a fault until the fault phase ends.
func (w *world) inject(f fault) {
	w.after(f.every/4+w.micros(f.every*3/2), func() {
		if w.faulting {
			f.make(w)
			w.inject(f)
		}
	})
}

// victim picks a machine with a running process, preferably the leader's. It returns nil if there is none.
func (w *world) victim() *machine {
	var running, leading []*machine
	for _, m := range w.machines {
		if m.process != nil {
			running = append(running, m)
			if m.process.status.Role == raft.Leader {
				leading = append(leading, m)
			}
		}
	}
	switch {
	case len(running) == 0:
		return nil
	case len(leading) > 0 && w.chance(0.4):
		return pick(w, leading)
	default:
		return pick(w, running)
	}
}

// leader returns the process that leads the highest epoch, or nil.
func (w *world) leader() (leader *process) {
	for _, m := range w.machines {
		if p := m.process; p != nil && p.status.Role == raft.Leader &&
			(leader == nil || p.status.Epoch > leader.status.Epoch) {
			leader = p
		}
	}
	return leader
}

// partition splits the network in two, or isolates one machine. Sometimes it cuts only one direction.
func partition(w *world) {
	n := len(w.machines)
	if n == 1 {
		return
	}
	side := make([]bool, n)
	if v := w.victim(); v != nil && w.chance(0.5) {
		side[v.index] = true
	} else {
		for i := range side {
			side[i] = w.chance(0.5)
		}
	}
	oneWay := w.chance(0.3)
	for i := range n {
		for j := range n {
			if side[i] != side[j] && (!oneWay || side[i]) {
				w.network.cut[i][j] = true
			}
		}
	}
	w.logf("partition: %v, one way: %t", side, oneWay)
	w.after(w.micros(6*second), func() {
		for _, row := range w.network.cut {
			clear(row)
		}
	})
}

// reset breaks all connections of a machine once.
func reset(w *world) {
	if v := w.victim(); v != nil {
		w.logf("%s loses its connections", v)
		for _, m := range w.machines {
			if m.process != nil {
				w.network.disconnect(m.process, func(c *call) bool { return c.server.machine == v || m == v })
			}
		}
	}
}

// refuse makes a running node refuse connections for a while.
func refuse(w *world) {
	if v := w.victim(); v != nil {
		reset(w)
		w.network.refusing[v.index] = true
		w.after(w.micros(second), func() { w.network.refusing[v.index] = false })
	}
}

// killLeader crashes the leader for a short time.
func killLeader(w *world) {
	if p := w.leader(); p != nil {
		p.machine.crash(w.chance(0.5))
		w.after(w.micros(second/2), p.machine.start)
	}
}

func kill(w *world)      { w.crash(w.victim(), false) }
func losePower(w *world) { w.crash(w.victim(), true) }

func (w *world) crash(m *machine, power bool) {
	if m == nil {
		return
	}
	if power && m.process.syncing && w.chance(0.5) {
		// Crash in the middle of the write.
		m.disk.CrashAt(m.disk.Steps() + 1 + w.intN(2))
		m.process.log.Sync()
	}
	m.crash(power)
	w.after(w.micros(5*second), m.start)
}

// blackout cuts the power of all machines.
func blackout(w *world) {
	for _, m := range w.machines {
		if m.process != nil {
			w.crash(m, true)
		}
	}
}

// failDisk makes a write or fsync fail.
func failDisk(w *world) {
	if m := w.victim(); m != nil {
		m.disk.FailAt(m.disk.Steps()+1+w.intN(20), syscall.EIO)
	}
}

// crashDisk crashes a node in the middle of a write.
func crashDisk(w *world) {
	if m := w.victim(); m != nil {
		m.disk.CrashAt(m.disk.Steps() + 1 + w.intN(20))
	}
}

// hangDisk makes an fsync hang for longer than the leader lives.
func hangDisk(w *world) {
	if m := w.victim(); m != nil {
		m.hangs = second + w.micros(2*second)
		w.after(w.micros(second/2), func() { killLeader(w) })
	}
}

// pause stops a process for a while, sometimes together with its clock.
func pause(w *world) {
	if m := w.victim(); m != nil && m.process.pausedTo < w.now {
		d := w.micros(pick(w, []micros{100 * millisecond, second, 6 * second}))
		m.process.pausedTo = w.now + d
		if w.chance(0.3) {
			m.process.moveClock(-d)
		}
	}
}

// jump moves a monotonic clock forward, and the wall clock back or forward.
func jump(w *world) {
	if m := w.victim(); m != nil {
		m.process.moveClock(w.micros(pick(w, []micros{100 * millisecond, 2 * second, 60 * second})))
		m.wallAhead += w.micros(2000*second) - 1000*second
	}
}

// splitVote ends the election timers of two voters at the same moment, if there is no leader.
func splitVote(w *world) {
	var waiting []*machine
	for _, m := range w.machines {
		if m.voter && m.process != nil && m.process.status.Role == raft.Unattached {
			waiting = append(waiting, m)
		}
	}
	if w.leader() != nil || len(waiting) < 2 {
		return
	}
	i := w.intN(len(waiting))
	for _, m := range []*machine{waiting[i], waiting[(i+1)%len(waiting)]} {
		m.process.moveClock(2 * second)
	}
}

func shutdown(w *world) {
	if m := w.victim(); m != nil {
		m.process.run(func() { m.process.input(raft.Shutdown{}) })
	}
}

func resign(w *world) {
	if p := w.leader(); p != nil {
		epoch := p.status.Epoch - raft.Epoch(w.intN(2))
		p.run(func() {
			p.input(raft.Resign{Epoch: epoch})
			p.input(raft.ReadHangs{}) // it concerns only a leader that has ignored the Resign of an old epoch
		})
	}
}

// move restarts a node at another port. Only one machine of a cluster moves, so that the others find the cluster
// through the rest.
func move(w *world) {
	m := w.machines[0]
	if m.process == nil || w.static || len(w.initialVoters) == 1 {
		return
	}
	w.crash(m, false)
	m.endpoint.Port++
}

// changeVoters asks the leader, or sometimes another node, to add or remove a voter or to describe the quorum.
func changeVoters(w *world) {
	p := w.leader()
	if p == nil {
		return
	}
	voters := p.status.Voters
	var request raft.Request
	switch w.intN(5) {
	case 0, 1:
		m := pick(w, w.machines)
		if !m.controller || m.process == nil {
			return
		}
		request = &raft.AddVoterRequest{
			TimeoutMillis:    2000,
			Voter:            m.directory.key,
			Endpoints:        []raft.Endpoint{m.endpoint},
			AckWhenCommitted: w.chance(0.5),
		}
		w.lastChange = w.now
	case 2, 3:
		// A dead voter goes first: without it there might be no majority.
		key := pick(w, voters).Key
		for _, v := range voters {
			if w.dead(v) {
				key = v.Key
			}
		}
		if w.chance(0.1) {
			key = pick(w, w.machines).directory.key
		}
		if !w.mayRemove(key) {
			return
		}
		request = &raft.RemoveVoterRequest{Voter: key}
		w.lastChange = w.now
	case 4:
		request = &raft.DescribeQuorumRequest{}
	}
	to := p.machine
	if w.chance(0.1) {
		to = pick(w, w.machines)
	}
	w.network.send(&call{request: request, timeout: 10 * second, done: func(outcome) {}}, to.endpoint)
}

// dead reports whether a voter's disk is gone.
func (w *world) dead(v raft.Voter) bool {
	d := w.check.directoryOf(v.Key)
	return d == nil || d.dead
}

// mayRemove reports whether a voter may be removed: it is dead, or no voter is.
func (w *world) mayRemove(key raft.ReplicaKey) bool {
	if w.dead(raft.Voter{Key: key}) {
		return true
	}
	for _, m := range w.machines {
		voters, _ := m.directory.voterSet()
		if slices.ContainsFunc(voters, w.dead) {
			return false
		}
	}
	return !slices.ContainsFunc(w.check.voters, w.dead)
}

// replaceDisk gives a voter a new empty disk if the others can continue without the old one: no voter change is in
// progress, the latest set is committed, and a majority of it keeps its disks.
func replaceDisk(w *world) {
	c := w.check
	m := w.victim()
	// A node whose quorum started with static voters considers itself a voter by its id alone until it learns otherwise.
	// With an empty disk it would vote twice, and for logs that lack what it had. That is Kafka's rule, so operators must
	// not do this.
	if m == nil || w.static || w.now < w.lastChange+10*second || len(c.voters) == 0 {
		return
	}
	for _, other := range w.machines {
		if _, at := other.directory.voterSet(); at > c.committedEnd() {
			return
		}
	}
	dead := 1
	for _, v := range c.voters {
		if w.dead(v) {
			dead++
		}
	}
	if 2*dead >= len(c.voters) ||
		!slices.ContainsFunc(c.voters, func(v raft.Voter) bool { return v.Key == m.directory.key }) {
		return
	}
	w.crash(m, true)
	w.logf("%s gets a new disk", m)
	m.replaceDisk()
}

// otherClusterRequest sends a request from another cluster to a node that knows its own cluster.
func otherClusterRequest(w *world) {
	m := w.victim()
	if m == nil || m.clusterID == "" {
		return
	}
	id := "another"
	epoch := m.process.status.Epoch + raft.Epoch(w.intN(3)) - 1
	key := raft.ReplicaKey{NodeID: pick(w, w.machines).id, DirectoryID: w.newID()}
	voter := raft.ReplicaKey{NodeID: raft.None}
	request := pick(w, []raft.Request{
		&raft.VoteRequest{ClusterID: &id, Voter: voter, ReplicaEpoch: epoch, Replica: key,
			LastOffset: 1 << 30, PreVote: w.chance(0.5)},
		&raft.BeginQuorumEpochRequest{ClusterID: &id, Voter: voter, LeaderID: key.NodeID, Epoch: epoch},
		&raft.EndQuorumEpochRequest{ClusterID: &id, LeaderID: key.NodeID, Epoch: epoch},
		&raft.FetchRequest{ClusterID: &id, Replica: key, Epoch: epoch, FetchOffset: 1 << 30, MaxBytes: 1000},
		&raft.FetchSnapshotRequest{ClusterID: &id, Replica: key, Epoch: epoch, MaxBytes: 1000},
		&raft.AddVoterRequest{ClusterID: &id, Voter: key, Endpoints: []raft.Endpoint{m.endpoint}},
		&raft.RemoveVoterRequest{ClusterID: &id, Voter: m.directory.key},
		&raft.UpdateVoterRequest{ClusterID: &id, Epoch: epoch, Voter: m.directory.key,
			Endpoints: []raft.Endpoint{{Listener: "CONTROLLER", Host: "another", Port: 1}}},
	})
	before := m.process.status
	w.network.send(&call{request: request, timeout: 10 * second, done: func(a outcome) {
		if a.failed {
			return
		}
		code := reflect.ValueOf(a.response).Elem().FieldByName("Code").Interface()
		if code != raft.InconsistentClusterID {
			w.fail("%s in epoch %d responds to %T of another cluster with error %d", m, before.Epoch, request, code)
		}
	}}, m.endpoint)
}

// forge sends a request about votes, leaders or voters with the id of any node, as any client of the port can.
func forge(w *world) {
	m := w.victim()
	if m == nil || m.clusterID == "" {
		return
	}
	epochs := []raft.Epoch{m.process.status.Epoch, m.process.status.Epoch + 1, 1 << 30, 1<<31 - 1}
	epoch := pick(w, epochs)
	voter := raft.ReplicaKey{NodeID: raft.None}
	key := pick(w, w.machines).directory.key
	if w.chance(0.3) {
		key.NodeID += 10
	}
	request := pick(w, []raft.Request{
		&raft.VoteRequest{Voter: voter, ReplicaEpoch: epoch, Replica: key, LastEpoch: epoch - 1, LastOffset: 1 << 30,
			PreVote: w.chance(0.5)},
		&raft.BeginQuorumEpochRequest{Voter: voter, LeaderID: key.NodeID, Epoch: epoch,
			Endpoints: []raft.Endpoint{pick(w, w.machines).endpoint}},
		&raft.EndQuorumEpochRequest{LeaderID: key.NodeID, Epoch: epoch, Successors: []raft.ReplicaKey{m.directory.key}},
		&raft.UpdateVoterRequest{Epoch: epoch, Voter: key, MaxKRaftVersion: 1,
			Endpoints: []raft.Endpoint{pick(w, w.machines).endpoint}},
		&raft.AddVoterRequest{Voter: raft.ReplicaKey{NodeID: key.NodeID + 20, DirectoryID: w.newID()},
			Endpoints: []raft.Endpoint{pick(w, w.machines).endpoint}},
	})
	w.network.send(&call{request: request, timeout: 10 * second, done: func(outcome) {}}, m.endpoint)
}

// loseDisk destroys the disk of a static voter, which starts again on an empty one. A majority keeps its disks, or has
// become voters again.
func (w *world) loseDisk(m *machine) {
	away := 1
	for _, other := range w.machines {
		if other != m && other.voter && other.away() {
			away++
		}
	}
	if !m.voter || m.process == nil || m.away() || 2*away >= len(w.initialVoters) {
		return
	}
	m.crash(true)
	w.after(w.micros(pick(w, []micros{10 * millisecond, 10 * millisecond, 3 * second})), m.start)
	w.logf("%s loses its disk", m)
	before := m.directory
	m.lost, m.formatted, m.clusterID = true, false, ""
	m.replaceDisk()
	m.directory.before = before
	w.counts.lostDisks++
}

// replaceObserver gives an observer a new empty disk, unless it is becoming a voter.
func replaceObserver(w *world) {
	for _, m := range w.machines {
		isVoter := func(v raft.Voter) bool { return v.Key.NodeID == m.id }
		if m.process != nil && w.now > w.lastChange+10*second && w.chance(0.5) &&
			!slices.ContainsFunc(w.initialVoters, isVoter) && !slices.ContainsFunc(w.check.voters, isVoter) {
			w.crash(m, true)
			w.logf("%s gets a new disk", m)
			m.replaceDisk()
		}
	}
}
