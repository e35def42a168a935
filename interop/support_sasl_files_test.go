//go:build interop

package interop

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	harness "kstorage/internal/testing/cluster"
	"kstorage/internal/testing/tokenserver"
)

// clientCase is a client's file, which Kafka's tool and kfeatures both try.
type clientCase struct {
	name     string
	listener string // "": the usual one for the mechanism
	host     string // "": localhost
	lines    []string
	options  []string // system properties
	failure  string   // a pattern for the error of kfeatures; "": both tools succeed

	onlyJavaEncodes bool // the Java handler URL-encodes the client secret, and kfeatures does not: see COMPAT.md
}

func (n *saslNode) kerberosCases(t *testing.T) []clientCase {
	for name, options := range map[string][]string{
		"alice": nil, "outdated": nil, "rotated": nil, "expired": nil, "locked": {"-allow_tix"},
		"sha2": {"-e", "aes256-sha2"}, "aes128": {"-e", "aes128-cts"}, "trusting": {"-requires_preauth"},
		"rc4": {"-e", "arcfour-hmac"},
	} {
		n.addKeytab(t, name, name+"@"+nodeRealm, options...)
	}
	n.addKeytab(t, "bob", "bob@"+trustedRealm)
	n.addKeytab(t, "carol", "carol@"+distantRealm)
	n.addKeytab(t, "deleted", "deleted@"+nodeRealm)
	n.addKeytab(t, "other", "other/localhost@"+nodeRealm)
	n.admin(t, nodeRealm, "delprinc", "deleted")
	n.admin(t, nodeRealm, "cpw", "-randkey", "outdated")
	n.admin(t, nodeRealm, "ktadd", "-k", n.path("rotated"), "rotated")
	cache := n.kinit(t, "alice")
	expired := n.kinit(t, "expired", "-l", "1s")
	eventually(t, "the end of a ticket", func() error {
		if n.command(t, "klist", "-s", expired).Run() == nil {
			return errors.New("it is still valid")
		}
		return nil
	})

	keytab := func(name string, more ...string) []string { return kerberosFile(n.withKeytab(name, name), more...) }
	alice := n.withKeytab("alice", "alice@"+nodeRealm)
	named := strings.Replace(alice, ";", ` serviceName="kafka";`, 1)
	writeFile(t, n.path("jaas.conf"), "KafkaClient {\n"+named+"\n};\n")
	profile := func(name, address, defaults string) []string {
		return []string{profileOption(n.writeProfile(t, name, address, defaults))}
	}
	ahead := harness.FreshAddress()
	n.listenOn(t, ahead)
	n.serve(t, "-T", "3600")

	cases := []clientCase{
		{name: "keytab", lines: kerberosFile(alice, "sasl.mechanism=GSSAPI")},
		{name: "principal without a realm", lines: keytab("alice")},
		{name: "controller", listener: "CONTROLLER", lines: keytab("alice")},
		{name: "TLS", listener: "ENCRYPTED", lines: keytab("alice", "security.protocol=SASL_SSL",
			"ssl.truststore.type=PEM", "ssl.truststore.location="+securityData("ca.pem"))},
		{name: "JAAS file with the service name", lines: []string{"security.protocol=SASL_PLAINTEXT"},
			options: []string{"-Djava.security.auth.login.config=" + n.path("jaas.conf")}},
		{name: "ticket cache", lines: kerberosFile(withCache(cache))},
		{name: "expired cache, then keytab", lines: kerberosFile(fmt.Sprintf(
			`%suseTicketCache=true ticketCache="%s" useKeyTab=true keyTab="%s" principal=expired;`,
			kerberosModule, expired, n.path("expired")))},
		{name: "default keytab", lines: kerberosFile(kerberosModule + "useKeyTab=true principal=alice;"),
			options: profile("keytab.conf", n.address, "default_keytab_name = FILE:"+n.path("alice"))},
		{name: "ticket cache, principal in capitals",
			lines: kerberosFile(strings.Replace(withCache(cache), ";", " principal=ALICE;", 1))},
		{name: "only SHA-2", lines: keytab("sha2")},
		{name: "SHA-2 session key", lines: keytab("alice"),
			options: profile("sha2.conf", n.address, "permitted_enctypes = aes256-sha2")},
		{name: "only AES-128", lines: keytab("aes128")},
		{name: "no pre-authentication", lines: keytab("trusting")},
		{name: "old and new keys", lines: keytab("rotated")},
		{name: "trusted realm", lines: kerberosFile(n.withKeytab("bob", "bob@"+trustedRealm))},
		{name: "two realms away", lines: kerberosFile(n.withKeytab("carol", "carol@"+distantRealm))},
		{name: "IP address", host: "127.0.0.1", lines: keytab("alice")},
		{name: "capitals", host: "LocalHost", lines: keytab("alice")},
		{name: "krb5.conf of a distribution", lines: keytab("alice"), options: []string{n.distributionProfile(t)}},
		{name: "first KDC down", lines: keytab("alice"),
			options: profile("two.conf", harness.FreshAddress()+"\nkdc = "+n.address, "")},

		{name: "no ticket", lines: kerberosFile(withCache(n.path("none"))),
			failure: `(?s)no Kerberos ticket.*kinit -c FILE:`},
		{name: "expired ticket", lines: kerberosFile(withCache(expired)), failure: `(?s)has expired at.*kinit -c FILE:`},
		{name: "KEYRING", lines: kerberosFile(withCache("KEYRING:persistent:0")), failure: `(?s)KEYRING.*KRB5CCNAME=FILE:`},
		{name: "outdated keytab", lines: keytab("outdated"), failure: `(?s)keytab .* is outdated.*get the current keytab`},
		{name: "keytab of another", lines: kerberosFile(n.withKeytab("bob", "alice")), failure: `(?s)no key for alice.*bob@`},
		{name: "only RC4", lines: keytab("rc4"), failure: `no AES key`},
		{name: "unknown client", lines: keytab("deleted"),
			failure: `does not know the principal deleted@.*the KDC says "CLIENT_NOT_FOUND"`},
		{name: "locked client", lines: keytab("locked"), failure: `locked@KAFKA.TEST is locked`},
		{name: "unknown service", lines: keytab("alice", "sasl.kerberos.service.name=none"),
			failure: `(?s)service principal none/localhost@KAFKA.TEST.*sasl.kerberos.service.name`},
		{name: "another service", lines: keytab("alice", "sasl.kerberos.service.name=other"),
			failure: `(?s)SASL_AUTHENTICATION_FAILED.*other/localhost@KAFKA.TEST with key version 1.*klist -k`},
		{name: "two service names", lines: kerberosFile(named, "sasl.kerberos.service.name=other"), failure: `serviceName`},
		{name: "no service name", lines: []string{"security.protocol=SASL_PLAINTEXT", "sasl.jaas.config=" + alice},
			failure: `sasl.kerberos.service.name is not set`},
		{name: "clock skew", lines: keytab("alice"), options: profile("ahead.conf", ahead, ""),
			failure: `(?s)clock skew .* 1h0m0s.*synchronize`},
		{name: "no KDC", lines: keytab("alice"),
			options: profile("down.conf", harness.FreshAddress(), "udp_preference_limit = 1"),
			failure: `(?s)no KDC responds \([\d.:]+ connection refused\).*check that the KDC runs`},
		{name: "listener without GSSAPI", listener: "OAUTH", lines: keytab("alice"), failure: `supports OAUTHBEARER`},
	}
	if alias := aliasOfLocalhost(); alias != "" {
		const canonical = "client.dns.lookup=resolve_canonical_bootstrap_servers_only"
		cases = append(cases,
			clientCase{name: "alias", host: alias, lines: keytab("alice"), failure: canonical},
			clientCase{name: "canonical name", host: alias, listener: "ENCRYPTED", lines: keytab("alice", canonical,
				"security.protocol=SASL_SSL", "ssl.truststore.type=PEM", "ssl.truststore.location="+securityData("ca.pem"))})
	} else {
		t.Log("client.dns.lookup is not tested: that needs a second name for 127.0.0.1 in /etc/hosts")
	}
	for i := range cases {
		cases[i].listener = cmp.Or(cases[i].listener, "KERBEROS")
	}
	return cases
}

// aliasOfLocalhost returns another name that the hosts file has for 127.0.0.1, or "".
func aliasOfLocalhost() string {
	names, _ := net.LookupAddr("127.0.0.1")
	for _, name := range names {
		if !strings.HasPrefix(name, "localhost") {
			return strings.TrimSuffix(name, ".")
		}
	}
	return ""
}

// distributionProfile returns the option for a krb5.conf with what Linux distributions and FreeIPA write.
func (k *kdc) distributionProfile(t *testing.T) string {
	if err := os.Mkdir(k.path("conf.d"), 0o755); err != nil {
		t.Fatal(err)
	}
	writeFile(t, k.path("conf.d/realm.conf~"), "[not read")
	writeFile(t, k.path("conf.d/realm"), `[realms]
  KAFKA.TEST = {
    auth_to_local_names = {
      alice = root
    }
    kdc = `+k.address+`
  }
[domain_realm]
  localhost = KAFKA.TEST
`)
	writeFile(t, k.path("distribution.conf"), `# Snippets may be placed in this directory.
includedir `+k.path("conf.d")+`/
[logging]
  default = FILE:/dev/null
[libdefaults]
  default_realm = KAFKA.TEST
  dns_lookup_kdc = false
  dns_canonicalize_hostname = fallback
  qualify_shortname = ""
  ticket_lifetime = 24h
  forwardable = true
  default_ccache_name = KEYRING:persistent:%{uid}
`)
	return profileOption(k.path("distribution.conf"))
}

func (n *saslNode) oauthCases(t *testing.T) []clientCase {
	url := n.tokens.URL + "/token"
	encrypted := n.tokens.TLSURL + "/token"
	secret := withSecret("tools")
	trust := fmt.Sprintf(`ssl.truststore.location="%s" `, securityData("truststore.jks"))
	valid := n.tokens.Token("tools", tokenserver.Audience, time.Hour)
	writeFile(t, n.path("token"), valid+"\n")
	writeFile(t, n.path("bare-token"), valid) // Strimzi would send the line break
	writeFile(t, n.path("old-token"), n.tokens.Token("tools", tokenserver.Audience, -time.Hour))
	writeFile(t, n.path("template"), `{"header":{"kid":"7"},"payload":{"sub":"from-template","n":9007199254740993}}`)
	const setting, assertion = "sasl.oauthbearer.", "sasl.oauthbearer.assertion."
	const bearer = setting + "jwt.retriever.class=" + oauthPackage + "JwtBearerJwtRetriever"
	signed := func(key string, more ...string) []string {
		return tokenFile(url, "", append(more, assertion+"private.key.file="+securityData(key),
			assertion+"claim.iss=tools", assertion+"claim.sub=tools", assertion+"claim.aud="+url)...)
	}
	strimzi := func(options string) []string {
		return oauthFile(options,
			"sasl.login.callback.handler.class=io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler")
	}
	strimziSecret := func(url, secret string) string {
		return fmt.Sprintf(`oauth.token.endpoint.uri="%s" oauth.client.id=tools oauth.client.secret="%s" `, url, secret)
	}

	cases := []clientCase{
		{name: "secret", lines: tokenFile(url, secret+`scope="read write" extension_logicalCluster="a-1"`)},
		{name: "controller", listener: "OAUTH_CONTROLLER", lines: tokenFile(url, secret)},
		{name: "secret in settings", lines: tokenFile(url, `clientId="old"`, setting+"client.credentials.client.id=tools",
			setting+"client.credentials.client.secret="+tokenserver.Secret, setting+"scope=read")},
		{name: "URL encoding", lines: tokenFile(url, secret+`scope="a+b"`, setting+"header.urlencode=true")},
		{name: "own trust store", lines: tokenFile(encrypted, secret+trust)},
		{name: "token file", lines: tokenFile("file:"+n.path("token"), "")},
		{name: "client assertion", lines: signed("client-key.pem", setting+"client.credentials.client.id=tools")},
		{name: "encrypted key", lines: signed("client-key-3des.pem", assertion+"private.key.passphrase=changeit")},
		{name: "jwt-bearer", lines: signed("client-key.pem", bearer, setting+"scope=read write",
			assertion+"claim.jti.include=true", assertion+"claim.exp.seconds=20",
			assertion+"template.file="+n.path("template"))},
		{name: "ES256", lines: signed("common-name-key.pem", bearer, assertion+"algorithm=ES256")},
		{name: "unsecured", listener: "UNSECURED", lines: oauthFile(unsecured + `StringClaim_sub=alice ` +
			unsecured + `ListClaim_scope="|a|b" ` + unsecured + `Extension_traceId=t1`)},
		{name: "Strimzi's secret", lines: strimzi(strimziSecret(encrypted, tokenserver.Secret) + "oauth." + trust +
			`oauth.ssl.truststore.password=changeit oauth.scope="a b" oauth.audience=kafka`), onlyJavaEncodes: true},
		{name: "Strimzi's token", lines: strimzi(`oauth.access.token="` + valid + `"`)},
		{name: "Strimzi's token file", lines: strimzi(`oauth.access.token.location="` + n.path("bare-token") + `"`)},

		{name: "wrong secret", lines: tokenFile(url, `clientId=tools clientSecret="s3cr3t-not"`),
			failure: `(?s)401 Unauthorized, invalid_client.*check the client id`},
		{name: "Strimzi's wrong secret", lines: strimzi(strimziSecret(url, "s3cr3t-not")), failure: `invalid_client`},
		{name: "wrong audience", lines: tokenFile(url, secret+`scope="read&audience=other"`),
			failure: `(?s)invalid_token.*audience "other".*sasl.oauthbearer.expected.audience`},
		{name: "expired token", lines: tokenFile("file:"+n.path("old-token"), ""), failure: `the token has expired at`},
		{name: "unknown key", lines: signed("server-key.pem", bearer, assertion+"algorithm=ES256"),
			failure: `invalid_client`},
		{name: "assertion file of another", lines: tokenFile(url, "", assertion+"file="+n.path("token")),
			failure: `invalid_client`},
		{name: "trust store of the nodes", lines: tokenFile(encrypted, secret,
			"ssl.truststore.location="+securityData("truststore.jks")), failure: `(?s)not trusted.*of the LoginModule`},
		{name: "no token server", lines: tokenFile("http://"+harness.FreshAddress()+"/token", secret),
			failure: `connection refused`},
		{name: "URL not allowed", lines: tokenFile(url, secret), options: []string{allowedURLs + encrypted},
			failure: `is not allowed`},
		{name: "unsecured for a validator", lines: oauthFile(unsecured + "StringClaim_sub=alice"), failure: `is unsecured`},
		{name: "no handler", lines: oauthFile(secret), failure: `sasl.login.callback.handler.class is not set`},
	}
	for i, c := range cases {
		cases[i].listener = cmp.Or(c.listener, "OAUTH")
		cases[i].options = append(allowAll(c.lines), c.options...)
	}
	return cases
}

// unsecured begins the options of Kafka's default handler.
const unsecured = "unsecuredLogin"

// allowAll returns the system properties that allow the URLs and files of a client's file.
func allowAll(lines []string) []string {
	var values []string
	for _, line := range lines {
		if key, value, _ := strings.Cut(line, "="); strings.HasSuffix(key, ".url") || strings.HasSuffix(key, ".file") {
			values = append(values, value)
		}
	}
	list := strings.Join(values, ",")
	return []string{allowedURLs + list, "-Dorg.apache.kafka.sasl.oauthbearer.allowed.files=" + list}
}
