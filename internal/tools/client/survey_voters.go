package client

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"kstorage/internal/config/addressing"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// probeTimeout is how long a voter may take to accept a connection and to respond.
const probeTimeout = 3 * time.Second

// probeVoters connects to every voter that is up, at each of its addresses. In a static quorum, those are the
// entries, so it also records the advertised ones. asked is the responsible node.
func (s *surveyor) probeVoters(ctx context.Context, asked Node) error {
	s.view.Advertised = s.cluster.listedAdvertised(asked, s.view.Watch.Last)
	probes, ownListener := s.voterAddresses(asked)
	limited, cancel := context.WithTimeout(ctx, s.timeFor(probeTimeout))
	defer cancel()
	var requests sync.WaitGroup
	for i := range probes {
		requests.Go(func() {
			p := &probes[i]
			voter := asked.other(p.NodeID, p.Address)
			if p.Listener == ownListener {
				secure := s.notingKeyUse(p, remote.SecuredBy(s.cluster.options.Settings.Security))
				p.Outcome, p.Reason = s.probe(limited, voter, secure)
			} else {
				p.Outcome, p.Reason = s.probeWithoutCredentials(limited, voter, s.notingKeyUse(p, s.withTLS))
			}
		})
	}
	requests.Wait()
	s.view.Probes = probes
	connected := slices.ContainsFunc(probes, health.Probe.Connected)
	if s.reachedVoters && len(probes) > 0 && !connected {
		return pendingf("this client has lost its connections to all voters")
	}
	if connected {
		s.reachedVoters = true
	}
	return nil
}

// The names of listeners that the voter set does not name.
const (
	noListener         = "(none)"
	registeredListener = "(registered)"
)

// voterAddresses returns the probes to make, and the name of the listener that the settings of this client are for.
func (s *surveyor) voterAddresses(asked Node) (probes []health.Probe, ownListener string) {
	w := s.view.Watch
	if len(w.Last.Voters) < 2 {
		return nil, noListener
	}
	down := w.Silent(w.Last.Voters)
	for _, voter := range w.Last.Voters {
		if slices.Contains(down, voter.NodeID) {
			continue
		}
		for _, e := range voter.Endpoints {
			probes = append(probes, health.Probe{NodeID: voter.NodeID, Listener: e.Listener, Address: e.Address()})
		}
	}
	if !s.cluster.options.Controllers {
		return probes, noListener
	}
	if len(probes) > 0 {
		ownListener = listenerOf(asked, probes)
		return append(probes, s.unstoredAddresses(asked, probes, ownListener)...), ownListener
	}
	// Before Kafka 3.9, DescribeQuorum has no addresses. The registrations have those of the listener in use.
	for _, m := range asked.members() {
		if s.view.Votes(m.ID) && !slices.Contains(down, m.ID) {
			probes = append(probes, health.Probe{NodeID: m.ID, Listener: registeredListener, Address: m.Address})
		}
	}
	return probes, registeredListener
}

// listenerOf returns the listener on which a voter was asked, which its responses do not name. Two listeners may be
// advertised with one port, so the whole address comes first.
func listenerOf(asked Node, probes []health.Probe) string {
	for _, matches := range []func(a, b string) bool{addressing.Equivalent, samePort} {
		for _, p := range probes {
			if p.NodeID == asked.ID && matches(p.Address, asked.Address) {
				return p.Listener
			}
		}
	}
	return noListener
}

// unstoredAddresses returns a probe for each dynamic voter that has registered another address on a listener than the
// voter set has. A kstorage leader does not store an address that it cannot reach. But once that voter leads, the
// brokers fetch at that address.
func (s *surveyor) unstoredAddresses(asked Node, stored []health.Probe, listener string) (probes []health.Probe) {
	if !s.view.Watch.Last.Dynamic() {
		return nil
	}
	for _, m := range asked.members() {
		i := slices.IndexFunc(stored, func(p health.Probe) bool { return p.NodeID == m.ID && p.Listener == listener })
		hasAddress := func(p health.Probe) bool { return p.NodeID == m.ID && addressing.Equivalent(p.Address, m.Address) }
		if i >= 0 && !slices.ContainsFunc(stored, hasAddress) {
			probes = append(probes,
				health.Probe{NodeID: m.ID, Listener: listener, Address: m.Address, Replaces: stored[i].Address})
		}
	}
	return probes
}

func samePort(a, b string) bool {
	_, first, _ := net.SplitHostPort(a)
	_, second, _ := net.SplitHostPort(b)
	return first == second
}

// probeWithoutCredentials probes a listener that the settings of this client are not meant for. A node responds to
// ApiVersions before SASL, so no password is sent. Plain text goes first: a listener without TLS would take a TLS
// handshake for a request of 369 MB.
func (s *surveyor) probeWithoutCredentials(
	ctx context.Context, voter Node, withTLS remote.SecureFunc,
) (health.Outcome, string) {
	// A secured listener logs a request for its cluster id as a failed authentication, or as a denial. That is worth it
	// only where another cluster is likely.
	mayBeOtherCluster := voter.mayBeTunnel() && addressing.IsLoopback(voter.Address)
	if !mayBeOtherCluster {
		voter.member = nil
	}
	outcome, reason := s.probe(ctx, voter, nil)
	if outcome != health.Rejected || s.cluster.options.Settings.Security.TLS("") == nil {
		return outcome, reason
	}
	if encrypted, reason := s.probe(ctx, voter, withTLS); encrypted >= health.Rejected {
		return encrypted, reason
	}
	return outcome, reason
}

// withTLS is a remote.SecureFunc without SASL.
func (s *surveyor) withTLS(_ wire.Self, dial wire.DialFunc) wire.DialFunc {
	return func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := dial(ctx, address)
		if err != nil {
			return nil, err
		}
		host, _, _ := net.SplitHostPort(address)
		encrypted := tls.Client(conn, s.cluster.options.Settings.Security.TLS(host))
		if err := encrypted.HandshakeContext(ctx); err != nil {
			conn.Close()
			return nil, &wire.AuthError{TLS: true, Err: err}
		}
		return encrypted, nil
	}
}

// notingKeyUse returns a remote.SecureFunc that also records in p whether Kafka would refuse the certificate.
func (s *surveyor) notingKeyUse(p *health.Probe, secure remote.SecureFunc) remote.SecureFunc {
	return func(self wire.Self, dial wire.DialFunc) wire.DialFunc {
		return func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := secure(self, dial)(ctx, address)
			if err != nil {
				return nil, err
			}
			if state, encrypted := wire.TLSState(conn); encrypted {
				p.KeyUseFault = s.cluster.options.Settings.Security.KeyUseFault(state)
			}
			return conn, nil
		}
	}
}

// probe makes a new connection, because an old one may have outlived the listener.
func (s *surveyor) probe(ctx context.Context, voter Node, secure remote.SecureFunc) (_ health.Outcome, reason string) {
	var dialErr error = context.DeadlineExceeded // if ctx ends before the client dials
	o := s.cluster.connections.remoteOptions()
	o.Secure = secure
	o.Dial = func(ctx context.Context, to string) (conn net.Conn, err error) {
		conn, dialErr = s.cluster.options.Dial(ctx, to)
		return conn, dialErr
	}
	client := remote.NewClient(voter.Address, o)
	defer client.Close()
	endpointType, err := client.EndpointType(ctx)
	switch {
	case dialErr != nil:
		return dialOutcome(remote.ClassifyDial(dialErr))
	case endpointType == remote.Controller:
		if _, err := client.As(voter.member).EndpointType(ctx); remote.IsOtherCluster(err) {
			return health.Refused, remote.Classify(err).Reason
		}
		return health.Responded, ""
	case endpointType == remote.Broker:
		return health.Rejected, "a broker listens there"
	case remote.Expired(ctx):
		return health.NoResponse, "no response in time"
	}
	f := remote.Classify(err)
	if f.Cause == remote.NoCredential { // not the voter's fault
		return health.NoResponse, f.Reason
	}
	if auth, isAuth := errors.AsType[*wire.AuthError](err); isAuth { // its text names TLS or SASL
		return health.Rejected, auth.Error()
	}
	return health.Rejected, f.Reason
}

func dialOutcome(f *remote.Failure) (_ health.Outcome, reason string) {
	if f.Cause == remote.ConnectionRefused {
		return health.Refused, f.Reason
	}
	return health.NoConnection, f.Reason
}
