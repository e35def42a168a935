package raft

import (
	"fmt"
	"slices"
	"strings"
)

// requestManager holds the requests that the node has sent and that have no response yet. There is at most one for each
// destination, because a connection carries one at a time. After a failure a destination gets no requests for the retry
// backoff.
type requestManager struct {
	last     RequestID  // the id of the last request; ids are not reused, even after reset
	inFlight []outgoing // at most one for each destination
	backoffs []backoff  // at most one for each destination
}

// outgoing is a request in flight.
type outgoing struct {
	id        RequestID
	to        NodeID
	at        Endpoint
	expiresAt Millis // the end of its timeout
	request   Request
}

type backoff struct {
	to    NodeID
	until Millis
}

// reset forgets everything. Later responses match no request and are dropped.
func (r *requestManager) reset() { r.inFlight, r.backoffs = nil, nil }

// forget gives up the request to a node.
func (r *requestManager) forget(to NodeID) {
	r.inFlight = slices.DeleteFunc(r.inFlight, func(o outgoing) bool { return o.to == to })
}

// waitsFor reports whether a request to a node is in flight.
func (r *requestManager) waitsFor(to NodeID) bool {
	return slices.ContainsFunc(r.inFlight, func(o outgoing) bool { return o.to == to })
}

// ready reports whether a request can be sent to a node now.
func (r *requestManager) ready(to NodeID, now Millis) bool {
	return !r.waitsFor(to) &&
		!slices.ContainsFunc(r.backoffs, func(b backoff) bool { return b.to == to && b.until > now })
}

// fetching reports whether a Fetch or FetchSnapshot is in flight. There is at most one to a bootstrap server, one to
// the leader, and that of probeEntry.
func (r *requestManager) fetching() bool { return slices.ContainsFunc(r.inFlight, outgoing.fetches) }

// forgetFetches forgets all Fetches in flight. When one has its response, the response to another would apply to an
// old state of the log, or bring an old high watermark.
func (r *requestManager) forgetFetches() {
	r.inFlight = slices.DeleteFunc(r.inFlight, outgoing.fetches)
}

func (o outgoing) fetches() bool {
	switch o.request.(type) {
	case *FetchRequest, *FetchSnapshotRequest:
		return true
	}
	return false
}

// take removes and returns a request that has ended.
func (r *requestManager) take(id RequestID) (outgoing, bool) {
	i := slices.IndexFunc(r.inFlight, func(o outgoing) bool { return o.id == id })
	if i < 0 {
		return outgoing{}, false
	}
	o := r.inFlight[i]
	r.inFlight = slices.Delete(r.inFlight, i, i+1)
	return o, true
}

func (r *requestManager) backOff(to NodeID, until Millis) {
	r.clearBackoff(to)
	r.backoffs = append(r.backoffs, backoff{to, until})
}

// clearBackoff ends a backoff.
func (r *requestManager) clearBackoff(to NodeID) {
	r.backoffs = slices.DeleteFunc(r.backoffs, func(b backoff) bool { return b.to == to })
}

// expire removes and returns the requests that have timed out, and removes the backoffs that have ended.
func (r *requestManager) expire(now Millis) []outgoing {
	r.backoffs = slices.DeleteFunc(r.backoffs, func(b backoff) bool { return b.until <= now })
	var late []outgoing
	r.inFlight = slices.DeleteFunc(r.inFlight, func(o outgoing) bool {
		if o.expiresAt <= now {
			late = append(late, o)
		}
		return o.expiresAt <= now
	})
	return late
}

func (r *requestManager) deadline() Millis {
	at := never
	for _, o := range r.inFlight {
		at = min(at, o.expiresAt)
	}
	for _, b := range r.backoffs {
		at = min(at, b.until)
	}
	return at
}

func (c *Core) ready(to NodeID) bool { return c.requests.ready(to, c.now) }

func (c *Core) send(to NodeID, at Endpoint, r Request) {
	timeout := max(1, c.cfg.RequestTimeoutMillis)
	c.requests.last++
	c.requests.inFlight = append(c.requests.inFlight, outgoing{c.requests.last, to, at, c.now + timeout, r})
	c.emit(Send{c.requests.last, Destination{to, at}, timeout, r})
}

// sendToVoter sends a request to a voter's default listener.
func (c *Core) sendToVoter(v Voter, r Request) {
	c.send(v.Key.NodeID, c.defaultEndpoint(v.Endpoints), r)
}

// defaultEndpoint returns the endpoint for connecting to a node with these endpoints, or zero if there is none.
func (c *Core) defaultEndpoint(endpoints []Endpoint) Endpoint {
	e, _ := endpoint(endpoints, c.cfg.DefaultListener)
	return e
}

func (c *Core) backOff(to NodeID) { c.requests.backOff(to, c.now+max(1, c.cfg.RetryBackoffMillis)) }

func (c *Core) handleSendFailed(in SendFailed) {
	if o, ok := c.requests.take(in.ID); ok {
		c.sendFailed(o, in.Reason)
	}
}

func (c *Core) sendFailed(o outgoing, reason SendFailure) {
	c.backOff(o.to)
	if f, ok := c.role.(*follower); ok && o.to == c.state.leaderID {
		f.connectionFailed(c, reason)
	}
	switch o.request.(type) {
	case *VoteRequest:
		c.voteFailed(o, reason)
	case *BeginQuorumEpochRequest:
		if l, ok := c.role.(*leader); ok && !l.endProbe(c, o, false) {
			l.beginEpochDone(o.to)
		}
	case *UpdateVoterRequest:
		if f, ok := c.role.(*follower); ok && reason == Unsupported {
			f.updated = true
		}
	case *ApiVersionsRequest:
		c.handleApiVersionsResponse(o.to, nil)
	}
}

// handleResponse passes a response to its handler. A response of another API than the request's is a bug in the driver,
// and is treated like one that cannot be decoded.
func (c *Core) handleResponse(in Responded) {
	o, ok := c.requests.take(in.ID)
	if !ok {
		return
	}
	switch q := o.request.(type) {
	case *VoteRequest:
		if r, ok := in.Response.(*VoteResponse); ok {
			c.handleVoteResponse(o, r)
			return
		}
	case *BeginQuorumEpochRequest:
		if r, ok := in.Response.(*BeginQuorumEpochResponse); ok {
			c.handleBeginQuorumEpochResponse(o, r)
			return
		}
	case *EndQuorumEpochRequest:
		if r, ok := in.Response.(*EndQuorumEpochResponse); ok {
			c.handleEndQuorumEpochResponse(o, r)
			return
		}
	case *FetchRequest:
		if r, ok := in.Response.(*FetchResponse); ok {
			c.handleFetchResponse(o, r)
			return
		}
	case *FetchSnapshotRequest:
		if r, ok := in.Response.(*FetchSnapshotResponse); ok {
			c.handleFetchSnapshotResponse(o, q, r)
			return
		}
	case *AddVoterRequest, *RemoveVoterRequest:
		if r, ok := in.Response.(*ChangeVoterResponse); ok {
			c.handleJoinResponse(o, r)
			return
		}
	case *UpdateVoterRequest:
		if r, ok := in.Response.(*UpdateVoterResponse); ok {
			c.handleUpdateVoterResponse(o, r)
			return
		}
	case *ApiVersionsRequest:
		if r, ok := in.Response.(*ApiVersionsResponse); ok {
			c.handleApiVersionsResponse(o.to, r)
			return
		}
	}
	c.sendFailed(o, Corrupt)
}

// checkTopLevel handles an error that concerns the whole request. It reports whether there was none.
func (c *Core) checkTopLevel(o outgoing, code Code) bool {
	switch code {
	case NoError:
		return true
	case BrokerNotAvailable:
	default:
		text := fmt.Sprintf("%s responded to %s with an error", c.nameOf(o.to), requestName(o.request))
		c.emitNotice(Notice{text, o.to, code, NoCause})
	}
	c.backOff(o.to)
	return false
}

// nameOf returns the name of a node for a notice. Bootstrap servers have no real id, so theirs is the address.
func (c *Core) nameOf(id NodeID) string {
	if i := int(-2 - id); id < None && i < len(c.cfg.BootstrapServers) {
		e := c.cfg.BootstrapServers[i]
		return fmt.Sprintf("%s:%d", e.Host, e.Port)
	}
	return fmt.Sprintf("node %d", id)
}

// maxAdoptedEpoch is the highest epoch that a node takes from a response, unless it is close to its own. Any client can
// move a Kafka node to the last epoch, and this node must not follow it there.
const maxAdoptedEpoch Epoch = 1<<31 - 1<<24

// checkPartition handles the partition error and the view of the leader that all raft responses have (KIP-595). It
// reports whether the response is valid: it has no error and is of this epoch. If not, and if the role hasn't changed,
// the destination gets no requests for a moment.
func (c *Core) checkPartition(o outgoing, code Code, view LeaderView) bool {
	before := c.role
	ok := c.adoptLeaderView(o, code, view)
	if !ok && c.role == before {
		c.backOff(o.to)
	}
	return ok
}

func (c *Core) adoptLeaderView(o outgoing, code Code, view LeaderView) bool {
	if view.Epoch < c.state.epoch || code == UnknownLeaderEpoch {
		return false // outdated
	}
	if view.Epoch > maxAdoptedEpoch && view.Epoch-1000 > c.state.epoch {
		c.notice("node %d has epoch %d, almost the highest possible: it cannot be in this quorum", o.to, view.Epoch)
		return false
	}
	var endpoints []Endpoint
	if view.Endpoint.Host != "" {
		// The response has only the address. It belongs to the listener through which this node connects to others.
		endpoints = []Endpoint{{c.cfg.DefaultListener, view.Endpoint.Host, view.Endpoint.Port}}
	}
	higher := view.Epoch > c.state.epoch
	if !c.maybeTransition(view.Epoch, view.LeaderID, endpoints) {
		c.notice("node %d says that node %d leads epoch %d, but its leader is node %d",
			o.to, view.LeaderID, view.Epoch, c.state.leaderID)
		return false
	}
	switch code {
	case NoError:
		return !higher
	case InvalidRequest:
		c.notice("node %d rejects %s as invalid", o.to, requestName(o.request))
	case InvalidVoterKey:
		c.notice("the id or directory id of node %d differs from the voter set", o.to)
	}
	return false
}

func requestName(r Request) string {
	return strings.TrimSuffix(strings.TrimPrefix(fmt.Sprintf("%T", r), "*raft."), "Request")
}
