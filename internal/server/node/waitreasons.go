package node

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"kstorage/features"
	"kstorage/internal/base/nss"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/monitor"
	"kstorage/internal/server/replica"
)

// A node that is not ready logs the reason after firstWaitReport, and then once in each waitReportInterval.
const (
	firstWaitReport    = 5 * time.Second
	waitReportInterval = time.Minute
)

// waitsFor returns what this node waits for, or "" if it is ready.
func (n *node) waitsFor(v *replica.View) string {
	version := v.Image.MetadataVersion()
	silence, refusal := n.leaderSilence(v), ""
	if v.Leader.LeaderID == raft.None || silence > 0 {
		refusal = n.certificateRefusal()
	}
	switch {
	case n.isUnauthorized(v):
		return fmt.Sprintf("authorization to join the quorum: other controllers refuse this node with %s. %s. "+
			"For a controller, an ACL is not enough: it applies only while there is a leader",
			errorcode.Name(int16(n.raftLoop.authError.Load())), n.fixOwnSuperUser())
	case refusal != "":
		return refusal
	case len(v.AwaitedVoters) > 0:
		return fmt.Sprintf("the other nodes of controller.quorum.voters: no response yet from %s. "+
			"This node was not formatted, so it needs all of them until the cluster has its first metadata. "+
			"Apache Kafka responds only in version 4.0 or newer", strings.Trim(fmt.Sprint(v.AwaitedVoters), "[]"))
	case n.canOnlyJoin(v):
		return fmt.Sprintf("a leader of the quorum: none found through %s. This controller was not formatted as a voter, "+
			"so it can only join. Only for a new cluster, which has never had a leader, stop each of the first controllers, "+
			"empty its log directories if you have formatted them, and format it (on this node: %v). "+
			"Otherwise it joins once the cluster has a leader. %s", monitor.Addresses(n.settings.Raft.BootstrapServers),
			n.settings.Arguments.Kstorage("format", "--auto"), n.noLeaderAdvice())
	case v.Leader.LeaderID == raft.None:
		why := fmt.Sprintf("a leader of the quorum: none found through %s. %s",
			monitor.Addresses(n.settings.Raft.BootstrapServers), n.noLeaderAdvice())
		if version == 0 {
			why += ". If this is a new cluster, format its first controllers with " + shell.Kstorage("format").String() +
				", either all with the same --cluster-id or all without, and start all of them"
		}
		return why
	case silence > 0:
		return fmt.Sprintf("a response from the leader, node %d at %s, silent for %v. %s",
			v.Leader.LeaderID, v.Leader.Endpoint.Address(), silence, n.noLeaderAdvice())
	case !v.CaughtUp:
		return fmt.Sprintf("the cluster metadata from the leader, node %d at %s",
			v.Leader.LeaderID, v.Leader.Endpoint.Address())
	case v.ClusterID == "" && version != 0 && !version.SupportsClusterID():
		return n.cannotLearnID(version)
	case v.ClusterID == "":
		return "the cluster id, which the active controller writes with its first records"
	}
	if n.broker != nil {
		return n.broker.WaitsFor()
	}
	return ""
}

// canOnlyJoin reports whether this controller has never known a leader, and has no voters with which to elect one.
func (n *node) canOnlyJoin(v *replica.View) bool {
	knowsNoLeader := v.LastLeader == raft.None && v.Leader.LeaderID == raft.None
	hasNoMetadata := v.Image.MetadataVersion() == 0
	return n.settings.IsController && knowsNoLeader && hasNoMetadata && len(v.Voters) == 0
}

// isUnauthorized reports whether other controllers refuse to authorize this node. One that has not loaded the ACLs yet
// responds with UNKNOWN_SERVER_ERROR, as Kafka does.
func (n *node) isUnauthorized(v *replica.View) bool {
	code := raft.Code(n.raftLoop.authError.Load())
	maybeRefused := code == raft.UnknownServerError && n.settings.Rules != nil
	refused := code == raft.ClusterAuthorization || maybeRefused
	return refused && v.Leader.LeaderID != n.settings.Raft.NodeID
}

// certificateRefusal returns which nodes refuse this node's certificate and what to do, or "" if none does.
func (n *node) certificateRefusal() string {
	var by []string
	for _, s := range n.peers.Silent() {
		if s.Auth != nil && s.Auth.OwnCertificate() {
			by = append(by, fmt.Sprintf("%s (%v)", s.Address, s.Auth))
		}
	}
	if by == nil {
		return ""
	}
	slices.Sort(by)
	return fmt.Sprintf("other nodes to accept its certificate. It is refused by %s. The certificate is %s. "+
		"Replace it: files are reloaded automatically",
		strings.Join(slices.Compact(by), ", "), n.settings.ToControllers.Stores().Refused())
}

// noLeaderAdvice returns what to do about a quorum without a leader.
func (n *node) noLeaderAdvice() string {
	var silent, unresolved, advice []string
	lost := false
	for _, s := range n.peers.Silent() {
		switch {
		case s.DNS != nil:
			unresolved = append(unresolved, fmt.Sprintf("%s (%s)", s.Address, whyUnresolved(s.DNS)))
		case s.ID <= raft.None: // a bootstrap server, which may be the same node
		case s.Auth != nil:
			silent = append(silent, fmt.Sprintf("%d at %s (%v)", s.ID, s.Address, s.Auth))
		default:
			silent, lost = append(silent, fmt.Sprintf("%d at %s", s.ID, s.Address)), true
		}
	}
	if unresolved != nil {
		slices.Sort(unresolved)
		advice = append(advice, "DNS does not resolve "+strings.Join(slices.Compact(unresolved), ", "),
			"Check these names and the DNS server")
	}
	if silent == nil {
		advice = append(advice, "Check that a majority of the controllers is running and reachable")
	} else {
		advice = append(advice,
			"A majority of the controllers must be running, and these do not respond: "+strings.Join(silent, ", "))
	}
	if lost && unresolved == nil {
		advice = append(advice, fmt.Sprintf("If their disks are lost, run %v on the metadata directories that remain",
			shell.Kstorage("check")))
	}
	return strings.Join(advice, ". ")
}

func whyUnresolved(err *net.DNSError) string {
	if gap := nss.Find(err); gap != nil {
		return gap.Reason() + ": " + gap.Fix()
	}
	return err.Err
}

// leaderSilence returns the time since the leader's last successful Fetch response, or 0 up to two fetch timeouts. A
// follower keeps its leader until it finds another one, as in Kafka, so the view does not show that the leader is gone.
func (n *node) leaderSilence(v *replica.View) time.Duration {
	if v.Leader.LeaderID == n.settings.Raft.NodeID {
		return 0
	}
	silence := n.clock.Now() - raft.Millis(n.raftLoop.lastFetchAt.Load())
	if silence <= 2*n.settings.Raft.FetchTimeoutMillis {
		return 0
	}
	return (time.Duration(silence) * time.Millisecond).Round(time.Second)
}

// reportWaits logs what the node waits for.
func (n *node) reportWaits(ctx context.Context) {
	for pause := firstWaitReport; wire.Sleep(ctx, pause); pause = waitReportInterval {
		if why := n.waitsFor(n.views.Load()); why != "" {
			n.Log.Warn("Waiting", "for", why)
		}
	}
}

// waitReady reports when the node is ready for the first time. It logs Kafka's line, which container images wait for.
func (n *node) waitReady(ctx context.Context) {
	running := (<-chan struct{})(nil)
	if n.broker != nil {
		running = n.broker.Running()
	}
	for ctx.Err() == nil {
		v := n.views.Load()
		if n.waitsFor(v) == "" {
			n.Log.Info("Kafka Server started", "node", n.settings.NodeID, "clusterId", v.ClusterID,
				"after", n.clock.uptime().Round(time.Microsecond))
			n.Notify("READY=1")
			return
		}
		select {
		case <-ctx.Done():
		case <-running:
			running = nil
		case <-v.Replaced():
		}
	}
}

// cannotLearnID explains the wait of a node without a cluster id, at a level whose metadata lacks the id.
func (n *node) cannotLearnID(version features.MetadataVersion) string {
	why := fmt.Sprintf("the cluster id: this node cannot learn it, "+
		"because the cluster's metadata.version %s does not include it. "+
		"Stop this node, empty its log directories, and format it (%v)", version,
		n.settings.Arguments.Kstorage("format", "--cluster-id-from-quorum"))
	withID := version.WithClusterID()
	if withID == 0 { // no upgrade leads there from an unstable level
		return why
	}
	return fmt.Sprintf("%s. Or raise metadata.version, but only if no node runs Apache Kafka, which cannot join at "+
		"the new level. To raise it, run: %v", why,
		n.settings.Arguments.Kfeatures("upgrade", "--feature", fmt.Sprintf("metadata.version=%d", withID)))
}
