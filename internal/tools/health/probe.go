package health

import (
	"fmt"
	"net"
	"slices"

	"kstorage/internal/config/addressing"
)

// Probe is the attempt to connect to a voter at an address that it advertises. A voter fetches over a connection that
// it has opened itself. So a fetch does not show that the other voters can connect to it, which an election needs.
type Probe struct {
	NodeID   int32
	Listener string
	Address  string
	Replaces string // the address in the voter set, if only the registration has Address; otherwise ""
	Outcome  Outcome
	Reason   string // why the outcome is not Responded

	KeyUseFault string // why Kafka refuses the certificate that this client has accepted there, or ""
}

// Outcome says how far a Probe got. A greater one got further.
type Outcome int

// The outcomes of a Probe.
const (
	NoConnection Outcome = iota // a timeout, an unknown name, or no route
	Refused                     // nothing listens at the address, or only another cluster
	NoResponse                  // the connection was accepted, and the handshake timed out
	Rejected                    // the connection was accepted, and the handshake failed
	Responded                   // a controller has responded
)

// Connected reports whether the connection was accepted.
func (p Probe) Connected() bool { return p.Outcome >= NoResponse }

// unreachable says why a voter cannot be counted on in an election.
type unreachable struct {
	why      string // completes "voter N ..."
	certain  bool   // the fault is the voter's; if false, it may also be in this machine's network
	replaces string // see Probe

	mayBeStarting bool // Kafka fetches some seconds before it responds on its listeners
}

func (u *unreachable) describe(id int32) string {
	fix := "correct its listeners and advertised.listeners"
	if u.replaces != "" {
		fix = "write its address in the voter set, " + u.replaces + ", into its advertised.listeners, and restart it"
	}
	if u.mayBeStarting {
		fix = "wait if it is still starting; otherwise " + fix
	}
	if !u.certain && u.replaces == "" { // on the voter's machine, its own name would pass
		fix += ", or run the command on a machine that reaches every voter"
	}
	return fmt.Sprintf("voter %d %s (%s)", id, u.why, fix)
}

// unreachable compares the probes of a voter with those of the others. It returns nil for a voter that is as reachable
// as they are. That includes a client that reaches no voter at all, such as one behind a firewall: see probeWarnings.
func (v *View) unreachable(id int32) *unreachable {
	probes := slices.DeleteFunc(slices.Clone(v.Probes), func(p Probe) bool { return p.NodeID != id })
	// One address that reaches the voter itself is enough. A listener for tools may have the same address on all voters,
	// as behind a load balancer.
	own := slices.DeleteFunc(slices.Clone(probes), v.pointsAtLeader)
	for _, p := range probes {
		decides := len(own) == 0 || p.Replaces != ""
		if decides && v.pointsAtLeader(p) {
			why := "advertises " + p.Address + ", at which the other nodes reach a different voter"
			return &unreachable{why: why, certain: true, replaces: p.Replaces}
		}
	}
	var suspected *unreachable
	compared := false
	for _, p := range own {
		expected, reachable := v.expectedOutcome(p.Listener)
		if !reachable {
			continue
		}
		compared = true
		if p.Outcome == Responded || p.Outcome == expected {
			continue
		}
		why := fmt.Sprintf("fetches, but does not respond at %s: %s", p.Address, p.Reason)
		rejectsValidClient := p.Outcome == Rejected && expected == Responded
		if p.Outcome == Refused || rejectsValidClient {
			return &unreachable{why: why, certain: true, replaces: p.Replaces, mayBeStarting: true}
		}
		suspected = &unreachable{why: why, replaces: p.Replaces, mayBeStarting: true}
	}
	if !compared && v.reachesAnyVoter() {
		return &unreachable{why: "advertises no address on a listener where the other voters respond"}
	}
	return suspected
}

// needsRepair reports whether a voter is unreachable, or advertises an address that the leader has not stored. On the
// voter's own machine, the probe of that address may succeed.
func (v *View) needsRepair(id int32) bool {
	isUnstored := func(p Probe) bool { return p.NodeID == id && p.Replaces != "" }
	return v.unreachable(id) != nil || slices.ContainsFunc(v.Probes, isUnstored)
}

// reachesAnyVoter reports whether a voter has accepted a connection of this client.
func (v *View) reachesAnyVoter() bool { return slices.ContainsFunc(v.Probes, Probe.Connected) }

// expectedOutcome returns the outcome of a good voter on a listener, and whether any voter accepts connections there.
// The leader sets the standard, because the followers reach it: a handshake that fails there is this client's fault.
func (v *View) expectedOutcome(listener string) (best Outcome, reachable bool) {
	for _, p := range v.Probes {
		if p.Listener != listener || !p.Connected() {
			continue
		}
		if p.NodeID == v.Watch.Last.LeaderID {
			return p.Outcome, true
		}
		best = max(best, p.Outcome)
		reachable = true
	}
	return best, reachable
}

// pointsAtLeader reports whether the leader would reach itself at the address of a follower. The probe of such an
// address may succeed, but says nothing about the follower.
func (v *View) pointsAtLeader(follower Probe) bool {
	leaderID := v.Watch.Last.LeaderID
	if follower.NodeID == leaderID {
		return false
	}
	_, port, _ := net.SplitHostPort(follower.Address)
	for _, leader := range v.Probes {
		if leader.NodeID != leaderID {
			continue
		}
		_, leaderPort, _ := net.SplitHostPort(leader.Address)
		// If the leader has a loopback address too, the whole cluster runs on one machine.
		isLeadersLocalPort := addressing.IsLocalhost(follower.Address) && port == leaderPort &&
			!addressing.IsLoopback(leader.Address)
		if leader.Address == follower.Address || isLeadersLocalPort {
			return true
		}
	}
	return false
}

// probeWarnings says what the probes could not check, and names the voters that may be unreachable.
func (v *View) probeWarnings() (warnings []string) {
	voters := sortedVoters(v.Watch.Last)
	if len(voters) < 2 { // a single voter elects itself without any connection
		return nil
	}
	const unchecked = ", so it has not checked that they reach each other: run it on a controller's machine"
	switch {
	case len(v.Probes) == 0:
		return []string{"the cluster does not show this client the addresses of the voters" + unchecked +
			v.IfControllersServe(", with --bootstrap-controller")}
	case !v.reachesAnyVoter():
		first := v.Probes[0]
		return []string{fmt.Sprintf("this client reaches none of the voters (%s: %s)%s",
			first.Address, first.Reason, unchecked)}
	}
	for _, voter := range voters {
		if v.Watch.state(voter) == Down {
			continue
		}
		if u := v.unreachable(voter.NodeID); u != nil && !u.certain {
			warnings = append(warnings, u.describe(voter.NodeID))
		}
	}
	return warnings
}

// handshakeWarnings returns a warning if the voters accept connections, but no handshake has succeeded.
func (v *View) handshakeWarnings() []string {
	responded := slices.ContainsFunc(v.Probes, func(p Probe) bool { return p.Outcome == Responded })
	if responded || !v.reachesAnyVoter() {
		return nil
	}
	return []string{"the TLS or SASL settings of this client do not fit the controller listener, so it has checked " +
		"only that the voters accept connections" +
		v.IfControllersServe(": for a full check, use --bootstrap-controller with that listener's settings")}
}
