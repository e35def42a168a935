package format

import (
	"errors"
	"io"
	"io/fs"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/scram"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"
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
	release, failed := p.lock()
	if failed != nil {
		return failed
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
		err = p.writeZeroCheckpoint(records)
	} else if p.forOlderServer {
		err = p.removeZeroCheckpoint()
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

// writeSnapshot writes a whole snapshot under a temporary name.
func (p *Plan) writeSnapshot(temp string, perm fs.FileMode, h snapshot.Header, records [][]byte) error {
	fill := func(out *snapshot.Writer) error { return out.Append(records...) }
	if p.snapshot != nil {
		fill = p.snapshot.ForNewCluster(p.ClusterIDProposal).WriteSnapshot
	}
	write := func(w io.Writer) error { return snapshot.Write(w, h, fill) }
	return disk.TempFor(p.disk, temp, perm, ownerFor(perm), write)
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
