package format

import (
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/internal/disk"
	"kstorage/internal/raftlog"
	"kstorage/internal/record"
	"kstorage/internal/snapshot"
	"kstorage/metaprops"
)

// unidentified returns the formatted directories without a cluster id. Those from before KRaft do not count.
func unidentified(e metaprops.Ensemble) (dirs []metaprops.Dir) {
	for _, d := range e.In(metaprops.Formatted) {
		if d.Properties.Version == metaprops.V2 && d.Properties.ClusterID == "" {
			dirs = append(dirs, d)
		}
	}
	return dirs
}

// keepsLog returns why a controller that was formatted without a cluster id cannot be given one, or "". With the id,
// the node takes its metadata log for one of that cluster, so the log must not have another id. And the node must be a
// voter: what another controller without an id has fetched may be of any cluster, and its next start removes it.
func (p *Plan) keepsLog(e metaprops.Ensemble) (obstacle string) {
	i := slices.IndexFunc(e.Dirs, func(d metaprops.Dir) bool { return d.Path == p.options.MetadataLogDir })
	if i < 0 || e.Dirs[i].State != metaprops.Formatted {
		return "its metadata directory is empty"
	}
	folder := disk.Join(e.Dirs[i].Path, checkpoint.MetadataDir)
	has, err := raftlog.HasRecords(p.disk, folder)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !has {
		return ""
	}
	entries, readErr := p.disk.ReadDir(folder)
	if err := errors.Join(err, readErr); err != nil {
		return "its metadata log cannot be read: " + err.Error()
	}
	var names []string
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	id, err := loggedClusterID(p.disk, folder, names)
	voter, known := storedVoter(p.disk, folder, names, p.NodeID)
	switch {
	case err != nil:
		return "its metadata log cannot be read: " + err.Error()
	case id != "":
		return "its metadata log has the cluster id " + id + ", which the node takes when it starts"
	case !p.options.StaticVoters && !(known && voter == uuid.UUID(e.Dirs[i].Properties.DirectoryID)):
		return "it is not a voter, and its metadata log may be of another cluster"
	}
	return ""
}

// loggedClusterID returns the cluster id in a metadata log, committed or not, or "". The zero checkpoint has only a
// proposal. A torn end of the log is ignored, as the node will cut it off.
func loggedClusterID(fsys disk.FS, folder string, names []string) (string, error) {
	for _, name := range names {
		if name == checkpoint.ZeroName || !strings.HasSuffix(name, ".log") && !strings.HasSuffix(name, snapshot.Suffix) {
			continue
		}
		id, err := clusterIDIn(fsys, disk.Join(folder, name))
		if id != "" || err != nil {
			return id, err
		}
	}
	return "", nil
}

func clusterIDIn(fsys disk.FS, path string) (string, error) {
	f, err := fsys.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	for batches := record.NewBatchReader(f); ; {
		b, err := batches.Next()
		if _, torn := errors.AsType[*record.CorruptError](err); torn || err == io.EOF {
			return "", nil
		}
		if err != nil {
			return "", err
		}
		if r, ok, err := b.Find(record.ClusterID); ok || err != nil {
			return r.Text("ClusterId"), err
		}
	}
}
