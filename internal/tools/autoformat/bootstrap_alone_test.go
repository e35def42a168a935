package autoformat

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/internal/base/problem"
)

// No server starts here, so the two others can only wait. The tests of package rendezvous have their join.
func TestVotersWaitForAFirstOneThatListsOnlyItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		addresses := map[string]*pipeListener{
			"n1:9093": newPipeListener(), "n2:9093": newPipeListener(), "n3:9093": newPipeListener(),
		}
		var runs sync.WaitGroup
		for id := 1; id <= 3; id++ {
			address := fmt.Sprintf("n%d:9093", id)
			m := newMachine(t, "controller", fmt.Sprintf("node.id=%d", id), "listeners=C://"+address)
			m.server = baselineRelease
			want := "error\nnode . is not formatted after 10s"
			if id == 1 {
				m.set("controller.quorum.bootstrap.servers=" + address)
				want = "bootstrapped$"
			}
			var waits []string
			o := m.options()
			o.Timeout = 10 * time.Second
			o.Listen = addresses[address].listen
			o.Dial = func(ctx context.Context, peer string) (net.Conn, error) { return addresses[peer].Dial(ctx, peer) }
			o.Waits = func(p *problem.Problem) { waits = append(waits, p.What) }
			runs.Go(func() {
				m.expect(o, want)
				if id != 1 {
					matches(t, strings.Join(waits, "\n"), "a leader, because n1:9093 bootstraps a cluster alone")
				}
			})
		}
		runs.Wait()
	})
}
