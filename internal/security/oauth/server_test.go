package oauth

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/internal/security/issuer"
	"kstorage/internal/testing/memnet"
)

// handler responds to the request with a number, from 1 on.
type handler func(w http.ResponseWriter, r *http.Request, number int32)

func serve(t *testing.T, handle handler) (Source, *atomic.Int32) {
	listener := memnet.NewListener()
	requests := new(atomic.Int32)
	server := http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.ParseForm()
		handle(w, r, requests.Add(1))
	})}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	address, _ := url.Parse("http://user:s3cr3t@issuer.test/token?key=s3cr3t")
	return Server{
		URL: address, Grant: Fixed(Request{Form: "assertion=s3cr3t", ID: "id", Secret: "s3cr3t"}),
		ConnectTimeout: time.Second, ReadTimeout: time.Minute, Backoff: time.Second, RetryTime: 10 * time.Second,
		dial: func(ctx context.Context, _, address string) (net.Conn, error) { return listener.Dial(ctx, address) },
	}.Source(), requests
}

func respond(status int, body string) handler {
	return func(w http.ResponseWriter, _ *http.Request, _ int32) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

// redirect sends the first request elsewhere. The next one gets its own assertion as the token.
func redirect(to string) handler {
	return func(w http.ResponseWriter, r *http.Request, number int32) {
		if number == 1 {
			http.Redirect(w, r, to, http.StatusTemporaryRedirect)
			return
		}
		fmt.Fprintf(w, `{"access_token":"%s.redirected"}`, r.PostForm.Get("assertion"))
	}
}

func TestResponses(t *testing.T) {
	const server = "the token server http://issuer.test/token "
	for name, test := range map[string]struct {
		handle   handler
		want     string // the token or the error
		requests int32
	}{
		"a token":     {respond(200, `{"access_token":"a.b","id_token":"c","expires_in":"60"}`), "a.b", 1},
		"an id token": {respond(201, `{"access_token":"","id_token":"c"}`), "c", 1},
		"no token":    {respond(200, `<html>s3cr3t`), server + "responds without a token", 1},
		"a separator": {respond(200, `{"access_token":"a\u0001b=c"}`), server + "responds without a token", 1},
		"an echo": {respond(401, `{"error":"s3cr3t","error_description":"s3cr3t"}`),
			server + "responds with 401 Unauthorized", 1},
		"an encoded echo": {func(w http.ResponseWriter, r *http.Request, number int32) {
			respond(401, `{"error_description":"bad `+r.Header.Get("Authorization")+`"}`)(w, r, number)
		}, server + "responds with 401 Unauthorized", 1},
		"a reason": {respond(400, `{"error":"invalid_client","error_description":"Token jti claim\nis required"}`),
			server + `responds with 400 Bad Request, invalid_client: "Token jti claim is required"`, 1},
		"a sentence in place of a code": {respond(404, `{"error":"Realm does not exist"}`),
			server + `responds with 404 Not Found: "Realm does not exist"`, 1},
		"an echo in place of a code": {respond(400, `{"error":"bad s3cr3t"}`),
			server + "responds with 400 Bad Request", 1},
		"a code":     {respond(400, `{"error":"invalid_scope"}`), server + "responds with 400 Bad Request, invalid_scope", 1},
		"overloaded": {respond(503, ""), server + "responds with 503 Service Unavailable", 4},
		"recovering": {func(w http.ResponseWriter, r *http.Request, number int32) {
			respond(map[int32]int{1: 429, 2: 500, 3: 200}[number], `{"access_token":"a"}`)(w, r, number)
		}, "a", 3},
		"endless": {func(w http.ResponseWriter, _ *http.Request, _ int32) {
			for err := error(nil); err == nil; {
				_, err = w.Write(make([]byte, 1<<16))
			}
		}, server + "responds with more than 1048576 bytes", 1},
		"another path": {redirect("/moved"), "s3cr3t.redirected", 2},
		"another host": {redirect("http://other.test/?s3cr3t"),
			server + "redirects to http://other.test, which must not get the credentials", 1},
		"another port": {redirect("http://issuer.test:81/"),
			server + "redirects to http://issuer.test:81, which must not get the credentials", 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			source, requests := serve(t, test.handle)
			for range 2 { // the second connection gets the same result, without a request
				got, err := source(t.Context())
				if err != nil {
					got = err.Error()
				}
				if got != test.want || requests.Load() != test.requests {
					t.Errorf("%s: %s after %d requests", name, got, requests.Load())
				}
			}
			time.Sleep(time.Second) // net/http lingers on a connection
		})
	}
}

func TestHintOnlyForRefusedClient(t *testing.T) {
	c := tokenClient{Server: Server{URL: &url.URL{}}}
	for code, want := range map[string]string{"invalid_client": "hint\n" + fixClient, "invalid_scope": fixScope} {
		if e := c.refusal(400, []byte(`{"error":"`+code+`"}`), Request{Hint: "hint"}); e.Fix != want {
			t.Errorf("%s: %q", code, e.Fix)
		}
	}
}

func TestRedirectMustKeepTLS(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "http://"+r.Host+"/token", http.StatusTemporaryRedirect)
	}))
	defer server.Close()
	address, _ := url.Parse(server.URL)
	_, err := Server{
		URL: address, Grant: Fixed(Request{ID: "id", Secret: "s3cr3t"}),
		TLS: server.Client().Transport.(*http.Transport).TLSClientConfig,
	}.Source()(t.Context())
	want := "redirects to http://" + address.Host + ", which must not get the credentials"
	if err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v", err)
	}
}

func TestServerHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, _ := serve(t, func(w http.ResponseWriter, r *http.Request, number int32) {
			if number == 1 {
				<-r.Context().Done()
			}
			io.WriteString(w, `{"access_token":"late"}`)
		})
		for _, timeout := range []time.Duration{time.Second, time.Hour} {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			_, err := source(ctx)
			if e, ok := errors.AsType[*issuer.Error](err); !ok || !e.Temporary || !strings.HasSuffix(e.What, "in time") {
				t.Errorf("within %v: %#v", timeout, err)
			}
		}
		time.Sleep(time.Second)
		if token, err := source(t.Context()); token != "late" {
			t.Errorf("the server has recovered: %v", err)
		}
	})
}

func TestProxyIsDown(t *testing.T) {
	_, err := Server{
		URL:   &url.URL{Scheme: "https", Host: "issuer.test"},
		Proxy: &url.URL{Scheme: "http", Host: "proxy.test:3128"},
		Grant: Fixed(Request{}),
		dial:  func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed },
	}.Source()(t.Context())
	e, ok := errors.AsType[*issuer.Error](err)
	if !ok || !e.Temporary || !strings.Contains(e.What, "proxy.test:3128") || !strings.Contains(e.Fix, "https.proxyPort") {
		t.Errorf("%#v", err)
	}
}

func TestLifetime(t *testing.T) {
	for _, test := range []struct {
		expiresIn         float64
		untilExpiry, want time.Duration
	}{
		{60, time.Hour, time.Minute}, {3600, time.Second, time.Second}, {0, time.Hour, time.Hour},
		{300, -time.Hour, 5 * time.Minute}, {0, -time.Hour, unknownLifetime}, {1e300, 0, 24 * time.Hour},
	} {
		if got := lifetime(test.expiresIn, test.untilExpiry); got != test.want {
			t.Errorf("%+v: %v", test, got)
		}
	}
}
