package wire

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/internal/testing/tier"
)

// distant is a connection whose first write arrives at once. The others take as long as those of a busy broker.
type distant struct {
	net.Conn
	arrived chan struct{} // closed when the last write has
}

func (d *distant) Write(p []byte) (int, error) {
	previous, arrived, data := d.arrived, make(chan struct{}), slices.Clone(p)
	d.arrived = arrived
	go func() {
		if previous != nil {
			time.Sleep(300 * time.Millisecond)
			<-previous
		}
		d.Conn.Write(data)
		close(arrived)
	}()
	return len(p), nil
}

// After a failover all brokers connect at once, and again 50 ms after each failure. All must get through within their
// session, also if the limit is lower than their number.
func TestReconnectingBrokersGetThrough(t *testing.T) {
	tier.Long(t)
	for _, test := range []struct {
		protocol                           string
		brokers, addresses, maxConnections int
	}{
		{"SSL", 400, 400, 10_000},
		{"SSL", 30, 30, 20},
		{"SSL", 30, 1, 20},
		{"SASL_PLAINTEXT", 30, 30, 20},
	} {
		run := func(t *testing.T) {
			s := startServer(func(c *ServerConfig) {
				withSASL(t, c, test.protocol, "ssl.client.auth=required")
				c.Limits = NewLimits(test.maxConnections, 0)
			})
			defer time.Sleep(time.Second) // for the last writes
			defer s.stop(t)
			session, cancel := context.WithTimeout(t.Context(), 9*time.Second)
			defer cancel()
			client := asClient(t, test.protocol)
			var brokers sync.WaitGroup
			var attempts, connected atomic.Int32
			for i := range test.brokers {
				dial := Secure(client, Self{}, func(context.Context, string) (net.Conn, error) {
					attempts.Add(1)
					near, far := net.Pipe()
					s.Deliver(t.Context(), from{far, fmt.Sprintf("10.0.%d.%d", i%test.addresses/256, i%test.addresses%256)})
					return &distant{Conn: near}, nil
				})
				brokers.Go(func() {
					time.Sleep(time.Duration(i) * 100 * time.Microsecond)
					for ; session.Err() == nil; time.Sleep(50 * time.Millisecond) {
						if c, err := dial(session, "127.0.0.1:1"); err == nil && responds(c) {
							connected.Add(1)
							c.Close()
							return
						}
					}
				})
			}
			brokers.Wait()
			if int(connected.Load()) != test.brokers {
				t.Errorf("%+v: %d got through", test, connected.Load())
			}
			if test.maxConnections > test.brokers && int(attempts.Load()) != test.brokers {
				t.Errorf("%d attempts below the limit", attempts.Load())
			}
		}
		t.Run(fmt.Sprint(test), func(t *testing.T) { synctest.Test(t, run) })
	}
}

// The grace of a step neither lasts, nor lets one address keep the others out.
func TestAdvancingHandshakesGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLimits(40, 0)
		evicts := func(ip string) bool {
			c := &connection{net: from{ip: ip}}
			victim, _ := l.add(c, pending)
			c.completeStep()
			l.setPending(c)
			return victim != nil && victim != c
		}
		for range maxHandshakes(l.ofFile.maxOpen()) + 1 {
			if evicts("10.0.0.2") {
				t.Fatal("a handshake is evicted in its grace")
			}
		}
		if !evicts("10.0.0.1") {
			t.Error("one address keeps all places")
		}
		time.Sleep(stepGrace + 1)
		if !evicts("10.0.0.2") {
			t.Error("the grace does not end")
		}
	})
}
