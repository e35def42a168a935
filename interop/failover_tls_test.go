//go:build interop

package interop

import (
	"context"
	"flag"
	"net"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	harness "kstorage/internal/testing/cluster"
)

var lightBrokerCount = flag.Int("light-brokers", 0, "brokers in TestFailoverWithMutualTLS")

// TestFailoverWithMutualTLS kills the active controller of many light brokers. None may be fenced.
func TestFailoverWithMutualTLS(t *testing.T) {
	if *lightBrokerCount == 0 {
		t.Skip("sweep: run this load test alone on an idle machine, with -light-brokers=1000")
	}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	settings, credentials := mutualTLS(t)
	q := harness.NewQuorum(t.TempDir(), 3, settings...)
	t.Cleanup(q.Kill)
	check(q.Format(lab.kstorage, "-t", harness.ID))
	for _, n := range q {
		check(n.Start(lab.kstorage))
	}
	old, err := q.AwaitActive(-1)
	check(err)
	fleet := &lightFleet{credentials: credentials}
	t.Cleanup(fleet.running.Wait)
	fleet.leader.Store(q[old])
	for i := range *lightBrokerCount {
		fleet.start(t, int32(100+i))
	}

	q[old].Kill()
	start := time.Now()
	active, err := q.AwaitActive(old)
	check(err)
	fleet.leader.Store(q[active])
	for int(fleet.moved.Load()) < lightConnections**lightBrokerCount {
		time.Sleep(harness.Interval)
		if time.Since(start) > 30*time.Second {
			t.Fatalf("only %d connections have moved after 30 s", fleet.moved.Load())
		}
	}
	t.Logf("%d connections have moved after %v", fleet.moved.Load(), time.Since(start))
	// A heartbeat unfences its broker, so only the log shows a fence.
	q.Kill()
	log := kstorage(t, q[active].Dir, nil, "dump", "data/__cluster_metadata-0/00000000000000000000.log").stdout
	count := func(pattern string) int { return len(regexp.MustCompile(pattern).FindAllString(log, -1)) }
	if fenced, unfenced := count(`"fenced": ?1`), count(`"fenced": ?-1`); fenced > 0 || unfenced != *lightBrokerCount {
		t.Errorf("%d brokers were fenced, %d unfenced", fenced, unfenced)
	}
}

// mutualTLS returns the settings of a controller that demands certificates, and a client that has one.
func mutualTLS(t *testing.T) (settings []string, credentials *security.Client) {
	const stores = "../internal/security/testdata/"
	keys := filepath.Join(t.TempDir(), "node.pem")
	ca := filepath.Join(t.TempDir(), "ca.pem")
	writeFile(t, keys, readFile(t, stores+"server-key.pem")+readFile(t, stores+"server.pem"))
	writeFile(t, ca, readFile(t, stores+"ca.pem"))
	values := map[string]string{
		"listener.security.protocol.map": "CONTROLLER:SSL", "ssl.client.auth": "required",
		"ssl.keystore.type": "PEM", "ssl.keystore.location": keys,
		"ssl.truststore.type": "PEM", "ssl.truststore.location": ca,
		"ssl.endpoint.identification.algorithm": "",
	}
	for key, value := range values {
		settings = append(settings, key+"= "+value) // without the blank, an empty value removes the key
	}
	credentials, err := security.ReadClient("SSL", "sasl.mechanism", func(key string) (string, string, bool) {
		value, ok := values[key]
		return value, key, ok
	})
	if err != nil {
		t.Fatal(err)
	}
	return settings, credentials
}

// lightConnections is how many connections a broker opens after a failover: for heartbeats, and to fetch.
const lightConnections = 2

// lightFleet is brokers that only register and send heartbeats, with Kafka's intervals.
type lightFleet struct {
	credentials *security.Client
	leader      atomic.Pointer[harness.Node]
	moved       atomic.Int32 // connections that have had a response from another leader than the first
	running     sync.WaitGroup
}

// start registers a broker with an IP address of its own, and keeps it alive until the test ends.
func (f *lightFleet) start(t *testing.T, id int32) {
	dial := wire.Secure(f.credentials, wire.Self{}, func(ctx context.Context, _ string) (net.Conn, error) {
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 1, byte(id>>8), byte(id))}}
		return d.DialContext(ctx, "tcp", f.leader.Load().Address)
	})
	first := f.leader.Load()
	clients := [lightConnections]*wire.Client{}
	for i := range clients {
		clients[i] = wire.NewClient(first.Address, wire.Self{}, dial)
		t.Cleanup(clients[i].Close)
	}
	r, err := clients[0].Do(t.Context(), lightRegistration(id))
	if err != nil || r.(*kmsg.BrokerRegistrationResponse).ErrorCode != 0 {
		t.Fatal(r, err)
	}
	epoch := r.(*kmsg.BrokerRegistrationResponse).BrokerEpoch
	heartbeat := &kmsg.BrokerHeartbeatRequest{BrokerID: id, BrokerEpoch: epoch, CurrentMetadataOffset: 1 << 30}
	f.running.Go(func() { f.repeat(t.Context(), clients[0], first, heartbeat, 2*time.Second) })
	f.running.Go(func() { f.repeat(t.Context(), clients[1], first, kmsg.NewPtrApiVersionsRequest(), time.Second/2) })
}

func (f *lightFleet) repeat(ctx context.Context, c *wire.Client, first *harness.Node, q kmsg.Request, d time.Duration) {
	moved := sync.OnceFunc(func() { f.moved.Add(1) })
	for ctx.Err() == nil {
		leader := f.leader.Load()
		if _, err := c.Do(ctx, q); err != nil {
			time.Sleep(50 * time.Millisecond)
			continue
		}
		if leader != first {
			moved()
		}
		time.Sleep(d)
	}
}

func lightRegistration(id int32) kmsg.Request {
	q := kmsg.NewPtrBrokerRegistrationRequest()
	q.BrokerID = id
	q.ClusterID = harness.ID
	q.IncarnationID = uuid.New()
	q.LogDirs = [][16]byte{uuid.New()}
	q.Listeners = []kmsg.BrokerRegistrationRequestListener{{Name: "PLAINTEXT", Host: host, Port: 9092}}
	for _, r := range features.Claims(false) {
		if r.Name != features.ClusterIDName { // it marks a kstorage broker
			q.Features = append(q.Features,
				kmsg.BrokerRegistrationRequestFeature{Name: r.Name, MinSupportedVersion: r.Min, MaxSupportedVersion: r.Max})
		}
	}
	return q
}
