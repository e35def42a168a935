package format

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

// KafkaExpectation is how sure the caller is that Apache Kafka, and not kstorage, will start on the files. No release
// of Kafka reads a meta.properties of version 2, or a ClusterIdRecord. The expectation decides what New does if the
// node would have either after Apply.
//
// Kafka also stops at a data directory without meta.properties. If New cannot format such a directory, it returns a
// *DirError for KafkaLikely and KafkaCertain. For KafkaAssumed and KafkaPossible, it does so only if the node has
// partitions. Otherwise it skips the directory.
type KafkaExpectation int

// The expectations, in ascending order. KafkaAssumed is for a caller that has no sign of Kafka, and expects it only
// because most servers are Kafka. KafkaPossible is for one that has a sign, such as an installed Kafka.
const (
	KafkaUnexpected KafkaExpectation = iota // New does not look for such files
	KafkaAssumed                            // New warns, unless the node has run at features.KIP1262, which Kafka cannot
	KafkaPossible                           // New warns
	KafkaLikely                             // New refuses a node that has never run; kstorage has run any other one
	KafkaCertain                            // New refuses
)

// checkKafkaReads applies Options.Kafka, to a node of any role.
func (p *planner) checkKafkaReads() error {
	expected := p.options.Kafka
	if expected == KafkaUnexpected {
		return nil
	}
	p.warnOfSpecialFiles()
	what := p.findUnreadable()
	if what == "" || (expected == KafkaAssumed && p.hasRunWithClusterID()) {
		return nil
	}
	isUnused := p.hasNeverRun()
	r := refuse(WrongServer, "%s", what)
	r.Hint = p.fixUnreadable(isUnused)
	if expected == KafkaCertain || (expected == KafkaLikely && isUnused) {
		r.Hint += "\nIf the server is kstorage, " + fixExpectation(isUnused) + "."
		return r
	}
	p.warning("%s. %s", r.Reason, r.Hint)
	return nil
}

// hasRunWithClusterID reports whether the node keeps a metadata log that it has written with a ClusterIdRecord.
func (p *planner) hasRunWithClusterID() bool {
	hasRecords, err := raftlog.HasRecords(p.disk, p.metadataLog())
	return err == nil && hasRecords && loadsClusterID(p.disk, p.metadataLog())
}

// fixExpectation says how to remove each sign of Kafka for which the node would be refused.
func fixExpectation(isUnused bool) string {
	if isUnused {
		return "call the program by its own name, outside a distribution of Kafka, and without --kafka-version"
	}
	return "leave out --kafka-version"
}

// warnOfSpecialFiles names each pipe and device among the files that a starting server loads.
func (p *planner) warnOfSpecialFiles() {
	files, _ := storedlog.List(p.disk, p.metadataLog())
	for _, file := range slices.Concat(files.Zero, files.Snapshots, files.Tail) {
		if info, err := p.disk.Stat(file); err == nil && !info.Mode().IsRegular() {
			p.warning("cannot read %s: %v", file, disk.ErrSpecial)
		}
	}
}

// findUnreadable describes the first file at which Kafka would stop after Apply, or returns "".
func (p *planner) findUnreadable() string {
	for _, d := range p.ensemble.In(metaprops.Formatted) {
		if slices.Contains(p.Identified, d.Path) {
			d.Properties = p.withClusterID(d.Properties)
		}
		if d.Properties.Version == metaprops.V2 {
			return fmt.Sprintf("Kafka cannot read %s, which has version 2", d.File())
		}
	}
	switch {
	case len(p.Format) > 0 && p.propertiesVersion() == metaprops.V2:
		return fmt.Sprintf("Kafka cannot read %s, which gets version 2", disk.Join(p.Format[0].Path, metaprops.FileName))
	case p.ClusterIDProposal != "":
		return fmt.Sprintf("Kafka cannot read %s, which gets a ClusterIdRecord", p.zeroPath())
	case !p.formats(p.options.MetadataLogDir) && loadsClusterID(p.disk, p.metadataLog()):
		return fmt.Sprintf("Kafka cannot read %s, which has a ClusterIdRecord", p.metadataLog())
	}
	return ""
}

// loadsClusterID reports whether a ClusterIdRecord is among the records that a starting server loads: those of the
// newest checkpoint, and of the log after it. It skips what it cannot read. That is a record of a newer Kafka, or a
// fault that the server reports.
func loadsClusterID(fsys disk.FS, logDir string) bool {
	files, _ := storedlog.List(fsys, logDir)
	checkpoints := slices.Concat(files.Zero, files.Snapshots)
	if len(checkpoints) > 0 {
		// The level at the beginning of a large snapshot shows whether the record follows.
		newest, _ := readBootstrap(fsys, checkpoints[len(checkpoints)-1])
		if newest.version().SupportsClusterID() {
			return true
		}
	}
	scan := storedlog.Scan{
		Skip:  storedlog.SkipAll,
		Types: []*record.Message{record.ClusterIDMessage},
		From:  files.SnapshotEnd,
	}
	for range scan.Files(fsys, files.Tail...) {
		return true
	}
	return false
}

// hasNeverRun reports whether all directories are known to have no record, no vote and no partition, so that emptying
// them loses nothing. That is stricter than the condition of a rewrite, which keeps the log.
func (p *planner) hasNeverRun() bool {
	hasLostMetadata := len(p.Formatted) > 0 && p.formats(p.options.MetadataLogDir)
	hasMarker := logdir.MarkerEvidence(p.disk, p.ensemble, true) != ""
	if hasLostMetadata || hasMarker || logdir.HasPartitions(p.disk, p.ensemble) {
		return false
	}
	return !slices.ContainsFunc(p.dirs, func(d directory) bool {
		return d.unusable != nil || p.mayHaveUsedLog(d)
	})
}

func (p *planner) mayHaveUsedLog(d directory) bool {
	hasRecords, err := raftlog.HasRecords(p.disk, disk.Join(d.Path, checkpoint.MetadataDir))
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	return hasRecords || slices.Contains(d.metadata, raftlog.QuorumStateName)
}

// fixUnreadable returns the way to files that Kafka reads, in whole sentences.
func (p *planner) fixUnreadable(isUnused bool) string {
	isBrokerWithoutID := !p.options.Controller && p.ClusterID == ""
	start := shell.Kstorage("start")
	switch {
	case p.IDRefusal != nil:
		return fmt.Sprintf("To use Kafka, %s.", p.IDRefusal.Hint)
	case len(p.Formatted) == 0 || isBrokerWithoutID:
		return fmt.Sprintf("To use Kafka, format the node %s.", p.optionsForKafka())
	case isUnused:
		return fmt.Sprintf("This node has never run. To use Kafka, empty its log directories, and format it again %s.",
			p.optionsForKafka())
	case p.ClusterID == "":
		return fmt.Sprintf("This node has no cluster id yet. To use Kafka, format it with --cluster-id and without "+
			"--kafka-version. Then run %v, which converts the files.", start)
	}
	return fmt.Sprintf("Keep the directories. To use Kafka, first run %v on them, which converts the files once the "+
		"cluster is at metadata.version %s or below. See docs/without-cluster-id.md for the downgrade.",
		start, features.LatestKafka)
}

// optionsForKafka says with which options an empty node gets files that Kafka reads.
func (p *planner) optionsForKafka() string {
	zero, _ := readBootstrap(p.disk, p.zeroPath()) // the server reports a file that cannot be read
	if p.Restored != nil || zero.restored {
		level := cmp.Or(zero.version(), p.MetadataVersion)
		return fmt.Sprintf("with --restore, --cluster-id and --release-version %s", level.WithoutClusterID())
	}
	const withID = "with --cluster-id or with --auto"
	if !p.DefaultVersion && p.MetadataVersion.SupportsClusterID() {
		return fmt.Sprintf("%s, at a metadata.version up to %s", withID, p.MetadataVersion.WithoutClusterID())
	}
	return withID
}
