package wire

import (
	"log/slog"
	"time"

	"kstorage/internal/kraft/raft"
)

// A client resolves a name only when it connects. If the controllers swap their IP addresses, an outdated DNS cache can
// connect it to a follower under the leader's name. It then stays there until one side closes the connection.

const (
	// maxRedirects is how many responses in a row may name another leader before the server closes the connection. A
	// Kafka broker sends that many Fetch requests in less than a second.
	maxRedirects = 50
	// doubtTime is how long a client keeps a connection on which it gets only refusals. A normal change of the leader
	// ends sooner, so it needs no new handshake. A follower still reconnects before its fetch timeout.
	doubtTime = time.Second
)

// countRedirect counts a response that was sent, and reports whether the connection stays open.
func (c *connection) countRedirect(h RequestHeader) bool {
	if !c.redirects {
		c.redirectCount = 0
		return true
	}
	c.redirectCount++
	if c.redirectCount < maxRedirects {
		return true
	}
	c.server.limitedLog.print(slog.LevelWarn, "connection closed: a node keeps fetching from this follower",
		c.logAttrs(h, "it cannot reach the leader, or its DNS cache has an outdated address for the leader")...)
	return false
}

// Doubt tracks whether a connection leads to another node than the client expects. The zero value has no doubt.
type Doubt struct {
	since time.Time // of the first of the latest refusals in a row; zero: the last response was none
}

// Note records a response, and reports whether the client should close the connection. isRefusal says that the expected
// node would not keep sending that response.
func (d *Doubt) Note(isRefusal bool) (closes bool) {
	switch {
	case !isRefusal:
		d.since = time.Time{}
	case d.since.IsZero():
		d.since = time.Now()
	}
	return isRefusal && time.Since(d.since) >= doubtTime
}

// deniesRole reports whether a node responds that it is not the leader or the voter that the request is for.
func deniesRole(r raft.Response) bool {
	switch r := r.(type) {
	case *raft.FetchResponse:
		return r.Partition == raft.NotLeaderOrFollower || r.Partition == raft.UnknownLeaderEpoch
	case *raft.VoteResponse:
		return r.Partition == raft.InvalidVoterKey
	case *raft.BeginQuorumEpochResponse:
		return r.Partition == raft.InvalidVoterKey
	}
	return false
}
