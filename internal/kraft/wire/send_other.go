//go:build !linux

package wire

import "syscall"

func limitUnsent(uintptr) {}

func hasStoppedSending(syscall.RawConn) bool { return false }

// sendFile sends nothing, so the bytes are copied.
func (c *connection) sendFile(syscall.Conn, int64, int) (sent int, err error) { return 0, nil }
