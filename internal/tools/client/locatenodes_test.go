package client

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

var controllerAPIs = slices.Concat(quorumAPIs, []int16{int16(kmsg.Fetch), int16(kmsg.UpdateFeatures)})

// nodeAtAdvertised is what responds at the advertised address of a leader.
type nodeAtAdvertised struct {
	clusterID string
	refusal   *kerr.Error // of DescribeCluster
	fetchCode raft.Code
	updates   int
}

func (n *nodeAtAdvertised) respond(q kmsg.Request) (kmsg.Response, error) {
	switch q.(type) {
	case *kmsg.DescribeClusterRequest:
		if n.refusal != nil {
			return &kmsg.DescribeClusterResponse{ErrorCode: n.refusal.Code}, nil
		}
		r := clusterOf(1)
		r.ClusterID = n.clusterID
		return r, nil
	case *kmsg.FetchRequest:
		return raftrpc.EncodeResponse(q, &raft.FetchResponse{Code: n.fetchCode}, nil, nil), nil
	case *kmsg.UpdateFeaturesRequest:
		n.updates++
	}
	return q.ResponseKind(), nil
}

// followerOf1 is node 2, which names node 1 at c1:1 as the leader.
func followerOf1(t *testing.T) server {
	return speaks(t, controllerAPIs, func(q kmsg.Request) (kmsg.Response, error) {
		if _, describes := q.(*kmsg.DescribeClusterRequest); !describes {
			return quorumOf(1, kerr.NotLeaderForPartition.Code), nil
		}
		r := clusterOf(1)
		r.EndpointType = int8(remote.Controller)
		return r, nil
	})
}

var groupVersion = []features.Level{{Name: "group.version", Level: 1}}

func TestChangeGoesOnlyToTheAskedCluster(t *testing.T) {
	ownID := clusterOf(1).ClusterID
	denied := raft.Code(kerr.ClusterAuthorizationFailed.Code)
	for name, test := range map[string]struct {
		node nodeAtAdvertised
		want string // in the error; "": the change is sent
	}{
		"the same cluster":     {nodeAtAdvertised{clusterID: ownID}, ""},
		"a node without an id": {nodeAtAdvertised{}, ""},
		"a user who may not see the id": {
			nodeAtAdvertised{refusal: kerr.ClusterAuthorizationFailed, fetchCode: denied}, ""},
		"another cluster": {nodeAtAdvertised{clusterID: "other"},
			"node 1 at c1:1: this address leads to the cluster other, but c2:1 belongs to the cluster " + ownID},
		"another cluster that only lets the user fetch": {
			nodeAtAdvertised{refusal: kerr.ClusterAuthorizationFailed, fetchCode: raft.InconsistentClusterID},
			"leads to another cluster"},
		"another cluster below 3.7-IV0": {
			nodeAtAdvertised{refusal: kerr.UnsupportedVersion, fetchCode: raft.InconsistentClusterID},
			"leads to another cluster"},
		"a cluster below 3.7-IV0 that does not let the user fetch": {
			nodeAtAdvertised{refusal: kerr.UnsupportedVersion, fetchCode: denied}, "does not show its cluster id"},
	} {
		synctest.Test(t, func(t *testing.T) {
			nodes := network{"c1:1": speaks(t, controllerAPIs, test.node.respond), "c2:1": followerOf1(t)}
			o := newTalk(t, nodes, "c2:1", true).Features().update(t.Context(), groupVersion, Upgrade, false)
			if test.want == "" {
				if o.Err != nil || test.node.updates != 1 {
					t.Errorf("%s: %d updates, %v", name, test.node.updates, o.Err)
				}
				return
			}
			if o.Err == nil || !strings.Contains(o.Err.Error(), test.want) || test.node.updates > 0 || o.MaybeDone {
				t.Errorf("%s: %d updates, %+v", name, test.node.updates, o)
			}
		})
	}
}

// The user may see the id of the cluster behind the tunnel, so a node that denies it may belong to another one.
func TestDenialBehindTunnel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		denial := kerr.ClusterAuthorizationFailed
		other := &nodeAtAdvertised{refusal: denial, fetchCode: raft.Code(denial.Code)}
		nodes := network{"c1:1": speaks(t, controllerAPIs, other.respond), "tunnel:1": followerOf1(t)}
		_, err := newTalk(t, nodes, "tunnel:1", true).Features().Describe(t.Context(), AnyNode)
		if err == nil || !strings.Contains(err.Error(), "may belong to another cluster") {
			t.Errorf("got %v", err)
		}
	})
}

// The first connection shows the right id, and breaks. The address then leads to another cluster.
func TestEachConnectionShowsTheClusterID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &nodeAtAdvertised{clusterID: clusterOf(1).ClusterID}
		serve := speaks(t, controllerAPIs, node.respond)
		nodes := network{"c2:1": followerOf1(t)}
		nodes["c1:1"] = func(frame []byte) []byte {
			response := serve(frame)
			if kmsg.Key(frame[1]) == kmsg.DescribeCluster && node.clusterID != "other" {
				node.clusterID = "other"
				return closeAfter(response)
			}
			return response
		}
		_, err := newTalk(t, nodes, "c2:1", true).Features().Update(t.Context(), groupVersion, Upgrade, false)
		if !remote.IsOtherCluster(err) || node.updates > 0 {
			t.Errorf("%d updates, %v", node.updates, err)
		}
	})
}

// A tunnel to the leader or to a broker gives the same verdict, whatever runs at the advertised addresses.
func TestStatusThroughTunnel(t *testing.T) {
	for _, asked := range []string{"c1:1", "b4:1"} {
		for _, otherRuns := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				m := newModel(t)
				m.localVoters = true
				tunnel := asked[:1] + "-tunnel:1"
				nodes := network{tunnel: m.network()[asked]}
				other := &nodeAtAdvertised{clusterID: "other"}
				if otherRuns {
					nodes["c1:1"] = speaks(t, controllerAPIs, other.respond)
					nodes["localhost:1"] = nodes["c1:1"]
					nodes["b5:1"] = speaks(t, append(controllerAPIs, int16(kmsg.Metadata)), other.respond)
				}
				q := HealthQuestion{Requirements: health.Requirements{Partitions: true}}
				v, err := q.Ask(t.Context(), m.client(nodes, tunnel))
				warnings := strings.Join(v.Warnings, "\n")
				reachesNone := strings.Contains(warnings, "reaches none of the voters") &&
					strings.Contains(warnings, "no broker responds")
				if err != nil || !v.Good || !reachesNone {
					t.Errorf("%s, other cluster %v: %v, %+v", asked, otherRuns, err, v)
				}
			})
		}
	}
}

func TestCensusLeavesOutAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own := &nodeAtAdvertised{clusterID: clusterOf(1).ClusterID}
		other := &nodeAtAdvertised{clusterID: "other"}
		nodes := network{"c1:1": speaks(t, controllerAPIs, other.respond), "c2:1": speaks(t, controllerAPIs, own.respond)}
		contacts := takeCensus(t.Context(), newTalk(t, nodes, "c2:1", true).Cluster).Contacts
		i := slices.IndexFunc(contacts, func(c health.Contact) bool { return c.Address == "c1:1" })
		if i < 0 || contacts[i].Presence != health.Silent || !strings.Contains(contacts[i].Reason, "the cluster other") {
			t.Errorf("got %+v", contacts)
		}
	})
}

// A firewall drops the packets to the advertised addresses. The tunnel leads to broker 1, and to no other.
func TestBrokerBehindTunnel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hangs := func([]byte) []byte { return silence }
		nodes := network{"c1:1": hangs, "c2:1": hangs}
		apis := slices.Concat(quorumAPIs, []int16{int16(kmsg.Metadata), int16(kmsg.DescribeConfigs)})
		nodes["tunnel:1"] = speaks(t, apis, func(request kmsg.Request) (kmsg.Response, error) {
			switch q := request.(type) {
			case *kmsg.DescribeClusterRequest:
				return clusterOf(1), nil
			case *kmsg.DescribeConfigsRequest:
				var r kmsg.DescribeConfigsResponseResource
				if q.Resources[0].ResourceName != "1" {
					r.ErrorCode = kerr.InvalidRequest.Code
				}
				return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{r}}, nil
			}
			return request.ResponseKind(), nil
		})
		start := time.Now()
		f := newTalk(t, nodes, "tunnel:1", false).Features()
		if _, err := f.Describe(t.Context(), 1); err != nil || time.Since(start) > 2*time.Second {
			t.Errorf("broker 1: %v after %v", err, time.Since(start))
		}
		if _, err := f.Describe(t.Context(), 2); !errors.As(err, new(*requestError)) {
			t.Errorf("broker 1 has passed for broker 2: %v", err)
		}
	})
}

// Kafka logs each request for the settings of another node.
func TestWaitAsksOnceWhichNodeIsAtTheTunnel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		nodes := m.network()
		delete(nodes, "c3:1")
		asked := 0
		apis := slices.Concat(quorumAPIs, []int16{int16(kmsg.DescribeConfigs)})
		nodes["c-tunnel:1"] = speaks(t, apis, func(q kmsg.Request) (kmsg.Response, error) {
			if q.Key() != kmsg.DescribeConfigs.Int16() {
				return m.respond(2, q)
			}
			asked++
			refusal := kmsg.DescribeConfigsResponseResource{ErrorCode: kerr.InvalidRequest.Code}
			return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{refusal}}, nil
		})
		_, err := m.client(nodes, "c-tunnel:1").Features().Wait(t.Context(), nil)
		if !errors.As(err, new(behindError)) || asked != 1 {
			t.Errorf("%d requests, %v", asked, err)
		}
	})
}
