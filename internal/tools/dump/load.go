package dump

import (
	"bufio"
	"cmp"
	"io"
	"os"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/storedlog"
)

// state is the metadata in a directory or a snapshot. Of the header, only the cluster id and the quorum are set.
type state struct {
	storedlog.Snapshot
	corruption error // why the image may lack the end of the log
}

func load(path string) (*state, error) {
	if isDirectory(path) {
		return loadDirectory(path)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return loadSnapshot(f, path)
}

func loadDirectory(path string) (*state, error) {
	c, err := storedlog.Salvage(disk.OS, path, nil)
	if err != nil {
		return nil, err
	}
	image := c.Image
	switch {
	case c.ReplayErr != nil, c.Corrupt && image.Offset == raft.Unknown:
		return nil, problem.Join(c.Problems)
	case image.Offset == raft.Unknown:
		return nil, &problem.Problem{
			What: "the metadata log is empty", Where: path,
			Fix: "to see how a controller was formatted, pass its file " + checkpoint.MetadataDir + "/" + checkpoint.ZeroName,
		}
	}
	s := &state{}
	s.Image, s.Header.ClusterID = image, cmp.Or(image.ClusterID(), c.ClusterID)
	s.Header.KRaftVersion, s.Header.Voters = c.Recovered.Quorum()
	if c.Corrupt {
		s.corruption = problem.Join(c.Problems)
	}
	return s, nil
}

// loadSnapshot loads a snapshot of any name. It does not seek, so in may be a pipe.
func loadSnapshot(in io.Reader, path string) (*state, error) {
	buffered := bufio.NewReader(in)
	if err := storedlog.RefuseCompressed(buffered, path); err != nil {
		return nil, err
	}
	first, _ := buffered.Peek(buffered.Size())
	h, _ := identifyContent(path, first)
	b, err := storedlog.ReadSnapshot(buffered, path)
	if err != nil && len(first) > 0 && h.kind != kindCheckpoint {
		return nil, &problem.Problem{
			What: path + " is not a snapshot", Fix: "pass a snapshot, a backup, or the metadata directory of a node",
		}
	} else if metadata.IsNewer(err) {
		return nil, &problem.Problem{What: "cannot read " + path, Where: err.Error(), Fix: metadata.FixNewer, Err: err}
	} else if err != nil {
		return nil, err
	}
	return &state{Snapshot: b}, nil
}
