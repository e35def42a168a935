package status

import (
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"kstorage/internal/config/javaprops"
	"kstorage/internal/javatext"
	"kstorage/internal/problem"
	"kstorage/internal/security"
)

// Access says how clients connect, and who may see the metrics and the status page. nil: everybody, over HTTP. Health
// and readiness are for everybody in any case: what probes them, such as Kubernetes, has no password.
type Access struct {
	security     *security.Server   // nil: HTTP
	certificates bool               // clients need one
	login        *[sha256.Size]byte // of NAME:PASSWORD; nil: clients need none
	guesses      chan struct{}
}

// guessTime is how long a wrong password keeps all others waiting, so that nobody can try more than 40 a second, from
// however many addresses. If all connections guess, a scraper waits for less than a second. Then it is not yet the
// client that has waited for longest, whose connection would be closed.
const guessTime = 25 * time.Millisecond

// accessKeys are the settings of an Access: those of a Kafka listener with TLS, and a user.
var accessKeys = []string{
	"username", "password",
	"ssl.keystore.location", "ssl.keystore.password", "ssl.keystore.type",
	"ssl.keystore.key", "ssl.keystore.certificate.chain", "ssl.key.password",
	"ssl.client.auth", "ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.type",
	"ssl.truststore.certificates",
	"ssl.enabled.protocols", "ssl.protocol", "ssl.cipher.suites",
}

// ParseAccess reads the text of a properties file in UTF-8, for a server that listens on an address. Errors are
// *problem.Problem, joined if there are several.
func ParseAccess(file, text string, address net.Addr) (*Access, error) {
	lines, err := javaprops.ParseText(text)
	if err != nil {
		return nil, &problem.Problem{What: "not a properties file", Where: file + " " + err.Error(), Err: err}
	}
	a := &Access{guesses: make(chan struct{}, 1)}
	protocol := "PLAINTEXT"
	var errs []error
	for _, line := range lines {
		if strings.HasPrefix(line.Key, "ssl.") {
			protocol = "SSL"
		}
		if !slices.Contains(accessKeys, line.Key) {
			errs = append(errs, unknownKey(file, line))
		}
	}
	get := func(key string) (value, where string, ok bool) {
		for _, line := range slices.Backward(lines) { // the last one counts
			if line.Key == key {
				return javatext.Trim(line.Value), fmt.Sprintf("%s line %d", file, line.Line), true
			}
		}
		return "", file, false
	}
	a.security, err = security.ReadServer(protocol, func(key string) (value, where string, ok bool) {
		value, where, ok = get(key)
		if key == "ssl.client.auth" && value == "required" {
			// Probes have no certificate either. So TLS lets them in, and admits tells what they may see.
			a.certificates, value = true, "requested"
		}
		if strings.HasPrefix(key, "ssl.allow.") { // nobody knows the node by this certificate
			return "true", file, true
		}
		return value, where, ok
	}, nil)
	errs = append(errs, err, a.readLogin(get))
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return a, a.check(file, address)
}

// check refuses settings that protect nothing, or not enough at this address.
func (a *Access) check(file string, address net.Addr) error {
	switch tcp, _ := address.(*net.TCPAddr); {
	case a.security != nil:
	case a.login == nil:
		return &problem.Problem{
			What:  "nothing protects the metrics: the file has neither a password nor a key store",
			Where: file,
			Fix:   "set username and password, and ssl.keystore.location for TLS",
		}
	case tcp == nil || !tcp.IP.IsLoopback():
		return &problem.Problem{
			What:  "without TLS, anyone on the network could read the password of the metrics",
			Where: fmt.Sprintf("%s, for the address %s", file, address),
			Fix:   "set ssl.keystore.location and ssl.keystore.password to a store with the node's key and certificate",
		}
	}
	return nil
}

// unknownKey names the line if the key cannot be the name of a setting, because it may be part of a secret.
func unknownKey(file string, line javaprops.Property) error {
	key := "the setting"
	if javaprops.IsName(line.Key) {
		key = line.Key
	}
	return &problem.Problem{
		What:  key + " is unknown",
		Where: fmt.Sprintf("%s line %d", file, line.Line),
		Fix:   "use username, password, and the ssl.* settings of a listener",
	}
}

func (a *Access) readLogin(get security.Lookup) error {
	name, nameAt, named := get("username")
	password, passwordAt, ok := get("password")
	switch {
	case !named && !ok:
		return nil
	case name == "":
		return &problem.Problem{What: "username is missing or empty", Where: nameAt}
	case strings.Contains(name, ":"):
		return &problem.Problem{What: "username has a colon, which HTTP does not allow", Where: nameAt}
	case password == "":
		return &problem.Problem{What: "password is missing or empty", Where: passwordAt}
	}
	login := sha256.Sum256([]byte(name + ":" + password))
	a.login = &login
	return nil
}

// URL returns where a browser finds the status page.
func (a *Access) URL(address net.Addr) string {
	if a.tls() != nil {
		return fmt.Sprintf("https://%s/", address)
	}
	return fmt.Sprintf("http://%s/", address)
}

func (a *Access) tls() *tls.Config {
	if a == nil {
		return nil
	}
	return a.security.TLS()
}

// Stores returns the key and trust store, nil without TLS.
func (a *Access) Stores() *security.Stores {
	if a == nil {
		return nil
	}
	return a.security.Stores()
}

// protects reports whether clients need a password or a certificate to see the metrics and the status page.
func (a *Access) protects() bool { return a != nil && (a.certificates || a.login != nil) }

// admits reports whether a client may see the metrics and the status page. If not, it has answered.
func (a *Access) admits(w http.ResponseWriter, r *http.Request) bool {
	switch {
	case a == nil:
	case a.certificates && len(r.TLS.VerifiedChains) == 0:
		write(w, http.StatusForbidden, plainText, []byte("a client certificate is needed\n"))
		return false
	case a.login != nil && !a.knows(r):
		w.Header().Set("WWW-Authenticate", `Basic realm="kstorage", charset="UTF-8"`)
		write(w, http.StatusUnauthorized, plainText, []byte("a user name and a password are needed\n"))
		return false
	}
	return true
}

// knows reports whether a request has the right name and password.
func (a *Access) knows(r *http.Request) bool {
	name, password, ok := r.BasicAuth()
	if !ok {
		return false
	}
	select {
	case a.guesses <- struct{}{}:
	case <-r.Context().Done():
		return false
	}
	defer func() { <-a.guesses }()
	given := sha256.Sum256([]byte(name + ":" + password))
	if subtle.ConstantTimeCompare(given[:], a.login[:]) == 1 {
		return true
	}
	time.Sleep(guessTime)
	return false
}
