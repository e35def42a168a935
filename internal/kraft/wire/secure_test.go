package wire

import (
	"bytes"
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/scram"
	"kstorage/internal/security"
)

// settings looks up the lines of a file.
func settings(t testing.TB, lines ...string) security.Lookup {
	t.Helper()
	return func(key string) (value, where string, ok bool) {
		for _, line := range lines {
			if name, value, _ := strings.Cut(line, "="); name == key {
				return value, "a line", true
			}
		}
		return "", key, false
	}
}

// pem returns files of the security package.
func pem(t testing.TB, names ...string) string {
	t.Helper()
	var all []byte
	for _, name := range names {
		text, err := os.ReadFile("../../security/testdata/" + name + ".pem")
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, text...)
	}
	return string(all)
}

// identity are the settings of a node with one of the certificates there, which trusts their CA.
func identity(t testing.TB, name string) []string {
	return []string{
		"ssl.keystore.type=PEM", "ssl.keystore.key=" + pem(t, name+"-key"), "ssl.keystore.certificate.chain=" + pem(t, name),
		"ssl.truststore.type=PEM", "ssl.truststore.certificates=" + pem(t, "ca"),
	}
}

// secured returns how a listener lets clients in.
func secured(t testing.TB, protocol string, lines ...string) *security.Server {
	t.Helper()
	s, err := security.ReadServer(protocol, settings(t, append(identity(t, "server"), lines...)...), scramUsers)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// scramUsers has alice with her password.
func scramUsers(_, user string) (security.Credential, bool) {
	const mechanism, iterations = 1, 4096
	salted, err := pbkdf2.Key(sha256.New, "secret", []byte("salt"), iterations, sha256.Size)
	stored, server := scram.Keys(mechanism, salted)
	return security.Credential{Salt: []byte("salt"), StoredKey: stored, ServerKey: server, Iterations: iterations},
		user == "alice" && err == nil
}

// credentials returns how a client connects.
func credentials(t testing.TB, protocol string, lines ...string) *security.Client {
	t.Helper()
	c, err := security.ReadClient(protocol, "sasl.mechanism", settings(t, lines...))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// client returns a Client of s, which is at 127.0.0.1.
func (s *testServer) client(c *security.Client) *Client {
	self := Self{ClientID: "test", InstanceID: instanceA}
	dial := func(context.Context, string) (net.Conn, error) { return s.dial(), nil }
	return NewClient("127.0.0.1:1", self, Secure(c, self, dial))
}

// unregister sends a request and returns the message of the response.
func unregister(t *testing.T, c *Client, broker int32) (string, error) {
	t.Helper()
	r, err := c.Do(t.Context(), &kmsg.UnregisterBrokerRequest{BrokerID: broker})
	if err != nil {
		return "", err
	}
	return *r.(*kmsg.UnregisterBrokerResponse).ErrorMessage, nil
}

// listening keeps what a client has read.
type listening struct {
	net.Conn
	read *bytes.Buffer
}

func (l listening) Read(p []byte) (int, error) {
	n, err := l.Conn.Read(p)
	l.read.Write(p[:n])
	return n, err
}

// TestLargeResponseOverTLS has more than is written at once. Records of TLS have 16 KiB, so that short responses go in
// one.
func TestLargeResponseOverTLS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(func(c *ServerConfig) {
			serveFetch(c)
			c.Security = secured(t, "SSL")
		})
		var read bytes.Buffer
		dial := func(context.Context, string) (net.Conn, error) { return listening{s.dial(), &read}, nil }
		c := NewClient("127.0.0.1:1", Self{}, Secure(credentials(t, "SSL", identity(t, "client")...), Self{}, dial))
		r, err := c.Do(t.Context(), &kmsg.FetchRequest{})
		if err != nil || len(*payloadOf(r)) < 1<<20 {
			t.Errorf("%v", err)
		}
		c.Close()
		s.stop(t)
		records, whole := 0, read.Len()
		for read.Len() > 0 {
			header := read.Next(5)
			read.Next(int(binary.BigEndian.Uint16(header[3:])))
			records++
		}
		if few := whole>>14 + 10; records > few { // some are those of the handshake
			t.Errorf("%d bytes in %d records", whole, records)
		}
	})
}

// kept is a connection that only the server closes.
type kept struct{ net.Conn }

func (kept) Close() error { return nil }

// TestMismatch: if a client has the wrong protocol or certificate, the listener logs the reason.
func TestMismatch(t *testing.T) {
	for _, tt := range []struct {
		name     string
		protocol string   // of the listener
		client   []string // nil: it does not use TLS
		log      string
		err      string
	}{
		{"no TLS on the client's side", "SSL", nil,
			"the listener uses TLS, but the client does not", "no response to the first request: disconnected"},
		{"no TLS on the listener's side", "PLAINTEXT", identity(t, "client"),
			"the client uses TLS, but the listener does not", "TLS: "},
		{"another CA", "SSL", []string{}, "TLS handshake failed", x509.UnknownAuthorityError{}.Error()},
		// With TLS 1.3, the client learns it when it waits for its first response.
		{"no certificate of the client", "SSL", identity(t, "client")[3:],
			"client didn't provide a certificate", "TLS: certificate required"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := startServer(func(c *ServerConfig) { c.Security = secured(t, tt.protocol, "ssl.client.auth=required") })
			var how *security.Client
			if tt.client != nil {
				how = credentials(t, "SSL", tt.client...)
			}
			var conn kept
			dial := func(ctx context.Context, addr string) (net.Conn, error) {
				var err error
				conn.Conn, err = Dial(ctx, addr)
				return conn, err
			}
			c := NewClient(listenTCP(t, s), Self{}, Secure(how, Self{}, dial))
			_, err := unregister(t, c, 1)
			auth, isAuth := errors.AsType[*AuthError](err)
			if err == nil || !strings.Contains(err.Error(), tt.err) || isAuth != (tt.client != nil) || (isAuth && !auth.TLS) {
				t.Errorf("%v", err)
			}
			if refused := strings.Contains(tt.err, "certificate required"); isAuth && auth.OwnCertificate() != refused {
				t.Errorf("the own certificate is refused: %t", !refused)
			}
			if !gone(conn.Conn) {
				t.Error("the server keeps the connection")
			}
			c.Close()
			s.stop(t)
			if log := s.log.String(); strings.Count(log, "\n") != 1 || !strings.Contains(log, tt.log) {
				t.Errorf("log: %s", log)
			}
		})
	}
}

// TestRefusedCertificate: the log of the listener names whose it is, and the client learns that it is its own.
func TestRefusedCertificate(t *testing.T) {
	lines := append([]string{"ssl.truststore.certificates=" + pem(t, "server"), "ssl.client.auth=required"},
		identity(t, "server")...)
	listener, err := security.ReadServer("SSL", settings(t, lines...), nil)
	if err != nil {
		t.Fatal(err)
	}
	s := startServer(func(c *ServerConfig) { c.Security = listener })
	c := NewClient(listenTCP(t, s), Self{}, Secure(credentials(t, "SSL", identity(t, "client")...), Self{}, nil))
	_, err = unregister(t, c, 1)
	if auth, ok := errors.AsType[*AuthError](err); !ok || !auth.OwnCertificate() || !auth.permanent() {
		t.Errorf("%v", err)
	}
	c.Close()
	s.stop(t)
	if log := s.log.String(); !strings.Contains(log, " certificate=") || !strings.Contains(log, "CN=client") {
		t.Errorf("log: %s", log)
	}
}

// TestBrokenHandshake: the reason is the same each time, because callers that reconnect log each reason once.
func TestBrokenHandshake(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			c.Read(make([]byte, 1))
			c.(*net.TCPConn).SetLinger(0) // the client gets a reset
			c.Close()
		}
	}()
	dial := Secure(credentials(t, "SSL", identity(t, "client")...), Self{}, nil)
	_, err = dial(t.Context(), l.Addr().String())
	auth, ok := errors.AsType[*AuthError](err)
	if want := "TLS: read: connection reset by peer"; !ok || auth.Error() != want || auth.permanent() {
		t.Errorf("%v, want %s", err, want)
	}
}

// TestSlowHandshake: an unauthenticated client loses its connection, whether it sends nothing or a byte now and then.
func TestSlowHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(func(c *ServerConfig) {
			c.Security = secured(t, "SSL")
			c.IdleTimeout = time.Hour
		})
		begin := time.Now()
		silent, slow := s.dial(), s.dial()
		var sending sync.WaitGroup
		defer sending.Wait()
		sending.Go(func() {
			for _, b := range bytes.Repeat([]byte{22, 3, 1, 1, 0}, 20) {
				if _, err := slow.Write([]byte{b}); err != nil {
					return
				}
				time.Sleep(authTimeout / 10)
			}
		})
		for _, c := range []net.Conn{silent, slow} {
			io.Copy(io.Discard, c)
			if took := time.Since(begin); took != authTimeout {
				t.Errorf("closed after %v", took)
			}
		}
		s.stop(t)
	})
}

// asAlice are the settings of a SASL client.
func asAlice(mechanism, password string) []string {
	module := "org.apache.kafka.common.security.scram.ScramLoginModule"
	if mechanism == "PLAIN" {
		module = "org.apache.kafka.common.security.plain.PlainLoginModule"
	}
	return []string{
		"sasl.mechanism=" + mechanism,
		"sasl.jaas.config=" + module + ` required username="alice" password="` + password + `";`,
	}
}

// asClient returns how a client connects that has a certificate and a password.
func asClient(t testing.TB, protocol string) *security.Client {
	t.Helper()
	return credentials(t, protocol, append(identity(t, "server"), asAlice("PLAIN", "secret")...)...)
}

// TestPrincipal covers each way to authenticate. SASL requests count for the rule about client instance ids.
func TestPrincipal(t *testing.T) {
	certificate := identity(t, "client")
	for _, tt := range []struct {
		protocol, principal string
		server, client      []string
	}{
		{"PLAINTEXT", "User:ANONYMOUS", nil, nil},
		{"SSL", "User:ANONYMOUS", nil, certificate},
		{"SSL", "User:CN=client", []string{"ssl.client.auth=required"}, certificate},
		{"SASL_PLAINTEXT", "User:alice", saslSettings, asAlice("PLAIN", "secret")},
		{"SASL_PLAINTEXT", "User:alice", saslSettings, asAlice("SCRAM-SHA-256", "secret")},
		{"SASL_SSL", "User:alice", saslSettings, append(asAlice("SCRAM-SHA-256", "secret"), certificate...)},
		{"SASL_SSL", "User:alice", append([]string{"ssl.client.auth=required"}, saslSettings...),
			append(asAlice("PLAIN", "secret"), certificate...)},
	} {
		t.Run(tt.protocol+" "+tt.principal, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var handled []string
				s := startServer(func(c *ServerConfig) {
					withSASL(t, c, "PLAINTEXT")
					c.Security = secured(t, tt.protocol, tt.server...)
					c.Handled = func(h *Handled) { handled = append(handled, h.Principal.String()) }
					c.Handler = handlerFunc(func(_ context.Context, r *Request) kmsg.Response {
						principal := r.Principal.String()
						return &kmsg.UnregisterBrokerResponse{ErrorMessage: &principal}
					})
				})
				c := s.client(credentials(t, tt.protocol, tt.client...))
				if got, err := unregister(t, c, 1); got != tt.principal || err != nil {
					t.Errorf("%q, %v", got, err)
				}
				c.Close()
				s.stop(t)
				if s.log.Len() > 0 || handled[len(handled)-1] != tt.principal {
					t.Errorf("handled for %s, log: %s", handled, &s.log)
				}
			})
		})
	}
}

// TestFailedAuthentication: both sides learn why, and no password is revealed.
func TestFailedAuthentication(t *testing.T) {
	for _, tt := range []struct {
		mechanism, password, err string
	}{
		{"PLAIN", "guess", "SASL: SASL_AUTHENTICATION_FAILED: Authentication failed: Invalid username or password"},
		{"SCRAM-SHA-256", "guess", "SASL: SASL_AUTHENTICATION_FAILED: Authentication failed during authentication " +
			"due to invalid credentials with SASL mechanism SCRAM-SHA-256"},
		{"SCRAM-SHA-512", "secret", "SASL: UNSUPPORTED_SASL_MECHANISM: the listener supports PLAIN, SCRAM-SHA-256"},
	} {
		t.Run(tt.mechanism, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startServer(func(c *ServerConfig) { withSASL(t, c, "SASL_PLAINTEXT") })
				c := s.client(credentials(t, "SASL_PLAINTEXT", asAlice(tt.mechanism, tt.password)...))
				begin := time.Now()
				_, err := unregister(t, c, 1)
				auth, ok := errors.AsType[*AuthError](err)
				if !ok || auth.Error() != tt.err || time.Since(begin) != 100*time.Millisecond {
					t.Errorf("%v after %v", err, time.Since(begin))
				}
				c.Close()
				s.stop(t)
				log := s.log.String()
				if strings.Count(log, "\n") != 1 || !strings.Contains(log, "authentication failed") ||
					!strings.Contains(log, "remote=") ||
					strings.Contains(log, tt.password) {
					t.Errorf("log: %s", log)
				}
			})
		})
	}
}

func TestSASLAtAListenerWithoutIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(func(c *ServerConfig) {
			withSASL(t, c, "SASL_PLAINTEXT")
			c.Security = secured(t, "PLAINTEXT")
		})
		defer s.stop(t)
		c := s.client(credentials(t, "SASL_PLAINTEXT", asAlice("PLAIN", "secret")...))
		defer c.Close()
		_, err := unregister(t, c, 1)
		auth, ok := errors.AsType[*AuthError](err)
		if !ok || auth.Error() != "SASL: ILLEGAL_SASL_STATE: the listener offers no SASL mechanism" {
			t.Error(err)
		}
	})
}

// TestSessionsAreRenewed between two requests, so that none is lost.
func TestSessionsAreRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(func(c *ServerConfig) {
			withSASL(t, c, "SASL_PLAINTEXT", "connections.max.reauth.ms=10000")
		})
		dials := 0
		client := credentials(t, "SASL_PLAINTEXT", asAlice("PLAIN", "secret")...)
		c := NewClient("127.0.0.1:1", Self{}, Secure(client, Self{}, func(context.Context, string) (net.Conn, error) {
			dials++
			return s.dial(), nil
		}))
		for range 80 {
			if got, err := unregister(t, c, 1); got != "broker 1" || err != nil {
				t.Errorf("%q, %v", got, err)
			}
			time.Sleep(time.Second)
		}
		if dials != 9 { // one serves for 9 requests
			t.Errorf("%d connections", dials)
		}
		c.Close()
		s.stop(t)
	})
}

// TestSessionEndsWhileARequestWaits for its turn: it came in time, so it is served.
func TestSessionEndsWhileARequestWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(func(c *ServerConfig) {
			withSASL(t, c, "SASL_PLAINTEXT", "connections.max.reauth.ms=10000")
			quick := c.Handler
			c.Handler = handlerFunc(func(ctx context.Context, r *Request) kmsg.Response {
				time.Sleep(11 * time.Second)
				return quick.Handle(ctx, r)
			})
		})
		var clients sync.WaitGroup
		for range 2 {
			clients.Go(func() {
				c := s.client(credentials(t, "SASL_PLAINTEXT", asAlice("PLAIN", "secret")...))
				defer c.Close()
				q := &kmsg.UnregisterBrokerRequest{BrokerID: 1, UnknownTags: padding(maxDecodingBytes)}
				if _, err := c.Do(t.Context(), q); err != nil {
					t.Error(err)
				}
			})
		}
		clients.Wait()
		s.stop(t)
	})
}

// TestPeersLogWhyTheyAreRefused once for each reason. They take their time, since the core asks again at once.
func TestPeersLogWhyTheyAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		s := startServer(func(c *ServerConfig) { withSASL(t, c, "SASL_PLAINTEXT") })
		dial := func(context.Context, string) (net.Conn, error) { return s.dial(), nil }
		in := &inputs{}
		p := NewPeers(Self{}, Secure(credentials(t, "SASL_PLAINTEXT", asAlice("PLAIN", "guess")...), Self{}, dial),
			slog.New(slog.NewTextHandler(&log, nil)), in.deliver)
		for request := range raft.RequestID(3) {
			p.Send(to(2, "a", request, vote()))
			time.Sleep(authFailurePause)
			if got := in.take(); len(got) != 0 {
				t.Errorf("too early: %v", got)
			}
			time.Sleep(authFailurePause)
			if got := in.take(); len(got) != 1 || got[0] != (raft.SendFailed{ID: request, Reason: raft.Disconnected}) {
				t.Errorf("%v", got)
			}
		}
		p.Close()
		s.stop(t)
		const line = `msg="Authentication with another node failed" node=2 address=a:1 ` +
			`reason="SASL: SASL_AUTHENTICATION_FAILED: `
		if text := log.String(); strings.Count(text, line) != 1 || strings.Count(text, "\n") != 1 {
			t.Errorf("log: %s", text)
		}
	})
}

// TestAuthenticatedClientIsNotEvicted: whatever attackers send, even from its address, an authenticated client keeps
// its connections.
func TestAuthenticatedClientIsNotEvicted(t *testing.T) {
	for _, protocol := range []string{"SASL_PLAINTEXT", "SASL_SSL"} {
		t.Run(protocol, func(t *testing.T) {
			s := startServer(func(c *ServerConfig) {
				withSASL(t, c, protocol)
				c.Limits = NewLimits(3, 0)
			})
			defer s.stop(t)
			address := listenTCP(t, s)
			dial := Secure(asClient(t, protocol), Self{}, nil)
			var peers []net.Conn
			for range 2 {
				c, err := dial(t.Context(), address)
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				peers = append(peers, c)
			}
			for i := range 30 {
				says := [][]byte{nil, {22, 3, 1, 0x40, 0}, frameOf(offer(1, "PLAIN")), frameOf(askVersions("x"))}[i%4]
				c := dialFrom(t, "127.0.0.1", address)
				c.Write(says)
			}
			for _, c := range peers {
				if !responds(c) {
					t.Error("an attacker has evicted an authenticated client")
				}
			}
		})
	}
}

// TestHandshakesTakeTurns: the clients of another address don't wait for all of an attacker's handshakes.
func TestHandshakesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(func(c *ServerConfig) {
			c.Security = secured(t, "SSL")
			c.Limits = NewLimits(0, 0)
			c.Limits.cpuSlots = make(chan struct{}, 1)
		})
		begun, goOn := make(chan string), make(chan bool)
		getConfig := s.tls.GetConfigForClient
		s.tls.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) { // it stands for long computing
			begun <- hostOf(hello.Conn.RemoteAddr())
			<-goOn
			return getConfig(hello)
		}
		var clients sync.WaitGroup
		dial := func(ip string) {
			client, server := net.Pipe()
			s.Deliver(t.Context(), from{server, ip})
			clients.Go(func() {
				c := tls.Client(client, credentials(t, "SSL", identity(t, "client")...).TLS("127.0.0.1"))
				if err := c.Handshake(); err != nil {
					t.Errorf("%s: %v", ip, err)
				}
				c.NetConn().Close()
			})
			synctest.Wait()
		}
		const attacker, peer = "10.0.0.2", "10.0.0.1"
		dial(attacker)
		dial(attacker)
		dial(attacker)
		dial(peer)
		var turns []string
		for range 4 {
			turns = append(turns, <-begun)
			synctest.Wait()
			select {
			case address := <-begun:
				t.Errorf("%s does not wait", address)
			default:
			}
			goOn <- true
		}
		// It takes two turns to read what a client says first, and between them the attacker has one.
		if turns[3] == peer {
			t.Errorf("the peer waits for all of the attacker's handshakes: %q", turns)
		}
		clients.Wait()
		s.stop(t)
	})
}

// TestLongHandshake: a client cannot fill the memory with its part of a handshake.
func TestLongHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(func(c *ServerConfig) { c.Security = secured(t, "SSL") })
		c := s.dial()
		go io.Copy(io.Discard, c)
		sent := 0
		record := append([]byte{22, 3, 1, 0x40, 0, 1, 0, 0xff, 0xff}, make([]byte, 0x4000-4)...) // a ClientHello of 64 KiB
		for {
			n, err := c.Write(record)
			sent += n
			if err != nil {
				break
			}
			record = append([]byte{22, 3, 1, 0x40, 0}, make([]byte, 0x4000)...)
		}
		if sent > 2*handshakeBytes {
			t.Errorf("%d bytes are taken", sent)
		}
		s.stop(t)
		if log := s.log.String(); !strings.Contains(log, errLongHandshake.Error()) {
			t.Errorf("log: %s", log)
		}
	})
}
