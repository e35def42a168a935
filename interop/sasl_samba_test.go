//go:build interop && parts

package interop

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"
)

const (
	serviceAccount  = "svc-kafka"
	encryptionTypes = "msDS-SupportedEncryptionTypes"
	onlyAES         = "24"
)

// domainNode is a Kafka node that runs under serviceAccount.
type domainNode struct {
	*saslNode
	domain domain
	tool   []string // see newKafkaFeatures
}

// TestActiveDirectory runs the commands against Samba's Active Directory, and one Kafka node in its domain.
func TestActiveDirectory(t *testing.T) {
	d := startDomain(t)
	d.addUser(t, serviceAccount)
	d.set(t, serviceAccount, "servicePrincipalName", "kafka/localhost")
	d.set(t, serviceAccount, "userPrincipalName", "kafka/localhost@"+nodeRealm) // as ktpass does
	d.set(t, serviceAccount, encryptionTypes, onlyAES)
	d.exportKeytab(t, "kafka", "kafka/localhost")

	n := domainNode{domain: d}
	n.saslNode = issuers{kdc: d.kdc}.newSASLNode(t, 1, "broker,controller", "CONTROLLER", "KERBEROS")
	n.write(t, controllersAt("CONTROLLER", n.saslNode))
	n.formatWith(t, "--cluster-id", clusterID, "--standalone").require(t, 0, "Formatting")
	server := startWithProperties(t, n.node, profileOption(n.profile))
	cases := n.cases(t)
	n.tool = newKafkaFeatures(t)
	server.wait(t, started)

	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) { n.compare(t, c) })
	}
	t.Run("join", n.testJoin)
	t.Run("outdated keytab and slow KDC", n.testLockout)
	t.Run("tickets in RC4", n.testRC4)
}

func (n domainNode) compare(t *testing.T, c clientCase) {
	address := n.addresses[cmp.Or(c.listener, "KERBEROS")]
	c.options = append([]string{profileOption(n.profile)}, c.options...)
	c.check(t, c.runOurs(t, address), c.runTheirs(t, address, n.tool))
}

func (n domainNode) cases(t *testing.T) []clientCase {
	n.domain.addUser(t, "alice")
	n.domain.exportKeytab(t, "alice", "alice")
	n.domain.tool(t, "computer", "create", "WS1")
	n.domain.tool(t, "user", "setpassword", "WS1$", "--random-password")
	n.domain.exportKeytab(t, "WS1$", "WS1$")

	keytab := func(file, principal string) []string { return kerberosFile(n.withKeytab(file, principal)) }
	cache := func(owner, options string) []string {
		return kerberosFile(strings.Replace(withCache(n.kinit(t, owner)), ";", " "+options+";", 1))
	}
	lower := strings.ToLower(nodeRealm)
	profile := func(name, from, to string) []string {
		writeFile(t, n.path(name), strings.ReplaceAll(readFile(t, n.profile), from, to))
		return []string{profileOption(n.path(name))}
	}
	nodeInLower := "[domain_realm]\nlocalhost = " + lower + "\n[realms]\n"
	capitals := "realms are case-sensitive.* replace " + lower + " with " + nodeRealm
	return []clientCase{
		{name: "keytab", lines: keytab("alice", "alice@"+nodeRealm)},
		{name: "controller", listener: "CONTROLLER", lines: keytab("alice", "alice")},
		{name: "ticket cache", lines: cache("alice", "")},
		{name: "machine account", lines: keytab("WS1$", "WS1$")},
		{name: "machine account in lower case", lines: keytab("WS1$", "ws1$")},
		{name: "machine account in lower case, ticket cache", lines: cache("WS1$", `principal="ws1$"`)},
		{name: "realm in lower case, ticket cache", lines: cache("alice", `principal="alice@`+lower+`"`)},

		{name: "realm in lower case in the principal", lines: keytab("alice", "alice@"+lower), failure: capitals},
		{name: "realm in lower case in all of krb5.conf", lines: keytab("alice", "alice"),
			options: profile("lower.conf", nodeRealm, lower), failure: "(?s)the KDC's realm is KAFKA.TEST.*" + capitals},
		{name: "realm in lower case in all of krb5.conf, ticket cache", lines: cache("alice", ""),
			options: profile("lower.conf", nodeRealm, lower), failure: capitals},
		{name: "realm in lower case for the node", lines: keytab("alice", "alice"),
			options: profile("node.conf", "[realms]", nodeInLower), failure: capitals},
		{name: "realm in lower case for the node, with a KDC", lines: keytab("alice", "alice"), failure: capitals,
			options: profile("both.conf", "[realms]", nodeInLower+lower+" = {\nkdc = "+n.address+"\n}")},
		{name: "unknown service", lines: append(keytab("alice", "alice"), "sasl.kerberos.service.name=none"),
			failure: `does not know the service principal none/localhost@`},
	}
}

// testJoin formats brokers that authenticate to the controller as the service account.
func (n domainNode) testJoin(t *testing.T) {
	for i, option := range []string{"--auto", "--cluster-id-from-quorum"} {
		broker := n.newSASLNode(t, 2+i, "broker", "KERBEROS")
		broker.write(t, controllersAt("CONTROLLER", n.saslNode))
		requireJoin(t, broker.node, n.kafkaOpts(), option)
	}
}

// testLockout has four routes to the KDC, each slower than the second after which the client tries the next one.
func (n domainNode) testLockout(t *testing.T) {
	// A domain may forgive an account's previous password, so the outdated keytab is that of an earlier account.
	n.domain.addUser(t, "bob")
	n.domain.exportKeytab(t, "outdated", "bob")
	n.domain.tool(t, "user", "delete", "bob")
	n.domain.addUser(t, "bob")
	n.domain.exportKeytab(t, "bob", "bob")

	const delay = 2 * time.Second
	kdcs := fmt.Sprintf("%s\nkdc = %s", n.domain.slowRoute(t, delay), n.domain.slowRoute(t, delay))
	env := []string{"KAFKA_OPTS=" + profileOption(n.writeProfile(t, "slow.conf", kdcs, ""))}
	r := n.status(t, "KERBEROS", env, kerberosFile(n.withKeytab("outdated", "bob")), "--wait", "--timeout", "3m")
	t.Log(r.stderr)
	r.require(t, 1, `(?s)keytab .* is outdated.*get the current keytab`)
	if count := n.domain.wrongKeys(t, "bob"); count != "1" {
		t.Fatalf("the domain has counted %s wrong keys, and locks the account at %d", count, lockoutThreshold)
	}
	current := kerberosFile(n.withKeytab("bob", "bob"))
	n.status(t, "KERBEROS", n.kafkaOpts(), current).require(t, 0, "Healthy")

	// The domain does lock the account, when several commands try the outdated keytab.
	for range lockoutThreshold {
		n.status(t, "KERBEROS", n.kafkaOpts(), kerberosFile(n.withKeytab("outdated", "bob"))).require(t, 1, "outdated")
	}
	n.compare(t, clientCase{lines: current, failure: "bob@" + nodeRealm + " is locked"})
}

// testRC4 gives the service account the encryption types of a new account, and then follows the fix.
func (n domainNode) testRC4(t *testing.T) {
	alice := kerberosFile(n.withKeytab("alice", "alice"))
	n.domain.set(t, serviceAccount, encryptionTypes, "")
	n.compare(t, clientCase{lines: alice, failure: "(?s)encrypted with RC4.*" + encryptionTypes + ".* " + onlyAES})
	n.domain.set(t, serviceAccount, encryptionTypes, onlyAES)
	n.compare(t, clientCase{lines: alice})
}
