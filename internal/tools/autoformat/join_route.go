package autoformat

import (
	"context"
	"fmt"
	"time"

	"kstorage/features"
	"kstorage/internal/base/hostport"
	"kstorage/internal/base/problem"
	"kstorage/internal/config/addressing"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/rendezvous"
)

// Whether a Kafka broker can use the addresses of a static quorum. Package addressing has the rules.

// responderTimeout is how long the leader may take to respond at its advertised address. A firewall may drop the
// packets to it, and the node often joins all the same.
const responderTimeout = 5 * time.Second

// readWithRoute is readAsServer, and also finds the route of a Kafka broker.
func (n *joiningNode) readWithRoute(ctx context.Context, r report) leaderRead {
	read := n.readAsServer(ctx, r)
	if read.err != nil || read.showsDynamicQuorum() || !n.mayRunKafkaBroker(read.log.Image.MetadataVersion()) {
		return read
	}
	route := &addressing.BrokerRoute{File: n.Config.Addresses(), LeaderID: r.leaderID}
	if route.NeedsAdvertised() {
		route.Advertised, read.err = n.askAdvertised(ctx, read)
		if read.err != nil { // a missing address would count as a good one
			return read
		}
	}
	if route.NeedsResponder() {
		route.Responder = n.confirmedResponder(ctx, route.Advertised, r)
		// The guards need fresh metadata, and this read fails if another node has become the leader meanwhile.
		read = n.readAt(ctx, r, read.leader.Address)
	}
	read.route = route
	return read
}

func (n *joiningNode) mayRunKafkaBroker(level features.MetadataVersion) bool {
	return n.Config.IsBroker && !n.Kstorage && !level.SupportsClusterID()
}

// askAdvertised returns the address that the leader names for itself, or "". A follower may name the leader's entry
// instead, if it has restarted in this epoch.
func (n *joiningNode) askAdvertised(ctx context.Context, read leaderRead) (string, error) {
	c := n.connect(read.leader.Address)
	defer c.Close()
	probed, err := c.Probe(ctx, rendezvous.Status{}, nil)
	if err != nil || probed.Running == nil || probed.Running.Endpoint.Host == "" {
		return "", err
	}
	return probed.Running.Endpoint.Address(), nil
}

// confirmedResponder is responderAt, but takes no single failure for an unreachable address. A broker may join with
// such an address, whereas a follower there stops it.
func (n *joiningNode) confirmedResponder(ctx context.Context, address string, r report) addressing.Responder {
	// Both requests go out at once, so that a firewall does not double the wait.
	second := make(chan addressing.Responder)
	go func() { second <- n.responderAt(ctx, address, r) }()
	responder := n.responderAt(ctx, address, r)
	other := <-second
	if responder == addressing.NoNode {
		responder = other
	}
	// One stall of the network fails both, so a follower counts until two attempts in a row have missed it. In the
	// first attempt, a stall that outlasts both requests cannot be told from a firewall.
	previous := n.lastResponder
	n.lastResponder = responder
	if responder == addressing.NoNode && previous == addressing.Follower {
		return previous
	}
	return responder
}

// responderAt leaves most of the run's time to the other guards. Its limit does not shrink during a wait, because the
// last calls would then take a follower for an unreachable address, which may be no obstacle.
func (n *joiningNode) responderAt(ctx context.Context, address string, r report) addressing.Responder {
	limit := responderTimeout
	if n.Timeout > 0 {
		limit = min(limit, n.Timeout/3)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	c := n.connect(address)
	defer c.Close()
	return c.Responder(ctx, r.ClusterID, r.epoch)
}

// judgeRoute returns an obstacle if the node's release of Kafka is known to fail.
func (n *joiningNode) judgeRoute(view clusterView) *problem.Problem {
	fault := view.routeFault()
	// A stray jar is usually older than the server, and no fault stops only the older releases.
	release := n.serverAt(view.image.MetadataVersion(), n.Format.Server)
	isKnown := release != nil && n.Format.NewerServer == nil
	if fault == nil || !isKnown || !fault.Stops(release) {
		return nil
	}
	return &problem.Problem{
		What:  fmt.Sprintf("addresses that a broker of Kafka %v can use", release),
		Where: fault.What,
		Fix:   fault.Fix + "\nafter a change of this node's configuration, run the command again",
	}
}

func (v clusterView) routeFault() *addressing.BrokerFault {
	if v.route == nil {
		return nil
	}
	return v.route.Fault()
}

// voters returns the ids of the voters, or nil if the leader has not described the quorum.
func (v clusterView) voters() []int32 {
	if q, known := v.quorum.Get(); known {
		return q.VoterIDs()
	}
	return nil
}

// warnOfAddresses warns a node that joins a static quorum in spite of a wrong address.
func (n *joiningNode) warnOfAddresses(view clusterView) {
	if view.route != nil {
		n.warnings = append(n.warnings, view.route.Warnings(view.voters())...)
	}
	if view.routeFault() != nil { // its cure is also that of a shared address
		return
	}
	isDynamic := len(view.voterSet) > 0 || view.skipped.Voters
	if isDynamic || !view.advertises {
		return
	}
	if address, voters := addressing.Shared(n.registeredAddresses(view.image)); address != "" {
		shared := problem.Problem{Fix: addressing.FixShared}
		n.warn("%s advertise the same address, %s, so a Kafka broker can lose the leader in an election; %s",
			problem.Named("voter", voters), address, shared.FixOnOneLine())
	}
}

// registeredAddresses returns what the other static voters have last advertised on the controller listener. This node's
// own registration is that of its former disk.
func (n *joiningNode) registeredAddresses(image *metadata.Image) map[int32]string {
	advertised := map[int32]string{}
	for _, voter := range n.Config.QuorumVoters {
		registered := image.Controller(voter.NodeID)
		if registered == nil || voter.NodeID == n.Config.NodeID {
			continue
		}
		if e, found := registered.Endpoint(n.Config.ControllerListener()); found {
			advertised[voter.NodeID] = hostport.Join(e.Host, e.Port)
		}
	}
	return advertised
}
