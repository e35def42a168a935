package storedlog

import (
	"bufio"
	"encoding/binary"
	"io"

	"kstorage/internal/base/disk"
)

// Input is a file or a pipe that the operator has named. It is read once, from front to back.
type Input struct {
	*bufio.Reader
	io.Closer
	Name string

	sizeBytes int64 // 0: unknown
}

// OpenInput opens a file or a pipe.
func OpenInput(fsys disk.FS, path string) (*Input, error) {
	f, err := disk.OpenStream(fsys, path)
	if err != nil {
		return nil, err
	}
	return &Input{Reader: bufio.NewReader(f), Closer: f, Name: path, sizeBytes: sizeOf(fsys, path)}, nil
}

// NewInput returns the Input of an open stream, which Close leaves open.
func NewInput(in io.Reader, name string) *Input {
	return &Input{Reader: bufio.NewReader(in), Closer: io.NopCloser(in), Name: name}
}

// IsBackup reports whether the input begins as a snapshot does, with a batch at offset 0. It consumes nothing.
func (in *Input) IsBackup() bool {
	var batch struct {
		Offset int64
		Length int32
	}
	first, _ := in.Peek(binary.Size(batch)) // with fewer bytes, Decode fails
	_, err := binary.Decode(first, binary.BigEndian, &batch)
	return err == nil && batch.Offset == 0 && batch.Length > 0
}

// InputError reports an input that may be intact, but is of a kind that cannot be used. Another copy would not help.
type InputError struct{ Reason, Fix string }

func (e *InputError) Error() string { return e.Reason }
