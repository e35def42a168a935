package security

import (
	"errors"
	"testing"

	"kstorage/internal/testing/pki"
)

func TestOnlyTrustStoreOfQuorumWaits(t *testing.T) {
	ca := pki.Root("ca")
	for _, isOfQuorum := range []bool{true, false} {
		f := newStoreFiles(t, list(ca.Issue("node")), list(ca))
		s := f.watch(f.server("required").Stores())
		s.Reconfigure(replaced(s.ofFile, "ssl.truststore.location", tempFile(t, pki.PEM(pki.Root("other")))), isOfQuorum)
		keepsCA := s.checkTrust(s.current()) == nil
		if keepsCA != isOfQuorum || errors.Is(f.refusals, ErrTrustWaits) != isOfQuorum {
			t.Errorf("of the quorum: %v, keeps the CA: %v, %v", isOfQuorum, keepsCA, f.refusals)
		}
	}
}

func TestDeletionOfOnlyTrustStoreThatNeverApplied(t *testing.T) {
	f := &storeFiles{t: t, keys: tempFile(t, pki.JKS(pki.Root("ca").Issue("node")))}
	s := f.watch(newClient(t, "ssl.keystore.location="+f.keys+"\nssl.keystore.password="+pki.Password).Stores())
	s.Reconfigure(replaced(s.ofFile, "ssl.truststore.location", f.keys+".missing"), true)
	checkReport(t, f.refusals, "cannot read ssl.truststore.location")
	f.refusals = nil
	s.Reconfigure(s.ofFile, true)
	checkReport(t, f.refusals, "")
}
