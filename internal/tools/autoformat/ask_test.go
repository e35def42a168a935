package autoformat

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/testing/nodetest"
	"kstorage/internal/tools/remote"
	"kstorage/internal/tools/rendezvous"
)

// controllerOf starts a controller without a leader. If its cluster id is "", it has not learned one, and accepts any.
func controllerOf(t *testing.T, clusterID string) (address string) {
	return nodetest.StartFake(t, &nodetest.Fake{Respond: func(q kmsg.Request) kmsg.Response {
		fetch, isFetch := q.(*kmsg.FetchRequest)
		if !isFetch {
			versions := nodetest.VersionsResponse(true, nil)
			versions.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: int16(kmsg.Fetch), MaxVersion: 17}}
			return versions
		}
		response := &raft.FetchResponse{Partition: raft.NotLeaderOrFollower, LeaderView: raft.LeaderView{LeaderID: raft.None}}
		if clusterID != "" && fetch.ClusterID != nil && *fetch.ClusterID != clusterID {
			response.Code = raft.InconsistentClusterID
		}
		return raftrpc.EncodeResponse(q, response, nil, nil)
	}}).Address()
}

// A node formats itself with the id that it proposes as soon as one controller has confirmed that id.
func TestOnlyAControllerWithTheIDConfirmsIt(t *testing.T) {
	for name, test := range map[string]struct{ has, want string }{
		"the same id": {testCluster, testCluster},
		"another id":  {otherCluster, ""},
		"no id yet":   {"", ""},
	} {
		t.Run(name, func(t *testing.T) {
			address := controllerOf(t, test.has)
			c := remote.NewClient(address, remote.Options{})
			defer c.Close()
			r := ask(t.Context(), c, address, rendezvous.Status{}, testCluster)
			if r.err != nil || r.Kind != rendezvous.Running || r.ClusterID != test.want {
				t.Errorf("%+v, want the cluster id %q", r, test.want)
			}
		})
	}
}

// Only responses confirm an id. The probe with the id "" is the one that the controller must refuse.
func TestLostProbeConfirmsNoID(t *testing.T) {
	for name, lost := range map[string]string{"the first probe": testCluster, "the second probe": ""} {
		runOnFakeTime(t, name, func(t *testing.T) {
			m := newMachine(t, "controller")
			l := m.startLeader()
			m.startPeer("n3:9093", func(q kmsg.Request) kmsg.Response {
				if fetch, isFetch := q.(*kmsg.FetchRequest); isFetch && *fetch.ClusterID == lost {
					return nil
				}
				return l.respond(q)
			})
			for address, want := range map[string]bool{"n2:9093": true, "n3:9093": false} {
				c := remote.NewClient(address, remote.Options{Dial: m.dial})
				defer c.Close()
				if got := confirms(t.Context(), c, rendezvous.Status{}, testCluster); got != want {
					t.Errorf("%s confirms the id: %t, want %t", address, got, want)
				}
			}
		})
	}
}
