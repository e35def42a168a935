package record

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"slices"
)

// BatchReader reads a stream of batches, one at a time.
type BatchReader struct {
	in       *bufio.Reader
	position int64  // of the next batch
	batch    Batch  // the last one
	data     []byte // its bytes, in the buffer of in, or in buf
	buf      []byte // for a batch that the buffer of in does not have as a whole
	err      error  // the first error, which Next repeats
	zeros    int64  // see ZeroBytes
}

const readAhead = 256 << 10

// zeros is compared with bytes that should be zero.
var zeros [readAhead]byte

// NewBatchReader returns a reader of the batches in r.
func NewBatchReader(r io.Reader) *BatchReader {
	return &BatchReader{in: bufio.NewReaderSize(r, readAhead)}
}

// Next returns the next batch, which is valid until the next call. At the end it returns io.EOF, even if zero bytes
// follow the last batch: see ZeroBytes. Other errors are *CorruptError and those of the underlying reader. After an
// error all calls return that error.
func (r *BatchReader) Next() (*Batch, error) {
	if r.err != nil {
		return nil, r.err
	}
	if err := r.next(); err != nil {
		if c, ok := err.(*CorruptError); ok {
			c.Offset += r.position
		}
		r.err = err
		return nil, err
	}
	r.batch.Position = r.position
	r.position += int64(r.batch.Size)
	return &r.batch, nil
}

// Bytes returns the encoded batch that Next has returned. The bytes are valid as long as the batch.
func (r *BatchReader) Bytes() []byte { return r.data }

// Position returns the position of the next batch, which is the end of the last one.
func (r *BatchReader) Position() int64 { return r.position }

// ZeroBytes returns, after io.EOF, the number of zero bytes after the last batch. A loss of power may replace the last
// write with zeros.
func (r *BatchReader) ZeroBytes() int64 { return r.zeros }

// next neither copies nor allocates for most batches. An idle cluster writes over a million small ones in a week.
func (r *BatchReader) next() error {
	buffered, _ := r.in.Peek(r.in.Buffered())
	if size, err := batchSize(buffered); err == nil && size <= len(buffered) {
		r.data = buffered[:size:size]
		r.in.Discard(size) // cannot fail, and leaves the bytes in place
		return r.batch.decode(r.data)
	}
	if err := r.copyNext(); err != nil {
		return err
	}
	r.data = r.buf
	return r.batch.decode(r.data)
}

// copyNext reads the next batch into buf.
func (r *BatchReader) copyNext() error {
	r.buf = r.buf[:0]
	if err := r.fill(lengthEnd); err != nil {
		return err
	}
	if len(r.buf) == 0 {
		return io.EOF
	}
	if bytes.Equal(r.buf, zeros[:len(r.buf)]) { // no batch has length zero
		return r.zeroTail()
	}
	size, err := batchSize(r.buf)
	if err != nil {
		return err
	}
	if err := r.fill(size); err != nil {
		return err
	}
	if len(r.buf) < size {
		return cut(len(r.buf), size)
	}
	return nil
}

// fill reads until buf has n bytes or the stream ends. It allocates only as the data arrives: n may be wrong.
func (r *BatchReader) fill(n int) error {
	for len(r.buf) < n {
		step := min(n-len(r.buf), max(1<<20, len(r.buf)))
		r.buf = slices.Grow(r.buf, step)
		got, err := io.ReadFull(r.in, r.buf[len(r.buf):len(r.buf)+step])
		r.buf = r.buf[:len(r.buf)+got]
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// zeroTail counts the zero bytes in buf and after it. It returns io.EOF if all bytes up to the end are zero.
func (r *BatchReader) zeroTail() error {
	n := int64(len(r.buf))
	for {
		chunk, err := r.in.Peek(max(1, r.in.Buffered()))
		if !bytes.Equal(chunk, zeros[:len(chunk)]) {
			n += int64(slices.IndexFunc(chunk, func(b byte) bool { return b != 0 }))
			return &CorruptError{Reason: fmt.Sprintf("zero bytes instead of a batch, but other data follows %d bytes later", n)}
		}
		n += int64(len(chunk))
		if err == io.EOF {
			r.zeros = n
		}
		if err != nil {
			return err
		}
		r.in.Discard(len(chunk)) // cannot fail, because the bytes are buffered
	}
}
