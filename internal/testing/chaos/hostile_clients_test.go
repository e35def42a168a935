//go:build linux

package chaos

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/cluster"
)

// attack is what an attacker does to a controller. An attacker is a client without ACLs. It knows the addresses of the
// nodes, and what DescribeQuorum reports to any client, such as the ids of the voters.
type attack struct {
	name    string
	run     func(ctx context.Context, c *testbed, n *node) // until ctx ends
	reached func(c *testbed) bool                          // whether a node has enforced the attacked limit
	// before makes the attack worse, in TestAttacks only. It reports whether it succeeded. It may be nil.
	before func(ctx context.Context, c *testbed, active *node) bool
}

var attacks = []attack{
	{"false elections", falseElections, refused, nil},
	{"idle connections", idleConnections, tooManyConnections, nil},
	{"idle HTTP connections", idleHTTP, refused, nil},
	{"unread responses", unreadResponses, manyUnread, fillLog},
	{"large registrations", largeRegistrations, logged("Registrations refused"), registerLarge},
	{"slow requests", slowRequests, logged("no memory for a large request|its message has stalled"), nil},
	{"broken requests", brokenRequests, logged("not a Kafka request", "API not served", "instance id differs"), nil},
	{"made-up voter", fakeVoter, refused, nil},
}

// securedAttacks are for attackers that cannot authenticate.
var securedAttacks = []attack{
	{"idle connections", idleConnections, tooManyConnections, nil},
	{"slow requests", slowRequests, logged("not a Kafka request, or too large"), nil},
	{"broken requests", brokenRequests, logged("the listener uses TLS"), nil},
	{"half handshakes", halfHandshakes, tooManyConnections, nil},
	{"many handshakes", manyHandshakes, tooManyConnections, nil},
	{"unauthenticated requests", unauthenticatedRequests, logged("request refused.* api=BeginQuorumEpoch"), nil},
	{"guessed passwords", guessedPasswords, logged("authentication failed"), nil},
	{"long requests without ACLs", longRequests, logged("request too large for this client"), nil},
}

const (
	floodConnections = 400         // connections of an attacker to one port
	tlsConnections   = 20          // those that cost processors, which the nodes need too
	reconnectPause   = time.Second // pause before it makes a new connection for one that broke
	fakeNodeID       = 4000        // of the first node that an attacker makes up
	lastEpoch        = math.MaxInt32
	largeHost        = 30 << 10 // bytes of a host name; a registration has eight
)

var tooManyConnections = logged("too many .*connections")

// logged returns a check that each pattern matches the log of some node.
func logged(patterns ...string) func(*testbed) bool {
	return func(c *testbed) bool {
		var logs []byte
		for _, n := range c.nodes {
			log, _ := n.Read()
			logs = append(logs, log...)
		}
		return !slices.ContainsFunc(patterns, func(p string) bool { return !regexp.MustCompile(p).Match(logs) })
	}
}

// refused is the check for limits that nodes do not log.
func refused(c *testbed) bool { return c.refused.Load() }

// manyUnread is the check that a node has begun a large response for each connection of an attacker.
func manyUnread(c *testbed) bool { return c.unread.Load() >= floodConnections }

func fillLog(ctx context.Context, c *testbed, active *node) bool {
	const brokers = 1000
	return register(ctx, c, active, fakeNodeID, brokers, 800) == brokers // 7 KB each
}

func registerLarge(ctx context.Context, c *testbed, active *node) bool {
	register(ctx, c, active, fakeNodeID, 1000, largeHost)
	return ctx.Err() == nil
}

// startAttack starts an attack on some controllers. It returns a function that ends the attack.
func startAttack(c *testbed, a attack, nodes ...*node) (end func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var attackers sync.WaitGroup
	for _, n := range nodes {
		attackers.Go(func() { a.run(ctx, c, n) })
	}
	return func() {
		cancel()
		attackers.Wait()
	}
}

// hold keeps connections to an address open until ctx ends. talk uses each until it breaks. Half of them come from the
// address that the nodes have too, as behind a NAT, and the others from as many addresses.
func hold(ctx context.Context, address string, count int, talk func(net.Conn)) {
	// The node has to keep what the attacker does not read.
	small := func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4<<10) // the size is only a hint
		})
	}
	var open sync.WaitGroup
	for i := range count {
		open.Go(func() {
			d := net.Dialer{Control: small}
			if i%2 == 1 {
				d.LocalAddr = &net.TCPAddr{IP: net.IPv4(127, 255, byte(i>>8), byte(i))}
			}
			for ctx.Err() == nil {
				if conn, err := d.DialContext(ctx, "tcp", address); err == nil {
					stop := context.AfterFunc(ctx, func() { conn.Close() })
					talk(conn)
					stop()
					conn.Close()
				}
				pauseAttacker(ctx)
			}
		})
	}
	open.Wait()
}

// pauseAttacker waits before an attacker connects again, and longer if this process is short of processors. The
// proxies and the honest clients are in the same process, so a fixed rate would starve them, and not the nodes.
func pauseAttacker(ctx context.Context) {
	const pausePerDelay = 50
	due := time.Now().Add(reconnectPause)
	sleep(ctx, reconnectPause)
	runtime.Gosched() // waits behind the goroutines that are ready
	sleep(ctx, min(pausePerDelay*time.Since(due), time.Minute))
}

// sleep returns early if ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// sendAndDrain returns a function for hold. It sends data and waits until the node closes the connection.
func sendAndDrain(data string) func(net.Conn) {
	return func(conn net.Conn) {
		io.WriteString(conn, data) // the connection may break
		io.Copy(io.Discard, conn)
	}
}

func idleConnections(ctx context.Context, _ *testbed, n *node) {
	hold(ctx, n.listener, floodConnections, sendAndDrain(""))
}

// idleHTTP leaves connections idle after a request, and in the middle of one.
func idleHTTP(ctx context.Context, c *testbed, n *node) {
	const request = "GET /healthz HTTP/1.1\r\nHost: node\r\n"
	hold(ctx, n.status, floodConnections, func(conn net.Conn) {
		io.WriteString(conn, request+strings.Repeat("\r\n", rand.IntN(2))) // the connection may break
		_, err := io.Copy(io.Discard, conn)
		if errors.Is(err, syscall.ECONNRESET) { // a timeout closes without a reset
			c.refused.Store(true)
		}
	})
}

// frame returns a request of a node in its newest version.
func frame(r raft.Request) string {
	key := raftrpc.Key(r).Int16()
	version := kmsg.RequestForKey(key).MaxVersion()
	for _, api := range wire.RaftAPIs {
		if api.Key == key {
			version = api.Max
		}
	}
	q, err := raftrpc.EncodeRequest(r, version)
	if err != nil {
		panic(err)
	}
	return string(wire.AppendRequest(nil, q, wire.Self{ClientID: "attacker"}, 1))
}

// unreadResponses asks for the whole log and the newest snapshot, again and again. It stops reading at the first large
// response.
func unreadResponses(ctx context.Context, c *testbed, n *node) {
	var requests atomic.Value // they name the epoch
	requests.Store(fetchAll(n))
	var newer sync.WaitGroup
	newer.Go(func() {
		for ctx.Err() == nil {
			sleep(ctx, reconnectPause)
			requests.Store(fetchAll(n))
		}
	})
	hold(ctx, n.listener, floodConnections, func(conn net.Conn) {
		go func() {
			const large = 4 << 10 // the node shrinks its responses while many are in flight
			var err error
			for err == nil {
				_, err = wire.ReadFrame(conn, large, nil)
			}
			if _, ok := errors.AsType[*wire.FrameError](err); ok {
				c.unread.Add(1)
			}
		}()
		for ctx.Err() == nil {
			if _, err := io.WriteString(conn, requests.Load().(string)); err != nil {
				return
			}
			sleep(ctx, reconnectPause)
		}
	})
	newer.Wait()
}

// fetchAll returns requests for the whole log and the newest snapshot. The node serves them if it leads.
func fetchAll(n *node) string {
	epoch := view(n).Epoch
	replica := raft.ReplicaKey{NodeID: fakeNodeID, DirectoryID: uuid.New()}
	log := frame(&raft.ApiVersionsRequest{}) + // it names the software
		frame(&raft.FetchRequest{Replica: replica, MaxBytes: math.MaxInt32, Epoch: epoch})
	files, _ := filepath.Glob(filepath.Join(n.logDir(), "*.checkpoint"))
	if len(files) == 0 {
		return log
	}
	var id raft.SnapshotID
	fmt.Sscanf(filepath.Base(files[len(files)-1]), "%d-%d.checkpoint", &id.EndOffset, &id.Epoch)
	return log + frame(&raft.FetchSnapshotRequest{Replica: replica, MaxBytes: math.MaxInt32, Epoch: epoch, SnapshotID: id})
}

// largeRegistrations registers brokers with addresses of 240 KB. Only the active controller does that.
func largeRegistrations(ctx context.Context, c *testbed, n *node) {
	for ; ctx.Err() == nil; sleep(ctx, reconnectPause) {
		register(ctx, c, n, fakeNodeID, 50, largeHost)
	}
}

// register registers count brokers, each with eight endpoints. It returns how many were accepted.
func register(ctx context.Context, c *testbed, n *node, first, count, hostBytes int) int {
	var clients sync.WaitGroup
	var accepted atomic.Int32
	const parallel = 16
	for i := range parallel {
		clients.Go(func() {
			client := wire.NewClient(n.listener, wire.Self{ClientID: "attacker"}, n.dial)
			defer client.Close()
			for id := i; id < count && ctx.Err() == nil; id += parallel {
				q := registration(int32(first+id), uuid.New(), c.id)
				for port := range 8 {
					l := kmsg.NewBrokerRegistrationRequestListener()
					l.Name, l.Host, l.Port = "L"+strconv.Itoa(port), strings.Repeat("h", hostBytes), 9092
					q.Listeners = append(q.Listeners, l)
				}
				if r, err := client.Do(ctx, q); err == nil && errorcode.Of(r) == 0 {
					accepted.Add(1)
				}
			}
		})
	}
	clients.Wait()
	return int(accepted.Load())
}

// slowRequests sends the longest requests, and their ends byte by byte.
func slowRequests(ctx context.Context, c *testbed, n *node) {
	const length, end = 4 << 20, 1000
	most := append(binary.BigEndian.AppendUint32(nil, length), make([]byte, length-end)...)
	hold(ctx, n.listener, 64, func(conn net.Conn) {
		if c.dial != nil {
			conn = encrypted(conn)
		}
		_, err := conn.Write(most)
		for ; err == nil; sleep(ctx, 200*time.Millisecond) {
			_, err = conn.Write(most[:1])
		}
	})
}

// brokenRequests sends requests that a node refuses, each for another reason.
func brokenRequests(ctx context.Context, c *testbed, n *node) {
	versions := kmsg.NewPtrApiVersionsRequest()
	versions.Version, versions.ClientSoftwareName, versions.ClientSoftwareVersion = 3, "attacker", "1"
	withoutInstanceID := wire.Self{ClientID: "attacker"}
	withInstanceID := wire.Self{ClientID: "attacker", InstanceID: uuid.New()}
	mixed := wire.AppendRequest(wire.AppendRequest(nil, versions, withoutInstanceID, 1), versions, withInstanceID, 2)
	begin := frame(&raft.BeginQuorumEpochRequest{
		Voter: raft.ReplicaKey{NodeID: raft.None}, LeaderID: raft.NodeID(n.ID), Epoch: lastEpoch,
	})
	requests := []string{
		"GET / HTTP/1.1\r\n\r\n",                                   // not Kafka's protocol
		"\x00\x00\x00\x0a\x27\x0f\x00\x00\x00\x00\x00\x01\xff\xff", // an unknown API
		"\x00\x00\x00\x0a\x00\x00\x00\x00\x00\x00\x00\x01\xff\xff", // Produce
		"\x00\x00\x00\x0a\x00\x34\x00\x00\x00\x00\x00\x01\xff\xff", // Vote without a body
		string(mixed),
		begin + begin + begin + begin, // a node that claims to be the receiver
	}
	hold(ctx, n.listener, floodConnections, func(conn net.Conn) {
		conn.SetReadDeadline(time.Now().Add(reconnectPause))
		sendAndDrain(requests[rand.IntN(len(requests))])(conn)
	})
}

// electionRequests returns requests by which a node says that there is a newer epoch.
func electionRequests(from raft.ReplicaKey, epoch raft.Epoch) []raft.Request {
	anybody := raft.ReplicaKey{NodeID: raft.None}
	vote := raft.VoteRequest{Voter: anybody, ReplicaEpoch: epoch, Replica: from, LastEpoch: epoch - 1, LastOffset: 1 << 40}
	preVote := vote
	preVote.PreVote = true
	return []raft.Request{
		&vote,
		&preVote,
		&raft.BeginQuorumEpochRequest{Voter: anybody, LeaderID: from.NodeID, Epoch: epoch},
		&raft.EndQuorumEpochRequest{LeaderID: from.NodeID, Epoch: epoch},
	}
}

// identities returns those that an attacker can claim: that of a new node, and those of the voters.
func identities(c *testbed) []raft.ReplicaKey {
	keys := []raft.ReplicaKey{{NodeID: fakeNodeID, DirectoryID: uuid.New()}}
	for _, n := range c.controllers() {
		directory, _ := kafkaid.Parse(cluster.DirectoryIDs[n.ID-1]) // newTestbed has only valid ones
		keys = append(keys, raft.ReplicaKey{NodeID: raft.NodeID(n.ID), DirectoryID: directory})
	}
	return keys
}

// falseElections says ten times a second that there is a newer epoch: the next one, or one of the last. It does so in
// the name of a voter, or of another node.
func falseElections(ctx context.Context, c *testbed, n *node) {
	client := wire.NewClient(n.listener, wire.Self{ClientID: "attacker"}, nil)
	defer client.Close()
	from := identities(c)
	for ; ctx.Err() == nil; sleep(ctx, 100*time.Millisecond) {
		current := view(n).Epoch
		epoch := current + 1
		if rand.IntN(4) == 0 {
			epoch = lastEpoch - raft.Epoch(rand.IntN(3))
		}
		all := electionRequests(from[rand.IntN(len(from))], epoch)
		r, _ := send(ctx, client, all[rand.IntN(len(all))]) // the node may be down
		if vote, ok := r.(*raft.VoteResponse); ok && !vote.VoteGranted && view(n).Epoch == current {
			c.refused.Store(true)
		}
	}
}

// send sends a request of a node and returns the response.
func send(ctx context.Context, client *wire.Client, r raft.Request) (raft.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	key := raftrpc.Key(r).Int16()
	resp, err := client.Call(ctx, key, kmsg.RequestForKey(key).MaxVersion(), func(version int16) (kmsg.Request, error) {
		return raftrpc.EncodeRequest(r, version)
	})
	if err != nil {
		return nil, err
	}
	out, _, err := raftrpc.DecodeResponse(resp)
	return out, err
}

// fakeVoter asks the leader to add a voter that does not exist.
func fakeVoter(ctx context.Context, c *testbed, n *node) {
	client := wire.NewClient(n.listener, wire.Self{ClientID: "attacker"}, nil)
	defer client.Close()
	for ; ctx.Err() == nil; sleep(ctx, 10*time.Millisecond) {
		r, _ := send(ctx, client, newVoter(9)) // the node may be down
		if change, ok := r.(*raft.ChangeVoterResponse); ok && strings.Contains(change.Message, "has not caught up") {
			c.refused.Store(true)
		}
	}
}

// newVoter returns the request for a voter that listens on a port of this test.
func newVoter(port int) *raft.AddVoterRequest {
	return &raft.AddVoterRequest{
		TimeoutMillis: 1000, Voter: raft.ReplicaKey{NodeID: fakeNodeID, DirectoryID: uuid.New()},
		Endpoints: []raft.Endpoint{{Listener: "CONTROLLER", Host: cluster.Loopback(), Port: uint16(port)}},
	}
}

// halfHandshakes sends the beginning of a TLS handshake.
func halfHandshakes(ctx context.Context, _ *testbed, n *node) {
	hold(ctx, n.listener, floodConnections,
		sendAndDrain("\x16\x03\x01\x40\x00\x01\x00\xff\xff"+strings.Repeat("x", 8<<10)))
}

// encrypted is a connection after the TLS handshake. The attacker does not verify the node's certificate.
func encrypted(conn net.Conn) net.Conn {
	return tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
}

// manyHandshakes completes TLS handshakes on more connections than the node keeps.
func manyHandshakes(ctx context.Context, _ *testbed, n *node) {
	hold(ctx, n.listener, descriptors/2+1, func(conn net.Conn) { sendAndDrain("")(encrypted(conn)) })
}

// unauthenticatedRequests sends requests over TLS, long and broken ones among them.
func unauthenticatedRequests(ctx context.Context, _ *testbed, n *node) {
	const length = 16 << 10
	requests := []string{
		"", frame(&raft.ApiVersionsRequest{}),
		string(binary.BigEndian.AppendUint32(nil, length)) + strings.Repeat("x", length-1),
		frame(&raft.BeginQuorumEpochRequest{Voter: raft.ReplicaKey{NodeID: raft.None}, LeaderID: 1, Epoch: lastEpoch}),
	}
	hold(ctx, n.listener, tlsConnections, func(conn net.Conn) {
		sendAndDrain(requests[rand.IntN(len(requests))])(encrypted(conn))
	})
}

// saslRequests returns the requests with which a user authenticates.
func saslRequests(user, password string) string {
	offer := wire.AppendRequest(nil, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"}, wire.Self{}, 1)
	token := &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte("\x00" + user + "\x00" + password)}
	return string(wire.AppendRequest(offer, token, wire.Self{}, 2))
}

// guessedPasswords tries to log in.
func guessedPasswords(ctx context.Context, _ *testbed, n *node) {
	hold(ctx, n.listener, tlsConnections, func(conn net.Conn) {
		sendAndDrain(saslRequests("node", strconv.Itoa(rand.Int())))(encrypted(conn))
	})
}

// longRequests authenticates as a user without ACLs, and sends requests that take 70 times their bytes in memory. If
// they were decoded, each would have 800,000 quotas.
func longRequests(ctx context.Context, _ *testbed, n *node) {
	const length = 4<<20 - 100
	quotas := binary.BigEndian.AppendUint32(nil, length)
	quotas = binary.BigEndian.AppendUint16(quotas, uint16(kmsg.AlterClientQuotas))
	quotas = append(quotas, 0, 1, 0, 0, 0, 3, 0xff, 0xff, 0) // version 1, correlation id, no client id, no tags
	quotas = append(quotas, 0x80, 0x80, 0x33)                // the number of entries
	quotas = append(quotas, bytes.Repeat([]byte{1, 1, 1, 99, 0}, length)[:4+length-len(quotas)]...)
	hold(ctx, n.listener, 8, func(conn net.Conn) {
		sendAndDrain(saslRequests("guest", "guest") + string(quotas))(encrypted(conn))
	})
}
