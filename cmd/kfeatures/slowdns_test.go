package main

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"kstorage/features"
	"kstorage/internal/kraft/wire"
)

// slowMachine runs the step while its first name server is down.
type slowMachine struct {
	quorum    *realQuorum
	known     []string // the addresses whose names resolve
	inHosts   []string // those of them that need no name server
	bootstrap []string
}

func (m slowMachine) makeDynamic(options string) outcome {
	const lookupTime = 5 * time.Second
	dialer := wire.Dialer{
		Lookup: func(_ context.Context, _, host string) ([]netip.Addr, error) {
			if !slices.Contains(m.inHosts, host+":9093") {
				time.Sleep(lookupTime)
			}
			i := slices.Index(m.known, host+":9093")
			if i < 0 {
				return nil, &net.DNSError{Name: host, Err: "no such host", IsNotFound: true}
			}
			return []netip.Addr{netip.AddrFrom4([4]byte{10, 0, 0, byte(i)})}, nil
		},
		Connect: func(ctx context.Context, address string) (net.Conn, error) {
			i := netip.MustParseAddrPort(address).Addr().As4()[3]
			return m.quorum.voters[0].dial(ctx, m.known[i])
		},
	}
	defer time.Sleep(lookupTime) // a lookup outlives the command
	line := "--bootstrap-controller " + strings.Join(m.bootstrap, ",") + " " + makeDynamic + options
	return callThrough(m.quorum.t, dialer.Dial, program, "", line)
}

// startWithFirstAsLeader is startAll, but only voter 1 campaigns.
func (q *realQuorum) startWithFirstAsLeader() {
	for _, v := range q.voters[1:] {
		v.configure("controller.quorum.election.timeout.ms=60000")
	}
	q.startAll()
}

func TestSlowDNSDoesNotSkipAnUnknownName(t *testing.T) {
	advertised := []string{"kafka1:9093", "kafka2:9093", "unknown:9093"}
	withShippedVoters(t, threeMachines, advertised, func(t *testing.T, q *realQuorum) {
		q.format(features.Baseline)
		q.startWithFirstAsLeader()
		m := slowMachine{quorum: q, known: threeMachines, inHosts: threeMachines[:1], bootstrap: threeMachines[:1]}
		m.makeDynamic(" --timeout 8s").require(t, 1, "the DNS is slow", "pass --timeout")
		m.makeDynamic("").require(t, 1, "voter 3 at unknown:9093 (this machine cannot connect: no such host)")
		q.requireKRaftVersion(threeMachines, 0)
	})
}

func TestSlowDNSDoesNotSkipACertificate(t *testing.T) {
	advertised := slices.Concat(shortPodNames[:2], fullPodNames[2:])
	known := slices.Concat(shortPodNames, fullPodNames)
	withCertifiedVoters(t, shortPodNames, advertised, shortPodNames, func(t *testing.T, q *realQuorum, option string) {
		q.startWithFirstAsLeader()
		m := slowMachine{quorum: q, known: known, inHosts: known[:1], bootstrap: known[:1]}
		m.makeDynamic(option).require(t, 1, "voter 3 at c3.c.svc:9093"+uncertified)
		m.makeDynamic(option+" --timeout 4s").require(t, 1, "the DNS is slow")
	})
}

func TestSlowDNSPassesGoodNames(t *testing.T) {
	known := slices.Concat(threeMachines, shortPodNames)
	withCertifiedVoters(t, threeMachines, shortPodNames, known, func(t *testing.T, q *realQuorum, option string) {
		q.startWithFirstAsLeader()
		got := slowMachine{quorum: q, known: known, bootstrap: threeMachines}.makeDynamic(option)
		got.require(t, 0, stepWarning, "kraft.version was upgraded to 1")
		if strings.Count(got.stderr, "cannot be undone") != 1 {
			t.Errorf("the two looks at the addresses differ: %+v", got)
		}
	})
}
