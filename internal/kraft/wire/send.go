package wire

import (
	"bytes"
	"encoding/binary"
	"io"
	"log/slog"
	"slices"
	"sync"
	"syscall"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/responsesize"
)

const (
	// writeBytes is the size of one write of an encoded response. A client that reads this much in each stallTime is not
	// stalled.
	writeBytes = 64 << 10
	// pieceBytes is how much of a Payload is in memory at a time. It is the content of one TLS record.
	pieceBytes = 16 << 10
	// lastPieceBytes has room for the frame around a piece, so that a response of minShareBytes takes one write.
	lastPieceBytes = pieceBytes + 1<<10
)

// Payload is the batches of a Fetch response or the bytes of a FetchSnapshot response. The connection reads them while
// it sends them. After an error it closes, because it cannot take back the length that it has announced.
type Payload interface {
	// Source names the file that the next read needs, or is "" for memory. It never waits for the disk.
	Source() string
	// Limit shortens the payload to maxBytes, as far as it can be split. It precedes Open.
	Limit(maxBytes int32)
	// Open precedes the methods below. Close follows unless Open has failed.
	Open() (sizeBytes int, err error)
	io.ReaderAt
	// File returns a file that has the bytes and never changes them, with their position. It may return nil.
	File() (file syscall.Conn, position int64)
	Close()
}

var pieces = sync.Pool{New: func() any { return new([lastPieceBytes]byte) }}

// send writes a response. It returns false if the connection must be closed. The client may read slowly, so only the
// encoded bytes stay in memory meanwhile.
func (c *connection) send(h RequestHeader, response kmsg.Response) bool {
	if c.builder.hasTurn {
		c.responseBuf = responsesize.Buffer(response)
	}
	c.responseBuf = AppendResponse(c.responseBuf[:0], response, h.CorrelationID)
	if c.responseBuf == nil {
		attrs := c.logAttrs(h, ErrTooLong.Error())
		c.server.limitedLog.print(slog.LevelWarn, "response cannot be encoded, connection closed", attrs...)
		return false
	}
	if c.builder.hasTurn {
		c.hold(len(c.responseBuf)) // the next turn must see it
		c.builder.endTurn()
	}
	var err error
	if c.payload == nil {
		err = c.write()
	} else {
		err = c.writeWithPayload(response, h.CorrelationID)
		c.payload = nil
	}
	if err != nil {
		c.server.log.Debug("response not sent", c.logAttrs(h, err.Error())...)
	}
	return err == nil
}

// write sends responseBuf.
func (c *connection) write() error {
	defer c.release()
	c.extendDeadline(c.net.SetWriteDeadline, closeGrace)
	for part := range slices.Chunk(c.responseBuf, writeBytes) {
		if len(c.responseBuf) > smallBytes {
			c.hold(len(c.responseBuf))
		}
		if _, err := c.net.Write(part); err != nil {
			return c.failWrite(err)
		}
	}
	return nil
}

// failWrite closes a connection whose response is incomplete. It returns err.
func (c *connection) failWrite(err error) error {
	c.noteError(err)
	c.close()
	return err
}

// writeWithPayload sends responseBuf, which has the encoded response, with the payload in its place.
func (c *connection) writeWithPayload(response kmsg.Response, correlationID int32) error {
	c.beginFlight()
	defer c.expireFlightLater()
	defer c.endTurn()
	c.prepareSocket()
	c.extendDeadline(c.net.SetWriteDeadline, closeGrace)
	if err := c.takeTurn(); err != nil {
		return err
	}
	if c.voter == nil {
		c.payload.Limit(c.server.limits.shareBytes())
	}
	size, err := c.payload.Open()
	if err != nil {
		return err
	}
	defer c.payload.Close()
	c.flightBytes = size
	head, tail := frameAround(c.responseBuf, response, correlationID, size)
	sent := 0
	file, position := c.payload.File()
	isPlainSocket := c.socket != nil && c.server.tls == nil
	if file != nil && isPlainSocket && size > pieceBytes {
		if err := c.writePiece(head); err != nil {
			return err
		}
		head = nil
		sent, err = c.sendFile(file, position, size)
		if err != nil {
			return c.failWrite(err)
		}
	}
	rest := io.NewSectionReader(c.payload, int64(sent), int64(size-sent))
	return c.writePieces(io.MultiReader(bytes.NewReader(head), rest, bytes.NewReader(tail)), len(head)+size-sent+len(tail))
}

// frameAround returns the parts of a frame before and after a payload of sizeBytes. empty is the frame of r without a
// payload.
func frameAround(empty []byte, r kmsg.Response, correlationID int32, sizeBytes int) (head, tail []byte) {
	// kmsg does not say where it writes a field. With one byte of payload, the first difference is that field's length.
	*payloadOf(r) = []byte{0}
	other := AppendResponse(nil, r, correlationID)
	at := 4 // after the frame's length
	for empty[at] == other[at] {
		at++
	}
	head = binary.AppendUvarint(other[:at], uint64(sizeBytes)+1) // all versions that have a payload are flexible
	tail = empty[at+1:]
	binary.BigEndian.PutUint32(head, uint32(len(head)-4+sizeBytes+len(tail)))
	return head, tail
}

// writePieces sends sizeBytes of in.
func (c *connection) writePieces(in io.Reader, sizeBytes int) error {
	buf := pieces.Get().(*[lastPieceBytes]byte)
	defer pieces.Put(buf)
	for left := sizeBytes; left > 0; {
		if err := c.takeTurn(); err != nil {
			return c.failWrite(err)
		}
		piece := buf[:pieceBytes]
		if left <= lastPieceBytes {
			piece = buf[:left]
		}
		left -= len(piece)
		if _, err := io.ReadFull(in, piece); err != nil {
			c.close()
			return err
		}
		if err := c.writePiece(piece); err != nil {
			return err
		}
	}
	return nil
}

func (c *connection) writePiece(piece []byte) (err error) {
	if c.server.tls == nil {
		_, err = c.writeSocket(piece)
	} else {
		_, err = c.net.Write(piece) // calls writeSocket
	}
	if err != nil {
		return c.failWrite(err)
	}
	return nil
}

// writeSocket writes to the socket. If it must wait for the client, it ends the connection's turn first.
func (c *connection) writeSocket(p []byte) (int, error) {
	if c.payload == nil {
		return c.raw.Write(p)
	}
	n := c.writeWithoutWaiting(p)
	if n == len(p) {
		return n, nil
	}
	c.beginWait()
	rest, err := c.raw.Write(p[n:])
	return n + rest, err
}

// beginWait ends the turn, and restarts the idle timeout, because the socket has taken all earlier bytes.
func (c *connection) beginWait() {
	c.endTurn()
	if c.server.ctx.Err() == nil { // a slow client must not prolong closeGrace
		c.extendDeadline(c.net.SetWriteDeadline, closeGrace)
	}
}

// prepareSocket sets c.socket once.
func (c *connection) prepareSocket() {
	socket, ok := c.raw.(syscall.Conn)
	if !ok || c.socket != nil {
		return
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return
	}
	c.socket = raw
	raw.Control(limitUnsent)
}

// writeWithoutWaiting returns how much of p the socket has taken. The next write reports an error.
func (c *connection) writeWithoutWaiting(p []byte) (n int) {
	if c.socket == nil {
		return 0
	}
	c.socket.Write(func(fd uintptr) (done bool) {
		n, _ = syscall.Write(int(fd), p)
		return true
	})
	return max(n, 0)
}
