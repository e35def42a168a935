package security

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/security/certpath"
)

// replaceKeys returns previous with the keys of a new key store. If the previous keys pass, now, a check that the new
// ones fail, it returns previous itself, and the reason.
func (s *ReloadingStores) replaceKeys(previous certificates, keys []tls.Certificate) (certificates, *problem.Problem) {
	changed := previous.withKeys(keysFor(s.side.role(), keys, previous.roots))
	before, after := previous.certificate, changed.certificate
	if before == nil || after == nil {
		return changed, nil
	}
	fault := cmp.Or(s.checkAcceptance(previous, changed), s.checkDates(before, after), s.checkNames(before, after))
	if fault != nil {
		return previous, fault
	}
	return changed, nil
}

// checkAcceptance refuses keys that peers with the same trust store would refuse, if they accept the previous ones.
func (s *ReloadingStores) checkAcceptance(previous, changed certificates) *problem.Problem {
	wasTrusted := s.checkTrust(previous) == nil
	err := s.checkTrust(changed)
	if !wasTrusted && err == nil { // whatever else the new keys lack, the previous ones may have lost their CA
		return nil
	}
	if fault := s.newFault(previous, changed); fault != nil {
		return fault
	}
	if !wasTrusted || err == nil {
		return nil
	}
	return &problem.Problem{
		What:  "this node's trust store does not accept the new certificate: " + err.Error(),
		Where: s.keyStore(),
		Fix:   "replace it with the correct certificate, or first add its CA to the trust stores of all nodes",
		Err:   err,
	}
}

// checkReloaded returns the warnings about the stores that are in use after a reload: *problem.Problem, joined.
func (s *ReloadingStores) checkReloaded(before certificates) error {
	if before.certificate == nil || s.newest.certificate == nil {
		return nil
	}
	if fault := s.newFault(before, s.newest); fault != nil {
		return fault
	}
	if err := s.checkTrust(s.newest); err != nil && s.checkTrust(before) == nil {
		return &problem.Problem{
			What:  "the new trust store does not accept this node's certificate: " + err.Error(),
			Where: s.newest.rootsFrom,
			Fix:   "if its peers get the same trust store, give this node a certificate of a CA in that store",
		}
	}
	if before.certificate == s.newest.certificate { // the faults of these keys have been reported
		return nil
	}
	return problem.Join(s.faults(s.newest))
}

// checkTrust verifies the preferred key with the configured trust store, if there is one.
func (s *ReloadingStores) checkTrust(c certificates) error {
	if c.roots == nil {
		return nil
	}
	_, err := verifyOwn(c.roots, c.certificate, s.uses[0])
	return err
}

// newFault makes the checks of a start, and returns the fault of the first one that before passes and after fails.
func (s *ReloadingStores) newFault(before, after certificates) *problem.Problem {
	use := s.useOf(before.roots, before.certificate)
	compare := func(peer certpath.Peer, old, changed []tls.Certificate) *problem.Problem {
		if s.firstFault(before.roots, use, peer, old...) != nil {
			return nil
		}
		return s.firstFault(after.roots, use, peer, changed...)
	}
	for _, peer := range s.peers {
		// An old fault of a spare key must not excuse a new fault of the preferred one.
		ofPreferred := compare(peer, before.keys[:1], after.keys[:1])
		if fault := cmp.Or(ofPreferred, compare(peer, before.keys, after.keys)); fault != nil {
			return fault
		}
	}
	return nil
}

// checkDates is for a certificate that is itself in the trust store. It has no dates for Kafka, but for other clients.
func (s *ReloadingStores) checkDates(before, after *tls.Certificate) *problem.Problem {
	now := time.Now()
	if !certpath.IsCurrent(before.Leaf, now) || certpath.IsCurrent(after.Leaf, now) {
		return nil
	}
	return &problem.Problem{
		What:  "the new certificate " + outsideDates(after.Leaf, now),
		Where: s.keyStore(),
		Fix:   "replace it with a certificate that is valid now, and check the clock of this host",
	}
}

// checkNames refuses a new certificate that has another subject or lacks a host name of the old one, as Kafka does.
// Other nodes would see another principal, or reject this node. They ignore the host names of a client.
func (s *ReloadingStores) checkNames(before, after *tls.Certificate) *problem.Problem {
	refuse := func(what, key string) *problem.Problem {
		return &problem.Problem{
			What:  what,
			Where: s.keyStore(),
			Fix: "replace it with the correct certificate; if the change is intended, restart the node, " +
				"or set " + key + "=true before",
		}
	}
	old, _ := certpath.Name(before.Leaf.RawSubject)
	name, _ := certpath.Name(after.Leaf.RawSubject)
	if !strings.EqualFold(old, name) && !s.allowDNChanges {
		what := fmt.Sprintf("the new certificate is for %s, the previous one for %s", name, old)
		return refuse(what, "ssl.allow.dn.changes")
	}
	if s.side == clientSide || s.allowSANChanges {
		return nil
	}
	hosts := hostsOf(after)
	for _, host := range hostsOf(before) {
		if !slices.Contains(hosts, host) {
			what := fmt.Sprintf("the new certificate is not for %s, but the previous one is", host)
			return refuse(what, "ssl.allow.san.changes")
		}
	}
	return nil
}

// hostsOf returns the names and addresses of hosts that a certificate is for.
func hostsOf(c *tls.Certificate) []string {
	hosts := slices.Clone(c.Leaf.DNSNames)
	for _, ip := range c.Leaf.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}
