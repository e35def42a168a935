package main

import (
	"context"
	"net"
	"strings"
	"testing"
	"testing/fstest"

	"kstorage/features"
	"kstorage/internal/base/rootdir"
)

// onFedora returns a function that runs the step on a machine with Fedora's nsswitch.conf. That machine resolves only
// the addresses in hosts.
func (q *realQuorum) onFedora(entries []string, hosts map[string]string) func() outcome {
	const nsswitch = "hosts: files myhostname resolve [!UNAVAIL=return] dns"
	realRoot := rootdir.FS
	rootdir.FS = fstest.MapFS{"etc/nsswitch.conf": {Data: []byte(nsswitch)}}
	q.t.Cleanup(func() { rootdir.FS = realRoot })
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address)
		if resolved, isListed := hosts[address]; isListed {
			return q.network.Dial(ctx, resolved)
		}
		if net.ParseIP(host) == nil {
			return nil, &net.DNSError{Name: host, IsNotFound: true}
		}
		return q.network.Dial(ctx, address)
	}
	return func() outcome {
		return callThrough(q.t, dial, program, "", "--bootstrap-controller "+strings.Join(entries, ",")+" "+makeDynamic)
	}
}

func TestNamesThatOnlyJavaMayResolve(t *testing.T) {
	for _, nodesResolve := range []bool{false, true} {
		withShippedVoters(t, ipAddresses, threeMachines, func(t *testing.T, q *realQuorum) {
			hosts := map[string]string{}
			step := q.onFedora(ipAddresses, hosts)
			q.resolveNames(nodesResolve)
			q.format(features.Baseline)
			q.startAll()
			got := step()
			got.require(t, 1, "voter 3 at kafka3:9093 (this command cannot resolve that name)", "on all nodes")
			if strings.Count(got.stdout+got.stderr, "to /etc/hosts") != 1 {
				t.Errorf("the way out is not said once: %+v", got)
			}
			q.requireKRaftVersion(ipAddresses, 0)

			if nodesResolve {
				for i, name := range threeMachines {
					hosts[name] = ipAddresses[i]
				}
			} else {
				q.advertiseInTurn(ipAddresses)
			}
			step().require(t, 0, stepWarning)
			q.stopAll()
			q.startAll()
			q.requireKRaftVersion(ipAddresses, 1)
			q.requireStatus(ipAddresses, true, "")
		})
	}
}

func TestVotersOnOneMachineNeedNoResolvedName(t *testing.T) {
	entries := []string{"10.0.0.1:9093", "10.0.0.1:9193", "10.0.0.1:9293"}
	for _, count := range []int{1, 3} {
		withShippedVoters(t, entries[:count], oneMachine, func(t *testing.T, q *realQuorum) {
			step := q.onFedora(entries[:count], nil)
			for _, v := range q.voters {
				v.resolved = map[string]string{oneMachine[0]: entries[0], oneMachine[1]: entries[1], oneMachine[2]: entries[2]}
			}
			q.format(features.Baseline)
			q.startAll()
			step().require(t, 0, stepWarning)
		})
	}
}
