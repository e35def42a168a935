package certpath

import (
	"crypto/x509"
	"net"
	"regexp"
	"slices"
	"strings"
)

var hostLabel = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?$`)

// isHostName reports whether Java's SNIHostName accepts a name of ASCII.
func isHostName(name string) bool {
	return !slices.ContainsFunc(strings.Split(name, "."), func(label string) bool { return !hostLabel.MatchString(label) })
}

// ServerName returns what a client sends as the name of a server (SNI), or "" if it sends none. A Java server ends the
// handshake if it gets an illegal name, such as one with an underscore.
//
// Unlike Kafka: a name without a dot is sent too, because a listener with several keys chooses one by that name.
func ServerName(host string) string {
	name := strings.TrimSuffix(host, ".")
	if !isHostName(name) || net.ParseIP(name) != nil {
		return ""
	}
	return name
}

// IsFor reports whether a certificate is for a host, which is a name or an address. If the certificate has no DNS
// names, as in many clusters, its common name counts.
func IsFor(c *x509.Certificate, host string) bool {
	if address := net.ParseIP(host); address != nil {
		return slices.ContainsFunc(c.IPAddresses, address.Equal)
	}
	patterns := c.DNSNames
	if patterns == nil {
		patterns = []string{c.Subject.CommonName}
	}
	name := lowerASCII(strings.TrimSuffix(host, "."))
	return slices.ContainsFunc(patterns, func(pattern string) bool { return matches(lowerASCII(pattern), name) })
}

// matches compares a name with a pattern, whose first label may have a * anywhere if another label follows.
//
// Unlike Kafka: the name may have underscores, as those of containers often do. Java matches no such name.
func matches(pattern, name string) bool {
	if !isHostName(strings.ReplaceAll(name, "_", "z")) {
		return false
	}
	firstPattern, patternDomain, hasDomain := strings.Cut(pattern, ".")
	first, domain, _ := strings.Cut(name, ".")
	if !hasDomain || !strings.Contains(firstPattern, "*") {
		return pattern == name
	}
	if domain != patternDomain || !isHostName(strings.NewReplacer("*", "z", "_", "z").Replace(pattern)) {
		return false
	}
	// The pattern is a host name but for its wildcards, so nothing else in it has a meaning here.
	return regexp.MustCompile("^" + strings.ReplaceAll(firstPattern, "*", ".*") + "$").MatchString(first)
}
