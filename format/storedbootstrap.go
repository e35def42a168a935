package format

import (
	"bytes"
	"errors"
	"io/fs"
	"slices"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/evidence"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/scram"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

// storedBootstrap is the zero checkpoint or the bootstrap.checkpoint of a formatted node. A missing file is empty.
type storedBootstrap struct {
	path        string
	header      snapshot.Header
	levels      []features.Level // metadata.version first
	users       []User
	credentials [][]byte // the records of users
	restored    bool     // it has records that format writes only for Options.Restore; the reader stops at the first
}

func readBootstrap(fsys disk.FS, path string) (storedBootstrap, error) {
	b := storedBootstrap{path: path}
	f, err := fsys.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return b, nil
	}
	if err != nil {
		return b, err
	}
	defer f.Close()
	in, err := snapshot.NewReader(f, path)
	if err != nil {
		return b, err
	}
	b.header = in.Header
	for next, err := range in.Records() {
		if err != nil {
			return b, err
		}
		switch r := next.Record.(type) {
		case *record.FeatureLevel:
			b.levels = append(b.levels, features.Level{Name: r.Name, Level: r.FeatureLevel})
		case *record.UserScramCredential:
			b.users = append(b.users, User{r.Name, scram.Name(r.Mechanism), r.Iterations})
			b.credentials = append(b.credentials, bytes.Clone(next.Value))
		case *record.ClusterID: // its metadata.version shows that
		default:
			b.restored = true
			return b, nil
		}
	}
	return b, nil
}

func (b storedBootstrap) isEmpty() bool { return len(b.levels) == 0 && !b.restored }

// version returns the metadata.version, or 0.
func (b storedBootstrap) version() features.MetadataVersion {
	for _, l := range b.levels {
		if l.Name == features.MetadataVersionName {
			return features.MetadataVersion(l.Level)
		}
	}
	return 0
}

func (b storedBootstrap) supportedBy(server *features.Release, unstable bool) bool {
	return !slices.ContainsFunc(b.levels, func(l features.Level) bool { return !server.Supports(l, unstable) })
}

// history is what the files of a formatted node show of its cluster.
type history struct {
	// hasRun is whether a server on this node has ever loaded the cluster's metadata. Records in the log do not show
	// that: Kafka appends what it fetches before it reads the zero checkpoint.
	hasRun evidence.Fact
	// level is the last metadata.version in the log of a node that has not run, or 0 if that has only control records.
	level features.MetadataVersion
}

func readHistory(fsys disk.FS, e metaprops.Ensemble, nodeID int32) history {
	if logdir.MarkerEvidence(fsys, e, false) != "" || logdir.HasPartitions(fsys, e) {
		return history{hasRun: evidence.Yes()}
	}
	files, err := storedlog.List(fsys, disk.Join(e.MetadataDir, checkpoint.MetadataDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return history{hasRun: evidence.Unknown("%v", err)}
	}
	if len(files.Snapshots) > 0 {
		return history{hasRun: evidence.Yes()}
	}
	h := history{hasRun: evidence.No()}
	hasRecords := false
	for r, err := range (storedlog.Scan{}).Files(fsys, files.Segments...) {
		if err != nil {
			return history{hasRun: evidence.Unknown("its metadata log cannot be read: %v", err)}
		}
		if registers(r, nodeID) {
			return history{hasRun: evidence.Yes()}
		}
		if l, ok := r.(*record.FeatureLevel); ok && l.Name == features.MetadataVersionName {
			h.level = features.MetadataVersion(l.FeatureLevel)
		}
		hasRecords = true
	}
	if hasRecords && !h.level.SupportsControllerRegistration() {
		return history{hasRun: evidence.Unknown("its metadata log has records")}
	}
	return h
}

func registers(r record.Record, nodeID int32) bool {
	switch r := r.(type) {
	case *record.RegisterController:
		return r.ControllerID == nodeID
	case *record.RegisterBroker:
		return r.BrokerID == nodeID
	}
	return false
}
