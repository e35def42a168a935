package node

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
)

// At the level that has the cluster id (KIP-1262), the log has a record that Kafka cannot read. A Kafka node that has
// fetched this record stops, and can never start with its directory again. No leader bootstraps or upgrades to that
// level while it knows such a node. This file protects the Kafka nodes that come later: they get an error instead of
// records, keep running, and retry. Only kstorage knows the level, and nodes name their software in ApiVersions.

// withholdDelay delays the refusal, because Kafka retries at once and logs each error.
const withholdDelay = 500 * time.Millisecond

// withhold refuses a Fetch or FetchSnapshot, and logs the reason once for each node.
func (h *quorumHandler) withhold(ctx context.Context, r *wire.Request, id raft.NodeID) kmsg.Response {
	if h.warnedWithheld.add(id) {
		h.log.Warn("Withholding metadata from a node that does not support the cluster's metadata.version: if that node "+
			"stored the metadata, it could never start again",
			"node", id, "software", r.Software, "remote", r.Remote)
	}
	if !wire.Sleep(ctx, withholdDelay) {
		return nil
	}
	return errorcode.Refuse(r.Body, kerr.UnsupportedVersion.Code)
}

// nodeSet is a set of node ids that is safe for concurrent use. It holds at most 100, because a client can send any id.
type nodeSet struct {
	mu  sync.Mutex
	ids map[raft.NodeID]bool
}

// add adds id, and reports whether the set has changed.
func (n *nodeSet) add(id raft.NodeID) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ids[id] || len(n.ids) == 100 {
		return false
	}
	if n.ids == nil {
		n.ids = map[raft.NodeID]bool{}
	}
	n.ids[id] = true
	return true
}
