package monitor

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/config"
)

const (
	pemFiles = "../../security/testdata/"
	keyStore = "ssl.keystore.type=PEM\nssl.keystore.location=server.pem\n"
	user     = "username=monitor\npassword=open sesame\n"
)

// parse parses settings for a server on an address. The files that they name are the server's store and the CA's
// certificate.
func parse(t *testing.T, text string, address net.Addr) (*Access, error) {
	t.Helper()
	dir := t.TempDir()
	write := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	server := write("server.pem", append(readFile(t, pemFiles+"server-key.pem"), readFile(t, pemFiles+"server.pem")...))
	ca := write("ca.pem", readFile(t, pemFiles+"ca.pem"))
	text = strings.NewReplacer("server.pem", server, "ca.pem", ca).Replace(text)
	return ParseAccess("metrics.properties", text, address, new(config.Config).IsPlaceholder)
}

func readFile(t *testing.T, file string) []byte {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// serveStatus serves a ready node on loopback, and returns its URL.
func serveStatus(t *testing.T, text string, log io.Writer) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	access, err := parse(t, text, l.Addr())
	if err != nil {
		t.Fatal(err)
	}
	all := slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	server := NewServer(func(context.Context, bool) *State { return leading() }, access, all)
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := server.Serve(l); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() { server.Close(); serving.Wait() })
	return access.URL(l.Addr())
}

// browser returns a client that trusts the test CA, with the certificate of its client if certified is set.
func browser(t *testing.T, certified bool) *http.Client {
	t.Helper()
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(readFile(t, pemFiles+"ca.pem"))
	if certified {
		own, err := tls.LoadX509KeyPair(pemFiles+"client.pem", pemFiles+"client-key.pem")
		if err != nil {
			t.Fatal(err)
		}
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &own, nil // even if the server does not trust its CA
		}
	}
	transport := &http.Transport{TLSClientConfig: config}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

func TestAccess(t *testing.T) {
	const none, wrong, wrongName, right = "", "monitor:open", "admin:open sesame", "monitor:open sesame"
	for _, c := range []struct {
		name, config string
		certified    bool
		basicAuth    string
		code         int // of /metrics and /
	}{
		{"TLS alone", keyStore, false, none, 200},
		{"no password", keyStore + user, false, none, 401},
		{"a wrong password", keyStore + user, false, wrong, 401},
		{"a wrong name", keyStore + user, false, wrongName, 401},
		{"the password", keyStore + user, false, right, 200},
		{"a password over HTTP on loopback", user, false, wrong, 401},
		{"the password over HTTP on loopback", user, false, right, 200},
		{"no certificate", keyStore + clientAuth, false, none, 403},
		{"a certificate", keyStore + clientAuth, true, none, 200},
		{"a certificate, but no password", keyStore + clientAuth + user, true, none, 401},
		{"a password, but no certificate", keyStore + clientAuth + user, false, right, 403},
		{"both", keyStore + clientAuth + user, true, right, 200},
	} {
		t.Run(c.name, func(t *testing.T) {
			var log bytes.Buffer
			url, client := serveStatus(t, c.config, &log), browser(t, c.certified)
			for path, want := range map[string]int{"": c.code, "metrics": c.code, "healthz": 200, "readyz": 200} {
				r, err := http.NewRequest("GET", url+path, nil)
				if err != nil {
					t.Fatal(err)
				}
				if name, password, ok := strings.Cut(c.basicAuth, ":"); ok {
					r.SetBasicAuth(name, password)
				}
				response, err := client.Do(r)
				if err != nil {
					t.Fatal(err)
				}
				body, err := io.ReadAll(response.Body)
				response.Body.Close()
				if err != nil || response.StatusCode != want {
					t.Errorf("/%s: %s, %v", path, response.Status, err)
				}
				if want != 200 && (len(body) > 100 || response.Header.Get("Cache-Control") != "no-store") {
					t.Errorf("/%s reveals to an unauthenticated client: %v %s", path, response.Header, body)
				}
				if asks := response.Header.Get("WWW-Authenticate") != ""; asks != (want == 401) {
					t.Errorf("/%s: %d, asks for a password: %v", path, want, asks)
				}
			}
			if strings.Contains(log.String(), "sesame") {
				t.Error("the log has the password:", log.String())
			}
		})
	}
}

// TestReadinessHidesWaits: only a client that may see the page learns what a node waits for, which may name files.
func TestReadinessHidesWaits(t *testing.T) {
	loopback := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}
	for config, want := range map[string]bool{keyStore: true, user: false, keyStore + clientAuth: false} {
		a, err := parse(t, config, loopback)
		if err != nil {
			t.Fatal(err)
		}
		code, _, body := a.readiness(&State{Waits: "/etc/kafka/key.p12"}, nil)
		if shown := strings.Contains(string(body), "key.p12"); code != 503 || shown != want {
			t.Errorf("%s: %d %s", config, code, body)
		}
	}
}

const clientAuth = "ssl.client.auth=required\nssl.truststore.type=PEM\nssl.truststore.location=ca.pem\n"

// TestUntrustedCertificate: a client with a certificate of another CA is refused.
func TestUntrustedCertificate(t *testing.T) {
	url := serveStatus(t, keyStore+strings.Replace(clientAuth, "ca.pem", "server.pem", 1), io.Discard)
	if response, err := browser(t, true).Get(url); err == nil {
		t.Error(response.Status)
	}
}

// TestGuesses: many clients that guess at once learn no more than one.
func TestGuesses(t *testing.T) {
	url := serveStatus(t, user, io.Discard)
	const guesses = 20
	start := time.Now()
	var clients sync.WaitGroup
	for range guesses {
		clients.Go(func() {
			r, _ := http.NewRequest("GET", url, nil)
			r.SetBasicAuth("monitor", "guess")
			response, err := browser(t, false).Do(r)
			if err != nil || response.StatusCode != 401 {
				t.Error(response, err)
				return
			}
			response.Body.Close()
		})
	}
	clients.Wait()
	if took := time.Since(start); took < guesses*guessTime {
		t.Errorf("%d guesses took %v", guesses, took)
	}
}

func TestParseAccessErrors(t *testing.T) {
	anywhere := &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 9404}
	for _, c := range []struct{ name, config, want string }{
		{"empty", "# nothing\n", "nothing protects the metrics"},
		{"no TLS", user, "without TLS, anyone on the network could read the password of the metrics"},
		{"an unknown key", keyStore + "user=monitor\npasword=secret\n", "the setting is unknown"},
		{"an unknown setting", keyStore + "ssl.engine.factory.class=secret\n", "ssl.engine.factory.class is unknown"},
		{"no password", keyStore + "username=secret\n", "password is missing or empty"},
		{"an empty password", keyStore + "username=secret\npassword=\n", "password is missing or empty"},
		{"no name", keyStore + "password=secret\n", "username is missing or empty"},
		{"a colon", keyStore + "username=secret:\npassword=secret\n", "username has a colon"},
		{"no key store", "ssl.keystore.password=secret\n" + user, "it has no key store"},
		{"no trust store", keyStore + "ssl.client.auth=required\n", "it has no trust store"},
		{"half an escape", `password=secret\u1`, "not a properties file"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := parse(t, c.config, anywhere)
			if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret") {
				t.Error(err)
			}
			for _, err := range problem.All(err) {
				if p, ok := err.(*problem.Problem); !ok || !strings.Contains(p.Where, "metrics.properties") {
					t.Errorf("the error does not name the file: %v", fmt.Sprintf("%#v", err))
				}
			}
		})
	}
}
