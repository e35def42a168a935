package recovery

import (
	"context"
	"net"
	"net/netip"
	"time"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/parallel"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/remote"
	"kstorage/internal/tools/rendezvous"
)

// connectTimeout allows for a lost packet, which TCP resends after 1 s.
const connectTimeout = 3 * time.Second

// Outcome is how an attempt to connect has ended.
type Outcome int

// The outcomes.
const (
	Untried     Outcome = iota
	Accepted            // a process listens there
	Refused             // the host is up, and no process listens there
	Silent              // the host does not respond
	UnknownName         // a name server says that the name does not exist
	Failed              // this machine has no route, no name server, or no permission
)

// Attempt is one attempt to connect to an address.
type Attempt struct {
	Outcome Outcome
	Remote  bool  // another machine has accepted the connection
	Err     error // nil if the outcome is Untried or Accepted

	// Empty is known if the only server at the address is a node that waits under --auto, with an empty disk.
	Empty evidence.Value[rendezvous.Voter]
}

// Connect connects to an address, and closes the connection.
func Connect(ctx context.Context, dial wire.DialFunc, address string) Attempt {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	conn, err := dial(ctx, address)
	if err != nil {
		return failedAttempt(err)
	}
	defer conn.Close()
	return Attempt{Outcome: Accepted, Remote: leavesMachine(conn)}
}

func failedAttempt(err error) Attempt {
	f := remote.ClassifyDial(err)
	switch f.Cause {
	case remote.ConnectionRefused:
		return Attempt{Outcome: Refused, Err: f}
	case remote.HostSilent:
		return Attempt{Outcome: Silent, Err: f}
	case remote.UnknownName:
		return Attempt{Outcome: UnknownName, Err: f}
	}
	return Attempt{Outcome: Failed, Err: f}
}

// leavesMachine reports whether a connection is known to end at another machine. For an address of its own, the kernel
// chooses that same address as the source.
func leavesMachine(conn net.Conn) bool {
	local, localErr := netip.ParseAddrPort(conn.LocalAddr().String())
	far, farErr := netip.ParseAddrPort(conn.RemoteAddr().String())
	if localErr != nil || farErr != nil {
		return false
	}
	return !far.Addr().IsLoopback() && far.Addr() != local.Addr()
}

// Attempts has the attempts to connect, by address.
type Attempts map[string]Attempt

// Probe connects to each address at which another controller may run. If one of them neither accepts nor refuses the
// connection, Probe also connects to the brokers, to find out whether this machine has a network.
func (s *Survey) Probe(ctx context.Context, dial wire.DialFunc, o Options) Attempts {
	attempts := Attempts{}
	attempts.connect(ctx, dial, s.controllerAddresses(o))
	for _, a := range attempts {
		if a.Outcome == Silent || a.Outcome == UnknownName {
			attempts.connect(ctx, dial, s.witnessAddresses(o))
			break
		}
	}
	return attempts
}

// connect adds an attempt for each address that has none yet. It tries all at once, because a dead host takes seconds.
func (attempts Attempts) connect(ctx context.Context, dial wire.DialFunc, addresses []string) {
	results := parallel.Map(addresses, func(address string) Attempt {
		if known, tried := attempts[address]; tried {
			return known
		}
		return Connect(ctx, dial, address)
	})
	for i, address := range addresses {
		attempts[address] = results[i]
	}
}

// probeBrokers adds attempts to connect to brokers to o.Attempts.
func (s *Survey) probeBrokers(ctx context.Context, dial wire.DialFunc, o Options, brokers []int32) {
	var addresses []string
	for _, id := range brokers {
		addresses = append(addresses, s.brokerAddresses(id)...)
	}
	o.Attempts.connect(ctx, dial, addresses)
}

// probeControllers is Probe, and also sets Empty for each controller address that has accepted the connection.
func (c *Command) probeControllers(ctx context.Context, s *Survey, o Options) Attempts {
	attempts := s.Probe(ctx, c.Dial, o)
	addresses := s.controllerAddresses(o)
	results := parallel.Map(addresses, func(address string) Attempt {
		a := attempts[address]
		if a.Outcome == Accepted {
			a.Empty = c.findEmptyVoter(ctx, address)
		}
		return a
	})
	for i, address := range addresses {
		attempts[address] = results[i]
	}
	return attempts
}

// findEmptyVoter returns the node that waits under --auto at an address, if no other server is there. It asks each IP
// address of the name, because a running controller may share the name with an empty one.
func (c *Command) findEmptyVoter(ctx context.Context, address string) evidence.Value[rendezvous.Voter] {
	host, port, _ := net.SplitHostPort(address) // a connection has shown that it is well-formed
	lookupCtx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	ips, err := c.Lookup(lookupCtx, "ip", host)
	if err != nil {
		return evidence.Missing[rendezvous.Voter]("%v", err)
	}
	if len(ips) == 1 {
		return c.prober.FindEmptyVoter(ctx, c.Dial, address)
	}
	var found evidence.Value[rendezvous.Voter]
	for _, ip := range ips {
		target := net.JoinHostPort(ip.Unmap().String(), port)
		if Connect(ctx, c.Dial, target).Outcome != Accepted {
			continue
		}
		dial := func(ctx context.Context, _ string) (net.Conn, error) { return c.Dial(ctx, target) }
		empty := c.prober.FindEmptyVoter(ctx, dial, address) // TLS verifies the name
		if empty.IsUnknown() {
			return empty
		}
		if !found.IsUnknown() && found != empty {
			return evidence.Missing[rendezvous.Voter]("several nodes have this name")
		}
		found = empty
	}
	return found
}
