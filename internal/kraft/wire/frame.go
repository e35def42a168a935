package wire

import (
	"encoding/binary"
	"fmt"
	"io"
)

// MaxFrame is the maximum length of a request in bytes, without the length field: the default of
// socket.request.max.bytes.
const MaxFrame = 100 << 20

// firstReadBytes is the most that is allocated for a frame before its payload arrives.
const firstReadBytes = 4096

// FrameError reports a frame whose length is negative or above the limit. The rest of the connection cannot be read.
type FrameError struct {
	Length int32
	Max    int
}

func (e *FrameError) Error() string {
	if e.Length < 0 {
		return fmt.Sprintf("frame of %d bytes", e.Length)
	}
	return fmt.Sprintf("frame of %d bytes: the limit is %d", e.Length, e.Max)
}

// ReadFrame reads an int32 length and that many bytes, and returns the bytes. It uses buf if they fit. Otherwise it
// allocates memory as the bytes arrive: at most twice their number, or 4096 bytes.
//
// It returns io.EOF before the first byte and io.ErrUnexpectedEOF after it, a *FrameError, or the error of r.
func ReadFrame(r io.Reader, limit int, buf []byte) ([]byte, error) {
	if cap(buf) < 4 {
		buf = make([]byte, 0, firstReadBytes)
	}
	length, err := readLength(r, limit, buf[:4])
	if err != nil {
		return nil, err
	}
	return readPayload(r, length, buf, func(int) error { return nil })
}

// readLength reads a length into buf, which is four bytes long. Errors: those of ReadFrame.
func readLength(r io.Reader, limit int, buf []byte) (int, error) {
	if _, err := io.ReadFull(r, buf); err != nil {
		return 0, err
	}
	claimed := int32(binary.BigEndian.Uint32(buf))
	if claimed < 0 || int64(claimed) > int64(limit) {
		return 0, &FrameError{Length: claimed, Max: limit}
	}
	return int(claimed), nil
}

// readPayload reads the payload of a frame, as ReadFrame does. It calls reserve before each allocation. If reserve
// fails, readPayload returns the error together with the bytes that it has read.
func readPayload(r io.Reader, length int, buf []byte, reserve func(sizeBytes int) error) ([]byte, error) {
	buf = buf[:0]
	for len(buf) < length {
		have := len(buf)
		if have == cap(buf) {
			size := min(length, max(firstReadBytes, 2*have))
			if err := reserve(size); err != nil {
				return buf, err
			}
			buf = append(make([]byte, 0, size), buf...)
		}
		buf = buf[:min(length, cap(buf))]
		if _, err := io.ReadFull(r, buf[have:]); err != nil {
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return nil, err
		}
	}
	return buf, nil
}
