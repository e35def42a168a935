package rendezvous

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"
)

var (
	seeds     = flag.Uint64("seeds", 1000, "the number of simulated runs")
	firstSeed = flag.Uint64("seed", 0, "the seed of the first run")
)

var (
	errSecondCluster = errors.New("a second cluster while a disk of the first is left")
	errStolenVote    = errors.New("a new disk has the vote of a lost one")
	errUnfinished    = errors.New("unfinished")
	errFailed        = errors.New("nodes that agree have failed")
)

// bug is a fault that a test plants in the simulated host.
type bug string

const (
	reusedDirectoryID   bug = "the directory id follows from the address"
	volatileProposal    bug = "a proposal is not stored"
	formatsOnProposal   bug = "a node formats in the first phase"
	silentIsEmpty       bug = "a silent peer counts as agreeing"
	trustsRequests      bug = "a request counts as a response"
	confirmsAnyID       bug = "a running peer confirms any cluster id"
	confirmsNoID        bug = "a running peer confirms no cluster id"
	neverDrawsAnotherID bug = "a node never gives up its proposal"
)

// simDisk is the disk of an initial voter.
type simDisk struct {
	state    State  // the zero State: none is stored
	cluster  string // of meta.properties
	votes    bool   // it was formatted as an initial voter
	finished bool
}

// host is an initial voter that runs `format --auto && start` whenever it is up.
type host struct {
	address string
	nodeID  int32
	disk    *simDisk
	up      bool
	machine *Machine // nil while it is down or runs
	asking  map[string]bool
}

func (h *host) runs() bool { return h.up && h.machine == nil }

type world struct {
	*rand.Rand
	bug      bug
	now      time.Time
	hosts    []*host
	inFlight []func()                      // messages, delivered in any order
	faulty   bool                          // messages get lost
	lostDisk bool                          // some disk was lost
	voters   map[string]map[*host]*simDisk // by cluster id: the disks that got the votes
	err      error
}

func simulate(seed uint64, planted bug) error {
	w := &world{Rand: rand.New(rand.NewPCG(seed, 0)), bug: planted, now: time.Unix(1, 0), faulty: true,
		voters: map[string]map[*host]*simDisk{}}
	for i := range []int{1, 2, 3, 3, 3, 3, 4, 5}[w.IntN(8)] {
		w.hosts = append(w.hosts, &host{address: fmt.Sprint("host", i), nodeID: int32(i), disk: &simDisk{}})
	}
	kills, losses := w.IntN(30), w.IntN(3)*w.IntN(6) // in a thousand steps
	for range w.IntN(150 * len(w.hosts)) {
		switch h, n := w.host(), w.IntN(1000); {
		case n < losses:
			h.up, h.machine, h.disk, w.lostDisk = false, nil, &simDisk{}, true
		case n < losses+kills:
			h.up = false
			h.machine = nil
		case n < losses+kills+5:
			w.now = w.now.Add(longLinger)
		case n < losses+kills+25:
			w.forge(h)
		default:
			w.step()
		}
	}
	w.faulty = false
	for range 20_000 {
		if w.err != nil || w.finished() || w.mayHang() {
			return w.err
		}
		w.step()
	}
	return errUnfinished
}

func (w *world) host() *host { return w.hosts[w.IntN(len(w.hosts))] }

func (w *world) step() {
	w.now = w.now.Add(10 * time.Millisecond)
	switch h, n := w.host(), w.IntN(5); {
	case n < 2 && len(w.inFlight) > 0:
		i := w.IntN(len(w.inFlight))
		deliver := w.inFlight[i]
		w.inFlight = slices.Delete(w.inFlight, i, i+1)
		deliver()
	case !h.up:
		w.start(h)
	case h.runs():
	case n == 2:
		w.act(h)
	default:
		w.ask(h, w.host())
	}
}

func (w *world) start(h *host) {
	h.up = true
	if h.disk.finished {
		return
	}
	if h.disk.state.DirectoryID == uuid.Nil {
		w.drawID(h)
	}
	cfg := Config{Bootstraps: true}
	for _, peer := range w.hosts {
		if peer != h {
			cfg.Peers = append(cfg.Peers, peer.address)
		}
	}
	h.machine, h.asking = New(cfg, h.disk.state), map[string]bool{}
}

func (w *world) drawID(h *host) {
	id := uuid.UUID{1}
	for i := 1; i < len(id) && w.bug != reusedDirectoryID; i++ {
		id[i] = byte(w.Uint32())
	}
	h.disk.state = State{Voter: Voter{h.address, h.nodeID, id}}
}

func (w *world) lost() bool { return w.faulty && w.IntN(10) == 0 }

func (w *world) ask(h, peer *host) {
	if peer == h || h.asking[peer.address] {
		return
	}
	m, asking, sent := h.machine, h.asking, h.machine.Status()
	asking[peer.address] = true
	w.inFlight = append(w.inFlight, func() {
		var r Response
		if !w.lost() {
			r = w.respond(peer, sent)
		}
		w.inFlight = append(w.inFlight, func() {
			if w.lost() {
				r = Response{}
			}
			if r.Kind == Silent && w.bug == silentIsEmpty {
				r = Response{Kind: Waiting, Status: Status{Voter{peer.address, peer.nodeID, uuid.Max}, sent.ClusterID, false}}
			}
			asking[peer.address] = false
			m.Response(peer.address, sent, r)
		})
	})
}

func (w *world) respond(h *host, from Status) Response {
	switch {
	case !h.up:
		return Response{}
	case !h.runs():
		h.machine.Request(from)
		return Response{Kind: Waiting, Status: h.machine.Status()}
	}
	r := Response{Kind: Running, HasLeader: w.isMajority(func(o *host) bool {
		return o.runs() && o.disk.votes && o.disk.cluster == h.disk.cluster
	})}
	switch {
	case w.bug == confirmsAnyID && from.ClusterID != "":
		r.ClusterID = from.ClusterID
	case r.HasLeader, from.ClusterID == h.disk.cluster && w.bug != confirmsNoID:
		r.ClusterID = h.disk.cluster
	}
	return r
}

// forge sends the request that would do the most harm, in the name of a peer.
func (w *world) forge(h *host) {
	peer := w.host()
	if h.machine == nil || peer == h {
		return
	}
	from := Status{peer.disk.state.Voter, h.machine.Status().ClusterID, true}
	h.machine.Request(from)
	if w.bug == trustsRequests {
		h.machine.Response(peer.address, Status{}, Response{Kind: Waiting, Status: from})
	}
}

func (w *world) act(h *host) {
	step := h.machine.Next(w.now)
	if step.Action == Propose && w.bug == formatsOnProposal {
		step.Action = Format
		step.State.Formatted = true
	}
	switch step.Action {
	case Reset:
		if w.bug != neverDrawsAnotherID {
			w.drawID(h)
			h.machine.Stored(h.disk.state)
		}
	case Propose:
		h.machine.Stored(step.State)
		if w.bug != volatileProposal {
			h.disk.state = step.State
		}
	case Format:
		h.disk.state = step.State
		w.format(h, step.State.ClusterID(), true)
		h.machine.Stored(step.State)
	case Join:
		// The host fetches from the leader first, so the cluster still has one.
		id := h.machine.latest[step.Address].ClusterID
		if w.isMajority(func(o *host) bool { return o.runs() && o.disk.votes && o.disk.cluster == id }) {
			w.format(h, id, false)
			h.disk.finished = true
			h.machine = nil
		}
	case Finish:
		h.disk.finished = true
		h.machine = nil
	case Fail:
		w.err = errFailed
	}
}

// format checks both rules of safety.
func (w *world) format(h *host, cluster string, votes bool) {
	h.disk.cluster = cluster
	h.disk.votes = votes
	for _, other := range w.hosts {
		if other.disk.cluster != "" && other.disk.cluster != cluster {
			w.err = errSecondCluster
		}
	}
	if !votes {
		return
	}
	if w.voters[cluster] == nil {
		w.voters[cluster] = map[*host]*simDisk{}
	}
	if first := w.voters[cluster][h]; first != nil && first != h.disk {
		w.err = errStolenVote
	}
	w.voters[cluster][h] = h.disk
}

func (w *world) isMajority(is func(*host) bool) bool {
	n := 0
	for _, h := range w.hosts {
		if is(h) {
			n++
		}
	}
	return 2*n > len(w.hosts)
}

// finished reports whether all nodes run. Unless a disk was lost, all of them must vote.
func (w *world) finished() bool {
	return !slices.ContainsFunc(w.hosts, func(h *host) bool { return !h.runs() || (!h.disk.votes && !w.lostDisk) })
}

// mayHang reports whether a cluster exists that can never have a majority, because its disks were lost.
func (w *world) mayHang() bool {
	i := slices.IndexFunc(w.hosts, func(h *host) bool { return h.disk.cluster != "" })
	return i >= 0 && w.lostDisk && !w.isMajority(func(h *host) bool {
		return h.disk.state.ClusterID() == w.hosts[i].disk.cluster
	})
}

func TestSimulation(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		if err := simulate(seed, ""); err != nil {
			t.Fatalf("replay: go test ./internal/tools/rendezvous -run TestSimulation -seeds=1 -seed=%d\n%v",
				seed, err)
		}
	}
}

func TestSimulationFindsPlantedBugs(t *testing.T) {
	for _, c := range []struct {
		bug  bug
		want error
		from uint64 // the search starts at a seed that has found the bug
	}{
		{reusedDirectoryID, errStolenVote, 39},
		{volatileProposal, errUnfinished, 25},
		{formatsOnProposal, errSecondCluster, 13},
		{silentIsEmpty, errSecondCluster, 126},
		{trustsRequests, errSecondCluster, 1663},
		{confirmsAnyID, errSecondCluster, 1237},
		{confirmsNoID, errUnfinished, 25},
		{neverDrawsAnotherID, errUnfinished, 13},
	} {
		t.Run(string(c.bug), func(t *testing.T) {
			for seed := c.from; seed < 50_000; seed++ {
				if simulate(seed, c.bug) == c.want {
					t.Log("found with seed", seed)
					return
				}
			}
			t.Errorf("no run ends with %q", c.want)
		})
	}
}
