package format

import (
	"errors"
	"io/fs"
	"strings"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
)

// metadataLog returns the directory of the metadata log.
func (p *Plan) metadataLog() string {
	return disk.Join(p.options.MetadataLogDir, checkpoint.MetadataDir)
}

func (p *Plan) zeroPath() string { return disk.Join(p.metadataLog(), checkpoint.ZeroName) }

// writeZeroCheckpoint writes the first voters (KIP-853) and the bootstrap metadata (KIP-1170), which may propose a
// cluster id (KIP-1262). It replaces the file of an interrupted run.
func (p *Plan) writeZeroCheckpoint(records [][]byte) error {
	dir := p.options.MetadataLogDir
	logDir := p.metadataLog()
	if err := logdir.Make(p.disk, logDir); err != nil {
		return dirError(dir, "create", logDir, err)
	}
	disk.GiveEmptyDir(p.disk, logDir, serverOf) // the checkpoint takes its owner from there
	name := p.zeroPath()
	if p.forOlderServer {
		records = nil // they go into bootstrap.checkpoint
	}
	// Like Kafka, replace even an empty directory of that name.
	if info, err := p.disk.Stat(name); err == nil && info.IsDir() {
		if err := p.disk.Remove(name); err != nil {
			return dirError(dir, "replace", name, err)
		}
	}
	if err := p.replaceSnapshot(zeroTemp(name), name, checkpointPerm, p.checkpointHeader(), records); err != nil {
		return dirError(dir, "write", name, err)
	}
	return nil
}

// zeroTemp returns the temporary name of the zero checkpoint. A starting server removes such a file.
func zeroTemp(name string) string {
	return strings.TrimSuffix(name, snapshot.Suffix) + "-format" + snapshot.Suffix + ".part"
}

// removeZeroCheckpoint removes the zero checkpoint of an interrupted run with other options. Unlike Kafka, whose node
// would start with its content.
func (p *Plan) removeZeroCheckpoint() error {
	dir := p.options.MetadataLogDir
	if !p.formats(dir) {
		return nil
	}
	logDir := p.metadataLog()
	name := p.zeroPath()
	if _, err := p.disk.Stat(logDir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := p.disk.Remove(name); err == nil {
		p.Removed = append(p.Removed, name)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return dirError(dir, "remove", name, err)
	}
	// Even if the file did not exist: an earlier run may have removed it, and been killed before it synced the directory.
	if err := p.disk.SyncDir(logDir); err != nil {
		return dirError(dir, "sync", logDir, err)
	}
	return nil
}

// checkpointHeader returns the header of the zero checkpoint.
func (p *Plan) checkpointHeader() snapshot.Header {
	now := p.options.Now().UnixMilli()
	h := snapshot.Header{AppendTime: now, LastContainedLogTime: now, KRaftVersion: p.KRaftVersion}
	for _, v := range p.Voters {
		// Like Kafka's tool, write our own range of kraft.version for each voter.
		key := raft.ReplicaKey{NodeID: raft.NodeID(v.NodeID), DirectoryID: uuid.UUID(v.DirectoryID)}
		voter := raft.Voter{Key: key, MaxKRaftVersion: 1}
		for _, e := range v.Endpoints {
			voter.Endpoints = append(voter.Endpoints, raft.Endpoint{Listener: e.Name, Host: e.Host, Port: e.Port})
		}
		h.Voters = append(h.Voters, voter)
	}
	return h
}
