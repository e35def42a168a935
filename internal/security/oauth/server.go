package oauth

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"kstorage/internal/security/certpath"
	"kstorage/internal/security/issuer"
)

const (
	// maxResponseBytes is twice the size of the largest token that a listener accepts by default.
	maxResponseBytes = 1 << 20
	maxRedirects     = 5
	// unknownLifetime is how long a token is used if neither it nor the response says when it expires.
	unknownLifetime = time.Minute

	fixServer = "check that the token server runs and can be reached from this host, and its URL"
)

// Server describes how to get tokens from a token server (RFC 6749).
type Server struct {
	URL   *url.URL
	Grant Grant
	TLS   *tls.Config // for https
	Proxy *url.URL    // nil: none

	// TrustStore names the setting with the server's CA, for errors.
	TrustStore string

	ConnectTimeout, ReadTimeout time.Duration
	// After a temporary failure, the request is repeated with a pause that begins at Backoff and doubles, until
	// RetryTime has passed.
	Backoff, RetryTime time.Duration

	dial func(ctx context.Context, network, address string) (net.Conn, error) // nil: TCP
}

// Source returns the source of the server's tokens. It sends no request yet.
func (s Server) Source() Source {
	c := &tokenClient{Server: s}
	if s.dial == nil {
		s.dial = (&net.Dialer{Timeout: s.ConnectTimeout}).DialContext
	}
	c.http = http.Client{
		Transport: &http.Transport{
			DialContext: s.dial, TLSClientConfig: s.TLS, Proxy: http.ProxyURL(s.Proxy), DisableKeepAlives: true,
			MaxResponseHeaderBytes: maxResponseBytes,
		},
		CheckRedirect: c.checkRedirect,
		Timeout:       s.ConnectTimeout + s.ReadTimeout,
	}
	cache := &issuer.Cache[string]{Fetch: c.fetch, Pending: c.pending}
	return cache.Get
}

type tokenClient struct {
	Server
	http    http.Client
	failure atomic.Pointer[issuer.Error] // after which the running fetch has repeated its request
}

// fail returns an error about the server. Its URL appears without a user or a query, which may be secrets.
func (c *tokenClient) fail(what, fix string) *issuer.Error {
	shown := url.URL{Scheme: c.URL.Scheme, Host: c.URL.Host, Path: c.URL.Path}
	return &issuer.Error{What: fmt.Sprintf("the token server %v %s", &shown, what), Fix: fix}
}

func (c *tokenClient) unavailable(what string) *issuer.Error {
	e := c.fail(what, fixServer)
	e.Temporary = true
	return e
}

func (c *tokenClient) pending() issuer.Error {
	return *cmp.Or(c.failure.Load(), c.unavailable("does not respond in time"))
}

func (c *tokenClient) fetch() (string, time.Duration, error) {
	defer c.failure.Store(nil)
	end := time.Now().Add(c.RetryTime)
	for pause := max(c.Backoff, time.Millisecond); ; pause *= 2 {
		token, lifetime, err := c.request()
		failure, _ := errors.AsType[*issuer.Error](err)
		if failure == nil || !failure.Temporary || time.Until(end) < pause {
			return token, lifetime, err
		}
		c.failure.Store(failure)
		time.Sleep(pause)
	}
}

// request asks for a token once.
func (c *tokenClient) request() (string, time.Duration, error) {
	grant, err := c.Grant(context.Background())
	if err != nil {
		return "", 0, err
	}
	q, err := http.NewRequest(http.MethodPost, c.URL.String(), strings.NewReader(grant.Form))
	if err != nil {
		return "", 0, c.fail("has an invalid URL", "correct it")
	}
	q.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	q.Header.Set("Accept", "application/json")
	q.Header.Set("Cache-Control", "no-cache")
	if grant.Secret != "" {
		q.SetBasicAuth(grant.ID, grant.Secret)
	}
	r, err := c.http.Do(q)
	if err != nil {
		return "", 0, c.explain(err)
	}
	defer r.Body.Close()
	body, err := io.ReadAll(io.LimitReader(r.Body, maxResponseBytes+1))
	switch {
	case err != nil:
		return "", 0, c.explain(err)
	case r.StatusCode != http.StatusOK && r.StatusCode != http.StatusCreated:
		return "", 0, c.refusal(r.StatusCode, body, grant)
	case len(body) > maxResponseBytes:
		return "", 0, c.fail(fmt.Sprintf("responds with more than %d bytes", maxResponseBytes), fixURL)
	}
	return c.decode(body)
}

const fixURL = "check that the URL is that of the token endpoint"

// checkRedirect keeps a request on its server. Go would send the form, with an assertion in it, to any other.
func (c *tokenClient) checkRedirect(next *http.Request, earlier []*http.Request) error {
	switch to := next.URL; {
	case to.Scheme != c.URL.Scheme || !strings.EqualFold(to.Host, c.URL.Host):
		return c.fail(fmt.Sprintf("redirects to %s://%s, which must not get the credentials", to.Scheme, to.Host),
			"if you trust that server, use its URL")
	case len(earlier) > maxRedirects:
		return c.fail("redirects too often", fixURL)
	}
	return nil
}

// explain describes a request without a response. The errors of net/http quote the URL and parts of the response.
func (c *tokenClient) explain(err error) *issuer.Error {
	if e, ok := errors.AsType[*issuer.Error](err); ok {
		return e
	}
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	fault, isFault := errors.AsType[*certpath.Error](err)
	name, isName := errors.AsType[x509.HostnameError](err)
	call, isCall := errors.AsType[*os.SyscallError](err)
	op, isOp := errors.AsType[*net.OpError](err)
	switch {
	case isOp && op.Op == "proxyconnect":
		e := c.unavailable("cannot be reached: there is no connection to the proxy " + c.Proxy.Host)
		e.Fix = fmt.Sprintf("check -D%s.proxyHost and -D%[1]s.proxyPort, or add the server to -Dhttp.nonProxyHosts",
			c.URL.Scheme)
		return e
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return c.fail("has a certificate that is not trusted",
			"add its CA to "+c.TrustStore+": the trust store for the nodes does not apply")
	case isInvalid:
		return c.fail("has an invalid certificate: "+invalid.Error(), "renew it, and check the clock of this host")
	case isFault:
		return c.fail("has an invalid certificate: "+fault.Reason, fault.Fix)
	case isName:
		return c.fail("has a certificate for another name: "+name.Error(), "use a host name that is in the certificate")
	case isOp && op.Op == "remote error":
		return c.fail("refuses the TLS handshake: "+op.Err.Error(), "check whether it requires a client certificate")
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		return c.fail("does not use TLS", "check the scheme and the port of the URL")
	case errors.As(err, new(*net.DNSError)):
		return c.unavailable("cannot be reached: the name cannot be resolved")
	case isCall:
		return c.unavailable("cannot be reached: " + call.Err.Error())
	case errors.Is(err, context.DeadlineExceeded), os.IsTimeout(err):
		return c.unavailable("does not respond in time")
	}
	return c.unavailable("sends no valid HTTP response")
}

// secrets returns what an error must not show of a request, as it is sent and as the server decodes it.
func (c *tokenClient) secrets(grant Request) []string {
	password, _ := c.URL.User.Password()
	decoded, _ := url.QueryUnescape(grant.Secret)
	secrets := []string{password, grant.Secret, decoded}
	if grant.Secret != "" {
		secrets = append(secrets, base64.StdEncoding.EncodeToString([]byte(grant.ID+":"+grant.Secret)))
	}
	public := []string{"grant_type", "client_id", "client_assertion_type", "scope", "audience"}
	form, _ := url.ParseQuery(grant.Form + "&" + c.URL.RawQuery)
	for name, values := range form {
		if slices.Contains(public, name) {
			continue
		}
		for _, value := range values {
			secrets = append(secrets, value, url.QueryEscape(value))
		}
	}
	return secrets
}

// refusal describes a response with an error, with the server's reason unless that repeats a secret.
func (c *tokenClient) refusal(status int, body []byte, grant Request) *issuer.Error {
	what := strings.TrimSpace(fmt.Sprintf("responds with %d %s", status, http.StatusText(status)))
	overloaded := status == http.StatusRequestTimeout || status == http.StatusTooManyRequests
	if overloaded || status >= http.StatusInternalServerError {
		return c.unavailable(what)
	}
	var r struct {
		Code        string `json:"error"`
		Description string `json:"error_description"`
	}
	json.Unmarshal(body, &r) // without a code, the status decides
	fix, isStandard := codeFixes[r.Code]
	if isStandard {
		what += ", " + r.Code
	} else {
		fix = statusFix(status)
		r.Description = cmp.Or(r.Description, r.Code) // Keycloak has a sentence there, such as "Realm does not exist"
	}
	var fixes []string
	reason := issuer.Reason(r.Description, c.secrets(grant)...)
	switch {
	case strings.Contains(reason, "jti"):
		fixes = append(fixes, "if the server requires that claim, set sasl.oauthbearer.assertion.claim.jti.include=true")
	case fix == fixClient && grant.Hint != "":
		fixes = append(fixes, grant.Hint)
	}
	if reason != "" {
		what += fmt.Sprintf(": %q", reason)
		fix = "correct what the server names; otherwise " + fix
	}
	return c.fail(what, strings.Join(append(fixes, fix), "\n"))
}

const (
	fixClient = "check the client id, and the client secret or the assertion's key"
	fixScope  = "ask for a scope and an audience that the client may have"
	fixGrant  = "check that the server allows this grant for the client, and the server's log"
)

// codeFixes has the fixes for the standard error codes (RFC 6749, RFC 8707).
var codeFixes = map[string]string{
	"invalid_client":         fixClient,
	"unauthorized_client":    fixClient,
	"access_denied":          fixClient,
	"invalid_grant":          "check the assertion's key, issuer and audience, and the clock of this host",
	"invalid_scope":          fixScope,
	"invalid_target":         fixScope,
	"invalid_request":        fixGrant,
	"unsupported_grant_type": fixGrant,
}

func statusFix(status int) string {
	if status == http.StatusUnauthorized || status == http.StatusForbidden {
		return fixClient
	}
	return fixURL
}

// decode returns the token of a response, and its lifetime.
func (c *tokenClient) decode(body []byte) (string, time.Duration, error) {
	var r struct {
		AccessToken string      `json:"access_token"`
		IDToken     string      `json:"id_token"`
		ExpiresIn   json.Number `json:"expires_in"` // some servers send a string
	}
	json.Unmarshal(body, &r) // a field of another type does not hide the others
	token := cmp.Or(strings.TrimSpace(r.AccessToken), strings.TrimSpace(r.IDToken))
	if !IsToken(token) {
		return "", 0, c.fail("responds without a token", fixURL)
	}
	seconds, _ := r.ExpiresIn.Float64()
	return token, lifetime(seconds, time.Until(readClaims(token).end())), nil
}

// lifetime returns the shorter of the times that the response and the token have. One that is not positive is not
// known, or comes from clocks that differ.
func lifetime(expiresInSeconds float64, untilExpiry time.Duration) time.Duration {
	const day = 24 * 60 * 60
	expiresIn := time.Duration(min(expiresInSeconds, day) * float64(time.Second))
	switch {
	case expiresIn > 0 && untilExpiry > 0:
		return min(expiresIn, untilExpiry)
	case expiresIn > 0 || untilExpiry > 0:
		return max(expiresIn, untilExpiry)
	}
	return unknownLifetime
}
