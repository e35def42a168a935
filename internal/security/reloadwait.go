package security

import (
	"crypto/tls"
	"errors"

	"kstorage/internal/base/problem"
)

// ErrTrustWaits is the cause of a reload that keeps the previous trust store, because the new one would newly refuse
// the node's own certificate. The other voters probably have certificates of the same CA, and would refuse each other
// at the next election. Without a leader, the operator could not delete the setting.
//
// So only a dynamic trust store of the quorum's connections waits, and the store that replaces a deleted one. It
// applies together with the first key that it accepts. It does not wait for a refused key if it accepts the one in use,
// because that key would otherwise block the withdrawal of any CA.
var ErrTrustWaits = errors.New("the trust store waits")

// withFittingKeys returns the certificates to use with a new trust store, which changed has. It replaces the keys only
// if that store refuses them. Its error has the cause ErrTrustWaits.
func (s *ReloadingStores) withFittingKeys(changed certificates) (certificates, error) {
	if s.checkBothSides(changed, nil) == nil {
		return changed, nil
	}
	keys, _ := keyStore(s.get, new(warnings)) // reloadKeys reports an unusable key store
	if err := s.checkBothSides(changed, keys); err != nil {
		return certificates{}, refusal{&problem.Problem{
			What:  "the new trust store does not accept this node's certificate: " + err.Error(),
			Where: changed.rootsFrom,
			Fix:   "add the certificate's CA to that store, or give this node a certificate of a CA in it",
			Err:   ErrTrustWaits,
		}}
	}
	return s.next(changed, keys), nil
}

// checkBothSides returns why the trust store of trust would newly refuse the certificate of s or of its counterpart,
// after each has been offered the keys.
//
// The listener's trust store verifies the keys of clients, and the reverse. The two sides can have different keys, and
// one can refuse a new key that the other takes: only the listener needs host names, and only the client clientAuth.
func (s *ReloadingStores) checkBothSides(trust certificates, keys []tls.Certificate) error {
	for _, each := range []*ReloadingStores{s, s.counterpart} {
		if each == nil || each.newest.certificate == nil {
			continue
		}
		if _, err := verifyOwn(each.newest.roots, each.newest.certificate, each.uses[0]); err != nil {
			continue // the refusal is not new
		}
		if err := each.checkTrust(each.next(trust, keys)); err != nil {
			return err
		}
	}
	return nil
}

// next returns what s would use with the trust store of trust: the keys if there are any and it takes them, or else its
// present ones.
func (s *ReloadingStores) next(trust certificates, keys []tls.Certificate) certificates {
	next := s.newest.withRoots(trust.roots, trust.rootsFrom)
	if len(keys) > 0 {
		next, _ = s.replaceKeys(next, keys) // reloadKeys reports a refusal
	}
	return next
}
