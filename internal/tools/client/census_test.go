package client

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/tools/health"
)

// leaderless is a controller that knows no leader, for a user without CLUSTER_ACTION.
func leaderless(t *testing.T) server {
	apis := append([]int16{kmsg.Fetch.Int16()}, quorumAPIs...)
	return speaks(t, apis, func(q kmsg.Request) (kmsg.Response, error) {
		switch q.(type) {
		case *kmsg.DescribeClusterRequest:
			return clusterOf(-1), nil
		case *kmsg.FetchRequest:
			return errorcode.Response(q, kerr.ClusterAuthorizationFailed.Code, ""), nil
		}
		return q.ResponseKind(), nil
	})
}

// A user without CLUSTER_ACTION sees no epoch. A registered controller that hangs delays the verdict only briefly.
func TestStatusWithoutLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hangs := func([]byte) []byte { return silence }
		start := time.Now()
		s, err := newTalk(t, network{"c1:1": leaderless(t), "c2:1": hangs}, "c1:1", true).status(t.Context(), false)
		want := []health.ControllerStatus{
			{NodeID: 1, Address: "c1:1", State: health.Running, Epoch: -1},
			{NodeID: 2, Address: "c2:1", State: health.Silent, Epoch: -1, Reason: "no response in time"},
		}
		if s == nil || s.Healthy || !slices.Equal(s.Controllers, want) || err == nil {
			t.Fatalf("%+v, %v", s, err)
		}
		if !strings.HasPrefix(s.Outage.Fix, "start node 2 at c2:1") {
			t.Errorf("%+v", s.Outage)
		}
		if took := time.Since(start); took > startupTime+probeTimeout {
			t.Errorf("it took %v", took)
		}
	})
}
