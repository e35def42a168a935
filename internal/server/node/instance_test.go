package node

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/apis"
)

// lines is a writer that several goroutines use.
type lines struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// serving returns a broker and controller with both listeners open to clients, and what ends it. It is not registered.
func serving(t *testing.T, requests *lines) (n *node, stop func()) {
	t.Helper()
	dir := t.TempDir()
	options := aloneIn(t, dir)
	properties := filepath.Join(dir, "server.properties")
	text := "process.roles=broker,controller\nnode.id=1\n" +
		"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0\ncontroller.listener.names=CONTROLLER\n" +
		"controller.quorum.voters=1@127.0.0.1:1\nlog.dirs=" + filepath.Join(dir, "d") + "\n"
	if err := os.WriteFile(properties, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var err error
	options.Config, err = config.Load(properties, func(string) (string, bool) { return "", false })
	if err != nil {
		t.Fatal(err)
	}
	options.RequestLog = requests
	n = newNode(options)
	if err := n.open(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var parts sync.WaitGroup
	parts.Go(func() { n.raftLoop.run() })
	parts.Go(func() { n.metadataLoop.run(ctx) })
	for _, s := range n.servers {
		serve := n.serve(s)
		parts.Go(func() { serve() })
	}
	return n, sync.OnceFunc(func() {
		n.raftLoop.fail(errStopped)
		cancel()
		for _, s := range n.servers {
			s.server.Close()
		}
		n.forwarding.Close()
		parts.Wait()
		n.close()
	})
}

// conversation is a connection to a listener.
type conversation struct {
	t  *testing.T
	c  net.Conn
	r  *bufio.Reader
	id int32
}

func converse(t *testing.T, s *server) *conversation {
	t.Helper()
	c, err := net.Dial("tcp", s.listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return &conversation{t: t, c: c, r: bufio.NewReader(c)}
}

func (c *conversation) ask(q kmsg.Request, instance uuid.UUID) kmsg.Response {
	c.t.Helper()
	c.id++
	self := wire.Self{ClientID: "conversation", InstanceID: instance}
	if _, err := c.c.Write(wire.AppendRequest(nil, q, self, c.id)); err != nil {
		c.t.Fatal(err)
	}
	frame, err := wire.ReadFrame(c.r, wire.MaxFrame, nil)
	if err != nil {
		c.t.Fatalf("%s v%d: %v", kmsg.NameForKey(q.Key()), q.GetVersion(), err)
	}
	r, id, err := wire.DecodeResponse(q, frame)
	if err != nil || id != c.id {
		c.t.Fatalf("%s v%d: %v", kmsg.NameForKey(q.Key()), q.GetVersion(), err)
	}
	return r
}

var idA, idB = uuid.UUID{0xa}, uuid.UUID{0xb}

func softly() *kmsg.ApiVersionsRequest {
	q := kmsg.NewPtrApiVersionsRequest()
	q.Version, q.ClientSoftwareName, q.ClientSoftwareVersion = 3, "test", "1"
	return q
}

// TestEveryAPIRefusesAnotherInstance asks all that both listeners serve, in each flexible version, for another instance
// than that of the connection: each response has the error in its own form, and the connection stays usable.
func TestEveryAPIRefusesAnotherInstance(t *testing.T) {
	var log lines
	n, stop := serving(t, &log)
	defer stop()
	refused, asked := 0, 0
	sample := sampleRequests(t)
	for _, s := range n.servers {
		served := apis.BrokerAPIs
		if s.IsController {
			served = wire.ControllerAPIs
		}
		c := converse(t, s)
		if code := errorcode.Of(c.ask(softly(), idA)); code != 0 {
			t.Fatalf("ApiVersions: %s", errorcode.Name(code))
		}
		for _, api := range append(served, wire.API{Key: int16(kmsg.ApiVersions), Max: 5}) {
			for version := api.Min; version <= api.Max; version++ {
				q := sample(api.Key, version)
				if !q.IsFlexible() {
					continue
				}
				asked++
				if code := errorcode.Of(c.ask(q, idB)); code != kerr.InvalidRequest.Code {
					t.Errorf("%s %s v%d: %s", s.Name, kmsg.NameForKey(api.Key), version, errorcode.Name(code))
				} else {
					refused++
				}
				if code := errorcode.Of(c.ask(softly(), idA)); code != 0 {
					t.Fatalf("the connection behind %s: %s", kmsg.NameForKey(api.Key), errorcode.Name(code))
				}
			}
		}
	}
	stop()
	if count := strings.Count(log.String(), `"error":"INVALID_REQUEST"`); count != refused || refused < 40 {
		t.Errorf("%d of %d refused, %d in the request log", refused, asked, count)
	}
	t.Logf("%d APIs and versions", refused)
}

// TestRequestLog has a line for each request, of whatever outcome.
func TestRequestLog(t *testing.T) {
	var log lines
	n, stop := serving(t, &log)
	defer stop()
	for _, s := range n.servers {
		if s.IsController {
			continue
		}
		c := converse(t, s)
		c.ask(softly(), idA)
		c.ask(kmsg.NewPtrMetadataRequest(), idA) // header 1
		c.ask(&kmsg.MetadataRequest{Version: 13}, idB)
		q := kmsg.NewPtrProduceRequest()
		q.Version = 9
		c.c.Write(wire.AppendRequest(nil, q, wire.Self{InstanceID: idA}, 9))
		if _, err := c.r.ReadByte(); err == nil {
			t.Error("Produce gets a response")
		}
	}
	stop()
	type line struct {
		Time, Listener, Remote, Principal, API string
		APIKey, Version                        int16
		ClientID, ClientInstanceID             *string
		LatencyMicros                          *int64
		Error                                  *string
	}
	text := func(s *string) string {
		if s == nil {
			return "null"
		}
		return *s
	}
	var got []string
	for l := range strings.Lines(log.String()) {
		d := json.NewDecoder(strings.NewReader(l))
		d.DisallowUnknownFields()
		var one line
		if err := d.Decode(&one); err != nil {
			t.Fatalf("%v in %s", err, l)
		}
		if one.Time == "" || one.LatencyMicros == nil || *one.LatencyMicros < 0 ||
			!strings.HasPrefix(one.Remote, "127.0.0.1:") || one.Listener != "PLAINTEXT" ||
			one.Principal != "User:ANONYMOUS" {
			t.Errorf("line %s", l)
		}
		fields := []string{one.API, text(one.ClientID), text(one.ClientInstanceID), text(one.Error)}
		got = append(got, strings.Join(fields, " "))
	}
	want := []string{
		"ApiVersions conversation " + kafkaid.String(idA) + " null",
		"Metadata conversation null null",
		"Metadata conversation " + kafkaid.String(idB) + " INVALID_REQUEST",
		"Produce  " + kafkaid.String(idA) + " API not served on this listener",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("lines\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
