package wire

import (
	"bufio"
	"encoding/binary"
	"errors"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A Kafka broker sends an Envelope again after each disconnect, for a minute, and the requests of its other clients
// wait behind it. So an Envelope that reaches a limit gets an error response.

// headerPrefixBytes is the length of the API key, the version and the correlation id.
const headerPrefixBytes = 8

// skipEnvelope handles a frame of length bytes that could not be read because of cause. read is the part that was read.
// If the frame is an Envelope that has reached a limit, skipEnvelope discards the rest and responds. It reports whether
// the connection can be used further.
func (c *connection) skipEnvelope(r *bufio.Reader, read []byte, length int, cause error) bool {
	code := kerr.NotController // the only error after which a broker retries
	if tooLong, ok := errors.AsType[*FrameError](cause); ok {
		code, length = kerr.MessageTooLarge, int(tooLong.Length)
	} else if !errors.Is(cause, errNoRoom) {
		return false
	}
	if _, served := c.server.served[int16(kmsg.Envelope)]; !served || !c.session.open || length < headerPrefixBytes {
		return false
	}
	prefix, left := read, length-len(read)
	if len(read) == 0 {
		prefix, _ = r.Peek(r.Buffered()) // a broker writes length and header at once; other protocols may send no more
	}
	if len(prefix) < headerPrefixBytes || binary.BigEndian.Uint32(prefix) != uint32(kmsg.Envelope)<<16 { // version 0
		return false
	}
	h := RequestHeader{Key: int16(kmsg.Envelope), CorrelationID: int32(binary.BigEndian.Uint32(prefix[4:]))}
	c.release()
	_, err := r.Discard(left)
	return err == nil && c.send(h, c.refuseEnvelope(h, code, cause))
}

// refuseEnvelope logs the cause, which the response has no field for.
func (c *connection) refuseEnvelope(h RequestHeader, code *kerr.Error, cause error) kmsg.Response {
	c.server.limitedLog.print(slog.LevelWarn, "forwarded request refused", c.logAttrs(h, cause.Error())...)
	return &kmsg.EnvelopeResponse{ErrorCode: code.Code}
}
