package node

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/acl"
	"kstorage/internal/server/apis"
	"kstorage/internal/server/node/lifecycle"
	"kstorage/internal/server/replica"
	"kstorage/internal/storage/storedlog"
)

// cluster is the newest view as package apis needs it.
func (n *node) cluster() apis.Cluster {
	now := n.views.Load()
	return apis.Cluster{
		ID: now.ClusterID, Controller: int32(now.LastLeader), Image: now.Image, Loaded: now.Loaded,
	}
}

// handled counts a request, and writes it to the request log.
func (n *node) handled(h *wire.Handled) {
	n.operations.CountRequest(kmsg.NameForKey(h.Header.Key), h.Error, h.NoResponse)
	if f := h.Forwarded; f != nil {
		n.operations.CountRequest(kmsg.NameForKey(f.Header.Key), f.Error, f.NoResponse)
	}
	if n.requests != nil {
		n.requests.write(h)
	}
}

// quorumHandler passes the quorum's requests to the consensus core.
type quorumHandler struct {
	nodeID         raft.NodeID
	raftLoop       *raftLoop
	views          *replica.Views
	clock          clock
	log            *slog.Logger
	warnedWithheld nodeSet    // the nodes that withhold has logged
	rules          *acl.Rules // nil without an authorizer
	warnedSnapshot sync.Map   // the last fetch offset that warnOfSnapshot has logged, by broker
	warnedACL      nodeSet    // the nodes that warnOfACL has logged
}

// Handle implements wire.Handler.
func (h *quorumHandler) Handle(ctx context.Context, r *wire.Request) kmsg.Response {
	v := h.views.Load()
	request, refusal := raftrpc.DecodeRequest(r.Body, v.ClusterID)
	if refusal != nil {
		return refusal
	}
	h.warnOfACL(r, request)
	if begin, ok := request.(*raft.BeginQuorumEpochRequest); ok {
		begin.Trusted = h.rules != nil && r.Principal != security.Anonymous // package apis has checked the ACLs
	}
	fetcher, isFetch := fetcherOf(request)
	isKafka := isFetch && r.Software != raftrpc.Software
	if isKafka && !v.KafkaCanRead() && v.Leader.LeaderID == h.nodeID {
		return h.withhold(ctx, r, fetcher)
	}
	response, payload, err := h.raftLoop.call(ctx, r.Listener, request)
	if err != nil {
		return nil
	}
	// The view shows only what is committed, and followers get records before that.
	if isKafka && payload.HasClusterID {
		return h.withhold(ctx, r, fetcher)
	}
	if payload.NeedsOpen() {
		r.Payload = new(payload)
		if slices.Contains(v.Voters, int32(fetcher)) {
			r.Voter = new(int32(fetcher))
		}
	}
	r.Redirects = h.redirects(fetcher, response)
	h.warnOfSnapshot(v, request, response)
	locateLeader(v.Image, r.Listener, fetcher, response)
	encoded := raftrpc.EncodeResponse(r.Body, response, payload.Bytes, h.wallAt)
	logVoterChange(h.log, r, encoded)
	return encoded
}

// fetcherOf returns the sender of a Fetch or FetchSnapshot. ok is false for any other request.
func fetcherOf(q raft.Request) (id raft.NodeID, ok bool) {
	switch q := q.(type) {
	case *raft.FetchRequest:
		return q.Replica.NodeID, true
	case *raft.FetchSnapshotRequest:
		return q.Replica.NodeID, true
	}
	return raft.None, false
}

// redirects reports whether a response sends a fetching node to another leader. The probes of commands have no node id.
func (h *quorumHandler) redirects(fetcher raft.NodeID, response raft.Response) bool {
	r, isFetch := response.(*raft.FetchResponse)
	return isFetch && fetcher > raft.None && r.LeaderID != raft.None && r.LeaderID != h.nodeID
}

// warnOfACL warns once for each controller that is not a super user. Such a controller works only until all
// controllers are stopped at the same time.
func (h *quorumHandler) warnOfACL(r *wire.Request, q raft.Request) {
	if vote, ok := q.(*raft.VoteRequest); ok && !h.rules.SuperUser(r.Principal) && h.warnedACL.add(vote.Replica.NodeID) {
		h.log.Warn("A controller gets its permissions from an ACL. ACLs are loaded only while there is a leader: "+
			"if all controllers are stopped, they cannot elect one. "+fixSuperUser(r.Principal),
			"node", vote.Replica.NodeID, "user", r.Principal)
	}
}

// warnOfSnapshot logs that a Kafka broker has fallen behind the log start. One that has just started knows no high
// watermark yet, and takes no harm. Old versions of Fetch do not carry it.
func (h *quorumHandler) warnOfSnapshot(v *replica.View, request raft.Request, response raft.Response) {
	r, ok := response.(*raft.FetchResponse)
	if !ok || r.SnapshotID == nil {
		return
	}
	q := request.(*raft.FetchRequest)
	b := v.Image.Broker(int32(q.Replica.NodeID))
	if b == nil || !b.StoresTopics() || q.FetchOffset == 0 || q.HighWatermark == raft.Unknown {
		return
	}
	// Every broker gets the snapshot of a recovery, and most lack a few no-ops. recover names those that lack more.
	const recoveryMargin = 100
	recovered := storedlog.RecoveredBetween(int32(q.LastFetchedEpoch), int32(r.SnapshotID.Epoch))
	if recovered && q.FetchOffset+recoveryMargin >= r.SnapshotID.EndOffset {
		return
	}
	if last, _ := h.warnedSnapshot.Swap(b.ID, q.FetchOffset); last != q.FetchOffset {
		h.log.Warn("A broker is behind the log start offset of the metadata log, so it gets a snapshot. Unless the "+
			"broker has just started, restart it: otherwise it may keep leading partitions that have moved away",
			"broker", b.ID, "fetchOffset", q.FetchOffset, "logStartOffset", r.LogStart)
	}
}

// wallAt converts a time of the core to milliseconds since the Unix epoch.
func (h *quorumHandler) wallAt(at raft.Millis) int64 {
	return h.clock.WallMillis() - int64(h.clock.Now()-at)
}

// forward sends a client's request to the active controller in an Envelope. If none is known, or the addressed node has
// resigned, the response is NOT_CONTROLLER, and the client retries.
func (n *node) forward(ctx context.Context, r *wire.Request) kmsg.Response {
	resp, err := n.forwarding.Do(ctx, apis.Envelope(r))
	if errors.Is(err, lifecycle.ErrNoController) {
		return errorcode.Refuse(r.Body, kerr.NotController.Code)
	} else if err != nil {
		return errorcode.Refuse(r.Body, kerr.RequestTimedOut.Code)
	}
	e := resp.(*kmsg.EnvelopeResponse)
	switch e.ErrorCode {
	case 0:
		if response, _, err := wire.DecodeResponse(r.Body, e.ResponseData); err == nil {
			return response
		}
	case kerr.NotController.Code, kerr.UnsupportedVersion.Code:
		return errorcode.Refuse(r.Body, e.ErrorCode)
	}
	return errorcode.Refuse(r.Body, kerr.UnknownServerError.Code)
}
