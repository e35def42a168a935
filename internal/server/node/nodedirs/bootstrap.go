package nodedirs

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"reflect"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/storedlog"
)

// ReadBootstrap reads the zero checkpoint and bootstrap.checkpoint in the metadata directory. The controller chooses
// between them (KIP-1170). A corrupt file is a *problem.Problem on every node, so that no node starts with fewer
// features or users than were formatted.
func (st *Storage) ReadBootstrap() (zero, old []record.Record, err error) {
	zeroName := disk.Join(st.PartitionDir(), snapshot.ID{}.String())
	oldName := disk.Join(st.config.MetadataDir, checkpoint.BootstrapName)
	zero, zeroErr := st.readBootstrapFile(zeroName, true)
	old, oldErr := st.readBootstrapFile(oldName, false)
	if err := errors.Join(zeroErr, oldErr); err != nil {
		return nil, nil, err
	}
	if len(zero) > 0 && len(old) > 0 && !reflect.DeepEqual(zero, old) {
		st.log.Warn("Two files have different bootstrap metadata. The node uses the zero checkpoint, and ignores the "+
			"other file",
			"zero checkpoint", zeroName, "ignored", oldName)
	}
	return zero, old, nil
}

// fixBootstrap returns the fix for a bootstrap file that cannot be used.
func (st *Storage) fixBootstrap(isZero bool) string {
	if isZero {
		return st.fixLog() + "\n" + logdir.FixIfNeverRun
	}
	return logdir.FixBootstrapCheckpoint
}

// readBootstrapFile returns the records of a file, none if it does not exist. Only a zero checkpoint may have none,
// as in Kafka before 4.4.
func (st *Storage) readBootstrapFile(path string, isZero bool) (list []record.Record, err error) {
	f, err := st.fs.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, st.fail(st.metadata(), "open", path, err)
	}
	defer f.Close()
	readError := func(err error) error {
		if newer := storedlog.NewerBootstrap(st.fs, path); newer != nil {
			return newer
		}
		if corrupt, ok := errors.AsType[*snapshot.CorruptError](err); ok {
			return &problem.Problem{
				What:  "a checkpoint is corrupt: " + corrupt.Reason,
				Where: fmt.Sprintf("%s, byte %d", path, corrupt.Offset),
				Fix:   st.fixBootstrap(isZero),
				Err:   err,
			}
		}
		return st.fail(st.metadata(), "read", path, err)
	}
	in, err := snapshot.NewReader(f, path)
	if err != nil {
		return nil, readError(err)
	}
	hasVersion := false
	for raw, err := range in.Records() {
		if err != nil {
			return nil, readError(err)
		}
		r, err := record.Decode(bytes.Clone(raw.Value)) // the reader reuses its record
		if err != nil {
			return nil, readError(err) // not after Records has decoded it
		}
		if r, ok := r.(*record.FeatureLevel); ok && r.Name == features.MetadataVersionName {
			hasVersion = true
		}
		list = append(list, r)
	}
	if !hasVersion && !(isZero && len(list) == 0) {
		what := "the bootstrap metadata has no metadata.version"
		return nil, &problem.Problem{What: what, Where: path, Fix: st.fixBootstrap(isZero)}
	}
	return list, nil
}
