package client

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/health"
)

const (
	kafka41, kafka43, kafka44 = 27, 30, 33 // levels of metadata.version

	unregisters4 = "if node 4 is now only a broker, remove its registration as a controller: " +
		"kstorage quorum remove-controller --controller-id 4 --unregister"
)

// Node 4 has registered as a controller with Kafka 4.1.
func TestPlanNamesAFormerController(t *testing.T) {
	upTo := func(level int16) []features.Range {
		return []features.Range{{Name: features.MetadataVersionName, Max: level}}
	}
	const newRelease = "run it with Kafka 4.4 or newer"
	for name, c := range map[string]struct {
		broker               int16
		votes, kstorageLeads bool
		want                 string // the end of the fix
	}{
		"Kafka leads":         {broker: kafka44, want: health.UnregisterWayOut},
		"kstorage leads":      {broker: kafka44, kstorageLeads: true, want: unregisters4},
		"a combined observer": {broker: kafka41, want: newRelease},
		"an old broker":       {broker: kafka43, want: newRelease},
		"a voter":             {broker: kafka44, votes: true, want: newRelease},
	} {
		for _, bootstrap := range []string{"c1:1", "b4:1"} {
			synctest.Test(t, func(t *testing.T) {
				m := newModel(t)
				if c.votes {
					m.voters = append(m.voters, 4)
				}
				cluster := m.client(m.network(), bootstrap)
				v, _, err := Survey{}.Run(t.Context(), cluster)
				if err != nil {
					t.Fatal(err)
				}
				v.Connection = nil
				v.SetLevels([]features.Level{{Name: features.MetadataVersionName, Level: kafka41}}, v.Watch.Last)
				if c.kstorageLeads {
					v.Node(1).Support(append(upTo(kafka44), features.Range{Name: features.ClusterIDName, Max: 1}))
				}
				s := surveyor{cluster: cluster, view: v}
				if cluster.options.Controllers {
					s.addBroker(Node{cluster: clusterOf(1)}, &metadata.Broker{ID: 4, Features: upTo(c.broker)}, evidence.Of(1))
				} else {
					s.addRanges(v.Node(4), nodeReport{asBroker: true, ranges: evidence.Of(upTo(c.broker))})
				}
				addBlocker(v, blocker{id: 4, newest: kafka41})
				levels := []features.Level{{Name: features.MetadataVersionName, Level: kafka44}}
				fix := v.PlanRelease(&health.Target{Version: kafka44, Levels: levels}).Blockers[0].Fix
				if !strings.HasSuffix(fix, c.want) || strings.Contains(fix, "--unregister") != c.kstorageLeads {
					t.Errorf("%s, through %s: %s", name, bootstrap, fix)
				}
			})
		}
	}
}

// Controller 2 is a voter, and node 4 an observer and a broker. One of them does not report the level.
func TestWaitNamesAFormerController(t *testing.T) {
	for name, c := range map[string]struct {
		id     int
		isSlow bool   // otherwise its port is closed
		want   string // the start of the further lines of the fix
	}{
		"a former controller": {id: 4, want: unregisters4 + "\nif the leader cannot do that, wait for the brokers"},
		"a combined observer": {id: 4, isSlow: true},
		"a voter":             {id: 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			level := features.Level{Name: features.MetadataVersionName, Level: kafka44}
			m := newModel(t)
			m.joinsAt = time.Now().Add(time.Hour)
			respond := func(q kmsg.Request) (kmsg.Response, error) {
				response, err := m.respond(1, q)
				if r, ok := response.(*kmsg.DescribeClusterResponse); ok {
					r.Brokers = append(r.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: 4, Host: "c4", Port: 1})
				}
				return response, err
			}
			upgraded := speaks(t, quorumAPIs, respond, func(r *kmsg.ApiVersionsResponse) {
				r.SupportedFeatures = []kmsg.ApiVersionsResponseSupportedFeature{{Name: level.Name, MaxVersion: kafka44}}
				r.FinalizedFeatures = []kmsg.ApiVersionsResponseFinalizedFeature{{Name: level.Name, MaxVersionLevel: kafka44}}
			})
			nodes := network{"c1:1": upgraded, "c2:1": upgraded, "c3:1": upgraded, "c4:1": upgraded}
			address := fmt.Sprintf("c%d:1", c.id)
			delete(nodes, address)
			if c.isSlow {
				nodes[address] = speaks(t, quorumAPIs, respond)
			}
			cluster := m.client(nodes, "c1:1")
			cluster.options.Connection = nil
			_, err := cluster.Features().Wait(t.Context(), []features.Level{level})
			p, isProblem := errors.AsType[*problem.Problem](err)
			if !isProblem || !strings.Contains(err.Error(), address) {
				t.Fatalf("%s: %v", name, err)
			}
			if _, hint, _ := strings.Cut(p.Fix, "\n"); !strings.HasPrefix(hint, c.want) || (hint == "") != (c.want == "") {
				t.Errorf("%s: %s", name, p.Fix)
			}
		})
	}
}
