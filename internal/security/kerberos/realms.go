package kerberos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"

	"kstorage/internal/base/hostport"
	"kstorage/internal/security/issuer"
)

// realms is the configuration of Kerberos: krb5.conf, and the system properties that take precedence over it.
type realms struct {
	*Config
	file     *profile // nil: there is no file
	defaults *profile // its section libdefaults
}

const fixProfile = "correct the file, or name another one with -Djava.security.krb5.conf=FILE in KAFKA_OPTS"

func readRealms(c *Config) (*realms, error) {
	r := &realms{Config: c}
	if _, err := os.Stat(c.Profile); errors.Is(err, fs.ErrNotExist) {
		return r, nil // the principal can name the realm, and DNS its KDCs
	}
	file, err := readProfile(c.Profile)
	if err != nil {
		return nil, &issuer.Error{What: "cannot read the Kerberos configuration: " + err.Error(), Fix: fixProfile}
	}
	r.file = file
	r.defaults = file.block("libdefaults")
	return r, nil
}

// lacks returns the error for a setting that krb5.conf does not have.
func (r *realms) lacks(what string) *issuer.Error {
	if r.file == nil {
		return &issuer.Error{
			What: fmt.Sprintf("the %s is not known, because %s does not exist", what, r.Profile),
			Fix:  "name your krb5.conf with -Djava.security.krb5.conf=FILE in KAFKA_OPTS; as in Java, KRB5_CONFIG has no effect",
		}
	}
	return &issuer.Error{What: fmt.Sprintf("%s names no %s", r.Profile, what), Fix: fixProfile}
}

// defaultRealm returns "" if there is none.
func (r *realms) defaultRealm() string { return cmp.Or(r.Realm, r.defaults.first("default_realm")) }

// realmOf returns the realm that [domain_realm] has for a host or for the nearest of its domains, else the default.
func (r *realms) realmOf(host string) string {
	domains := r.file.block("domain_realm")
	realm := domains.first(host)
	for domain := host; realm == "" && domain != ""; {
		_, domain, _ = strings.Cut(domain, ".")
		realm = cmp.Or(domains.first("."+domain), domains.first(domain))
	}
	return cmp.Or(realm, r.defaultRealm())
}

// kdcs returns the addresses of a realm's KDCs, at least one.
func (r *realms) kdcs(ctx context.Context, realm string) ([]string, error) {
	hosts := r.file.block("realms").block(realm).list("kdc")
	if strings.EqualFold(realm, r.Realm) {
		hosts = r.KDCs
	}
	var dnsErr error
	if len(hosts) == 0 && r.defaults.flag("dns_lookup_kdc", r.defaults.flag("dns_fallback", true)) {
		hosts, dnsErr = r.lookUpKDCs(ctx, realm)
	}
	if len(hosts) == 0 {
		hosts = r.KDCs
	}
	if len(hosts) == 0 {
		missing := r.lacks("KDC of the realm " + realm)
		if dns, ok := errors.AsType[*net.DNSError](dnsErr); ok && !dns.IsNotFound {
			missing.What += ", and the lookup in DNS has failed"
			missing.Temporary = true
		}
		return nil, missing
	}
	var addresses []string
	for _, host := range hosts {
		if _, _, err := net.SplitHostPort(host); err != nil {
			host = net.JoinHostPort(strings.Trim(host, "[]"), "88")
		}
		addresses = append(addresses, host)
	}
	return addresses, nil
}

func (r *realms) lookUpKDCs(ctx context.Context, realm string) (addresses []string, err error) {
	var records []*net.SRV
	for _, network := range []string{"udp", "tcp"} {
		if len(records) == 0 {
			_, records, err = r.Resolver.LookupSRV(ctx, "kerberos", network, realm+".")
		}
	}
	for _, record := range records {
		addresses = append(addresses, hostport.Join(record.Target, record.Port))
	}
	return addresses, err
}

// path returns the realms that may lie between two realms, in order: those of [capaths], else those of the hierarchy
// of the names.
func (r *realms) path(from, to string) []string {
	paths := r.file.block("capaths").block(from)
	if paths.list(to) == nil {
		return hierarchy(from, to)
	}
	var path []string
	for head := to; ; head = path[0] {
		known := func(realm string) bool {
			return realm == "." || realm == from || realm == to || slices.Contains(path, realm)
		}
		before := slices.DeleteFunc(paths.list(head), known)
		if len(before) == 0 {
			return path
		}
		path = append(before, path...)
	}
}

// hierarchy goes up from one realm to the domain that it shares with the other one, and down again.
func hierarchy(from, to string) []string {
	domains := func(realm string) (all []string) {
		for ; realm != ""; _, realm, _ = strings.Cut(realm, ".") {
			all = append(all, realm)
		}
		return all
	}
	up := domains(from)
	down := domains(to)
	for i, domain := range up {
		if shared := slices.Index(down, domain); shared >= 0 {
			up = up[:i+1]
			down = down[:shared]
			break
		}
	}
	slices.Reverse(down)
	return slices.DeleteFunc(append(up, down...), func(realm string) bool { return realm == from || realm == to })
}

// aesTypes are the supported encryption types, in Java's order.
var aesTypes = []int32{
	etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA1_96,
	etypeID.AES256_CTS_HMAC_SHA384_192, etypeID.AES128_CTS_HMAC_SHA256_128,
}

// typesNamed returns the supported encryption types that a word of krb5.conf stands for.
func typesNamed(name string) []int32 {
	switch strings.ToLower(name) {
	case "aes", "default":
		return aesTypes
	case "aes256-cts-hmac-sha1-96", "aes256-cts", "aes256-sha1":
		return aesTypes[0:1]
	case "aes128-cts-hmac-sha1-96", "aes128-cts", "aes128-sha1":
		return aesTypes[1:2]
	case "aes256-cts-hmac-sha384-192", "aes256-sha2":
		return aesTypes[2:3]
	case "aes128-cts-hmac-sha256-128", "aes128-sha2":
		return aesTypes[3:4]
	}
	return nil
}

// encryptionTypes returns the supported types that a setting allows, at least one.
func (r *realms) encryptionTypes(setting string) ([]int32, error) {
	if r.defaults.first(setting) == "" {
		setting = "permitted_enctypes"
	}
	var allowed []int32
	for _, word := range words(cmp.Or(r.defaults.first(setting), "default")) {
		name, removes := strings.CutPrefix(strings.TrimPrefix(word, "+"), "-")
		for _, id := range typesNamed(name) {
			allowed = slices.DeleteFunc(allowed, func(other int32) bool { return other == id })
			if !removes {
				allowed = append(allowed, id)
			}
		}
	}
	if len(allowed) == 0 {
		return nil, &issuer.Error{
			What: fmt.Sprintf("%s in %s allows no AES, and RC4 and DES are not supported", setting, r.Profile),
			Fix:  "add aes256-cts-hmac-sha1-96, and give the principals AES keys",
		}
	}
	return allowed, nil
}
