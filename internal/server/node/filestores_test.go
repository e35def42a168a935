package node

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/internal/testing/pki"
)

const (
	storeDeleted = "level=WARN msg=\"A dynamic setting of a store was deleted"
	storeKept    = "The configuration file now has the settings of a dynamic store"
)

// editFile appends lines to the server.properties of a voter, which also has them after a restart.
func (c *securedController) editFile(lines ...string) {
	c.own += strings.Join(lines, "\n") + "\n"
	c.write(c.t, c.dir, c.own)
}

func (q *tlsQuorum) editFiles(lines ...string) {
	for _, c := range q.voters {
		c.editFile(lines...)
	}
}

// fileFault changes a server.properties until its voter restarts.
type fileFault func(path string) error

func (q *tlsQuorum) breakFiles(fault fileFault) {
	q.t.Helper()
	for _, c := range q.voters {
		if err := fault(c.Config.File); err != nil {
			q.t.Fatal(err)
		}
	}
}

// cutAt ends a file before the first occurrence of a text.
func cutAt(text string) fileFault {
	return func(path string) error {
		before, _, _ := strings.Cut(string(pki.Must(os.ReadFile(path))), text)
		return os.WriteFile(path, []byte(before), 0o600)
	}
}

func appending(lines string) fileFault {
	return func(path string) error {
		return os.WriteFile(path, append(pki.Must(os.ReadFile(path)), lines...), 0o600)
	}
}

func replaceByPipe(path string) error {
	if err := os.Remove(path); err != nil {
		return err
	}
	return syscall.Mkfifo(path, 0o600)
}

// rotatedQuorum has changed its CA by dynamic settings. Its files are still those of the start.
type rotatedQuorum struct {
	*tlsQuorum
	oldClient, newClient *pki.Certificate
	newTrust, newKeys    string
}

func startRotatedQuorum(t *testing.T) rotatedQuorum {
	oldCA, newCA := pki.Root("old"), pki.Root("new")
	q := rotatedQuorum{tlsQuorum: startTLSQuorum(t, oldCA, oldCA.Issue("node", voterHosts))}
	q.oldClient, q.newClient = oldCA.Issue("client"), newCA.Issue("client")
	q.newTrust, q.newKeys = q.newFile(pki.PEM(newCA)), q.newFile(pki.JKS(newCA.Issue("node", voterHosts)))
	q.alterEach(dynamicTrust+"="+q.newTrust, dynamicKeys+"="+q.newKeys)
	q.checkRotated("with the dynamic stores")
	return q
}

func (q rotatedQuorum) newLines() []string {
	return []string{"ssl.truststore.location=" + q.newTrust, "ssl.keystore.location=" + q.newKeys}
}

func (q rotatedQuorum) checkRotated(when string) {
	q.t.Helper()
	q.checkServed(when, q.oldClient, false, false, false)
	q.checkServed(when, q.newClient, true, true, true)
	for i, c := range q.voters {
		if issuer := c.certificate().Issuer.CommonName; issuer != "new" {
			q.t.Errorf("%s, voter %d has a certificate of the CA %q", when, i+1, issuer)
		}
	}
}

func TestWithdrawnCAStaysWithdrawn(t *testing.T) {
	for name, requests := range map[string][][]string{
		"both":                  {{dynamicTrust, dynamicKeys}},
		"the trust store first": {{dynamicTrust}, {dynamicKeys}},
		"the key store first":   {{dynamicKeys}, {dynamicTrust}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := startRotatedQuorum(t)
				q.editFiles(q.newLines()...)
				for _, deleted := range requests {
					q.alterEach(deleted...)
					q.checkRotated("after the deletion")
					q.crashLeader()
					q.checkRotated("after a crash of the leader")
				}
				q.checkLogs(storeDeleted, 0)
				q.checkLogs("cannot be used", 0)
			})
		})
	}
}

// The file need not spell the store as the dynamic settings did, and may be edited for a later restart too.
func TestDeletedStoreIsFoundInFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := startRotatedQuorum(t)
		q.editFiles(fileProvider, fileProviderClass, dynamicTrust+"="+q.newTrust+" ",
			"ssl.keystore.location=${file:"+q.newFile("keys="+q.newKeys)+":keys}")
		q.breakFiles(appending("num.io.threads=many\nssl.client.auth=none\n" + ofController + "ssl.client.auth=none\n"))
		q.alterEach(dynamicTrust, dynamicKeys)
		q.checkRotated("after the deletion")
		q.checkLogs(storeKept, 2)
		q.checkLogs(storeDeleted, 0)
	})
}

// The node reads its file every 5 s, so it also sees the file while an editor or a deployment replaces it.
func TestKeptStoreOutlastsFaultsOfFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := startRotatedQuorum(t)
		q.editFiles(q.newLines()...)
		q.alterEach(dynamicTrust, dynamicKeys)
		lostReference := fileProvider + "\n" + fileProviderClass + "\n" +
			dynamicTrust + "=${file:" + q.newTrust + ".gone:a}\n" + dynamicKeys + "=${file:" + q.newKeys + ".gone:a}\n"
		for name, faults := range map[string][]fileFault{
			"gone":           {os.Remove},
			"empty":          {cutAt("process.roles")},
			"a pipe":         {replaceByPipe},
			"a later store":  {appending("ssl.truststore.location=later\n")},
			"a lost setting": {cutAt(q.newLines()[0]), appending(lostReference)},
		} {
			for _, fault := range faults {
				q.breakFiles(fault)
			}
			time.Sleep(12 * time.Second)
			q.checkRotated("while the file is " + name)
			q.breakFiles(os.RemoveAll)
			q.editFiles()
		}
		q.checkLogs(storeKept, 2)
		q.checkLogs(storeDeleted, 0)
		q.crashLeader()
	})
}

func TestDeletionRepairsWrongStore(t *testing.T) {
	for name, test := range map[string]struct {
		fault    fileFault
		warnings int
	}{
		"unchanged":             {appending(""), 0},
		"gone":                  {os.Remove, 1},
		"a pipe":                {replaceByPipe, 1},
		"half written":          {cutAt("ssl.truststore.location"), 1},
		"without its listeners": {cutAt("listeners="), 1},
		"edited elsewhere":      {appending("num.io.threads=many\nssl.keystore.location=later\n"), 0},
		"edited for a restart":  {appending("ssl.truststore.location=later\nssl.truststore.password=s3same\n"), 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ca, wrongCA := pki.Root("ca"), pki.Root("wrong")
				intruder := wrongCA.Issue("client")
				q := startTLSQuorum(t, ca, ca.Issue("node", voterHosts))
				q.alterEach(dynamicTrust + "=" + q.newFile(pki.PEM(ca, wrongCA)))
				q.checkServed("with the wrong store", intruder, true, true, true)

				q.breakFiles(test.fault)
				q.alterEach(dynamicTrust)
				q.checkServed("after the repair", intruder, false, false, false)
				q.checkServed("after the repair", ca.Issue("client"), true, true, true)
				time.Sleep(12 * time.Second)
				q.checkLogs(storeDeleted, test.warnings)
				q.checkLogs("s3same", 0)
				q.breakFiles(os.RemoveAll)
				q.crashLeader()
			})
		})
	}
}

// A repair must not go back further than to the rotation before it.
func TestRepairAfterRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := startRotatedQuorum(t)
		q.editFiles(q.newLines()...)
		q.alterEach(dynamicTrust, dynamicKeys)
		both := string(pki.Must(os.ReadFile(q.trust))) + string(pki.Must(os.ReadFile(q.newTrust)))
		q.alterEach(dynamicTrust + "=" + q.newFile(both))
		q.checkServed("with the wrong store", q.oldClient, true, true, true)

		q.breakFiles(os.Remove)
		q.alterEach(dynamicTrust)
		q.checkRotated("after the repair")
		q.checkLogs(storeDeleted, 1)
		q.crashLeader()
	})
}

func TestWrongStoreStaysUntilFileIsCorrected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, wrongCA := pki.Root("ca"), pki.Root("wrong")
		intruder := wrongCA.Issue("client")
		q := startTLSQuorum(t, ca, ca.Issue("node", voterHosts))
		wrong := dynamicTrust + "=" + q.newFile(pki.PEM(ca, wrongCA))
		q.alterEach(wrong)
		q.editFiles(wrong)
		q.alterEach(dynamicTrust)
		q.checkServed("while the file has the wrong store", intruder, true, true, true)

		q.breakFiles(cutAt(wrong))
		time.Sleep(5 * time.Second)
		q.checkServed("with the corrected file", intruder, false, false, false)

		q.breakFiles(appending(wrong))
		time.Sleep(12 * time.Second)
		q.checkServed("after an edit that needs a restart", intruder, false, false, false)
		q.checkLogs(storeDeleted, 0)
	})
}

func TestVoterWithForgottenFileReturnsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := startRotatedQuorum(t)
		q.voters[0].editFile(q.newLines()...)
		q.voters[1].editFile(q.newLines()...)
		q.alterEach(dynamicTrust, dynamicKeys)
		q.checkServed("after the deletion", q.oldClient, false, false, true)

		q.voters[2].editFile(q.newLines()...)
		q.voters[2].stop()
		q.voters[2].start()
		q.voters[2].awaitRegistration()
		q.crashLeader()
		q.checkRotated("after the restart with the corrected file")
	})
}

// The advice of the warning, to set the store again, works without a restart.
func TestWarningAboutDeletedStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := startRotatedQuorum(t)
		const ofOtherListener = "listener.name.unused.ssl.truststore.location"
		q.alterEach(ofOtherListener + "=" + q.newTrust)
		q.breakFiles(os.Remove)
		q.alterEach(ofOtherListener)
		q.checkLogs(storeDeleted, 0)

		q.alterEach(dynamicTrust, dynamicKeys)
		q.checkLogs(`store="key store of listener CONTROLLER" reason="cannot read the configuration: no such file`, 1)
		q.checkServed("after the warning", q.oldClient, true, true, true)
		q.alterEach(dynamicTrust+"="+q.newTrust, dynamicKeys+"="+q.newKeys)
		q.checkRotated("with the dynamic stores again")
	})
}
