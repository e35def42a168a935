package wire

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
)

// testPayload is a Payload that many responses can share.
type testPayload struct {
	data     []byte
	file     syscall.Conn // has data after filePosition other bytes; may be nil
	limit    atomic.Int32 // the last one; the payload is one batch, and keeps its size
	onRead   func(at int64) error
	copied   atomic.Int64 // bytes
	openings atomic.Int64 // without a Close
}

const filePosition = 100

func newPayload(sizeBytes int) *testPayload {
	p := &testPayload{data: make([]byte, sizeBytes)}
	rand.NewChaCha8([32]byte{}).Read(p.data)
	return p
}

// store puts the first sizeBytes of the payload into a file.
func (p *testPayload) store(t *testing.T, sizeBytes int) {
	path := filepath.Join(t.TempDir(), "payload")
	if err := os.WriteFile(path, append(make([]byte, filePosition), p.data[:sizeBytes]...), 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	p.file = file
}

func (p *testPayload) Open() (int, error) {
	p.openings.Add(1)
	return len(p.data), nil
}

func (p *testPayload) ReadAt(b []byte, at int64) (int, error) {
	if p.onRead != nil {
		if err := p.onRead(at); err != nil {
			return 0, err
		}
	}
	p.copied.Add(int64(len(b)))
	return copy(b, p.data[at:]), nil
}

func (p *testPayload) Source() string              { return "file" }
func (p *testPayload) Limit(maxBytes int32)        { p.limit.Store(maxBytes) }
func (p *testPayload) File() (syscall.Conn, int64) { return p.file, filePosition }
func (p *testPayload) Close()                      { p.openings.Add(-1) }

const voterClient = "voter"

// responseTo has fields before and after the payload.
func responseTo(q kmsg.Request, payload []byte) kmsg.Response {
	if _, ok := q.(*kmsg.FetchSnapshotRequest); ok {
		return raftrpc.EncodeResponse(q, &raft.FetchSnapshotResponse{LeaderView: testView, SizeBytes: 7}, payload, nil)
	}
	return raftrpc.EncodeResponse(q, &raft.FetchResponse{LeaderView: testView, HighWatermark: 7}, payload, nil)
}

// serve lets a server respond with the payload.
func (p *testPayload) serve(c *ServerConfig) {
	c.APIs = RaftAPIs
	c.Handler = handlerFunc(func(_ context.Context, r *Request) kmsg.Response {
		r.Payload = p
		if *r.Header.ClientID == voterClient {
			r.Voter = new(int32(2))
		}
		return responseTo(r.Body, nil)
	})
}

var testFetch = &kmsg.FetchRequest{Version: 18}

func (p *testPayload) frame(q kmsg.Request) string {
	return string(AppendResponse(nil, responseTo(q, p.data), 1))
}

// TestPayloadIsSentAsIfEncoded has each version, and the sizes at which a length or the number of pieces grows.
func TestPayloadIsSentAsIfEncoded(t *testing.T) {
	var requests []kmsg.Request
	for version := int16(13); version <= newestOf(int16(kmsg.Fetch)); version++ {
		q := kmsg.NewPtrFetchRequest()
		q.Version = version
		requests = append(requests, q)
	}
	for version := range newestOf(int16(kmsg.FetchSnapshot)) + 1 {
		topic := kmsg.FetchSnapshotRequestTopic{Partitions: make([]kmsg.FetchSnapshotRequestTopicPartition, 1)}
		requests = append(requests,
			&kmsg.FetchSnapshotRequest{Version: version, Topics: []kmsg.FetchSnapshotRequestTopic{topic}})
	}
	for _, size := range []int{1, 126, 127, pieceBytes - 2, pieceBytes - 1, pieceBytes + 1, 2<<20 - 1} {
		p := newPayload(size)
		p.store(t, size)
		s := startServer(p.serve)
		for _, c := range []net.Conn{s.dial(), dialFrom(t, "127.0.0.1", listenTCP(t, s))} {
			for _, q := range requests {
				c.Write(AppendRequest(nil, q, Self{}, 1))
				if read(t, c) != p.frame(q) {
					t.Errorf("%d bytes, %T in version %d, over %T: another frame", size, q, q.GetVersion(), c)
				}
			}
		}
		s.stop(t)
		if n := p.openings.Load(); n != 0 {
			t.Errorf("%d payloads are still open", n)
		}
	}
}

// TestSendFile: only what the kernel cannot send is copied, and TLS is never bypassed.
func TestSendFile(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux, where the server uses sendfile")
	}
	const size = 3 << 20
	for _, c := range []struct {
		why            string
		stored, copied int
		protocol       string
	}{
		{"whole file", size, 0, "PLAINTEXT"},
		{"short file", size - 50_000, 50_000, "PLAINTEXT"},
		{"TLS", size, size, "SSL"},
	} {
		p := newPayload(size)
		p.store(t, c.stored)
		dial := DialFunc(Dial)
		s := startServer(func(config *ServerConfig) {
			p.serve(config)
			if c.protocol == "SSL" {
				config.Security = secured(t, "SSL")
				dial = Secure(credentials(t, "SSL", identity(t, "client")...), Self{}, nil)
			}
		})
		conn, err := dial(t.Context(), listenTCP(t, s))
		if err != nil {
			t.Fatal(err)
		}
		conn.Write(AppendRequest(nil, testFetch, Self{}, 1))
		if read(t, conn) != p.frame(testFetch) || p.copied.Load() != int64(c.copied) {
			t.Errorf("%s: another frame, or %d bytes were copied", c.why, p.copied.Load())
		}
		conn.Close()
		s.stop(t)
	}
}

// TestFailedPayloadEndsConnection: the client must not take the next response for the rest of this one.
func TestFailedPayloadEndsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPayload(100_000)
		p.onRead = func(at int64) error {
			if at > 50_000 {
				return errors.New("truncated")
			}
			return nil
		}
		s := startServer(p.serve)
		c := s.dial()
		go c.Write(bytes.Repeat(AppendRequest(nil, testFetch, Self{}, 1), 2))
		if _, err := ReadFrame(c, MaxFrame, nil); err != io.ErrUnexpectedEOF {
			t.Errorf("the response: %v", err)
		}
		s.stop(t)
		if p.openings.Load() != 0 || len(s.limits.turns.queues) != 0 {
			t.Errorf("%d payloads are open, and %d turns", p.openings.Load(), len(s.limits.turns.queues))
		}
	})
}

// TestSlowReaderIsNotCutOff needs many idle timeouts for one response, while the budget is used up. A reader that
// stalls is closed after one.
func TestSlowReaderIsNotCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPayload(1 << 20)
		s := startServer(func(c *ServerConfig) {
			p.serve(c)
			c.IdleTimeout = time.Minute
		})
		s.limits.held = 2 * maxHeldBytes
		slow, stalled := s.dial(), s.dial()
		slow.Write(AppendRequest(nil, testFetch, Self{}, 1))
		stalled.Write(AppendRequest(nil, testFetch, Self{}, 1))
		want := p.frame(testFetch)
		var got bytes.Buffer
		for got.Len() < len(want) {
			time.Sleep(5 * time.Second)
			if _, err := io.CopyN(&got, slow, int64(min(4096, len(want)-got.Len()))); err != nil {
				t.Fatalf("after %d bytes: %v", got.Len(), err)
			}
		}
		if _, err := ReadFrame(stalled, MaxFrame, nil); err == nil || got.String() != want {
			t.Errorf("the stalled reader has got its response, or the slow one another")
		}
		s.stop(t)
	})
}

// TestVoterDoesNotWaitForOtherPayloads while their reads hang in all turns.
func TestVoterDoesNotWaitForOtherPayloads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		var reading atomic.Int32
		diskResponds := make(chan struct{})
		p := newPayload(100_000)
		p.onRead = func(int64) error {
			if hangs.Load() {
				reading.Add(1)
				<-diskResponds
			}
			return nil
		}
		s := startServer(p.serve)
		hangs.Store(true)
		var brokers []net.Conn
		for range s.limits.turns.perQueue + 10 {
			brokers = append(brokers, s.dial())
			brokers[len(brokers)-1].Write(AppendRequest(nil, testFetch, Self{}, 1))
		}
		synctest.Wait()
		hangs.Store(false)
		if n := int(reading.Load()); n != s.limits.turns.perQueue {
			t.Errorf("%d reads at a time", n)
		}
		voter := s.dial()
		voter.Write(AppendRequest(nil, testFetch, Self{ClientID: voterClient}, 1))
		if read(t, voter) != p.frame(testFetch) {
			t.Error("the voter has got another frame")
		}
		close(diskResponds)
		for _, c := range brokers {
			if read(t, c) != p.frame(testFetch) {
				t.Error("a broker has got another frame")
			}
		}
		s.stop(t)
	})
}

// TestRetriesStartNoFurtherRead, although turns are left. Their connections are closed.
func TestRetriesStartNoFurtherRead(t *testing.T) {
	for _, client := range []string{"broker", voterClient} {
		synctest.Test(t, func(t *testing.T) {
			var reads atomic.Int32
			diskResponds := make(chan struct{})
			p := newPayload(100_000)
			p.onRead = func(int64) error {
				reads.Add(1)
				<-diskResponds
				return nil
			}
			s := startServer(p.serve)
			s.limits.turns.perQueue = 8
			var attempts []net.Conn
			for range 10 {
				c := s.dial()
				c.Write(AppendRequest(nil, testFetch, Self{ClientID: client}, 1))
				attempts = append(attempts, c)
				time.Sleep(2 * time.Second)
			}
			for _, retry := range attempts[1:] {
				if _, err := ReadFrame(retry, MaxFrame, nil); err != io.EOF {
					t.Errorf("a retry of a %s: %v", client, err)
				}
			}
			if n := reads.Load(); n != 1 {
				t.Errorf("a %s has started %d reads", client, n)
			}
			close(diskResponds)
			if read(t, attempts[0]) != p.frame(testFetch) {
				t.Error("the first attempt has got another frame")
			}
			s.stop(t)
		})
	}
}

// TestSlowReadsCloseNoConnection, although each waits far longer than a read may hang.
func TestSlowReadsCloseNoConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPayload(50_000)
		p.onRead = func(int64) error {
			time.Sleep(hangingRead - time.Second)
			return nil
		}
		s := startServer(p.serve)
		s.limits.turns.perQueue = 1
		var brokers []net.Conn
		for range 10 {
			c := s.dial()
			c.Write(AppendRequest(nil, testFetch, Self{}, 1))
			brokers = append(brokers, c)
		}
		for _, c := range brokers {
			if read(t, c) != p.frame(testFetch) {
				t.Error("a broker has got another frame")
			}
		}
		s.stop(t)
	})
}

func TestSlowReadsRunInParallel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reads atomic.Int32
		p := newPayload(100)
		p.onRead = func(int64) error {
			reads.Add(1)
			time.Sleep(900 * time.Millisecond)
			return nil
		}
		s := startServer(p.serve)
		s.limits.turns.perQueue = 8
		for range 8 {
			s.dial().Write(AppendRequest(nil, testFetch, Self{}, 1))
			time.Sleep(100 * time.Millisecond)
		}
		if n := reads.Load(); n != 8 {
			t.Errorf("%d reads have begun", n)
		}
		s.stop(t)
	})
}

// TestTLSClientThatGivesUpLeavesQueue, although its last alert is unread.
func TestTLSClientThatGivesUpLeavesQueue(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux, which has POLLRDHUP")
	}
	t.Parallel()
	p := newPayload(100)
	ended := make(chan struct{})
	s := startServer(func(c *ServerConfig) {
		p.serve(c)
		c.Security = secured(t, "SSL")
		c.Handled = func(h *Handled) {
			if h.Header.Key == testFetch.Key() {
				close(ended)
			}
		}
	})
	defer s.stop(t)
	turns := &s.limits.turns
	turns.perQueue = 1
	busy := turns.request(queueKey{source: p.Source()})
	busy.readBegan = time.Now().Add(time.Hour) // it never counts as hanging
	dial := Secure(credentials(t, "SSL", identity(t, "client")...), Self{}, nil)
	c, err := dial(t.Context(), listenTCP(t, s))
	if err != nil {
		t.Fatal(err)
	}
	c.Write(AppendRequest(nil, testFetch, Self{}, 1))
	for s.limits.payloadsInFlight.Load() == 0 { // or the server would read the alert with the request
		time.Sleep(time.Millisecond)
	}
	c.Close()
	select {
	case <-ended:
	case <-time.After(time.Minute):
		t.Error("the connection still waits for its turn")
	}
}

func TestPayloadsShareBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPayload(100)
		s := startServer(p.serve)
		fetch := func(why string, c net.Conn, client string, wantLimit int32) {
			p.limit.Store(0)
			c.Write(AppendRequest(nil, testFetch, Self{ClientID: client}, 1))
			read(t, c)
			if limit := p.limit.Load(); limit != wantLimit {
				t.Fatalf("%s: the limit is %d, not %d", why, limit, wantLimit)
			}
		}
		first := s.dial()
		fetch("alone", first, "", 8<<20)
		fetch("the first response has arrived", first, "", 8<<20)
		first.Close()
		synctest.Wait()
		for others := range int32(600) {
			fetch("the other responses may be on the link", s.dial(), "", max(8<<20/(others+1), 16<<10))
		}
		fetch("a voter", s.dial(), voterClient, 0)
		time.Sleep(flightTime + time.Second)
		fetch("the others are idle", s.dial(), "", 8<<20)
		s.stop(t)
	})
}

func TestBudgetFollowsLink(t *testing.T) {
	for _, test := range []struct {
		name, client string
		timePerMiB   time.Duration
		wantMiB      int32
	}{
		{"a slow link", "", 10 * time.Millisecond, 8},
		{"a fast link", "", 4 * time.Millisecond, 16},
		{"a voter's fast link", voterClient, 4 * time.Millisecond, 8},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := startServer(newPayload(1 << 20).serve)
			c := s.dial()
			for range 64 {
				time.Sleep(test.timePerMiB)
				c.Write(AppendRequest(nil, testFetch, Self{ClientID: test.client}, 1))
				read(t, c)
			}
			if got := s.limits.shareBytes() >> 20; got != test.wantMiB {
				t.Errorf("%s: the budget is %d MiB, not %d", test.name, got, test.wantMiB)
			}
			time.Sleep(arrivalWindow)
			if got := s.limits.shareBytes(); got != inFlightBytes {
				t.Errorf("%s: the budget is still %d bytes", test.name, got)
			}
			s.stop(t)
		})
	}
}

// TestUnreadPayloadsAreBounded has clients that ask for much and read nothing. Each holds a piece, and no turn.
func TestUnreadPayloadsAreBounded(t *testing.T) {
	const clients, size = 150, 8 << 20
	for _, hasFile := range []bool{false, true} {
		p := newPayload(size)
		if hasFile {
			p.store(t, size)
		}
		s := startServer(p.serve)
		address := listenTCP(t, s)
		request := AppendRequest(nil, testFetch, Self{}, 1)
		before := heapInUse()
		var stalled []net.Conn
		for range clients {
			c := dialFrom(t, "127.0.0.1", address)
			c.Write(request)
			if _, err := io.ReadFull(c, make([]byte, 4)); err != nil { // the rest is on its way
				t.Fatal(err)
			}
			stalled = append(stalled, c)
		}
		if each := (heapInUse() - before) / clients; each > 4*pieceBytes {
			t.Errorf("each client holds %d bytes", each)
		}
		if each := p.copied.Load() / clients; runtime.GOOS == "linux" && each > 1<<20 {
			t.Errorf("the kernel has taken %d bytes for each client", each)
		}
		reader := dialFrom(t, "127.0.0.1", address)
		reader.Write(request)
		if read(t, reader) != p.frame(testFetch) {
			t.Error("a client that reads has got another frame")
		}
		for _, c := range stalled {
			c.Close()
		}
		s.stop(t)
	}
}

func heapInUse() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapInuse)
}
