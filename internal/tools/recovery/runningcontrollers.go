package recovery

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
)

// witnesses says what works on this machine. The evidence is that a broker on another machine accepts a connection.
type witnesses struct {
	network    bool // this machine reaches a broker
	nameServer bool // this machine reaches a broker by its host name
}

func (s *Survey) witnesses(o Options) (w witnesses) {
	for _, address := range s.witnessAddresses(o) {
		if !o.Attempts[address].Remote {
			continue
		}
		w.network = true
		if _, err := netip.ParseAddrPort(address); err != nil { // the address has a name instead of an IP address
			w.nameServer = true
		}
	}
	return w
}

// isStopped judges one attempt to connect. A machine without a network finds every host silent, and one with the wrong
// name server finds every name unknown. So these two outcomes show a stopped node only if a witness shows that
// this machine is not the cause.
func isStopped(address string, a Attempt, w witnesses) evidence.Fact {
	switch {
	case a.Outcome == Accepted:
		return evidence.No()
	case a.Outcome == Refused:
		return evidence.Yes()
	case a.Outcome == Silent && w.network:
		return evidence.Yes()
	case a.Outcome == UnknownName && w.nameServer:
		return evidence.Yes()
	case a.Outcome == Silent:
		return evidence.Unknown("%s: %v, and no broker on another machine responds", address, a.Err)
	case a.Outcome == UnknownName:
		return evidence.Unknown("%s: %v, and no broker on another machine responds by name", address, a.Err)
	case a.Outcome == Failed:
		return evidence.Unknown("%s: %v", address, a.Err)
	}
	return evidence.Unknown("%s was not tried", address)
}

// isStopped judges a controller by all its addresses, of which some may be outdated. If the controller is not stopped,
// address is where it responds.
func (p peer) isStopped(attempts Attempts, w witnesses) (stopped evidence.Fact, address string) {
	if len(p.addresses) == 0 {
		return evidence.Unknown("neither the copies nor the configuration have the address of node %d", p.nodeID), ""
	}
	stopped = evidence.Yes()
	for _, a := range p.addresses {
		if p.waitsEmptyAt(a, attempts[a]) {
			continue
		}
		fact := isStopped(a, attempts[a], w)
		if fact.IsNo() {
			return fact, a
		}
		if fact.IsUnknown() {
			stopped = fact
		}
	}
	return stopped, ""
}

// waitsEmptyAt reports whether an empty node has replaced the controller at one of its addresses. That node must have
// the controller's id, or advertise this address. Any other node has responded through a load balancer, and says
// nothing about this controller.
func (p peer) waitsEmptyAt(address string, a Attempt) bool {
	voter, known := a.Empty.Get()
	return known && (voter.NodeID == p.nodeID || a.isEmptyVoterOf(address))
}

// waitsEmpty reports whether the controller waits under --auto, with an empty disk.
func (p peer) waitsEmpty(attempts Attempts) bool {
	return slices.ContainsFunc(p.addresses, func(address string) bool {
		voter, known := attempts[address].Empty.Get()
		return known && voter.NodeID == p.nodeID
	})
}

// isEmptyVoterOf reports whether an empty node has responded, and advertises this address.
func (a Attempt) isEmptyVoterOf(address string) bool {
	voter, known := a.Empty.Get()
	return known && strings.EqualFold(voter.Address, address)
}

const (
	fixStop       = "if a majority of the controllers can run on their own disks, start them instead. Otherwise stop it"
	fixConfirm    = "make sure that they are stopped. If a majority of the controllers can run, start them instead\n"
	fixConfirmOne = "make sure that it is stopped. If a majority of the controllers can run, start them instead\n"
)

// refuseLive refuses a recovery beside another controller that runs or may run: there would be two clusters. A
// controller that cannot be checked counts as running, unless the operator has declared it stopped. unchecked has the
// controllers that pass only because of that declaration.
func (s *Survey) refuseLive(o Options) (unchecked []int32, problems []*problem.Problem) {
	peers, votersKnown := s.peers(o)
	w := s.witnesses(o)
	var unconfirmed []int32
	var reasons []string
	for _, p := range peers {
		stopped, address := p.isStopped(o.Attempts, w)
		hasLeftQuorum := !p.votes && len(p.addresses) == 0 // only an older copy lists it
		switch {
		case stopped.IsYes(), hasLeftQuorum:
			continue
		case stopped.IsNo():
			problems = append(problems, respondsError(p, address, o))
		case o.declaresStopped(p.nodeID):
			unchecked = append(unchecked, p.nodeID)
		default:
			unconfirmed = append(unconfirmed, p.nodeID)
			reasons = append(reasons, stopped.Reason())
		}
	}
	problems = append(problems, refuseBootstrapServers(peers, o)...)
	if len(problems) == 0 {
		problems = refuseCallingVoters(peers, o)
	}
	switch {
	case len(problems) > 0: // a controller runs, so the advice to pass --stopped would be wrong
		return unchecked, problems
	case len(unconfirmed) > 0:
		what := problem.Named("voter", unconfirmed) + problem.ForCount(unconfirmed, " was", " were") + " not checked"
		problems = append(problems, newProblem(what+", and may still be running",
			strings.Join(reasons, "; "),
			s.fixUnconfirmed(unconfirmed, o)))
	case !votersKnown && !o.declaresStopped(o.self()):
		problems = append(problems, newProblem("the other voters were not checked, and may still be running",
			"no copy names the voters of this static quorum",
			fixConfirm+"then confirm that with this node's id: "+o.stoppedOption(o.self())))
	}
	return unchecked, problems
}

// fixUnconfirmed also names the option for combined nodes. The next run would ask for it, after a long wait.
func (s *Survey) fixUnconfirmed(voters []int32, o Options) string {
	fix := problem.ForCount(voters, fixConfirmOne, fixConfirm) + "then pass " + o.stoppedOption(voters...)
	image := s.furthest().Image
	if image == nil {
		return fix
	}
	if brokers := registered(voters, image); len(brokers) > 0 {
		fix += "\nonly if all disks of " + problem.Named("broker", brokers) + " are lost, also pass " +
			o.lostDisksOption(brokers...)
	}
	return fix
}

// respondsError refuses a recovery because of a controller that accepts connections at an address.
func respondsError(p peer, address string, o Options) *problem.Problem {
	fix := fixStop
	if !p.votes {
		fix += "\nif the controller is gone, and another program uses this address, pass " + o.lostOption(p.nodeID)
	}
	what := fmt.Sprintf("controller %d is still responding: a recovery would create two clusters", p.nodeID)
	return newProblem(what, address, fix)
}

// refuseBootstrapServers refuses a recovery if a bootstrap server responds that belongs to no known controller.
func refuseBootstrapServers(peers []peer, o Options) (problems []*problem.Problem) {
	for _, address := range o.BootstrapServers {
		isOfPeer := slices.ContainsFunc(peers, func(p peer) bool { return slices.Contains(p.addresses, address) })
		attempt := o.Attempts[address]
		if isOfPeer || attempt.Outcome != Accepted || attempt.isEmptyVoterOf(address) {
			continue
		}
		problems = append(problems, newProblem("a controller is still responding: a recovery would create two clusters",
			"controller.quorum.bootstrap.servers: "+address,
			fixStop+"\nif only a proxy responds there, take the address out of the setting until the recovery is done"))
	}
	return problems
}

// refuseCallingVoters refuses a recovery if a voter has called this address. That voter runs, even if this machine does
// not reach it, or the operator has declared it stopped.
func refuseCallingVoters(peers []peer, o Options) (problems []*problem.Problem) {
	callers := slices.Clone(o.Heard.Voters)
	for _, f := range o.Heard.Fetchers {
		if slices.ContainsFunc(peers, func(p peer) bool { return p.votes && p.nodeID == f.NodeID }) {
			callers = append(callers, f.Caller)
		}
	}
	slices.SortFunc(callers, compareCallers)
	for _, c := range slices.Compact(callers) {
		what := fmt.Sprintf("controller %d is still running: a recovery would create two clusters", c.NodeID)
		problems = append(problems, newProblem(what, "it sends requests to this node from "+c.Host, fixStop))
	}
	return problems
}

// idList writes node ids in ascending order, as --lost and --stopped take them.
func idList(ids []int32) string { return problem.IDs(slices.Sorted(slices.Values(ids))) }
