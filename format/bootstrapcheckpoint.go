package format

import (
	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"
)

const bootstrapTemp = checkpoint.BootstrapName + ".tmp" // as in Kafka

// swapBootstrap deletes the old bootstrap.checkpoint of a directory, or gives the new one its name. It runs right
// before meta.properties gets its name, so a formatted directory always has the right file. If the run stops in
// between, the next one does the same again.
func (p *Plan) swapBootstrap(d Directory) *metaprops.DirError {
	name := disk.Join(d.Path, checkpoint.BootstrapName)
	switch {
	case d.RemovesOldBootstrap:
		return p.deleteBootstrapCheckpoint(name)
	case d.WritesBootstrap:
		if err := disk.Replace(p.disk, disk.Join(d.Path, bootstrapTemp), name); err != nil {
			return &metaprops.DirError{Op: "write", Path: name, Err: err}
		}
	}
	return nil
}

// deleteBootstrapCheckpoint deletes a file that the zero checkpoint replaces, because a formatted directory must not
// have two sets of bootstrap metadata (KIP-1170).
func (p *Plan) deleteBootstrapCheckpoint(name string) *metaprops.DirError {
	if err := p.disk.Remove(name); err != nil {
		return &metaprops.DirError{Op: "remove", Path: name, Err: err}
	}
	p.Removed = append(p.Removed, name)
	return nil
}

// writeBootstrapTemp writes the new bootstrap.checkpoint under its temporary name, if the directory gets one.
func (p *Plan) writeBootstrapTemp(d Directory, records [][]byte) error {
	if !d.WritesBootstrap {
		return nil
	}
	temp := disk.Join(d.Path, bootstrapTemp)
	header := snapshot.Header{AppendTime: p.options.Now().UnixMilli()}
	if err := p.writeSnapshot(temp, logdir.FilePerm, header, records); err != nil {
		return dirError(d.Path, "write", temp, err)
	}
	return nil
}

// removeBootstrapTemps cleans up after a failure. The next run replaces a file that stays.
func (p *Plan) removeBootstrapTemps() {
	for _, d := range p.Format {
		if d.WritesBootstrap {
			p.disk.Remove(disk.Join(d.Path, bootstrapTemp))
		}
	}
}
