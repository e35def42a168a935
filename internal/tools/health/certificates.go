package health

import (
	"fmt"
	"slices"
	"strings"
)

// certificateObstacles describes the voters whose certificate Kafka refuses, unless the stopping node is no voter, or
// Kafka cannot use it either.
//
// kstorage accepts such a certificate, so the quorum looks healthy while a roll hands it to one voter after the other.
// In the end, no Kafka broker could connect to any leader. The faulty voters can stop, to load a corrected certificate.
func (v *View) certificateObstacles(stopping int32) (obstacles []string) {
	faulty := slices.DeleteFunc(slices.Clone(v.Probes), func(p Probe) bool { return !v.locksOutKafka(p) })
	hasFault := slices.ContainsFunc(faulty, func(p Probe) bool { return p.NodeID == stopping })
	if !v.Votes(stopping) || hasFault {
		return nil
	}
	// No faulty voter could stop before this one is repaired, so each would block the repair of the other. A voter that
	// only lags or times out is not exempt, because --wait would sooner or later see a healthy one in that state.
	if u := v.unreachable(stopping); u != nil && u.certain {
		return nil
	}
	for _, p := range slices.CompactFunc(faulty, func(a, b Probe) bool { return a.NodeID == b.NodeID }) {
		obstacles = append(obstacles, fmt.Sprintf("Kafka refuses the certificate of voter %d at %s, because %s "+
			"(renew that certificate first, and check that node %d would not load one with the same fault)",
			p.NodeID, p.Address, p.KeyUseFault, stopping))
	}
	return obstacles
}

// locksOutKafka reports whether a probe has found a certificate of its voter that Kafka refuses, on a listener to which
// a Kafka node may connect.
func (v *View) locksOutKafka(p Probe) bool {
	// Behind a load balancer, the certificate may be that of any voter.
	sharesAddress := func(other Probe) bool { return other.Address == p.Address && other.NodeID != p.NodeID }
	if p.KeyUseFault == "" || slices.ContainsFunc(v.Probes, sharesAddress) {
		return false
	}
	mayMissNodes := !v.HasFencedBrokers.IsYes()
	mayConnect := func(n *Node) bool { return !n.isKstorage() && !v.usesOtherListener(n, p.Listener) }
	return mayMissNodes || slices.ContainsFunc(v.sortedNodes(), mayConnect)
}

// usesOtherListener reports whether a node is known to connect to another listener of the voters. A name that the
// voters do not have proves nothing: in a static quorum, each node may have its own name for the same port.
func (v *View) usesOtherListener(n *Node, listener string) bool {
	file, known := n.File.Get()
	if !known || strings.EqualFold(file.ControllerListener, listener) {
		return false
	}
	isUsed := func(p Probe) bool { return strings.EqualFold(file.ControllerListener, p.Listener) }
	return slices.ContainsFunc(v.Probes, isUsed)
}
