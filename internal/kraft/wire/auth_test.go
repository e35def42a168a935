package wire

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
)

// kafka records testdata/sasl.txt again. The head of that file has the command.
var kafka = flag.String("kafka", "", "two addresses of Kafka listeners whose SASL exchanges are recorded")

// script is what a client sends on a connection of its own. The client waits for a response after each frame.
type script struct {
	name   string
	renews bool  // the listener has connections.max.reauth.ms=4000
	frames []any // a frame without its length, or a time.Duration to wait before the next
}

func payload(q kmsg.Request, version int16) []byte {
	q.SetVersion(version)
	return AppendRequest(nil, q, Self{ClientID: "x"}, 7)[4:]
}

func askVersions(software string) []byte {
	q := kmsg.NewPtrApiVersionsRequest()
	q.ClientSoftwareName, q.ClientSoftwareVersion = software, "1"
	return payload(q, 4)
}

func offer(version int16, mechanism string) []byte {
	return payload(&kmsg.SASLHandshakeRequest{Mechanism: mechanism}, version)
}

func token(version int16, token string) []byte {
	return payload(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte(token)}, version)
}

// inVersion changes the version of a request to one that does not exist.
func inVersion(version byte, request []byte) []byte {
	request = bytes.Clone(request)
	request[3] = version
	return request
}

// scripts are the SASL exchanges that are compared with Kafka's.
func scripts() []script {
	const alice, bob, wrong = "\x00alice\x00secret", "\x00bob\x00secret", "\x00alice\x00guess"
	plain, bare, in, versions := offer(1, "PLAIN"), offer(0, "PLAIN"), token(2, alice), askVersions("x")
	unknown := []byte{3, 3, 0, 0, 0, 0, 0, 7, 0, 1, 'x'}
	all := []script{
		{"versions, then SASL", false, []any{versions, plain, in, versions}},
		{"SASL alone", false, []any{plain, in, versions}},
		{"SaslAuthenticate 0", false, []any{plain, token(0, alice), versions}},
		{"SaslAuthenticate 1", false, []any{plain, token(1, alice), versions}},
		{"SaslAuthenticate 3", false, []any{plain, inVersion(3, in)}},
		{"SaslHandshake 2", false, []any{inVersion(2, plain)}},
		{"tokens without headers", false, []any{bare, []byte(alice), versions}},
		{"a wrong token without a header", false, []any{bare, []byte(wrong)}},
		{"an empty token without a header", false, []any{bare, []byte{}}},
		{"a header where none belongs", false, []any{bare, in}},
		{"no header where one belongs", false, []any{plain, []byte(alice)}},
		{"a wrong password", false, []any{plain, token(2, wrong)}},
		{"a wrong password, SaslAuthenticate 0", false, []any{plain, token(0, wrong)}},
		{"an unknown user", false, []any{plain, token(2, "\x00carol\x00secret")}},
		{"in the name of another", false, []any{plain, token(2, "bob\x00alice\x00secret")}},
		{"in the own name", false, []any{plain, token(2, "alice\x00alice\x00secret")}},
		{"an empty token", false, []any{plain, token(2, "")}},
		{"an empty password", false, []any{plain, token(2, "\x00alice\x00")}},
		{"SCRAM that is none", false, []any{offer(1, "SCRAM-SHA-256"), token(2, "hello")}},
		{"an unknown mechanism", false, []any{offer(1, "GSSAPI")}},
		{"an unknown mechanism, SaslHandshake 0", false, []any{offer(0, "GSSAPI")}},
		{"a mechanism in small letters", false, []any{offer(1, "plain")}},
		{"two handshakes", false, []any{plain, plain}},
		{"versions twice", false, []any{versions, versions}},
		{"versions after the handshake", false, []any{plain, versions}},
		{"unknown versions", false, []any{inVersion(99, versions), versions, versions}},
		{"bad name of the software", false, []any{askVersions("-"), versions, plain, in}},
		{"an unknown API", false, []any{unknown}},
		{"an unknown API after versions", false, []any{versions, unknown}},
		{"an empty frame", false, []any{[]byte{}}},
		{"a byte behind the body", false, []any{append(offer(1, "PLAIN"), 0), append(token(2, alice), 0), versions}},
		{"a handshake that is cut off", false, []any{plain[:14]}},
		{"a token that is cut off", false, []any{plain, in[:20]}},
		{"SASL after authentication", false, []any{plain, in, plain, in, versions}},

		{"a session", true, []any{plain, in, versions, 5 * time.Second, versions}},
		{"a session, SaslAuthenticate 0", true, []any{plain, token(0, alice), 5 * time.Second, versions}},
		{"a session, tokens without headers", true, []any{bare, []byte(alice), 5 * time.Second, versions}},
		{"re-authentication", true, []any{
			plain, in, 3 * time.Second, plain, in, 3 * time.Second, versions, 2 * time.Second, versions,
		}},
		{"re-authentication after the end", true, []any{plain, in, 5 * time.Second, plain, in, versions}},
		{"SaslAuthenticate after the end", true, []any{plain, in, 5 * time.Second, in}},
		{"re-authentication at once", true, []any{plain, in, plain, in, versions}},
		{"re-authentication twice at once", true, []any{
			plain, in, plain, in, plain, in, versions, 1100 * time.Millisecond, plain, in,
		}},
		{"re-authentication as another", true, []any{plain, in, plain, token(2, bob)}},
		{"re-authentication as another, without headers", true, []any{plain, in, bare, []byte(bob)}},
		{"re-authentication without headers", true, []any{plain, in, bare, []byte(alice), versions}},
		{"re-authentication with headers after none", true, []any{bare, []byte(alice), plain, in, versions}},
		{"re-authentication with another mechanism", true, []any{
			plain, in, offer(1, "SCRAM-SHA-256"), token(2, "n,,n=x,r=y"),
		}},
		{"re-authentication with an unknown mechanism", true, []any{plain, in, offer(1, "GSSAPI")}},
		{"re-authentication with a wrong password", true, []any{plain, in, plain, token(2, wrong)}},
		{"a request during re-authentication", true, []any{plain, in, plain, versions}},
		{"SaslAuthenticate in a session", true, []any{plain, in, in, versions}},
	}
	for key := range int16(kmsg.MaxKey + 1) {
		q := kmsg.RequestForKey(key)
		if q == nil || key == int16(kmsg.ApiVersions) || key == int16(kmsg.SASLHandshake) {
			continue
		}
		name, request := kmsg.NameForKey(key), payload(q, q.MaxVersion())
		all = append(all,
			script{name + " first", false, []any{request}}, script{name + " after the handshake", false, []any{plain, request}})
	}
	return all
}

// run sends the script's frames, and returns the response to each, and then whether the connection is open or closed.
// For most responses outside of SASL, it only records that they came.
func (l script) run(c net.Conn) (string, error) {
	defer c.Close()
	var got []string
	for _, says := range append(l.frames, time.Duration(0)) {
		wait, ok := says.(time.Duration)
		if ok && wait > 0 {
			time.Sleep(wait)
			continue
		}
		request, _ := says.([]byte)
		timeout := 10 * time.Second
		if ok {
			timeout = 500 * time.Millisecond
		} else {
			go c.Write(frameOf(request))
		}
		c.SetReadDeadline(time.Now().Add(timeout))
		response, err := ReadFrame(c, MaxFrame, nil)
		switch {
		case ok && errors.Is(err, os.ErrDeadlineExceeded):
			got = append(got, "open")
		case errors.Is(err, os.ErrDeadlineExceeded):
			return "", fmt.Errorf("%s: no response to %x", l.name, request)
		case err != nil:
			return strings.Join(append(got, "closed"), " "), nil
		case len(request) > 2 && request[1] == byte(kmsg.ApiVersions) && bytes.Equal(response[4:6], []byte{0, 0}):
			got = append(got, "versions")
		case len(request) > 2 && request[0] == 0 && !slices.Contains([]byte{17, 18, 36}, request[1]):
			got = append(got, "responded")
		default:
			got = append(got, "0x"+hex.EncodeToString(response))
		}
	}
	return strings.Join(got, " "), nil
}

// recordedExchanges is what Apache Kafka did, by the name of the script.
func recordedExchanges(t testing.TB) (head string, did map[string]string) {
	t.Helper()
	text, err := os.ReadFile("testdata/sasl.txt")
	if err != nil {
		t.Fatal(err)
	}
	did = map[string]string{}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			head += line
			continue
		}
		name, what, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		did[name] = what
	}
	return head, did
}

// recordExchanges rewrites testdata/sasl.txt.
func recordExchanges(t *testing.T, text, address, renews string) {
	for _, l := range scripts() {
		at := address
		if l.renews {
			at = renews
		}
		c, err := net.Dial("tcp", at)
		if err != nil {
			t.Fatal(err)
		}
		did, err := l.run(c)
		if err != nil {
			t.Error(err)
		}
		text += l.name + ": " + did + "\n"
	}
	if err := os.WriteFile("testdata/sasl.txt", []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// saslSettings are those of the recorded listeners.
var saslSettings = []string{
	"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
	"plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required " +
		`user_alice="secret" user_bob="secret";`,
	"scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
}

// withSASL enables SASL on a server. Its handler responds to misplaced SASL requests as a node does.
func withSASL(t testing.TB, c *ServerConfig, protocol string, lines ...string) {
	c.Security = secured(t, protocol, append(lines, saslSettings...)...)
	c.APIs = append(slices.Clone(testAPIs),
		API{Key: int16(kmsg.SASLHandshake), Max: 1}, API{Key: int16(kmsg.SASLAuthenticate), Max: 2})
	c.Handler = handlerFunc(func(ctx context.Context, r *Request) kmsg.Response {
		if _, ok := r.Body.(*kmsg.UnregisterBrokerRequest); ok {
			return handleBroker(ctx, r)
		}
		return errorcode.Response(r.Body, kerr.IllegalSaslState.Code,
			"SaslAuthenticate request received after successful authentication")
	})
}

// TestSASLMatchesKafka compares all that a client gets with what Apache Kafka sent.
func TestSASLMatchesKafka(t *testing.T) {
	head, did := recordedExchanges(t)
	if address, renews, ok := strings.Cut(*kafka, ","); ok {
		recordExchanges(t, head, address, renews)
		return
	}
	for _, l := range scripts() {
		want := did[l.name]
		if strings.HasPrefix(l.name, "re-authentication with") && strings.HasSuffix(l.name, "mechanism") {
			// Unlike Kafka, see saslHandshake: UNSUPPORTED_SASL_MECHANISM, and PLAIN, the first mechanism.
			want = strings.Join(strings.Fields(want)[:2], " ") + " 0x000000070021000000010005504c41494e closed"
		}
		if strings.HasSuffix(l.name, " after the handshake") {
			want = strings.Replace(want, " responded closed", " closed", 1) // Unlike Kafka, see permits.
		}
		t.Run(l.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startServer(func(c *ServerConfig) {
					if l.renews {
						withSASL(t, c, "SASL_PLAINTEXT", "connections.max.reauth.ms=4000")
					} else {
						withSASL(t, c, "SASL_PLAINTEXT")
					}
				})
				got, err := l.run(s.dial())
				if err != nil || got != want {
					t.Errorf("%v\ngot  %s\nwant %s", err, got, want)
				}
				s.stop(t)
				if log := s.log.String(); strings.Contains(log, "secret") || strings.Contains(log, "guess") ||
					strings.Count(log, "level=WARN") > 1 {
					t.Errorf("log: %s", log)
				}
			})
		})
	}
}

// FuzzSASL sends arbitrary bytes to a SASL listener. No client reaches the handler without a password.
func FuzzSASL(f *testing.F) {
	for _, l := range scripts() {
		var all []byte
		for _, says := range l.frames {
			if frame, ok := says.([]byte); ok {
				all = append(all, frameOf(frame)...)
			}
		}
		f.Add(append(all, brokerRequest(1, 1)...))
	}
	s := startServer(func(c *ServerConfig) {
		withSASL(f, c, "SASL_PLAINTEXT", "connections.max.reauth.ms=1000", "connection.failed.authentication.delay.ms=0")
		c.Logger = slog.New(slog.DiscardHandler)
	})
	f.Cleanup(s.Server.Close)
	f.Fuzz(func(t *testing.T, in []byte) {
		client, server := net.Pipe()
		go io.Copy(io.Discard, client)
		go func() {
			client.Write(in)
			client.Close()
		}()
		c := &connection{server: s.Server, net: server, raw: server}
		c.ctx, c.cancel = context.WithCancel(t.Context())
		defer c.close()
		c.serve()
		if c.session.open && !bytes.Contains(in, []byte("\x00secret")) {
			t.Errorf("%s is authenticated", c.session.principal)
		}
	})
}
