package rendezvous

import "testing"

// A peer that only proposes the cluster may miss the response to its own request, and must be able to ask again.
func TestFormattedNodeWaitsForPeersThatOnlyPropose(t *testing.T) {
	formatted := State{Voter: voters[0], Proposal: voters, Formatted: true}
	m := New(Config{Peers: []string{"b", "c"}, Bootstraps: true}, formatted)
	for _, peer := range voters[1:] {
		m.Request(Status{Voter: peer, ClusterID: clusterID(voters)})
	}
	expect(t, m, 0, Wait)
	expect(t, m, shortLinger, Wait)

	for _, peer := range voters[1:] {
		m.Request(Status{Voter: peer, ClusterID: clusterID(voters), Formatted: true})
	}
	expect(t, m, shortLinger, Finish)
}
