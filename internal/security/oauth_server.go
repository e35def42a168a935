package security

import (
	"cmp"
	"net"
	"net/url"
	"strings"
	"time"

	"kstorage/internal/security/oauth"
)

// tokenServer returns how to reach the token server whose URL get has under key. tls has its ssl.* settings.
func (r *oauthReader) tokenServer(key string, get, tls Lookup) oauth.Server {
	text, where, _ := get(key)
	address, err := url.Parse(text)
	if err != nil || address.Hostname() == "" || (address.Scheme != "http" && address.Scheme != "https") {
		r.fail(key+" is not an http or https URL", where, "")
		return oauth.Server{}
	}
	server := oauth.Server{
		URL:       address,
		Proxy:     proxyFor(address, systemProperties(r.get)),
		Backoff:   r.duration(r.setting, "sasl.login.retry.backoff.ms", 100, time.Millisecond),
		RetryTime: r.duration(r.setting, "sasl.login.retry.backoff.max.ms", 10000, time.Millisecond),
	}
	if address.Scheme == "http" {
		return server
	}
	var c Client
	err = c.readTLS(func(key string) (value, where string, ok bool) {
		if IsVariable(key) { // the JVM's trust store is the default
			return r.get(key)
		}
		return tls(key)
	})
	if err != nil {
		r.errs = append(r.errs, err)
		return server
	}
	*r.warnings = append(*r.warnings, c.warnings...)
	r.warnings.addAll(c.Stores().Outdated(time.Now()))
	server.TLS = c.TLS(address.Hostname())
	// Package http replaces an empty server name by the host. Package tls sends none that is an address.
	server.TLS.ServerName = cmp.Or(server.TLS.ServerName, net.IPv4zero.String())
	return server
}

// timeout reads a timeout for a token server. Without one, a request that hangs would never be repeated.
func (r *oauthReader) timeout(get Lookup, key string, unit time.Duration) time.Duration {
	return cmp.Or(r.duration(get, key, 0, unit), 30*time.Second)
}

// proxyFor returns the HTTP proxy that Java would use, nil if there is none. Java does not read HTTPS_PROXY.
func proxyFor(target *url.URL, properties map[string]systemProperty) *url.URL {
	host := properties[target.Scheme+".proxyHost"].value
	if host == "" {
		return nil
	}
	name := strings.ToLower(target.Hostname())
	for pattern := range strings.SplitSeq(properties["http.nonProxyHosts"].value+"|localhost|127.*|::1", "|") {
		if matchesHost(strings.ToLower(pattern), name) {
			return nil
		}
	}
	port := "80"
	if target.Scheme == "https" {
		port = "443"
	}
	port = cmp.Or(properties[target.Scheme+".proxyPort"].value, port)
	return &url.URL{Scheme: "http", Host: net.JoinHostPort(host, port)}
}

// matchesHost compares a host with a pattern that may begin or end with a *.
func matchesHost(pattern, host string) bool {
	if suffix, ok := strings.CutPrefix(pattern, "*"); ok {
		return strings.HasSuffix(host, suffix)
	}
	if prefix, ok := strings.CutSuffix(pattern, "*"); ok {
		return strings.HasPrefix(host, prefix)
	}
	return host == pattern
}
