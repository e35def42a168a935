package kerberos

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/twmb/franz-go/pkg/sasl"
)

// Name implements sasl.Mechanism.
func (*Client) Name() string { return "GSSAPI" }

// tokenPrefix is the object identifier of Kerberos 5, and the token id of an AP-REQ (RFC 4121, section 4.1).
const tokenPrefix = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02" + "\x01\x00"

// Authenticate implements sasl.Mechanism. It returns the first token for the node at addr, which is host:port.
func (c *Client) Authenticate(ctx context.Context, addr string) (sasl.Session, []byte, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, nil, err
	}
	t, err := c.ticketFor(ctx, host)
	if err != nil {
		return nil, nil, err
	}
	// In place of a checksum, GSS-API has the length of the channel bindings, none of them, and flags.
	options := make([]byte, 24)
	binary.LittleEndian.PutUint32(options, 16)
	binary.LittleEndian.PutUint32(options[20:], gssapi.ContextFlagInteg|gssapi.ContextFlagConf)
	checksum := types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: options}
	// All connections to a node share the session key. With a subkey, its proof is valid for this connection only. The
	// length is the session key's, because gokrb5 has a wrong one for aes256-sha384.
	subkey := types.EncryptionKey{KeyType: t.key.KeyType, KeyValue: make([]byte, len(t.key.KeyValue))}
	rand.Read(subkey.KeyValue)
	request, sequence, err := t.present(checksum, subkey, keyusage.AP_REQ_AUTHENTICATOR)
	if err != nil {
		return nil, nil, err
	}
	token, err := wrap(0, slices.Concat([]byte(tokenPrefix), request))
	return &session{t, subkey, sequence}, token, err
}

// session is the rest of the exchange: the node offers its security layers, and the client chooses none. The offer is
// signed with the subkey, which proves that the node has the key of its principal.
type session struct {
	ticket   *ticket
	subkey   types.EncryptionKey
	sequence uint64
}

const noSecurityLayer = 1

// Challenge implements sasl.Session. It is done after one call, whose token the caller must still send.
func (s *session) Challenge(challenge []byte) (done bool, token []byte, err error) {
	key := s.subkey
	var offer gssapi.WrapToken
	err = decode(func(data []byte) error {
		if err := offer.Unmarshal(data, true); err != nil {
			return err
		}
		_, err := offer.Verify(key, keyusage.GSSAPI_ACCEPTOR_SEAL)
		return err
	}, challenge)
	if err != nil {
		return false, nil, fmt.Errorf("the node has not proved that it is %v", s.ticket.server)
	}
	if len(offer.Payload) != 4 || offer.Payload[0]&noSecurityLayer == 0 {
		return false, nil, errors.New("the node requires a security layer, which Kafka's protocol does not have")
	}
	choice := gssapi.WrapToken{EC: offer.EC, SndSeqNum: s.sequence, Payload: []byte{noSecurityLayer, 0, 0, 0}}
	if err := choice.SetCheckSum(key, keyusage.GSSAPI_INITIATOR_SEAL); err != nil {
		return false, nil, err
	}
	token, err = choice.Marshal()
	return true, token, err
}

// ExplainRejection returns what the node has rejected, and the fix. Kafka sends no reason.
func (s *session) ExplainRejection() (what, fix string) {
	t := s.ticket
	sealed, _ := unmarshal[sealedTicket](t.sealed, asnAppTag.Ticket) // the node may have rejected a corrupt one
	what = fmt.Sprintf("the ticket of %v is for %v with key version %d", t.client, t.server, sealed.Secret.KVNO)
	if sealed.Secret.EType == etypeID.RC4_HMAC {
		return what + ", and is encrypted with RC4, which Java refuses by default",
			"give the node's principal AES keys, and check that its keytab has them (klist -ke)\n" +
				"in Active Directory, set msDS-SupportedEncryptionTypes of its account to 24"
	}
	return what, "check that the node runs as this principal and that its keytab has this key version (klist -k)\n" +
		"check the node's clock, and that its sasl.kerberos.principal.to.local.rules match the client"
}
