package monitor

import (
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"kstorage/internal/base/javatext"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/config/javaprops"
	"kstorage/internal/security"
)

// Access has the TLS settings of the server, and the credentials that the metrics and the status page require. nil:
// HTTP without credentials. Health and readiness never require any, because probes such as Kubernetes' have none.
type Access struct {
	security     *security.Server   // nil: HTTP
	certificates bool               // clients need a certificate
	credentials  *[sha256.Size]byte // the hash of NAME:PASSWORD; nil: clients need no password
	guesses      chan struct{}      // holds a token while a password is checked, so checks run one at a time
}

// guessTime is how long a wrong password delays all other checks. That allows 40 guesses a second, from any number of
// addresses. If all connections guess, a scraper waits less than a second, which is too short for its connection to
// be evicted.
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
func ParseAccess(file, text string, address net.Addr, isPlaceholder security.IsPlaceholder) (*Access, error) {
	lines, err := javaprops.ParseText(text)
	if err != nil {
		return nil, &problem.Problem{What: "not a properties file", Where: file + " " + err.Error(), Err: err}
	}
	a := &Access{guesses: make(chan struct{}, 1)}
	protocol := "PLAINTEXT"
	var errs []error
	for _, line := range lines {
		if err := checkJoined(file, line); err != nil {
			return nil, err // any other problem could show the value
		}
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
			// Probes have no certificate either. So TLS accepts every client, and admits checks the certificate.
			a.certificates, value = true, "requested"
		}
		if strings.HasPrefix(key, "ssl.allow.") { // this certificate is not the node's identity
			return "true", file, true
		}
		return value, where, ok
	}, nil)
	errs = append(errs, err, a.readCredentials(get, isPlaceholder))
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return a, a.check(file, address)
}

// check refuses settings that protect nothing, or not enough at this address.
func (a *Access) check(file string, address net.Addr) error {
	switch tcp, _ := address.(*net.TCPAddr); {
	case a.security != nil:
	case a.credentials == nil:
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

// checkJoined refuses a value that has taken in the line of a password, which would then protect nothing.
func checkJoined(file string, line javaprops.Property) error {
	name, _ := config.JoinedPassword(line.Value)
	isPassword := line.Key == "password" || config.NamesPassword(line.Key)
	if name == "" && !isPassword && regexp.MustCompile(`password[ \t]*[=:]`).MatchString(line.Value) {
		name = "password"
	}
	if name == "" || !slices.Contains(accessKeys, line.Key) {
		return nil
	}
	return &problem.Problem{
		What:  line.Key + ": the value includes the setting " + name,
		Where: fmt.Sprintf("%s line %d", file, line.Line),
		Fix:   config.FixJoined(line.Key),
	}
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

func (a *Access) readCredentials(get security.Lookup, isPlaceholder security.IsPlaceholder) error {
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
	case isPlaceholder(password):
		return &problem.Problem{
			What: fmt.Sprintf(
				"a reference was not replaced in the password of user %q, so anyone who guesses the text of the reference "+
					"could log in to the metrics port", name),
			Where: "password (" + passwordAt + ")",
			Fix: "write the password itself, because config providers do not apply to this file\n" +
				"if that text is meant as the password, choose another password",
		}
	}
	a.credentials = new(sha256.Sum256([]byte(name + ":" + password)))
	return nil
}

// URL returns the URL of the status page.
func (a *Access) URL(address net.Addr) string {
	if a.Security().TLS() != nil {
		return fmt.Sprintf("https://%s/", address)
	}
	return fmt.Sprintf("http://%s/", address)
}

// Security returns the TLS settings, nil without TLS.
func (a *Access) Security() *security.Server {
	if a == nil {
		return nil
	}
	return a.security
}

// protects reports whether clients need a password or a certificate to see the metrics and the status page.
func (a *Access) protects() bool { return a != nil && (a.certificates || a.credentials != nil) }

// admits reports whether a client may see the metrics and the status page. If not, it has written the response.
func (a *Access) admits(w http.ResponseWriter, r *http.Request) bool {
	switch {
	case a == nil:
	case a.certificates && len(r.TLS.PeerCertificates) == 0: // the handshake has verified any that was sent
		write(w, http.StatusForbidden, plainText, []byte("a client certificate is needed\n"))
		return false
	case a.credentials != nil && !a.authenticates(r):
		w.Header().Set("WWW-Authenticate", `Basic realm="kstorage", charset="UTF-8"`)
		write(w, http.StatusUnauthorized, plainText, []byte("a user name and a password are needed\n"))
		return false
	}
	return true
}

// authenticates reports whether a request has the right name and password.
func (a *Access) authenticates(r *http.Request) bool {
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
	if subtle.ConstantTimeCompare(given[:], a.credentials[:]) == 1 {
		return true
	}
	time.Sleep(guessTime)
	return false
}
