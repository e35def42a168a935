package format

import (
	"errors"
	"slices"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

// chooseDirectories decides which directories are formatted.
func (p *planner) chooseDirectories() error {
	var formatted, empty []*directory
	for i := range p.dirs {
		switch d := &p.dirs[i]; {
		case d.State == metaprops.Formatted:
			formatted = append(formatted, d) // even if it is unusable: Apply does not change it
			p.Formatted = append(p.Formatted, d.Path)
		case d.unusable != nil:
			p.Skipped = append(p.Skipped, d.unusable)
		default:
			empty = append(empty, d)
		}
	}
	if len(formatted) > 0 && !p.options.IgnoreFormatted && (len(p.Identified) == 0 || len(empty) > 0) {
		e := &AlreadyFormattedError{Dir: formatted[0].Path, Unusable: p.Skipped, Hint: p.releaseHint()}
		for _, d := range empty {
			e.Unformatted = append(e.Unformatted, d.Path)
		}
		return e
	}
	if err := p.refuseUnusable(len(formatted) > 0); err != nil {
		return err
	}
	var errs []error
	for _, d := range empty {
		errs = append(errs, p.refuseEmpty(d, formatted))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	for _, d := range empty {
		p.Format = append(p.Format, Directory{Path: d.Path, Kind: p.kind(d.Path), DirectoryID: d.Properties.DirectoryID})
	}
	return nil
}

// bootstrapsQuorum reports whether the options name the first voters.
func (p *planner) bootstrapsQuorum() bool {
	return p.options.Standalone || p.options.InitialControllers != nil
}

// refuseUnusable decides whether unusable directories stop the run. On a formatted node, an unusable data directory is
// a failed disk, and is skipped. The node does not start without its metadata directory, though. Unlike Kafka, a first
// format needs all directories: the node would miss a skipped one when it starts.
//
// Kafka takes only a directory that it cannot read for a failed disk. It stops at one without meta.properties.
func (p *planner) refuseUnusable(nodeFormatted bool) error {
	if len(p.ensemble.In(metaprops.Failed)) == len(p.dirs) {
		return &UnusableError{p.Skipped}
	}
	var errs []error
	for _, d := range p.Skipped {
		stopsKafka := p.lacksProperties(d.Dir) && p.runsKafka()
		if !nodeFormatted || d.Dir == p.options.MetadataLogDir || stopsKafka {
			errs = append(errs, d)
		}
	}
	return errors.Join(errs...)
}

// lacksProperties reports whether a directory is known to have no meta.properties.
func (p *planner) lacksProperties(dir string) bool {
	return slices.ContainsFunc(p.ensemble.In(metaprops.Empty), func(d metaprops.Dir) bool { return d.Path == dir })
}

// runsKafka reports whether the caller or the files show that the server is Kafka. Only Kafka stores partitions.
func (p *planner) runsKafka() bool {
	expected := p.options.Kafka
	return expected >= KafkaLikely || (expected >= KafkaAssumed && logdir.HasPartitions(p.disk, p.ensemble))
}

// refuseEmpty refuses a directory without meta.properties if formatting it would do harm.
func (p *planner) refuseEmpty(d *directory, formatted []*directory) error {
	if d.hasLiveLog() {
		return p.lostProperties(d)
	}
	if d.Path != p.options.MetadataLogDir || len(formatted) == 0 {
		return nil
	}
	if !p.options.Standalone {
		return p.refuseOnlyVoter()
	}
	r := refuse(LostMetadata, "%s belongs to an already bootstrapped node %d, but its metadata directory %s is empty: "+
		"--standalone would start a second, empty cluster", formatted[0].Path, p.NodeID, d.Path)
	r.Hint = p.fixLogElsewhere()
	return r
}

// refuseOnlyVoter refuses an empty metadata log for the only voter, if the node may have partitions. No leader would
// fill that log, so the broker would find none of its topics in it, and rename their directories to -stray.
func (p *planner) refuseOnlyVoter() error {
	isOnlyVoter := p.options.OnlyStaticVoter || (len(p.initial) == 1 && p.voter() != nil)
	// An unusable directory, such as a broken link, may stand for a volume that is not mounted.
	mayHavePartitions := func(d directory) bool { return d.unusable != nil || logdir.MayHavePartitions(p.disk, d.Path) }
	i := slices.IndexFunc(p.dirs, mayHavePartitions)
	if !isOnlyVoter || i < 0 {
		return nil
	}
	r := refuse(LostMetadata, "node %d is the only voter, but its metadata directory %s is empty: it would start an "+
		"empty cluster, and discard any partitions in %s",
		p.NodeID, p.options.MetadataLogDir, p.dirs[i].Path)
	r.Hint = p.fixLogElsewhere()
	if r.Hint == "" && p.options.OnlyStaticVoter { // a dynamic quorum may have got more voters
		r.Hint = "check that the disk is mounted. If it is lost:\n" + logdir.FixLostOnlyLog
	}
	return r
}

// lostProperties refuses a directory with a metadata log that is in use. With a new directory id, the node would no
// longer be a voter, and a new zero checkpoint would not belong to the log.
func (p *planner) lostProperties(d *directory) error {
	logDir := disk.Join(d.Path, checkpoint.MetadataDir)
	r := refuse(LostProperties, "%s has a metadata log, but %s has no meta.properties", logDir, d.Path)
	r.Hint = storedlog.FixLostProperties(p.disk, p.ensemble, d.Path, p.NodeID)
	return r
}

func (p *planner) kind(path string) string {
	switch {
	case path != p.options.MetadataLogDir:
		return DataDirectory
	case p.options.Standalone || p.voter() != nil:
		return DynamicMetadataVoterDirectory
	case p.options.InitialControllers != nil:
		return DynamicMetadataDirectory
	}
	return MetadataDirectory
}

// voter returns this node as one of the initial controllers, or nil if it is not one of them.
func (p *planner) voter() *checkpoint.Voter {
	for i := range p.initial {
		if p.initial[i].NodeID == p.NodeID {
			return &p.initial[i]
		}
	}
	return nil
}
