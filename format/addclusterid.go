package format

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

// unidentified returns the formatted directories without a cluster id. Those from before KRaft do not count.
func unidentified(e metaprops.Ensemble) (paths []string) {
	for _, d := range e.In(metaprops.Formatted) {
		if d.Properties.Version == metaprops.V2 && d.Properties.ClusterID == "" {
			paths = append(paths, d.Path)
		}
	}
	return paths
}

// checkLogCanTakeID returns why a controller that was formatted without a cluster id cannot be given one, or "". With
// the id, the node treats its metadata log as that cluster's, so the log must not have another id. And the node must be
// a voter: an observer without an id may have fetched its log from any cluster, and its next start removes that log.
func (p *Plan) checkLogCanTakeID(e metaprops.Ensemble) (obstacle string) {
	i := slices.IndexFunc(e.Dirs, func(d metaprops.Dir) bool { return d.Path == p.options.MetadataLogDir })
	if i < 0 || e.Dirs[i].State != metaprops.Formatted {
		return "its metadata directory is empty"
	}
	logDir := disk.Join(e.Dirs[i].Path, checkpoint.MetadataDir)
	has, err := raftlog.HasRecords(p.disk, logDir)
	isEmpty := err == nil && !has
	if isEmpty || errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	files, listErr := storedlog.List(p.disk, logDir)
	if err := cmp.Or(err, listErr); err != nil {
		return "its metadata log cannot be read: " + err.Error()
	}
	id, err := loggedClusterID(p.disk, files)
	voter := storedlog.VoterDirectoryID(storedlog.NewestVoters(p.disk, files), p.NodeID)
	votes := voter != uuid.Nil && voter == uuid.UUID(e.Dirs[i].Properties.DirectoryID)
	switch {
	case err != nil:
		return "its metadata log cannot be read: " + err.Error()
	case id != "":
		return "its metadata log has the cluster id " + id + ", which the node takes when it starts"
	case !p.options.StaticVoters && !votes:
		return "it is not a voter, and its metadata log may belong to another cluster"
	}
	return ""
}

// loggedClusterID returns the cluster id in a metadata log, committed or not, or "". It ignores a torn tail, which the
// node will truncate. A record that cannot be decoded is an error, because it may be the id.
func loggedClusterID(fsys disk.FS, files storedlog.Files) (string, error) {
	scan := storedlog.Scan{Skip: storedlog.SkipCorruptTail, Types: []*record.Message{record.ClusterIDMessage}}
	for r, err := range scan.Files(fsys, slices.Concat(files.Snapshots, files.Segments)...) {
		if err != nil {
			return "", err
		}
		return r.(*record.ClusterID).ClusterID, nil
	}
	return "", nil
}
