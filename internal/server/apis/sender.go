package apis

import (
	"context"
	"log/slog"
	"net"

	"github.com/google/uuid"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/wire"
)

type requestKey struct{}

// RequestOf returns the request for which Controller.Decide was called with ctx. For an Envelope, it returns the
// forwarded request.
func RequestOf(ctx context.Context) *wire.Request { return ctx.Value(requestKey{}).(*wire.Request) }

// Sender identifies the client of a request for the log.
func Sender(r *wire.Request) []slog.Attr {
	attrs := append(make([]slog.Attr, 0, 4), controller.TextAttr("principal", r.Principal.String()))
	if tcp, ok := r.Remote.(*net.TCPAddr); ok { // without the port, which an Envelope does not have
		attrs = append(attrs, slog.String("clientAddress", tcp.IP.String()))
	}
	if id := r.Header.ClientID; id != nil {
		attrs = append(attrs, controller.TextAttr("clientId", *id))
	}
	if id := r.Header.ClientInstanceID; id != uuid.Nil {
		attrs = append(attrs, slog.String("clientInstanceId", kafkaid.String(id)))
	}
	return attrs
}
