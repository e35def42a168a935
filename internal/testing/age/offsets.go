package age

import (
	"bytes"
	"os"
	"path/filepath"

	"kstorage/checkpoint"
)

// BeginAt makes the log of a newly formatted controller begin at an offset. It replaces the zero checkpoint with a
// snapshot of the same records that ends there, as if retention had deleted all that came before. dir is the node's
// metadata directory.
func BeginAt(dir string, offset int64) error {
	zero := filepath.Join(dir, checkpoint.MetadataDir, checkpoint.ZeroName)
	content, err := os.ReadFile(zero)
	if err != nil {
		return err
	}
	in, err := checkpoint.NewReader(bytes.NewReader(content), zero)
	if err != nil {
		return err
	}
	id := checkpoint.ID{EndOffset: offset, Epoch: 1}
	header := in.Header
	header.LeaderEpoch = id.Epoch
	var snapshot bytes.Buffer
	out, err := checkpoint.NewWriter(&snapshot, header)
	if err != nil {
		return err
	}
	for r, err := range in.Records() {
		if err != nil {
			return err
		}
		if err := out.Append(r.Value); err != nil {
			return err
		}
	}
	if err := out.Close(); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(filepath.Dir(zero), id.String()), snapshot.Bytes(), 0o644); err != nil {
		return err
	}
	return os.Remove(zero)
}
