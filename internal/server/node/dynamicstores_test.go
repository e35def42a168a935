package node

import (
	"crypto/sha1"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/internal/testing/pki"
)

const (
	dynamicTrust         = ofController + "ssl.truststore.location"
	dynamicTrustType     = ofController + "ssl.truststore.type"
	dynamicTrustPassword = ofController + "ssl.truststore.password"
	dynamicKeys          = ofController + "ssl.keystore.location"

	fileProvider      = "config.providers=file"
	fileProviderClass = "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider"

	trustWaits = "A trust store waits"
)

// newFile returns the path of a new file with this text.
func (q *tlsQuorum) newFile(text string) string {
	path := filepath.Join(q.t.TempDir(), "file")
	q.replace(path, text)
	return path
}

// With the last two keys, one side of a connection would take the key and the trust store, and the other side neither.
func TestTrustStoreWaitsForFittingKey(t *testing.T) {
	for name, refused := range map[string]func(ca *pki.Certificate) *pki.Certificate{
		"another subject": func(ca *pki.Certificate) *pki.Certificate { return ca.Issue("other", voterHosts) },
		"no host names":   func(ca *pki.Certificate) *pki.Certificate { return ca.Issue("node") },
		"no clientAuth":   func(ca *pki.Certificate) *pki.Certificate { return ca.Issue("node", voterHosts, pki.OnlyServer) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				oldCA, newCA := pki.Root("old"), pki.Root("new")
				oldClient, newClient := oldCA.Issue("client"), newCA.Issue("client")
				q := startTLSQuorum(t, oldCA, oldCA.Issue("node", voterHosts))
				keys := q.newFile(pki.JKS(refused(newCA)))
				q.alterEach(dynamicTrust+"="+q.newFile(pki.PEM(newCA)), dynamicKeys+"="+keys)
				q.crashLeader() // which starts again while its trust store waits
				q.checkLogged(trustWaits)
				q.checkServed("while the trust store waits", oldClient, true, true, true)
				q.checkServed("while the trust store waits", newClient, false, false, false)

				q.replace(keys, pki.JKS(newCA.Issue("node", voterHosts)))
				q.checkServed("with a fitting key", oldClient, false, false, false)
				q.checkServed("with a fitting key", newClient, true, true, true)

				q.alterEach(dynamicTrust) // the trust store of the file would refuse the dynamic key
				q.checkServed("without the dynamic trust store", newClient, true, true, true)
				q.alterEach(dynamicKeys)
				q.checkServed("without dynamic stores", oldClient, true, true, true)
				q.crashLeader()
			})
		})
	}
}

// The two followers have no connection to each other until the leader crashes.
func TestQuorumWithNewCAInOneRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		oldCA, newCA := pki.Root("old"), pki.Root("new")
		q := startTLSQuorum(t, oldCA, oldCA.Issue("node", voterHosts))
		keys := q.newFile(pki.JKS(newCA.Issue("node", voterHosts)))
		q.alterEach(dynamicTrust+"="+q.newFile(pki.PEM(newCA)), dynamicKeys+"="+keys)
		q.checkServed("with the new CA", oldCA.Issue("client"), false, false, false)
		q.checkLogs("level=WARN msg=\"The certificates", 0)
		q.checkLogs(trustWaits, 0)
		leader := q.awaitLeader(nil)
		leader.stop()
		q.awaitLeader(leader)
	})
}

func TestTrustStoreWaitsWithoutClientCertificates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := pki.Root("ca")
		q := startTLSQuorumWith(t, "", ca, ca.Issue("node", voterHosts))
		q.alterEach(dynamicTrust + "=" + q.newFile(pki.PEM(pki.Root("clients"))))
		for range 3 {
			time.Sleep(time.Minute)
			q.checkServed("while the trust store waits", ca.Issue("client"), true, true, true)
		}
		q.checkLogs(trustWaits, 2) // of the listener, and of the connections to controllers
		q.crashLeader()
		q.alterEach(dynamicTrust)
		q.crashLeader()
	})
}

// Each side verifies the key of the other side, not its own.
func TestTrustStoreWaitsForTheCAsOfBothKeys(t *testing.T) {
	for kept := range 2 {
		synctest.Test(t, func(t *testing.T) {
			cas := []*pki.Certificate{pki.Root("servers"), pki.Root("clients")}
			q := startTLSQuorum(t, cas[0], cas[0].Issue("node", voterHosts))
			q.replace(q.trust, pki.PEM(cas...))
			q.replace(q.keys, pki.JKS(cas[0].Issue("node", voterHosts, pki.OnlyServer), cas[1].Issue("node", pki.OnlyClient)))
			q.alterEach(dynamicTrust + "=" + q.newFile(pki.PEM(cas[kept])))
			q.crashLeader()
			q.alterEach(dynamicTrust)
		})
	}
}

func TestWithdrawalAfterRefusedKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, withdrawn, newCA := pki.Root("ca"), pki.Root("withdrawn"), pki.Root("new")
		client := withdrawn.Issue("client")
		q := startTLSQuorum(t, ca, ca.Issue("node", voterHosts))
		q.replace(q.trust, pki.PEM(ca, withdrawn))
		trust := q.newFile(pki.PEM(newCA))
		q.alterEach(dynamicTrust+"="+trust, dynamicKeys+"="+q.newFile(pki.JKS(newCA.Issue("other", voterHosts))))
		q.checkServed("while the trust store waits", client, true, true, true)

		q.replace(trust, pki.PEM(ca, newCA))
		q.checkServed("after the withdrawal", client, false, false, false)
		q.replace(trust, pki.PEM(newCA)) // a later file of a dynamic trust store waits too
		q.crashLeader()
		q.alterEach(dynamicTrust, dynamicKeys)
		q.checkServed("without dynamic stores", client, true, true, true)

		q.replace(q.trust, pki.PEM(newCA))
		q.checkServed("with the trust store of the file, which never waits", client, false, false, false)
	})
}

// trustStoreJKS returns a trust store with a password of ASCII letters.
func trustStoreJKS(password string, trusted ...*pki.Certificate) string {
	store := []byte(pki.JKS(trusted...))
	store = store[:len(store)-sha1.Size]
	var inUTF16 []byte
	for _, letter := range []byte(password) {
		inUTF16 = append(inUTF16, 0, letter)
	}
	sum := sha1.Sum(slices.Concat(inUTF16, []byte("Mighty Aphrodite"), store))
	return string(store) + string(sum[:])
}

func TestProviderOfTrustStoreIsAskedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, withdrawn := pki.Root("ca"), pki.Root("withdrawn")
		client := withdrawn.Issue("client")
		q := startTLSQuorum(t, ca, ca.Issue("node", voterHosts))
		trust, secrets := q.newFile(trustStoreJKS("firstsecret", ca, withdrawn)), q.newFile("password=firstsecret")
		request := []string{
			fileProvider, fileProviderClass, dynamicTrust + "=" + trust, dynamicTrustType + "=JKS",
			dynamicTrustPassword + "=${file:" + secrets + ":password}",
		}
		q.alterEach(request...)
		time.Sleep(time.Minute)
		q.checkServed("with the first store", client, true, true, true)
		q.checkLogs("were reloaded", 2) // of the listener, and of the connections to controllers

		q.replace(trust, trustStoreJKS("secondsecret", ca))
		q.replace(secrets, "password=secondsecret")
		q.alterEach(request...)
		time.Sleep(5 * time.Second)
		q.checkServed("with the second store", client, false, false, false)
		q.crashLeader()

		if err := os.Remove(secrets); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		q.checkServed("while the provider fails", client, false, false, false)
		q.checkLogs("A config provider of the dynamic settings has failed", 1)
		time.Sleep(time.Second) // until the refused client is logged
		before := fmt.Sprint(&q.voters[0].log)
		time.Sleep(time.Minute)
		if added := strings.TrimPrefix(fmt.Sprint(&q.voters[0].log), before); strings.Contains(added, "level=WARN") {
			t.Errorf("a warning is repeated:\n%s", added)
		}
		q.checkLogs("firstsecret", 0)
		q.checkLogs("secondsecret", 0)

		q.replace(q.trust, pki.PEM(ca, withdrawn))
		q.alterEach(dynamicTrust, dynamicTrustType, dynamicTrustPassword)
		q.checkServed("without the dynamic store", client, true, true, true)
	})
}

func TestRefusedStartShowsErrorOfProvider(t *testing.T) {
	dir := t.TempDir()
	trust, secrets := filepath.Join(dir, "trust"), filepath.Join(dir, "secrets")
	for path, text := range map[string]string{trust: trustStoreJKS("secret", pki.Root("ca")), secrets: "other=secret"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, _, err := securityCase{protocol: "SSL", lines: tlsLines("node.pem", "ca.pem")}.settings(t)
	if err != nil {
		t.Fatal(err)
	}
	classKey, class, _ := strings.Cut(fileProviderClass, "=")
	for _, test := range []struct{ class, password, want string }{
		{class, "${file:" + secrets + "2:password}", secrets + "2: no such file"},
		{class, "${file:" + secrets + ":password}", "there is no such value"},
		{"com.example.Vault", "${file:a:b}", `"com.example.Vault" is not supported`},
		{class, "my${own:password}", ""}, // no reference, and so a secret
	} {
		err := checkDynamicTrust(c, map[string]string{
			"config.providers": "file", classKey: test.class,
			dynamicTrust: trust, dynamicTrustType: "JKS", dynamicTrustPassword: test.password,
		})
		if err == nil || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "${own") {
			t.Errorf("%s: %v", test.password, err)
		}
	}
}
