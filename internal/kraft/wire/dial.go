package wire

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"
)

// DialTimeout is how long it may take to connect. It is the default of Kafka's socket.connection.setup.timeout.ms.
const DialTimeout = 10 * time.Second

const (
	// attemptDelay is how long a connection attempt runs before the next address is tried beside it (RFC 8305).
	attemptDelay = 250 * time.Millisecond
	// The bounds of nextBackoff are Kafka's defaults of retry.backoff.ms and retry.backoff.max.ms.
	minBackoff, maxBackoff = 100 * time.Millisecond, time.Second
	// nameRetention is how long a Dialer remembers a name that is not used.
	nameRetention = 10 * time.Minute
)

func nextBackoff(last time.Duration) time.Duration { return min(max(2*last, minBackoff), maxBackoff) }

// Sleep waits for d. It returns false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// DialFunc connects to addr, which is host:port.
type DialFunc func(ctx context.Context, addr string) (net.Conn, error)

// Dial connects with the Dialer that the process shares.
func Dial(ctx context.Context, addr string) (net.Conn, error) { return defaultDialer.Dial(ctx, addr) }

var defaultDialer Dialer

// Dialer makes TCP connections. It uses the IP addresses of a name in turn, so a caller that closes a useless
// connection gets another server next. Lookups of a name back off until a connection succeeds. The zero value is ready,
// and safe for concurrent use.
type Dialer struct {
	Lookup  func(ctx context.Context, network, host string) ([]netip.Addr, error) // nil: net.DefaultResolver
	Connect DialFunc                                                              // to an IP address; nil: TCP
	// KeepSlow is how long the addresses of a name stay in use if their lookup has taken more than a second.
	KeepSlow time.Duration

	mu    sync.Mutex
	names map[string]*hostName // by host:port
}

// hostName is the last lookup of a name.
type hostName struct {
	ips     []netip.Addr  // in the order in which to try them
	err     error         // of the last lookup
	expires time.Time     // the next use after this time starts a lookup
	keep    time.Duration // delays that lookup: KeepSlow, or 0
	backoff time.Duration // grows with each lookup; a successful connection resets it
	running chan struct{} // closed when the lookup in progress ends; nil: there is none
}

// Dial is a DialFunc. If the name cannot be resolved, or not in time, the error is a *net.DNSError.
func (d *Dialer) Dial(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, DialTimeout)
	defer cancel()
	ips, err := d.Resolve(ctx, addr)
	if err != nil {
		return nil, err
	}
	_, port, _ := net.SplitHostPort(addr) // Resolve has checked it
	a := d.connectAny(ctx, ips, port)
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := d.names[addr]; n != nil && a.err == nil {
		next := slices.Index(n.ips, a.ip) + 1
		n.ips, n.backoff = slices.Concat(n.ips[next:], n.ips[:next]), 0
	}
	return a.conn, a.err
}

// Resolve returns the IP addresses of host:port, at least one, in the order in which Dial would try them. The caller
// must not change the slice.
func (d *Dialer) Resolve(ctx context.Context, addr string) ([]netip.Addr, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}, nil
	}
	n, running := d.refresh(addr, host)
	if running != nil {
		select {
		case <-running:
		case <-ctx.Done():
			return nil, &net.DNSError{Name: host, Err: "no response from the DNS server", UnwrapErr: ctx.Err()}
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return n.ips, n.err
}

// IsKept reports whether the IP addresses of host:port are in use only because of KeepSlow, so they may be outdated.
func (d *Dialer) IsKept(addr string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.names[addr]
	return n != nil && time.Since(n.expires) >= 0 && time.Since(n.expires) < n.keep
}

// StopKeeping ends KeepSlow for the last lookup of host:port.
func (d *Dialer) StopKeeping(addr string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := d.names[addr]; n != nil {
		n.keep = 0
	}
}

// refresh returns the entry of a name, and starts a lookup if it has expired.
func (d *Dialer) refresh(addr, host string) (n *hostName, running <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.names == nil {
		d.names = map[string]*hostName{}
	}
	n = d.names[addr]
	if n == nil {
		maps.DeleteFunc(d.names, func(_ string, old *hostName) bool { return time.Since(old.expires) > nameRetention })
		n = &hostName{expires: time.Now()}
		d.names[addr] = n
	}
	if n.running == nil && time.Since(n.expires) >= n.keep {
		n.keep = 0
		n.running = make(chan struct{})
		go d.lookUp(n, host)
	}
	return n, n.running
}

// lookUp outlives the request that needs it: a raft request times out before a resolver tries its second server.
func (d *Dialer) lookUp(n *hostName, host string) {
	lookup := d.Lookup
	if lookup == nil {
		lookup = net.DefaultResolver.LookupNetIP
	}
	start := time.Now()
	ips, err := lookup(context.Background(), "ip", host)
	d.mu.Lock()
	defer d.mu.Unlock()
	// Known addresses keep their turn, however the DNS server shuffles them. New ones go first.
	slices.SortStableFunc(ips, func(a, b netip.Addr) int {
		return cmp.Compare(slices.Index(n.ips, a), slices.Index(n.ips, b))
	})
	n.backoff = nextBackoff(n.backoff)
	n.ips, n.err, n.expires = ips, err, time.Now().Add(n.backoff)
	if err == nil && time.Since(start) > time.Second {
		n.keep = d.KeepSlow
	}
	close(n.running)
	n.running = nil
}

// attempt is the outcome of connecting to one IP address.
type attempt struct {
	ip   netip.Addr
	conn net.Conn
	err  error
}

// connectAny returns the first attempt that succeeds. If all fail, it prefers a refused connection, which is more
// informative than a missing IPv6 route.
func (d *Dialer) connectAny(ctx context.Context, ips []netip.Addr, port string) (failed attempt) {
	ended, returned := make(chan attempt), make(chan struct{})
	defer close(returned)
	try := func(ip netip.Addr) {
		conn, err := d.connect(ctx, net.JoinHostPort(ip.Unmap().String(), port))
		select {
		case ended <- attempt{ip, conn, err}:
		case <-returned:
			if err == nil {
				conn.Close()
			}
		}
	}
	for left := len(ips); left > 0; {
		var delay <-chan time.Time
		if len(ips) > 0 {
			go try(ips[0])
			ips, delay = ips[1:], time.After(attemptDelay)
		}
		select {
		case <-delay:
		case a := <-ended:
			if a.err == nil {
				return a
			}
			left--
			if failed.err == nil || errors.Is(a.err, syscall.ECONNREFUSED) {
				failed = a
			}
		}
	}
	return failed
}

func (d *Dialer) connect(ctx context.Context, addr string) (net.Conn, error) {
	if d.Connect != nil {
		return d.Connect(ctx, addr)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}
