package wire

import (
	"errors"
	"io"
	"net"
	"syscall"
)

// ConnState says whether a server's connection is open, or which side has closed it.
type ConnState uint8

const (
	Open ConnState = iota
	ClosedByClient
	ClosedByServer
)

// Conn is the connection on which a request has arrived. A handler may keep it, and use it from any goroutine.
type Conn interface{ State() ConnState }

// State checks the socket, because the connection's goroutine does not read while a request waits for its response.
func (c *connection) State() ConnState {
	switch hungUp := hasHungUp(c.raw); {
	case hungUp, c.hungUp.Load():
		return ClosedByClient
	case c.ctx.Err() != nil:
		return ClosedByServer
	}
	return Open
}

// noteError remembers whether a read or write has failed because of the client.
func (c *connection) noteError(err error) {
	if isHangUp(err) {
		c.hungUp.Store(true)
	}
}

func isHangUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// hasHungUp reports whether the next read would find the end of the stream. It consumes no data and does not block.
func hasHungUp(c net.Conn) (hungUp bool) {
	socket, ok := c.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	err = raw.Control(func(fd uintptr) {
		n, _, err := syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		atEOF := n == 0 && err == nil
		hungUp = atEOF || isHangUp(err)
	})
	return err == nil && hungUp
}
