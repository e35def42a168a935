package kerberos

import (
	"errors"
	"fmt"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/types"
)

// The messages of RFC 4120, section 5, up to the last field that the client uses. gokrb5's package for them would add
// encoding/gob to the start of every command, which takes a twentieth longer with it.

// kdcRequest is AS-REQ and TGS-REQ.
type kdcRequest struct {
	Version int                  `asn1:"explicit,tag:1"`
	Kind    int                  `asn1:"explicit,tag:2"`
	Proof   types.PADataSequence `asn1:"explicit,optional,tag:3"`
	Body    requestBody          `asn1:"explicit,tag:4"`
}

type requestBody struct {
	Options         asn1.BitString      `asn1:"explicit,tag:0"`
	Client          types.PrincipalName `asn1:"explicit,optional,tag:1"`
	Realm           string              `asn1:"generalstring,explicit,tag:2"`
	Server          types.PrincipalName `asn1:"explicit,tag:3"`
	End             time.Time           `asn1:"generalized,explicit,tag:5"`
	Nonce           int                 `asn1:"explicit,tag:7"`
	EncryptionTypes []int32             `asn1:"explicit,tag:8"`
}

// kdcResponse is AS-REP and TGS-REP.
type kdcResponse struct {
	Version     int                  `asn1:"explicit,tag:0"`
	Kind        int                  `asn1:"explicit,tag:1"`
	Hints       types.PADataSequence `asn1:"explicit,optional,tag:2"`
	ClientRealm string               `asn1:"generalstring,explicit,tag:3"`
	Client      types.PrincipalName  `asn1:"explicit,tag:4"`
	Ticket      asn1.RawValue        `asn1:"explicit,tag:5"`
	Secret      types.EncryptedData  `asn1:"explicit,tag:6"` // a responseSecret
}

type responseSecret struct {
	Key          types.EncryptionKey `asn1:"explicit,tag:0"`
	LastRequests asn1.RawValue       `asn1:"explicit,tag:1"`
	Nonce        int                 `asn1:"explicit,tag:2"`
	KeyExpiry    time.Time           `asn1:"generalized,explicit,optional,tag:3"`
	Flags        asn1.BitString      `asn1:"explicit,tag:4"`
	AuthTime     time.Time           `asn1:"generalized,explicit,tag:5"`
	Start        time.Time           `asn1:"generalized,explicit,optional,tag:6"`
	End          time.Time           `asn1:"generalized,explicit,tag:7"`
	RenewUntil   time.Time           `asn1:"generalized,explicit,optional,tag:8"`
	ServerRealm  string              `asn1:"generalstring,explicit,tag:9"`
	Server       types.PrincipalName `asn1:"explicit,tag:10"`
}

// sealedTicket is a Ticket. Only its server can read its Secret.
type sealedTicket struct {
	Version int                 `asn1:"explicit,tag:0"`
	Realm   string              `asn1:"generalstring,explicit,tag:1"`
	Server  types.PrincipalName `asn1:"explicit,tag:2"`
	Secret  types.EncryptedData `asn1:"explicit,tag:3"`
}

// apRequest is AP-REQ, which presents a ticket.
type apRequest struct {
	Version       int                 `asn1:"explicit,tag:0"`
	Kind          int                 `asn1:"explicit,tag:1"`
	Options       asn1.BitString      `asn1:"explicit,tag:2"`
	Ticket        asn1.RawValue       // with its tag 3
	Authenticator types.EncryptedData `asn1:"explicit,tag:4"`
}

// kdcError is KRB-ERROR.
type kdcError struct {
	Version      int                 `asn1:"explicit,tag:0"`
	Kind         int                 `asn1:"explicit,tag:1"`
	ClientTime   time.Time           `asn1:"generalized,explicit,optional,tag:2"`
	ClientMicros int                 `asn1:"explicit,optional,tag:3"`
	ServerTime   time.Time           `asn1:"generalized,explicit,tag:4"`
	ServerMicros int                 `asn1:"explicit,tag:5"`
	Code         int32               `asn1:"explicit,tag:6"`
	ClientRealm  string              `asn1:"generalstring,explicit,optional,tag:7"`
	Client       types.PrincipalName `asn1:"explicit,optional,tag:8"`
	Realm        string              `asn1:"generalstring,explicit,tag:9"`
	Server       types.PrincipalName `asn1:"explicit,tag:10"`
	Text         string              `asn1:"generalstring,explicit,optional,tag:11"`
	Data         []byte              `asn1:"explicit,optional,tag:12"`
}

func (e kdcError) Error() string { return errorcode.Lookup(e.Code) }

// marshal encodes a message. tag is the number of its type.
func marshal(tag int, message any) ([]byte, error) {
	content, err := asn1.Marshal(message)
	if err != nil {
		return nil, err
	}
	return wrap(tag, content)
}

// wrap puts an application tag around encoded content.
func wrap(tag int, content []byte) ([]byte, error) {
	return asn1.Marshal(asn1.RawValue{Class: asn1.ClassApplication, Tag: tag, IsCompound: true, Bytes: content})
}

// unmarshal decodes a message that has one of the tags.
func unmarshal[T any](data []byte, tags ...int) (message T, err error) {
	for _, tag := range tags {
		err = decode(func(data []byte) error {
			_, err := asn1.UnmarshalWithParams(data, &message, fmt.Sprint("application,explicit,tag:", tag))
			return err
		}, data)
		if err == nil {
			break
		}
	}
	return message, err
}

var errCorrupt = errors.New("it is corrupt")

// decode runs one of gokrb5's parsers. Some of them panic on short input, and some quote the input, with its keys.
func decode(parse func([]byte) error, data []byte) (err error) {
	defer func() {
		if recover() != nil {
			err = errCorrupt
		}
	}()
	if parse(data) != nil {
		return errCorrupt
	}
	return nil
}
