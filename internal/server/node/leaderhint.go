package node

import (
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// locateLeader completes the leader's address in a response to a replica's fetch, because a Kafka broker exits if the
// response names a leader that it cannot locate. The voters of a static quorum know each other on the first controller
// listener only, so the address on another listener comes from the leader's registration. Without one, the response
// names no leader, and the replica asks its other bootstrap servers.
func locateLeader(image *metadata.Image, listener string, fetcher raft.NodeID, response raft.Response) {
	var view *raft.LeaderView
	switch r := response.(type) {
	case *raft.FetchResponse:
		view = &r.LeaderView
	case *raft.FetchSnapshotResponse:
		view = &r.LeaderView
	}
	if view == nil || view.LeaderID == raft.None || view.Endpoint.Host != "" || fetcher == view.LeaderID {
		return
	}
	if c := image.Controller(int32(view.LeaderID)); c != nil {
		if e, ok := c.Endpoint(listener); ok {
			view.Endpoint = raft.Endpoint{Listener: e.Name, Host: e.Host, Port: e.Port}
			return
		}
	}
	view.LeaderID = raft.None
}
