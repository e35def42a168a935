package security

import (
	"crypto/tls"
	"errors"

	"kstorage/internal/security/certpath"
)

// KeyUseFault returns why a Kafka node with the settings of c would refuse the server of a handshake that c has
// completed: for the key usage or the nsCertType of its certificate. It returns "" if these have no fault.
func (c *Client) KeyUseFault(state tls.ConnectionState) string {
	roots := c.tls.current().roots
	var reason string
	for _, use := range serverUses(state.CipherSuite) {
		fault, isRefused := errors.AsType[*certpath.Error](roots.CheckKeyUse(state.PeerCertificates, use))
		if !isRefused {
			return ""
		}
		reason = fault.Reason
	}
	return reason
}
