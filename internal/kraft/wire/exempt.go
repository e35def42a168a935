package wire

import (
	"context"
	"net"
	"slices"
	"sync"
)

// A dynamic limit is stored in the metadata log, and only a leader can delete it. So it must lock out neither the
// voters, which elect that leader, nor the operator. The connections of their addresses are exempt: see Limits.Admit.

// maxReachedNames bounds reachedAddresses, because a dynamic quorum can get new voters for ever. It is far more than a
// node has voters and bootstrap servers.
const maxReachedNames = 100

// reachedAddresses has the IP address that the Raft client last reached under each name.
type reachedAddresses struct {
	mu      sync.Mutex
	entries []reachedAddress // the oldest first
}

type reachedAddress struct{ name, ip string }

func (r *reachedAddresses) record(name, ip string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.entries = slices.DeleteFunc(r.entries, func(e reachedAddress) bool { return e.name == name })
	if len(r.entries) == maxReachedNames {
		r.entries = slices.Delete(r.entries, 0, 1)
	}
	r.entries = append(r.entries, reachedAddress{name, ip})
}

func (r *reachedAddresses) has(ip string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.entries, func(e reachedAddress) bool { return e.ip == ip })
}

// Exempting returns dial for the Raft client. The address that it has last reached under each name is exempt from
// dynamic limits.
//
// dial must be below Secure, so that a connection counts even if the peer closes it at once. Two followers may never
// have connected to each other. When their leader crashes, each exempts the other with its first request for a vote.
func (l *Limits) Exempting(dial DialFunc) DialFunc {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := dial(ctx, addr)
		if err == nil {
			l.reached.record(addr, hostOf(c.RemoteAddr()))
		}
		return c, err
	}
}

// isExempt reports whether an accepted connection comes from this host, or from an address of Exempting.
func (l *Limits) isExempt(c net.Conn) bool {
	if _, hasIP := c.RemoteAddr().(*net.TCPAddr); !hasIP {
		return false
	}
	// A local client has the address that it connects to. Only for another loopback address does Linux give it 127.0.0.1.
	// The rest of 127.0.0.0/8 is not exempt, because a service mesh passes on all remote clients from there.
	ip := hostOf(c.RemoteAddr())
	return ip == hostOf(c.LocalAddr()) || ip == "127.0.0.1" || l.reached.has(ip)
}
