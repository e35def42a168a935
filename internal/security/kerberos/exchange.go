package kerberos

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/types"
)

// ticket is a TGT or a service ticket, with its session key.
type ticket struct {
	client, server principal
	sealed         []byte // as the KDC has encoded it
	key            types.EncryptionKey
	end            time.Time // by the local clock
	renewable      bool      // a renewal would extend it
}

// kdcClient performs the exchanges of RFC 4120, section 3. A refusal of the KDC is a kdcError.
type kdcClient struct {
	*realms
	transport *transport
	refused   refusedKeys
}

// newRequest returns a request for a ticket that lasts as long as the KDC allows.
func newRequest(kind int, server principal, encryptionTypes []int32) kdcRequest {
	var nonce [4]byte
	rand.Read(nonce[:])
	return kdcRequest{Version: iana.PVNO, Kind: kind, Body: requestBody{
		Options: types.NewKrbFlags(), Realm: server.realm, Server: server.name, End: time.Unix(0, 0).UTC(),
		Nonce: int(binary.BigEndian.Uint32(nonce[:]) >> 1), EncryptionTypes: encryptionTypes,
	}}
}

// send sends a request to the KDCs of its realm.
func (c kdcClient) send(q kdcRequest) (kdcResponse, error) {
	request, err := marshal(q.Kind, q)
	if err != nil {
		return kdcResponse{}, err
	}
	addresses, err := c.kdcs(context.Background(), q.Body.Realm)
	if err != nil {
		return kdcResponse{}, err
	}
	pace := overlapping
	if q.Kind == msgtype.KRB_AS_REQ && q.Proof != nil {
		pace = oneAtATime
	}
	response, err := c.transport.send(addresses, request, pace)
	if err != nil {
		return kdcResponse{}, err
	}
	return unmarshal[kdcResponse](response, msgtype.KRB_AS_REP, msgtype.KRB_TGS_REP)
}

// initialTicket gets a TGT with the keys of a keytab. allowed has the encryption types in the preferred order.
func (c kdcClient) initialTicket(k *keys, allowed []int32) (*ticket, error) {
	// The KDC encrypts its response with any of the offered types, so the keytab must have them all.
	offered := slices.DeleteFunc(slices.Clone(allowed), func(id int32) bool { return k.ofType(id) == nil })
	realm := k.owner.realm
	q := newRequest(msgtype.KRB_AS_REQ, ticketService(realm, realm), offered)
	q.Body.Client = k.owner.name
	r, err := c.send(q)
	if demand, ok := refusedWith(err, errorcode.KDC_ERR_PREAUTH_REQUIRED); ok {
		r, err = c.sendWithProof(q, k.ofType(preferredType(demand, offered))[0])
	}
	if errors.Is(err, errRefusedKey) || refusesKey(err) {
		return nil, k.outdated()
	}
	if err != nil {
		return nil, err
	}
	for _, key := range k.ofType(r.Secret.EType) { // the version may differ from the KDC's for the same key
		if plain, err := decrypt(r.Secret, key, keyusage.AS_REP_ENCPART); err == nil {
			return issued(q, k.owner, r, plain)
		}
	}
	return nil, k.outdated()
}

// refusedKeys has the keys whose proof a KDC has refused. Only Client.fetchTGT uses it, so it needs no lock.
type refusedKeys map[string]bool

var errRefusedKey = errors.New("the KDC has refused this key before")

// sendWithProof sends an AS-REQ with pre-authentication. It never repeats a key that was refused, because a command
// that waits would lock the account.
func (c kdcClient) sendWithProof(q kdcRequest, key types.EncryptionKey) (r kdcResponse, err error) {
	if c.refused[string(key.KeyValue)] {
		return kdcResponse{}, errRefusedKey
	}
	q.Proof, err = encryptedTimestamp(key)
	if err != nil {
		return kdcResponse{}, err
	}
	r, err = c.send(q)
	if refusesKey(err) {
		c.refused[string(key.KeyValue)] = true
	}
	return r, err
}

func refusesKey(err error) bool {
	_, ok := refusedWith(err, errorcode.KDC_ERR_PREAUTH_FAILED, errorcode.KRB_AP_ERR_BAD_INTEGRITY)
	return ok
}

// refusedWith returns the KDC's refusal, if it has one of the codes.
func refusedWith(err error, codes ...int32) (kdcError, bool) {
	refusal, ok := errors.AsType[kdcError](err)
	return refusal, ok && slices.Contains(codes, refusal.Code)
}

// preferredType returns the offered encryption type that the KDC names first for the pre-authentication.
func preferredType(demand kdcError, offered []int32) int32 {
	var methods types.PADataSequence
	if decode(methods.Unmarshal, demand.Data) != nil {
		return offered[0]
	}
	for _, method := range methods {
		var entries types.ETypeInfo2
		if method.PADataType != patype.PA_ETYPE_INFO2 || decode(entries.Unmarshal, method.PADataValue) != nil {
			continue
		}
		for _, entry := range entries {
			if slices.Contains(offered, entry.EType) {
				return entry.EType
			}
		}
	}
	return offered[0]
}

func encryptedTimestamp(key types.EncryptionKey) (types.PADataSequence, error) {
	now, err := types.GetPAEncTSEncAsnMarshalled()
	if err != nil {
		return nil, err
	}
	encrypted, err := crypto.GetEncryptedData(now, key, keyusage.AS_REQ_PA_ENC_TIMESTAMP, 0)
	if err != nil {
		return nil, err
	}
	value, err := encrypted.Marshal()
	return types.PADataSequence{{PADataType: patype.PA_ENC_TIMESTAMP, PADataValue: value}}, err
}

func decrypt(data types.EncryptedData, key types.EncryptionKey, usage uint32) (plain []byte, err error) {
	err = decode(func(cipher []byte) (err error) {
		plain, err = crypto.DecryptMessage(cipher, key, usage)
		return err
	}, data.Cipher)
	return plain, err
}

var errOtherPrincipal = errors.New("it is for another principal")

// issued returns the ticket of a response to a client's request. plain is the decrypted part of the response.
func issued(q kdcRequest, client principal, r kdcResponse, plain []byte) (*ticket, error) {
	secret, err := unmarshal[responseSecret](plain, asnAppTag.EncASRepPart, asnAppTag.EncTGSRepPart)
	if err != nil {
		return nil, err
	}
	if secret.Nonce != q.Body.Nonce {
		return nil, errors.New("it belongs to another request")
	}
	inOtherCase := r.ClientRealm != client.realm && strings.EqualFold(r.ClientRealm, client.realm)
	if inOtherCase && q.Kind == msgtype.KRB_AS_REQ {
		return nil, realmInOtherCase(client.realm, r.ClientRealm)
	}
	server := principal{secret.Server, secret.ServerRealm}
	if !client.equal(principal{r.Client, r.ClientRealm}) || !q.accepts(server) {
		return nil, errOtherPrincipal
	}
	lifetime := secret.End.Sub(cmp.Or(secret.Start, secret.AuthTime))
	return &ticket{
		client:    client,
		server:    server,
		sealed:    r.Ticket.Bytes,
		key:       secret.Key,
		end:       time.Now().Add(lifetime),
		renewable: secret.RenewUntil.After(secret.End),
	}, nil
}

// accepts reports whether a ticket for a server matches the request. Nothing protects an AS-REQ on its way, so the KDC
// may have seen another name. A TGS may respond with its TGT for a realm on the way to the server.
func (q kdcRequest) accepts(server principal) bool {
	refers := q.Kind == msgtype.KRB_TGS_REQ && server.realm == q.Body.Realm && server.tgtRealm() != ""
	return refers || server.equal(principal{q.Body.Server, q.Body.Realm})
}

// grant asks the KDC of a server's realm for a ticket. tgt must be a TGT for that realm.
func (c kdcClient) grant(tgt *ticket, server principal, options ...int) (*ticket, error) {
	allowed, err := c.encryptionTypes("default_tgs_enctypes")
	if err != nil {
		return nil, err
	}
	q := newRequest(msgtype.KRB_TGS_REQ, server, allowed)
	types.SetFlags(&q.Body.Options, options)
	q.Proof, err = tgt.authorize(q.Body)
	if err != nil {
		return nil, err
	}
	r, err := c.send(q)
	if err != nil {
		return nil, err
	}
	plain, err := decrypt(r.Secret, tgt.key, keyusage.TGS_REP_ENCPART_SESSION_KEY)
	if err != nil {
		return nil, err
	}
	return issued(q, tgt.client, r, plain)
}

// authorize returns the proof that a request comes from the owner of the TGT.
func (t *ticket) authorize(body requestBody) (types.PADataSequence, error) {
	encoded, err := asn1.Marshal(body)
	if err != nil {
		return nil, err
	}
	kind, err := crypto.GetEtype(t.key.KeyType)
	if err != nil {
		return nil, err
	}
	sum, err := kind.GetChecksumHash(t.key.KeyValue, encoded, keyusage.TGS_REQ_PA_TGS_REQ_AP_REQ_AUTHENTICATOR_CHKSUM)
	if err != nil {
		return nil, err
	}
	checksum := types.Checksum{CksumType: kind.GetHashID(), Checksum: sum}
	proof, _, err := t.present(checksum, types.EncryptionKey{}, keyusage.TGS_REQ_PA_TGS_REQ_AP_REQ_AUTHENTICATOR)
	return types.PADataSequence{{PADataType: patype.PA_TGS_REQ, PADataValue: proof}}, err
}

// present returns an AP-REQ with the ticket, and the sequence number of the client's first message after it. The
// zero subkey stands for none.
func (t *ticket) present(
	checksum types.Checksum, subkey types.EncryptionKey, usage uint32,
) (request []byte, sequence uint64, err error) {
	authenticator, err := types.NewAuthenticator(t.client.realm, t.client.name)
	if err != nil {
		return nil, 0, err
	}
	authenticator.Cksum = checksum
	authenticator.SubKey = subkey
	plain, err := authenticator.Marshal()
	if err != nil {
		return nil, 0, err
	}
	encrypted, err := crypto.GetEncryptedData(plain, t.key, usage, 0)
	if err != nil {
		return nil, 0, err
	}
	request, err = marshal(msgtype.KRB_AP_REQ, apRequest{
		Version: iana.PVNO, Kind: msgtype.KRB_AP_REQ, Options: types.NewKrbFlags(), Authenticator: encrypted,
		Ticket: asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: 3, IsCompound: true, Bytes: t.sealed},
	})
	return request, uint64(authenticator.SeqNumber), err
}

// maxReferrals is Java's limit.
const maxReferrals = 5

// serviceTicket gets a ticket for a server. It follows a KDC that refers to another realm (RFC 6806).
func (c kdcClient) serviceTicket(tgt *ticket, server principal) (*ticket, error) {
	tgt, err := c.crossRealms(tgt, server.realm)
	if err != nil {
		return nil, err
	}
	for range 1 + maxReferrals {
		t, err := c.grant(tgt, server, flags.Canonicalize)
		// A KDC may lack that option, or replace the server's name because of it.
		if _, lacks := refusedWith(err, errorcode.KDC_ERR_BADOPTION); lacks || errors.Is(err, errOtherPrincipal) {
			t, err = c.grant(tgt, server)
		}
		if err != nil || t.server.tgtRealm() == "" {
			return t, err
		}
		tgt = t
		server.realm = t.server.tgtRealm()
	}
	return nil, errors.New("it refers to one realm after another")
}

// crossRealms returns a TGT for a realm. It asks each KDC on the way for the furthest realm that this KDC trusts.
func (c kdcClient) crossRealms(tgt *ticket, realm string) (*ticket, error) {
	path := append(c.path(tgt.server.tgtRealm(), realm), realm)
	for range len(path) + maxReferrals {
		at := tgt.server.tgtRealm()
		if at == realm {
			return tgt, nil
		}
		var next *ticket
		for _, to := range slices.Backward(path[slices.Index(path, at)+1:]) {
			var err error
			next, err = c.grant(tgt, ticketService(at, to))
			if err == nil {
				break
			}
			if _, unknown := refusedWith(err, errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN); !unknown {
				return nil, err
			}
		}
		if next == nil || next.server.tgtRealm() == "" {
			break
		}
		tgt = next
	}
	return nil, noTrust(tgt.client.realm, realm)
}
