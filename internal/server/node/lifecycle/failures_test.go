package lifecycle

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"regexp"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/replica"
)

func viewInMemory(t *testing.T) replica.View {
	return replica.View{
		Leader:    raft.LeaderChanged{LeaderID: 9, Endpoint: raft.Endpoint{Host: "memory"}},
		ClusterID: clusterA, CaughtUp: true, Image: imageOf(t),
	}
}

// A short failure is no news. A lasting one is logged once a minute, and so is its end.
func TestFailingRegistrationIsLogged(t *testing.T) {
	for failsFor, want := range map[time.Duration]string{
		3 * time.Second: `^$`,
		90 * time.Second: `^(.*WARN msg="Controller registration keeps failing.*AUTHORIZATION_FAILED.*` +
			`fix="list the users of all controllers.*\n){2}.*INFO msg="Controller registered"\n$`,
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			v := viewOf(t, func(_ context.Context, q kmsg.Request) kmsg.Response {
				if time.Since(began) < failsFor {
					return errorcode.Refuse(q, kerr.ClusterAuthorizationFailed.Code)
				}
				return q.ResponseKind()
			})
			channel := NewChannel(viewsOf(v), plaintext)
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			var logged bytes.Buffer
			log := slog.New(slog.NewTextHandler(&logged, nil))
			NewController(&kmsg.ControllerRegistrationRequest{ControllerID: 1}, nil, channel, log).Run(ctx)
			if !regexp.MustCompile(want).Match(logged.Bytes()) {
				t.Errorf("a failure of %v:\n%s", failsFor, &logged)
			}
		})
	}
}

// A broker does not flood a proxy that accepts its connections and closes them.
func TestBrokerReconnectRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		proxy := func(context.Context, string) (net.Conn, error) {
			dials.Add(1)
			client, server := net.Pipe()
			return client, server.Close()
		}
		startBroker(t, viewInMemory(t), func(b *Broker) {
			b.channel.connect = func(address string) *wire.Client { return wire.NewClient(address, wire.Self{}, proxy) }
		})
		time.Sleep(10 * time.Second)
		if dials.Load() < 10 || dials.Load() > 21 {
			t.Errorf("%d connections in 10 seconds", dials.Load())
		}
	})
}
