package node

import (
	"net/netip"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/node/lifecycle"
	"kstorage/internal/server/replica"
	"kstorage/internal/testing/nodetest"
)

// The rule of a connection compares the ids, whichever tag has them.
func TestInstanceIDInEitherTag(t *testing.T) {
	n, stop := serving(t, new(lines))
	defer stop()
	for _, s := range n.servers {
		c := converse(t, s)
		inTagZero := func(id uuid.UUID) int16 {
			return errorcode.Of(c.exchange(nodetest.WithTagZero(softly(), id), softly()))
		}
		inOwnTag := func(id uuid.UUID) int16 { return errorcode.Of(c.ask(softly(), id)) }
		got := [...]int16{inTagZero(idA), inOwnTag(idA), inTagZero(idB), inOwnTag(idB)}
		if want := [...]int16{0, 0, kerr.InvalidRequest.Code, kerr.InvalidRequest.Code}; got != want {
			t.Errorf("%s: the error codes are %v, want %v", s.Name, got, want)
		}
	}
}

// A broker forwards the id of a client that has sent tag 0, also to a controller that refuses that tag.
func TestBrokerForwardsTheInstanceIDWithoutTagZero(t *testing.T) {
	controller := nodetest.StartFake(t, &nodetest.Fake{Respond: func(q kmsg.Request) kmsg.Response {
		if q.Key() != kmsg.ApiVersions.Int16() {
			return q.ResponseKind()
		}
		r := nodetest.VersionsResponse(true, nil)
		r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.Envelope.Int16()})
		return r
	}})
	at := netip.MustParseAddrPort(controller.Address())
	leader := raft.LeaderChanged{LeaderID: 1, Endpoint: raft.Endpoint{Host: at.Addr().String(), Port: at.Port()}}
	channel := lifecycle.NewChannel(viewsOf(replica.View{Leader: leader}), caller{}.client)
	defer channel.Close()

	const lengthBytes = 4
	header, q, err := wire.DecodeRequest(nodetest.WithTagZero(describeMetadataQuorum(), idA)[lengthBytes:])
	if err != nil {
		t.Fatal(err)
	}
	request := fromClient(q)
	request.Header = header
	(&node{forwarding: channel}).forward(t.Context(), request)

	envelopes := controller.Requests(kmsg.Envelope)
	if len(envelopes) == 0 {
		t.Fatal("the controller has accepted no Envelope")
	}
	inner, _, err := wire.DecodeRequest(envelopes[0].(*kmsg.EnvelopeRequest).RequestData)
	if err != nil || inner.ClientInstanceID != idA {
		t.Errorf("the Envelope has the header %+v: %v", inner, err)
	}
}
