package apis

import (
	"context"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/nullable"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/responsesize"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
)

// inEnvelopes are the APIs whose requests a controller accepts in an Envelope.
var inEnvelopes = append(forwarded(), wire.API{Key: int16(kmsg.AllocateProducerIDs)})

// Envelope wraps a client's request for the active controller, with the client's principal and address (KIP-590).
// A part that cannot be encoded stays empty, so that the controller refuses the Envelope.
//
// Unlike Kafka: it encodes the header again, because the client's may have its instance id in tag 0, which a controller
// of Kafka 4.5 would refuse.
func Envelope(r *wire.Request) *kmsg.EnvelopeRequest {
	self := wire.Self{ClientID: nullable.EmptyIfNull(r.Header.ClientID), InstanceID: r.Header.ClientInstanceID}
	from := clientOf(r, nil, Cluster{}).identity
	principal := kmsg.DefaultPrincipalData{Type: from.Principal.Type, Name: from.Principal.Name}
	q := kmsg.NewPtrEnvelopeRequest()
	q.RequestData = withoutLength(wire.AppendRequest(nil, r.Body, self, r.Header.CorrelationID))
	q.RequestPrincipal = principal.AppendTo(nil)
	q.ClientHostAddress = from.Address.AsSlice()
	return q
}

// withoutLength removes a frame's length field, which the data in an Envelope does not have. nil stays nil.
func withoutLength(frame []byte) []byte {
	const lengthBytes = 4
	if frame == nil {
		return nil
	}
	return frame[lengthBytes:]
}

// envelope handles the request that a broker forwards for its client. As in Kafka, a malformed request causes an error
// in the Envelope response.
func (c *Controller) envelope(ctx context.Context, r *wire.Request, q *kmsg.EnvelopeRequest) kmsg.Response {
	resp := q.ResponseKind().(*kmsg.EnvelopeResponse)
	forwarded, code := c.openEnvelope(q)
	resp.ErrorCode = code
	if code != 0 {
		return resp
	}
	forwarded.Listener = r.Listener
	forwarded.Builder = r.Builder
	r.Forwarded = &wire.Handled{Remote: forwarded.Remote, Header: forwarded.Header, Principal: forwarded.Principal}
	response := c.respond(ctx, forwarded, true)
	if response != nil && errorcode.Of(response) != 0 {
		r.Forwarded.Error = errorcode.Name(errorcode.Of(response))
	}
	if response == nil || errorcode.IsNotController(response) { // the broker must find the active controller
		resp.ErrorCode = kerr.NotController.Code
		return resp
	}
	frame := wire.AppendResponse(responsesize.Buffer(response), response, forwarded.Header.CorrelationID)
	resp.ResponseData = withoutLength(frame)
	if resp.ResponseData == nil { // the connection stays open, because all of the broker's clients share it
		resp.ErrorCode = kerr.UnknownServerError.Code
		r.Forwarded.Error = "response cannot be encoded: " + wire.ErrTooLong.Error()
	}
	return resp
}

// openEnvelope returns the request in an Envelope, as if its client had sent it, or an error code.
func (c *Controller) openEnvelope(q *kmsg.EnvelopeRequest) (r *wire.Request, code int16) {
	var principal kmsg.DefaultPrincipalData
	if err := principal.ReadFrom(q.RequestPrincipal); err != nil || principal.Version != 0 || principal.Type == "" {
		return nil, kerr.PrincipalDeserializationFailure.Code
	}
	if n := len(q.ClientHostAddress); n != net.IPv4len && n != net.IPv6len {
		return nil, kerr.InvalidRequest.Code
	}
	h, _, err := wire.DecodeRequestHeader(q.RequestData)
	if err != nil {
		return nil, kerr.UnsupportedVersion.Code
	}
	i := slices.IndexFunc(inEnvelopes, func(a wire.API) bool { return a.Key == h.Key })
	if i < 0 {
		return nil, kerr.InvalidRequest.Code
	}
	if api := inEnvelopes[i]; h.Version < api.Min || h.Version > api.Max {
		return nil, kerr.UnsupportedVersion.Code
	}
	r = &wire.Request{
		Remote: &net.TCPAddr{IP: q.ClientHostAddress}, Header: h,
		Principal: security.Principal{Type: principal.Type, Name: principal.Name},
	}
	if size := len(q.RequestData); size > maxUnauthorizedBytes && size > c.MaxBody(r) {
		return nil, kerr.PolicyViolation.Code
	}
	_, r.Body, err = wire.DecodeRequest(q.RequestData)
	if err != nil {
		return nil, kerr.UnsupportedVersion.Code
	}
	return r, 0
}
