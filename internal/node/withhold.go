package node

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/errorcode"
	"kstorage/internal/raft"
	"kstorage/internal/raftrpc"
	"kstorage/internal/wire"
)

// At the level that carries the cluster id (KIP-1262) the log has a record that Apache Kafka cannot read. A server of
// its that has got this record stops, and never starts again with its directory. Nobody founds a cluster at that level,
// or upgrades it, while such a server is known. This is for those that come later: they get an error instead of
// records, live on, and ask again.

// isKafkaFetch reports whether a request is a Fetch of the log or a snapshot by a replica that does not know the level. Only
// this program does. Servers name their software when they connect.
func (h *quorumHandler) isKafkaFetch(r *wire.Request, q raft.Request) bool {
	switch q.(type) {
	case *raft.FetchRequest, *raft.FetchSnapshotRequest:
		return r.Software != raftrpc.Software
	}
	return false
}

// withholdDelay is how long the answer takes. Apache Kafka asks again at once, and logs each error.
const withholdDelay = 500 * time.Millisecond

// withhold refuses a Fetch, and tells once for each node why.
func (h *quorumHandler) withhold(ctx context.Context, r *wire.Request, q raft.Request) kmsg.Response {
	id := raft.None
	switch q := q.(type) {
	case *raft.FetchRequest:
		id = q.Replica.NodeID
	case *raft.FetchSnapshotRequest:
		id = q.Replica.NodeID
	}
	if h.warnedWithheld.add(id) {
		h.log.Warn("Withholding metadata from a node that does not support the cluster's metadata.version: "+
			"it could never start again",
			"node", id, "software", r.Software, "remote", r.Remote)
	}
	select {
	case <-ctx.Done():
		return nil
	case <-time.After(withholdDelay):
		return errorcode.Refuse(r.Body, kerr.UnsupportedVersion.Code)
	}
}

// nodeSet is a set of node ids. It stays small: anybody can make up an id.
type nodeSet struct {
	mu  sync.Mutex
	ids map[raft.NodeID]bool
}

// add reports whether the id is new.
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
