package format

import (
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/scram"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"

	"github.com/google/uuid"
)

const (
	checkpointPerm fs.FileMode = 0o400                             // as in Kafka
	bootstrapTemp              = checkpoint.BootstrapName + ".tmp" // as in Kafka
)

// Apply formats the directories in p.Format, and rewrites those in p.Rewritten. It can be called once. If it fails, the
// next run with Options.IgnoreFormatted does the rest. Errors are *DirError and, if another process has formatted a
// directory since New, *Refusal.
func (p *Plan) Apply() error {
	// Each step is durable before the next one: the directories, the zero checkpoint, and each meta.properties under a
	// temporary name. Then, directory by directory and the one with the metadata log first, an old bootstrap.checkpoint
	// is removed or a new one gets its name, and then meta.properties gets its name. So after a crash, the next run
	// formats each directory without meta.properties, and the metadata directory is never the one that is missing.
	if p.applied {
		return errors.New("the plan was applied before")
	}
	p.applied = true
	if !p.writes() {
		p.syncFormatted() // a failure is ignored, because this run has written nothing
		return nil
	}
	records, err := p.records()
	if err != nil {
		return err
	}
	if err := p.syncFormatted(); err != nil {
		return err
	}
	// The directories come first, because they are locked, and because a full or read-only disk stops the run here.
	for _, d := range p.Format {
		if err := logdir.Make(p.disk, d.Path); err != nil {
			return dirError(d.Path, "create", d.Path, err)
		}
	}
	release, err := p.lock()
	if err != nil {
		return err
	}
	defer release()
	now, err := p.checkStillEmpty()
	if err != nil {
		return err
	}
	if dir, err := logdir.Clear(p.disk, now); err != nil {
		return &DirError{DirError: err, Dir: dir}
	}
	if err := p.rewrite(now, records); err != nil {
		return err
	}
	if p.zeroCheckpoint {
		err = p.writeCheckpoint(records)
	} else if p.bootstrap {
		err = p.removeCheckpoint()
	}
	if err != nil {
		return err
	}
	return p.writeProperties(now, records)
}

// records returns the bootstrap metadata.
func (p *Plan) records() ([][]byte, error) {
	if len(p.Features) == 0 {
		return nil, nil // Apply writes none
	}
	var records [][]byte
	for _, f := range p.Features {
		records = append(records, snapshot.FeatureLevel(f.Name, f.Level))
	}
	if p.ClusterIDProposal != "" {
		records = append(records, snapshot.ClusterID(p.ClusterIDProposal))
	}
	if len(p.Rewritten) > 0 {
		return append(records, p.credentials...), nil
	}
	for _, argument := range p.options.Scram {
		user, err := scram.Parse(argument.reveal())
		if err != nil {
			return nil, err
		}
		credential, err := user.Record(p.options.Random)
		if err != nil {
			return nil, err
		}
		records = append(records, snapshot.Encode(credential))
	}
	return records, nil
}

// syncFormatted makes durable what earlier runs have written.
func (p *Plan) syncFormatted() error {
	for _, dir := range p.Formatted {
		if err := logdir.Settle(p.disk, dir); err != nil {
			return &DirError{DirError: err, Dir: dir}
		}
	}
	return p.syncRewrite()
}

// lock keeps a running node and other runs of format out of the directories that exist.
func (p *Plan) lock() (release func(), err error) {
	var held []func()
	release = func() {
		for _, r := range held {
			r()
		}
	}
	dirs := slices.Clone(p.Formatted)
	for _, d := range p.Format {
		dirs = append(dirs, d.Path)
	}
	for _, dir := range dirs {
		unlock, err := logdir.Lock(p.disk, dir)
		switch {
		case err == nil:
			held = append(held, unlock)
		case !errors.Is(err, fs.ErrNotExist):
			release()
			return nil, &DirError{DirError: err, Dir: dir}
		}
	}
	return release, nil
}

// checkStillEmpty checks that no other process has formatted a directory since New, and returns the current state of
// the directories. The caller holds the locks.
func (p *Plan) checkStillEmpty() (metaprops.Ensemble, error) {
	e := logdir.Load(p.options.LogDirs, p.options.MetadataLogDir, p.disk)
	for _, now := range inspectAll(p.disk, e) {
		planned := p.formats(now.Path)
		switch {
		case planned && now.unusable != nil:
			return e, now.unusable
		case planned && (now.State != metaprops.Empty || now.hasLiveLog()),
			!planned && logdir.OnlyStarted(now.Dir): // a starting node has removed its log
			return e, refuse(ReplacedMeanwhile, "another process has formatted %s", now.Path)
		}
	}
	if len(p.Identified) == 0 {
		return e, nil
	}
	brokerHasRun := !p.options.Controller && p.checkBrokerCanTakeID(e) != nil
	if brokerHasRun || len(unidentified(e)) != len(p.Identified) {
		return e, refuse(ReplacedMeanwhile, "the node has run, or another process has formatted it")
	}
	return e, nil
}

// writeCheckpoint writes the zero checkpoint. It replaces that of an interrupted run.
func (p *Plan) writeCheckpoint(records [][]byte) error {
	dir := p.options.MetadataLogDir
	logDir := disk.Join(dir, checkpoint.MetadataDir)
	if err := logdir.Make(p.disk, logDir); err != nil {
		return dirError(dir, "create", logDir, err)
	}
	name := disk.Join(logDir, checkpoint.ZeroName)
	temp := zeroTemp(name)
	if p.bootstrap {
		records = nil // they go into bootstrap.checkpoint
	}
	if err := p.writeSnapshot(temp, checkpointPerm, p.checkpointHeader(), records); err != nil {
		return dirError(dir, "write", name, err)
	}
	// Like Kafka, replace even an empty directory of that name.
	if info, err := p.disk.Stat(name); err == nil && info.IsDir() {
		if err := p.disk.Remove(name); err != nil {
			p.disk.Remove(temp)
			return dirError(dir, "replace", name, err)
		}
	}
	if err := disk.Replace(p.disk, temp, name); err != nil {
		p.disk.Remove(temp)
		return dirError(dir, "write", name, err)
	}
	return nil
}

// zeroTemp returns the temporary name of the zero checkpoint. A starting server removes such a file.
func zeroTemp(name string) string {
	return strings.TrimSuffix(name, snapshot.Suffix) + "-format" + snapshot.Suffix + ".part"
}

// removeCheckpoint removes the zero checkpoint of an interrupted run with other options. Unlike Kafka, whose node would
// start with its content.
func (p *Plan) removeCheckpoint() error {
	dir := p.options.MetadataLogDir
	if !p.formats(dir) {
		return nil
	}
	logDir := disk.Join(dir, checkpoint.MetadataDir)
	name := disk.Join(logDir, checkpoint.ZeroName)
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

// writeSnapshot writes a whole snapshot under a temporary name.
func (p *Plan) writeSnapshot(temp string, perm fs.FileMode, h snapshot.Header, records [][]byte) error {
	fill := func(out *snapshot.Writer) error { return out.Append(records...) }
	if p.snapshot != nil {
		fill = p.snapshot.ForNewCluster(p.ClusterIDProposal).WriteSnapshot
	}
	return disk.Temp(p.disk, temp, perm, func(w io.Writer) error { return snapshot.Write(w, h, fill) })
}

// replaceSnapshot writes a whole snapshot, and gives it its name.
func (p *Plan) replaceSnapshot(temp, name string, perm fs.FileMode, h snapshot.Header, records [][]byte) error {
	if err := p.writeSnapshot(temp, perm, h, records); err != nil {
		return err
	}
	err := disk.Replace(p.disk, temp, name)
	if err != nil {
		p.disk.Remove(temp)
	}
	return err
}

// writeProperties writes each meta.properties, also those that only get the cluster id. Right before that of a new
// directory gets its name, the old bootstrap.checkpoint in the directory is removed, because a formatted directory must
// not have two sets of bootstrap metadata (KIP-1170), or the new one gets its name, because a formatted directory must
// have it. If the run stops in between, the next one writes the same again.
func (p *Plan) writeProperties(now metaprops.Ensemble, records [][]byte) (err error) {
	defer func() {
		for _, d := range p.Format {
			if err != nil && d.WritesBootstrap {
				p.disk.Remove(disk.Join(d.Path, bootstrapTemp))
			}
		}
	}()
	var files []logdir.File
	for _, d := range now.Dirs {
		if slices.Contains(p.Identified, d.Path) {
			d.Properties.ClusterID = p.ClusterID
			if !p.options.Controller {
				d.Properties.Version = metaprops.V1 // which Kafka reads
			}
			files = append(files, logdir.File{Dir: d.Path, Properties: d.Properties})
		}
	}
	for _, d := range p.Format {
		name, temp := disk.Join(d.Path, checkpoint.BootstrapName), disk.Join(d.Path, bootstrapTemp)
		if d.WritesBootstrap {
			h := snapshot.Header{AppendTime: p.options.Now().UnixMilli()}
			if err := p.writeSnapshot(temp, logdir.FilePerm, h, records); err != nil {
				return dirError(d.Path, "write", temp, err)
			}
		}
		properties := metaprops.Properties{
			Version: metaprops.V1, NodeID: p.NodeID, ClusterID: p.ClusterID, DirectoryID: d.DirectoryID,
		}
		if p.ClusterID == "" {
			properties.Version = metaprops.V2
		}
		files = append(files, logdir.File{Dir: d.Path, Properties: properties, Before: func() *metaprops.DirError {
			if d.RemovesOldBootstrap {
				if err := p.disk.Remove(name); err != nil {
					return &metaprops.DirError{Op: "remove", Path: name, Err: err}
				}
				p.Removed = append(p.Removed, name)
			}
			if d.WritesBootstrap {
				if err := disk.Replace(p.disk, temp, name); err != nil {
					return &metaprops.DirError{Op: "write", Path: name, Err: err}
				}
			}
			return nil
		}})
	}
	fail := func(dir string, err *metaprops.DirError) error { return &DirError{DirError: err, Dir: dir} }
	done, err := logdir.Write(p.disk, p.options.MetadataLogDir, files, p.options.Now(), fail)
	if failed, ok := errors.AsType[*DirError](err); ok {
		failed.Done = done
	}
	return err
}
