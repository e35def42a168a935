package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// Compression is the codec of a batch's records. Kafka does not compress metadata, but readers must support it.
type Compression uint8

const (
	None Compression = iota
	Gzip
	Snappy
	LZ4
	Zstd
)

var compressionNames = [...]string{"none", "gzip", "snappy", "lz4", "zstd"}

// String returns Kafka's name of the codec.
func (c Compression) String() string {
	if int(c) < len(compressionNames) {
		return compressionNames[c]
	}
	return fmt.Sprintf("codec %d", uint8(c))
}

var errTooLarge = fmt.Errorf("more than %d bytes when decompressed", MaxReadBytes)

// decompress returns the decompressed data, at most MaxReadBytes. It fails if data is corrupt or the codec is unknown.
func (c Compression) decompress(data []byte) ([]byte, error) {
	var r io.Reader
	switch c {
	case Gzip:
		z, err := gzip.NewReader(bytes.NewReader(data))
		if err != nil {
			return nil, err
		}
		r = z
	case Snappy:
		return unsnappy(data)
	case LZ4:
		r = lz4.NewReader(bytes.NewReader(data))
	case Zstd:
		z, err := zstd.NewReader(bytes.NewReader(data), zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
			zstd.WithDecoderMaxWindow(MaxReadBytes))
		if err != nil {
			return nil, err
		}
		defer z.Close()
		r = z
	default:
		return nil, errors.New("unknown codec")
	}
	out, err := io.ReadAll(io.LimitReader(r, MaxReadBytes+1))
	if err == nil && len(out) > MaxReadBytes {
		err = errTooLarge
	}
	return out, err
}

// snappyHeader begins the streams of Kafka's Java library. It is followed by a version and the oldest compatible
// version, both 1, and then by blocks, each after its length.
const snappyHeader = "\x82SNAPPY\x00"

func unsnappy(data []byte) ([]byte, error) {
	if !bytes.HasPrefix(data, []byte(snappyHeader)) {
		return unsnappyBlock(nil, data)
	}
	var out []byte
	rest := data[min(len(data), len(snappyHeader)+8):]
	for len(rest) > 0 {
		if len(rest) < 4 {
			return nil, io.ErrUnexpectedEOF
		}
		n := int64(binary.BigEndian.Uint32(rest))
		rest = rest[4:]
		if n > int64(len(rest)) {
			return nil, io.ErrUnexpectedEOF
		}
		var err error
		out, err = unsnappyBlock(out, rest[:n])
		if err != nil {
			return nil, err
		}
		rest = rest[n:]
	}
	return out, nil
}

func unsnappyBlock(out, block []byte) ([]byte, error) {
	n, err := snappy.DecodedLen(block)
	if err != nil {
		return nil, err
	}
	if n > MaxReadBytes-len(out) {
		return nil, errTooLarge
	}
	// Check the claimed length before allocating: the densest element of a block encodes 64 bytes in 3.
	if n > 22*len(block) {
		return nil, fmt.Errorf("a block of %d bytes claims to have %d when decompressed", len(block), n)
	}
	decoded, err := snappy.Decode(nil, block)
	return append(out, decoded...), err
}
