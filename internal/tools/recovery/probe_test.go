package recovery

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/testing/crashdisk"
)

// addressedConn is a connection from 10.0.0.1.
type addressedConn struct {
	net.Conn
	remote string
}

func tcpAddress(ip string) net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(ip), 9093))
}

func (addressedConn) LocalAddr() net.Addr    { return tcpAddress("10.0.0.1") }
func (c addressedConn) RemoteAddr() net.Addr { return tcpAddress(c.remote) }
func (addressedConn) Close() error           { return nil }

func connectError(code syscall.Errno) error {
	return &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", code)}
}

func TestOnlyAWitnessMakesSilenceCount(t *testing.T) {
	timeout := &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}
	unknownName := &net.DNSError{Name: "c2", IsNotFound: true}
	noNameServer := &net.DNSError{Name: "c2", IsTimeout: true}
	for _, test := range []struct {
		reason     string
		voters     error  // of each connection to a voter
		brokerHost string // as the broker has registered it
		brokerIP   string // at which it accepts connections; "": it fails like the voters
		passes     bool
	}{
		{"closed ports", connectError(syscall.ECONNREFUSED), "b6", "", true},
		{"no network", timeout, "b6", "", false},
		{"dead hosts", timeout, "b6", "10.0.0.6", true},
		{"dead hosts on the same link", connectError(syscall.EHOSTUNREACH), "b6", "10.0.0.6", true},
		{"no link", connectError(syscall.EHOSTUNREACH), "b6", "", false},
		{"a broker on this machine", timeout, "b6", "10.0.0.1", false},
		{"a broker that advertises localhost", timeout, "localhost", "127.0.0.1", false},
		{"no route to the controllers", connectError(syscall.ENETUNREACH), "b6", "10.0.0.6", false},
		{"a local firewall", connectError(syscall.EPERM), "b6", "10.0.0.6", false},
		{"removed names", unknownName, "b6", "10.0.0.6", true},
		{"a name server that knows no node", unknownName, "b6", "", false},
		{"the same, with a broker that needs none", unknownName, "10.0.0.6", "10.0.0.6", false},
		{"no name server, and a broker in /etc/hosts", noNameServer, "b6", "10.0.0.6", false},
	} {
		endpoints := []record.Endpoint{{Host: test.brokerHost, Port: 9092}}
		h := bootstrapped(t).records(&record.RegisterBroker{BrokerID: 6, Endpoints: endpoints})
		d := crashdisk.New()
		s := Compare([]*storedlog.Copy{readCopy(t, d, h.store(d, 1)), readCopy(t, d, h.store(d, 6))}, nil)
		dial := func(_ context.Context, address string) (net.Conn, error) {
			if strings.HasSuffix(address, ":9092") && test.brokerIP != "" {
				return addressedConn{remote: test.brokerIP}, nil
			}
			return nil, test.voters
		}
		o := optionsOf(1)
		lostBoth(&o)
		o.Attempts = s.Probe(t.Context(), dial, o)
		_, err := s.Plan(o)
		if (err == nil) != test.passes {
			t.Errorf("%s: %v", test.reason, err)
		}
		if test.passes {
			continue
		}
		if p, ok := errors.AsType[*problem.Problem](err); !ok || !strings.HasSuffix(p.Fix, "--stopped 2,3") {
			t.Errorf("%s: %#v", test.reason, err)
		}
		o.Stopped = []int32{2, 3}
		if _, err := s.Plan(o); err != nil {
			t.Errorf("%s, with --stopped: %v", test.reason, err)
		}
	}
}

func TestConnectOnLoopback(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	if a := Connect(t.Context(), wire.Dial, listener.Addr().String()); a != (Attempt{Outcome: Accepted}) {
		t.Errorf("an open port: %+v", a)
	}
	if a := Connect(t.Context(), wire.Dial, "127.0.0.1:0"); a.Err == nil {
		t.Errorf("a closed port: %+v", a)
	}
}
