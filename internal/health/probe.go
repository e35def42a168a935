package health

import (
	"fmt"
	"net"
	"slices"
	"strings"
)

// Probe is the attempt to connect to a voter at an address that it advertises. A voter fetches over a connection of its
// own, so a fetch does not show that the others can ask for its vote, or follow it.
type Probe struct {
	NodeID   int32
	Listener string
	Address  string
	Outcome  Outcome
	Reason   string // why the outcome is not Responded
}

// Outcome says how far a Probe got. A greater one got further.
type Outcome int

// The outcomes of a Probe.
const (
	NoConnection Outcome = iota // a timeout, an unknown name, or no route
	Refused                     // nothing listens at the address
	NoResponse                  // the connection was accepted, and the handshake timed out
	Rejected                    // the connection was accepted, and the handshake failed
	Responded                   // a controller has responded
)

// Connected reports whether the connection was accepted.
func (p Probe) Connected() bool { return p.Outcome >= NoResponse }

// unreachable says why a voter cannot be counted on in an election.
type unreachable struct {
	why     string // completes "voter N ..."
	certain bool   // otherwise the cause may be this machine's network
}

func (u *unreachable) describe(id int32) string {
	fix := "correct its listeners and advertised.listeners"
	if !u.certain {
		fix += ", or run the command on a machine that reaches every voter"
	}
	return fmt.Sprintf("voter %d %s (%s)", id, u.why, fix)
}

// unreachable compares the probes of a voter with those of the others. It returns nil for a voter that is as reachable
// as they are. That includes a client that reaches no voter at all, such as one behind a firewall: see probeWarnings.
func (v *View) unreachable(id int32) *unreachable {
	probes := slices.DeleteFunc(slices.Clone(v.Probes), func(p Probe) bool { return p.NodeID != id })
	// A listener that is only for tools may have one address for all voters, as behind a load balancer.
	own := slices.DeleteFunc(slices.Clone(probes), v.leadsToLeader)
	if len(own) == 0 && len(probes) > 0 {
		return &unreachable{"advertises " + probes[0].Address + ", which other nodes resolve to another voter", true}
	}
	var doubt *unreachable
	compared := false
	for _, p := range own {
		expected, reachable := v.expectedOutcome(p.Listener)
		if !reachable {
			continue
		}
		compared = true
		failure := fmt.Sprintf("fetches, but does not respond at %s: %s", p.Address, p.Reason)
		switch {
		case p.Outcome == Responded || p.Outcome == expected:
		case p.Outcome == Refused, p.Outcome == Rejected && expected == Responded:
			return &unreachable{failure, true}
		default:
			doubt = &unreachable{failure, false}
		}
	}
	if !compared && slices.ContainsFunc(v.Probes, Probe.Connected) {
		return &unreachable{"advertises no address on a listener where the other voters respond", false}
	}
	return doubt
}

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

// leadsToLeader reports whether the address of a follower is the leader's, on the leader's machine. The probe may
// succeed all the same, and says nothing about the follower.
func (v *View) leadsToLeader(follower Probe) bool {
	leaderID := v.Watch.Last.LeaderID
	if follower.NodeID == leaderID {
		return false
	}
	_, port, _ := net.SplitHostPort(follower.Address)
	return slices.ContainsFunc(v.Probes, func(leader Probe) bool {
		_, leaderPort, _ := net.SplitHostPort(leader.Address)
		isLocal := IsLocalhost(follower.Address) && !isLoopback(leader.Address) && port == leaderPort
		return leader.NodeID == leaderID && (leader.Address == follower.Address || isLocal)
	})
}

// IsLocalhost reports whether host:port means another machine on each machine. Debian resolves the machine's own name
// to 127.0.1.1. Other loopback addresses are chosen on purpose, for several nodes on one machine.
func IsLocalhost(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return slices.Contains([]string{"localhost", "127.0.0.1", "127.0.1.1", "::1"}, strings.ToLower(host))
}

func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return IsLocalhost(address) || net.ParseIP(host).IsLoopback()
}

// probeWarnings says what the probes leave open.
func (v *View) probeWarnings() (warnings []string) {
	voters := sortedVoters(v.Watch.Last)
	if len(voters) < 2 { // no election needs a connection
		return nil
	}
	const unchecked = ", so it has not checked that they reach each other: run it on a controller's machine"
	switch {
	case len(v.Probes) == 0:
		return []string{"the cluster does not show this client the addresses of the voters" + unchecked +
			", with --bootstrap-controller"}
	case !slices.ContainsFunc(v.Probes, Probe.Connected):
		first := v.Probes[0]
		return []string{fmt.Sprintf("this client reaches none of the voters (%s: %s)%s",
			first.Address, first.Reason, unchecked)}
	}
	for _, voter := range voters {
		if u := v.unreachable(voter.NodeID); u != nil && !u.certain && v.Watch.state(voter) != Down {
			warnings = append(warnings, u.describe(voter.NodeID))
		}
	}
	return warnings
}

// handshakeWarnings is not empty if the probes show only that the voters accept connections.
func (v *View) handshakeWarnings() []string {
	responded := slices.ContainsFunc(v.Probes, func(p Probe) bool { return p.Outcome == Responded })
	if responded || !slices.ContainsFunc(v.Probes, Probe.Connected) {
		return nil
	}
	return []string{"the settings of this client do not fit the controller listener, so it has checked only that the " +
		"voters accept connections: --bootstrap-controller also checks TLS and SASL"}
}
