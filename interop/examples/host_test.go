//go:build interop && linux

package examples

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kstorage/internal/testing/cluster"
)

// gateway is the address of the test process on the containers' bridge, and of their DNS server.
const gateway = "10.88.0.1"

// dnsDelay is how long a new name is missing, so that the first lookups fail and Java caches that.
const dnsDelay = 2 * time.Second

// host is the machine on which the pods of one test run.
type host struct {
	*site

	mu        sync.Mutex
	sandboxes []*sandbox
	logs      []*cluster.Process // all that have started
}

// sandbox is the network of a pod.
type sandbox struct {
	hostname, ip  string
	netns         string // the file of the namespace
	hosts, resolv string // the contents of /etc/hosts and /etc/resolv.conf
	created       time.Time
	names         func() []string // its names in the DNS now
	closed        atomic.Bool
}

var sandboxCount atomic.Int32

func createBridge() error {
	return shell(`ip link set lo up; ip link add bridge0 type bridge; ip addr add $1/16 dev bridge0
		ip link set bridge0 address 02:00:00:00:00:01 up`, gateway)
}

func newHost(t *testing.T) *host {
	h := &host{site: newSite(t)}
	h.must(createBridge())
	dns, err := net.ListenPacket("udp", gateway+":53")
	h.must(err)
	go serveDNS(dns, h.lookUp)
	t.Cleanup(func() {
		dns.Close()
		for _, p := range h.logs {
			if t.Failed() {
				t.Log(p.Fault("has run"))
			}
		}
	})
	return h
}

// connect gives s an address that no other sandbox has had, and adds s.hosts after that address to /etc/hosts.
func (h *host) connect(s *sandbox) error {
	n := sandboxCount.Add(1)
	s.ip = fmt.Sprintf("10.88.%d.%d", 1+n/200, 1+n%200)
	s.netns = newDir() + "/net"
	s.created = time.Now()
	s.hosts = "127.0.0.1 localhost\n" + s.ip + " " + s.hosts + "\n"
	s.resolv = "nameserver " + gateway + "\n" + s.resolv + "\n"
	err := shell(`touch $1; unshare --net=$1 ip link add eth0 type veth peer name $2 netns 1
		ip link set $2 master bridge0 up
		nsenter --net=$1 sh -ec "ip link set lo up; ip addr add $3/16 dev eth0; ip link set eth0 up"`,
		s.netns, fmt.Sprint("veth", n), s.ip)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sandboxes = append(h.sandboxes, s)
	return err
}

// close takes the address away. Packets to it get no response, as after the removal of a container.
func (s *sandbox) close() {
	if !s.closed.Swap(true) {
		shell(`nsenter --net=$1 ip link delete eth0`, s.netns) // it fails only if connect has failed
	}
}

func (h *host) lookUp(name string) (ips []net.IP) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.sandboxes {
		for _, own := range s.names() {
			if own == name && !s.closed.Load() && time.Since(s.created) > dnsDelay {
				ips = append(ips, net.ParseIP(s.ip).To4())
			}
		}
	}
	return ips
}

// dialAsPod connects as a client in the namespace of the pods would.
func (h *host) dialAsPod(ctx context.Context, network, address string) (net.Conn, error) {
	name, port, _ := net.SplitHostPort(address)
	for _, domain := range searchDomains {
		if ips := h.lookUp(name + "." + domain); ips != nil {
			return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(ips[0].String(), port))
		}
	}
	return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
}
