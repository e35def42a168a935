package kerberos

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// ticket is a TGT or a service ticket, with its session key.
type ticket struct {
	client, server principal
	ticket         messages.Ticket
	key            types.EncryptionKey
	end            time.Time // by the local clock
	renewable      bool      // a renewal would extend it
}

// kdcClient performs the exchanges of RFC 4120, section 3. A refusal of the KDC is a messages.KRBError.
type kdcClient struct {
	*realms
	transport *transport
}

// newRequest returns a request for a ticket that lasts as long as the KDC allows.
func newRequest(kind int, server principal, encryptionTypes []int32) messages.KDCReqFields {
	var nonce [4]byte
	rand.Read(nonce[:])
	return messages.KDCReqFields{PVNO: iana.PVNO, MsgType: kind, ReqBody: messages.KDCReqBody{
		KDCOptions: types.NewKrbFlags(), Realm: server.realm, SName: server.name, Till: time.Unix(0, 0).UTC(),
		Nonce: int(binary.BigEndian.Uint32(nonce[:]) >> 1), EType: encryptionTypes,
	}}
}

func (c kdcClient) send(realm string, marshal func() ([]byte, error)) ([]byte, error) {
	request, err := marshal()
	if err != nil {
		return nil, err
	}
	addresses, err := c.kdcs(context.Background(), realm)
	if err != nil {
		return nil, err
	}
	return c.transport.send(addresses, request)
}

// initialTicket gets a TGT with the keys of a keytab. allowed has the encryption types in the preferred order.
func (c kdcClient) initialTicket(k *keys, allowed []int32) (*ticket, error) {
	// The KDC encrypts its response with any of the offered types, so the keytab must have them all.
	offered := slices.DeleteFunc(slices.Clone(allowed), func(id int32) bool { return k.ofType(id) == nil })
	realm := k.owner.realm
	q := messages.ASReq{KDCReqFields: newRequest(msgtype.KRB_AS_REQ, ticketService(realm, realm), offered)}
	q.ReqBody.CName = k.owner.name
	response, err := c.send(realm, q.Marshal)
	if demand, ok := refusedWith(err, errorcode.KDC_ERR_PREAUTH_REQUIRED); ok {
		if q.PAData, err = encryptedTimestamp(k.ofType(preferredType(demand, offered))[0]); err != nil {
			return nil, err
		}
		response, err = c.send(realm, q.Marshal)
	}
	if _, ok := refusedWith(err, errorcode.KDC_ERR_PREAUTH_FAILED, errorcode.KRB_AP_ERR_BAD_INTEGRITY); ok {
		return nil, k.outdated()
	}
	if err != nil {
		return nil, err
	}
	var r messages.ASRep
	if err := decode(r.Unmarshal, response); err != nil {
		return nil, err
	}
	for _, key := range k.ofType(r.EncPart.EType) { // the version may differ from the KDC's for the same key
		if plain, err := decrypt(r.EncPart, key, keyusage.AS_REP_ENCPART); err == nil {
			return issued(r.KDCRepFields, plain, q.ReqBody)
		}
	}
	return nil, k.outdated()
}

// refusedWith returns the KDC's refusal, if it has one of the codes.
func refusedWith(err error, codes ...int32) (messages.KRBError, bool) {
	refusal, ok := errors.AsType[messages.KRBError](err)
	return refusal, ok && slices.Contains(codes, refusal.ErrorCode)
}

// preferredType returns the offered encryption type that the KDC names first for the pre-authentication.
func preferredType(demand messages.KRBError, offered []int32) int32 {
	var methods types.PADataSequence
	if decode(methods.Unmarshal, demand.EData) != nil {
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

// issued returns the ticket of a response. plain is its decrypted part.
func issued(r messages.KDCRepFields, plain []byte, request messages.KDCReqBody) (*ticket, error) {
	var part messages.EncKDCRepPart
	if err := decode(part.Unmarshal, plain); err != nil {
		return nil, err
	}
	if part.Nonce != request.Nonce {
		return nil, errors.New("it belongs to another request")
	}
	start := cmp.Or(part.StartTime, part.AuthTime)
	return &ticket{
		client: principal{r.CName, r.CRealm}, server: principal{part.SName, part.SRealm},
		ticket: r.Ticket, key: part.Key,
		end: time.Now().Add(part.EndTime.Sub(start)), renewable: part.RenewTill.After(part.EndTime),
	}, nil
}

// grant asks the KDC of a server's realm for a ticket. tgt must be a TGT for that realm.
func (c kdcClient) grant(tgt *ticket, server principal, options ...int) (*ticket, error) {
	allowed, err := c.encryptionTypes("default_tgs_enctypes")
	if err != nil {
		return nil, err
	}
	q := messages.TGSReq{KDCReqFields: newRequest(msgtype.KRB_TGS_REQ, server, allowed)}
	types.SetFlags(&q.ReqBody.KDCOptions, options)
	if q.PAData, err = tgt.authorize(q.ReqBody); err != nil {
		return nil, err
	}
	response, err := c.send(server.realm, q.Marshal)
	if err != nil {
		return nil, err
	}
	var r messages.TGSRep
	if err := decode(r.Unmarshal, response); err != nil {
		return nil, err
	}
	plain, err := decrypt(r.EncPart, tgt.key, keyusage.TGS_REP_ENCPART_SESSION_KEY)
	if err != nil {
		return nil, err
	}
	return issued(r.KDCRepFields, plain, q.ReqBody)
}

// authorize returns the proof that a request comes from the owner of the TGT.
func (t *ticket) authorize(body messages.KDCReqBody) (types.PADataSequence, error) {
	encoded, err := body.Marshal()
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
	proof, _, err := t.present(checksum, keyusage.TGS_REQ_PA_TGS_REQ_AP_REQ_AUTHENTICATOR)
	return types.PADataSequence{{PADataType: patype.PA_TGS_REQ, PADataValue: proof}}, err
}

// present returns an AP-REQ with the ticket, and the sequence number of the client's first message after it.
func (t *ticket) present(checksum types.Checksum, usage uint32) (request []byte, sequence uint64, err error) {
	authenticator, err := types.NewAuthenticator(t.client.realm, t.client.name)
	if err != nil {
		return nil, 0, err
	}
	authenticator.Cksum = checksum
	plain, err := authenticator.Marshal()
	if err != nil {
		return nil, 0, err
	}
	q := messages.APReq{PVNO: iana.PVNO, MsgType: msgtype.KRB_AP_REQ, APOptions: types.NewKrbFlags(), Ticket: t.ticket}
	if q.EncryptedAuthenticator, err = crypto.GetEncryptedData(plain, t.key, usage, 0); err != nil {
		return nil, 0, err
	}
	request, err = q.Marshal()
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
		if _, ok := refusedWith(err, errorcode.KDC_ERR_BADOPTION); ok {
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
