package kerberos

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/types"
)

// issue is what a KDC puts into its response.
type issue struct {
	client, server principal
	nonce          int
}

// scriptedKDC issues what a request asks for, after a change that a real KDC cannot be made to make.
type scriptedKDC struct {
	t      *testing.T
	key    types.EncryptionKey // of alice; it is also every session key
	change func(kdcRequest, *issue)
}

func (k scriptedKDC) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	go func() {
		var size uint32
		binary.Read(server, binary.BigEndian, &size)
		request := make([]byte, size)
		io.ReadFull(server, request)
		io.WriteString(server, framed(string(k.respond(request))))
	}()
	return client, nil
}

func (k scriptedKDC) respond(request []byte) []byte {
	q, err := unmarshal[kdcRequest](request, msgtype.KRB_AS_REQ, msgtype.KRB_TGS_REQ)
	k.check(err)
	i := issue{client: alice, server: principal{q.Body.Server, q.Body.Realm}, nonce: q.Body.Nonce}
	k.change(q, &i)

	now := time.Now().UTC()
	plain, err := marshal(asnAppTag.EncTGSRepPart, responseSecret{
		Key: k.key, LastRequests: nullField(1), Nonce: i.nonce, Flags: types.NewKrbFlags(),
		AuthTime: now, End: now.Add(time.Hour), ServerRealm: i.server.realm, Server: i.server.name,
	})
	k.check(err)
	usage := uint32(keyusage.TGS_REP_ENCPART_SESSION_KEY)
	if q.Kind == msgtype.KRB_AS_REQ {
		usage = keyusage.AS_REP_ENCPART
	}
	secret, err := crypto.GetEncryptedData(plain, k.key, usage, 0)
	k.check(err)
	response, err := marshal(q.Kind+1, kdcResponse{
		ClientRealm: i.client.realm, Client: i.client.name, Ticket: nullField(5), Secret: secret,
	})
	k.check(err)
	return response
}

func (k scriptedKDC) check(err error) {
	if err != nil {
		k.t.Error(err)
	}
}

func nullField(tag int) asn1.RawValue {
	return asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: tag, IsCompound: true, Bytes: []byte{5, 0}}
}

func TestResponseMustMatchRequest(t *testing.T) {
	k, err := readKeytab("testdata/alice.keytab", alice, aesTypes)
	if err != nil {
		t.Fatal(err)
	}
	initial := func(q kdcRequest) bool { return q.Kind == msgtype.KRB_AS_REQ }
	granted := func(q kdcRequest) bool { return !initial(q) }
	canonical := func(q kdcRequest) bool { return types.IsFlagSet(&q.Body.Options, flags.Canonicalize) }
	atHome := func(q kdcRequest) bool { return granted(q) && q.Body.Realm == alice.realm }

	otherNonce := func(i *issue) { i.nonce++ }
	otherClient := func(i *issue) { i.client = parsePrincipal("bob@KAFKA.TEST") }
	otherCase := func(i *issue) { i.client.realm = "Kafka.Test" }
	otherServer := func(i *issue) { i.server = parsePrincipal("web/node@KAFKA.TEST") }
	referral := func(i *issue) { i.server = ticketService(i.server.realm, "NODES.TEST") }
	foreignReferral := func(i *issue) { i.server = ticketService("FAR.TEST", "NODES.TEST") }

	for name, test := range map[string]struct {
		when   func(kdcRequest) bool
		change func(*issue)
		want   string
	}{
		"no change":                   {initial, func(*issue) {}, "has kafka/node@KAFKA.TEST"},
		"a referral":                  {atHome, referral, "has kafka/node@NODES.TEST"},
		"the server's canonical name": {canonical, otherServer, "has kafka/node@KAFKA.TEST"},
		"endless referrals":           {granted, referral, "one realm after another"},
		"a referral of another realm": {granted, foreignReferral, "another principal"},
		"an old TGT":                  {initial, otherNonce, "another request"},
		"an old ticket":               {granted, otherNonce, "another request"},
		"a TGT of another client":     {initial, otherClient, "krbtgt/KAFKA.TEST@KAFKA.TEST: it is for another principal"},
		"a realm in another case":     {initial, otherCase, "the KDC's realm is Kafka.Test, not KAFKA.TEST"},
		"a ticket of another client":  {granted, otherClient, "another principal"},
		"a ticket in place of a TGT":  {initial, otherServer, "another principal"},
		"a TGT for another realm":     {initial, referral, "another principal"},
		"a ticket for another server": {granted, otherServer, "another principal"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(Config{
					Service: "kafka", Principal: "alice", UseKeytab: true, Keytab: k.path,
					Profile: "testdata/none", Realm: alice.realm, KDCs: []string{"kdc"}, Resolver: hosts{},
				})
				c.transport.dial = scriptedKDC{t, k.all[0].EncryptionKey, func(q kdcRequest, i *issue) {
					if test.when(q) {
						test.change(i)
					}
				}}.dial
				got, err := c.ticketFor(t.Context(), "node")
				var has string
				if err == nil {
					has = "has " + got.server.String()
				}
				requireOutcome(t, outcome(has, err), test.want)
			})
		})
	}
}
