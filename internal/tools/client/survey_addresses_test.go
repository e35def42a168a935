package client

import (
	"context"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
)

// fetchingAfterASecond is a voter that begins to fetch one second after the start of the test.
func fetchingAfterASecond(now int64) (at, offset int64) {
	if now < 2000 {
		return -1, -1
	}
	return now, now
}

// until returns a node that responds as before, and from a time on as after.
func until(change time.Time, before, after server) server {
	return func(frame []byte) []byte {
		if time.Now().Before(change) {
			return before(frame)
		}
		return after(frame)
	}
}

// Voter 2 starts while the command watches the fetches, so its address has failed at the beginning of the view.
func TestWarningsDescribeTheViewOfTheVerdict(t *testing.T) {
	const never = time.Hour
	silent := []string{"the address c2:1 does not respond, or reports no cluster id"}
	for name, test := range map[string]struct {
		listensIn, loadsIn, followsIn time.Duration
		hostIsDown                    bool
		want                          []string
	}{
		"it starts":               {listensIn: time.Second},
		"its host starts":         {listensIn: time.Second, hostIsDown: true},
		"it loads the metadata":   {listensIn: time.Second, loadsIn: 2 * time.Second},
		"it learns of the leader": {listensIn: time.Second, followsIn: 2 * time.Second},
		"its port stays closed":   {listensIn: never, want: silent},
		"its host stays down":     {listensIn: never, hostIsDown: true, want: silent},
		"it never loads":          {loadsIn: never, want: silent},
		"it stays cut off":        {followsIn: never, want: []string{"the node at c2:1 reaches no leader"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			leader := leading(t, fetchingAfterASecond)
			loading := responding(leader, &kmsg.DescribeClusterResponse{ErrorCode: kerr.UnsupportedVersion.Code})
			cutOff := responding(leader, clusterOf(-1))
			voter := until(start.Add(test.loadsIn), loading, until(start.Add(test.followsIn), cutOff, leader))
			nodes := network{"c1:1": leader, "c2:1": voter}
			k := newTalk(t, nodes, "c1:1,c2:1", true)
			k.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
				switch {
				case address != "c2:1" || time.Since(start) >= test.listensIn:
					return nodes.dial(ctx, address)
				case test.hostIsDown:
					<-ctx.Done()
					return nil, ctx.Err()
				}
				return nodes.dial(ctx, "closed:1")
			}
			v, _, err := Survey{}.Run(t.Context(), k.Cluster)
			if err != nil || !v.Watch.IsUp(2) || !slices.Equal(v.Unseen, test.want) {
				t.Errorf("%s: %+v, %v", name, v, err)
			}
		})
	}
}

// Controller 3 is no voter. It starts while the command waits for voter 2 to report the levels.
func TestWaitDoesNotCallAControllerGoneThatIsBack(t *testing.T) {
	for backIn, wantGone := range map[time.Duration]int{5 * time.Second: 0, time.Hour: 1} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			level := features.Level{Name: features.MetadataVersionName, Level: 21}
			m := newModel(t)
			m.voters = []int32{1, 2}
			respond := func(q kmsg.Request) (kmsg.Response, error) {
				if time.Since(start) >= backIn {
					m.voters = []int32{1, 2, 3}
					m.joinsAt = start.Add(time.Hour)
				}
				return m.respond(1, q)
			}
			reportLevel := func(r *kmsg.ApiVersionsResponse) {
				r.SupportedFeatures = []kmsg.ApiVersionsResponseSupportedFeature{{Name: level.Name, MaxVersion: 21}}
				r.FinalizedFeatures = []kmsg.ApiVersionsResponseFinalizedFeature{{Name: level.Name, MaxVersionLevel: 21}}
			}
			upgraded := speaks(t, quorumAPIs, respond, reportLevel)
			late := until(start.Add(10*time.Second), speaks(t, quorumAPIs, respond), upgraded)
			c := m.client(network{"c1:1": upgraded, "c2:1": late, "c3:1": upgraded}, "c1:1")
			got, err := c.Features().Wait(t.Context(), []features.Level{level})
			if err != nil || len(got.Gone) != wantGone || len(got.Nodes) != 3-wantGone {
				t.Errorf("back in %v: %v, gone %v, %v", backIn, got.Nodes, got.Gone, err)
			}
		})
	}
}
