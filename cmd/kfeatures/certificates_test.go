package main

import (
	"context"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"kstorage/features"
	"kstorage/internal/cli"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/pki"
)

const (
	anyHostName = "ssl.endpoint.identification.algorithm= " // without the blank, configure removes the setting
	uncertified = " (its certificate is not for that host) instead of "
)

var (
	shortPodNames = []string{"c1.c:9093", "c2.c:9093", "c3.c:9093"}
	fullPodNames  = []string{"c1.c.svc:9093", "c2.c.svc:9093", "c3.c.svc:9093"}
)

// withCertifiedVoters runs a test with formatted voters that use TLS, and whose machines resolve all addresses. Their
// certificate is for the hosts of certified. option passes a client's file that checks host names.
func withCertifiedVoters(
	t *testing.T, entries, advertised, certified []string, test func(t *testing.T, q *realQuorum, option string),
) {
	withShippedVoters(t, entries, advertised, func(t *testing.T, q *realQuorum) {
		q.buffered = true
		var hosts []string
		for _, address := range certified {
			host, _, _ := strings.Cut(address, ":")
			hosts = append(hosts, host)
		}
		resolved := map[string]string{}
		for i, address := range advertised {
			resolved[address] = entries[i]
		}
		validOnFakeTime := func(d *pki.Draft) { d.NotBefore = time.Unix(0, 0) }
		ca := pki.Root("ca", validOnFakeTime)
		first := q.voters[0]
		must(t, os.WriteFile(first.path("ca.pem"), []byte(pki.PEM(ca)), 0o600))
		keys := pki.KeyStore(ca.Issue("voter", pki.Hosts(hosts...), validOnFakeTime))
		must(t, os.WriteFile(first.path("voter.pem"), []byte(keys), 0o600))
		trust := []string{"ssl.truststore.type=PEM", "ssl.truststore.location=" + first.path("ca.pem")}
		must(t, cluster.WriteProperties(first.path("client.properties"), append(trust, "security.protocol=SSL")...))
		for _, v := range q.voters {
			v.resolved = resolved
			v.configure(trust...)
			v.configure("listener.security.protocol.map=CONTROLLER:SSL", "ssl.keystore.type=PEM",
				"ssl.keystore.location="+first.path("voter.pem"))
		}
		q.format(features.Baseline)
		test(t, q, " --command-config "+first.path("client.properties"))
	})
}

func TestStepToHostThatTheCertificateLacks(t *testing.T) {
	for name, c := range map[string]struct{ entries, advertised []string }{
		"the machines' names":  {ipAddresses, threeMachines},
		"the pods' full names": {shortPodNames, fullPodNames},
		"one machine":          {oneMachine, []string{"other:9093", "other:9193", "other:9293"}},
	} {
		t.Run(name, func(t *testing.T) {
			withCertifiedVoters(t, c.entries, c.advertised, c.entries, func(t *testing.T, q *realQuorum, option string) {
				q.startAll()
				run := func(command string) outcome { return q.voters[0].kfeatures(c.entries, command+option) }
				run("upgrade --release-version 4.4").require(t, 0, "kraft.version=1 is left out")
				run(makeDynamic).require(t, 1, "voter 3 at "+c.advertised[2]+uncertified+c.entries[2])
				q.advertiseInTurn(c.entries)
				run(makeDynamic).require(t, 0, stepWarning+"\n")
			})
		})
	}
}

// The quorum becomes reachable shortly before the timeout. A check that then lacks the time must not count as passed.
func TestLateStepChecksTheAddresses(t *testing.T) {
	for fault, c := range map[string]struct{ entries, advertised, certified, closed []string }{
		uncertified:      {shortPodNames, fullPodNames, shortPodNames, nil},
		"cannot connect": {ipAddresses, threeMachines, slices.Concat(ipAddresses, threeMachines), threeMachines},
	} {
		withCertifiedVoters(t, c.entries, c.advertised, c.certified, func(t *testing.T, q *realQuorum, option string) {
			q.startAll()
			runAfter := func(outage time.Duration) outcome {
				reachable := time.Now().Add(outage)
				dial := func(ctx context.Context, address string) (net.Conn, error) {
					if slices.Contains(c.closed, address) || time.Now().Before(reachable) {
						return q.network.Dial(ctx, "closed:9093")
					}
					if !wire.Sleep(ctx, 400*time.Millisecond) {
						return nil, ctx.Err()
					}
					return q.voters[0].dial(ctx, address)
				}
				command := "--bootstrap-controller " + c.entries[0] + " " + makeDynamic + " --timeout 10s" + option
				return callThrough(t, dial, program, "", command)
			}
			for outage := 5 * time.Second; outage < 10*time.Second; outage += 500 * time.Millisecond {
				runAfter(outage).require(t, 1)
			}
			runAfter(0).require(t, 1, fault) // so the quorum is still static
		})
	}
}

// The probes of a voter behind a firewall leave enough of a short timeout for the step, also after a delay.
func TestStepWithAHiddenVoter(t *testing.T) {
	both := slices.Concat(ipAddresses, threeMachines)
	withCertifiedVoters(t, ipAddresses, threeMachines, both, func(t *testing.T, q *realQuorum, option string) {
		const hidden = 2
		q.startWithFirstAsLeader()
		reachable := time.Now().Add(1500 * time.Millisecond)
		dial := func(ctx context.Context, address string) (net.Conn, error) {
			if address == ipAddresses[hidden] || address == threeMachines[hidden] {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			time.Sleep(time.Until(reachable))
			return q.voters[0].dial(ctx, address)
		}
		line := "--bootstrap-controller " + ipAddresses[0] + " " + makeDynamic + " --timeout 5s" + option
		callThrough(t, dial, program, "", line).require(t, 0, "kraft.version was upgraded to 1")
	})
}

func TestStepWithBothHostsCertified(t *testing.T) {
	both := slices.Concat(ipAddresses, threeMachines)
	withCertifiedVoters(t, ipAddresses, threeMachines, both, func(t *testing.T, q *realQuorum, option string) {
		q.startAll()
		q.voters[0].kfeatures(ipAddresses, makeDynamic+" --dry-run"+option).require(t, 0, stepWarning)
	})
}

// A lone voter keeps its quorum, but its brokers could not register at the stored address.
func TestStepOfLoneVoterNeedsCertificateToo(t *testing.T) {
	entry := ipAddresses[:1]
	withCertifiedVoters(t, entry, threeMachines[:1], entry, func(t *testing.T, q *realQuorum, option string) {
		q.startAll()
		q.voters[0].kfeatures(entry, makeDynamic+option).require(t, 1, uncertified, "nor the brokers check")
	})
}

func TestStepOfVotersThatCheckNoHostNames(t *testing.T) {
	withCertifiedVoters(t, ipAddresses, threeMachines, ipAddresses, func(t *testing.T, q *realQuorum, option string) {
		for _, v := range q.voters {
			v.configure(anyHostName)
		}
		q.startAll()
		v := q.voters[0]
		v.kfeatures(ipAddresses, makeDynamic+option).require(t, 1, uncertified, "a voter's server.properties with --config")
		machine := cli.Machine()
		machine.CalledAs = program
		machine.Dial = v.dial
		callIn(machine, nil, "--config", v.path("server.properties"), "upgrade", "--feature", "kraft.version=1").
			require(t, 0, "was upgraded to 1")
	})
}

// The command uses TLS on a second listener. Only the first one counts, and gets no handshake unless it has TLS.
func TestCertificatesThroughSecondListener(t *testing.T) {
	admin := []string{"10.0.0.1:9094", "10.0.0.2:9094", "10.0.0.3:9094"}
	for protocol, exit := range map[string]int{"PLAINTEXT": 0, "SSL": 1} {
		withCertifiedVoters(t, ipAddresses, threeMachines, ipAddresses, func(t *testing.T, q *realQuorum, option string) {
			for i, v := range q.voters {
				v.configure("listeners=CONTROLLER://:9093,ADMIN://"+admin[i], "controller.listener.names=CONTROLLER,ADMIN",
					"listener.security.protocol.map=ADMIN:SSL,CONTROLLER:"+protocol)
			}
			q.startAll()
			var wrote atomic.Bool
			dial := func(ctx context.Context, address string) (net.Conn, error) {
				conn, err := q.voters[0].dial(ctx, address)
				if err != nil || slices.Contains(admin, address) {
					return conn, err
				}
				return watchedConn{conn, &wrote}, nil
			}
			command := "--bootstrap-controller " + strings.Join(admin, ",") + " " + makeDynamic + option
			callThrough(t, dial, program, "", command).require(t, exit, "voter 3 at kafka3:9093")
			if wrote.Load() != (protocol == "SSL") {
				t.Errorf("%s: the command has written to the first listener: %v", protocol, wrote.Load())
			}
		})
	}
}

type watchedConn struct {
	net.Conn
	wrote *atomic.Bool
}

func (c watchedConn) Write(b []byte) (int, error) {
	c.wrote.Store(true)
	return c.Conn.Write(b)
}
