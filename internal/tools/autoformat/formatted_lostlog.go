package autoformat

import (
	"fmt"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/tools/autoformat/inventory"
	"kstorage/metaprops"
)

// checkLog refuses a formatted controller whose metadata log was deleted. Kafka would vote without the records, or,
// alone, bootstrap an empty cluster under the old id. marker is from logdir.MarkerEvidence.
func checkLog(d inventory.Directories, alone bool, marker string) error {
	if d.Verify(metaprops.Expect{NodeID: d.NodeID}) != nil {
		return nil // format.New refuses a directory of another node, which may be in place of the one with the log
	}
	own := d.Metadata()
	c := d.ContentOf(own.Path)
	hasLog := c.HasLog()
	if hasLog.IsUnknown() {
		return logdir.Unreadable("the metadata log of this controller", own.Path, c.LogErr)
	}
	if hasLog.IsYes() || own.Properties.Version != metaprops.V1 {
		return nil
	}
	// A controller that is formatted for Kafka before 4.4 has no log until its first start.
	forOlderKafka := c.Has(checkpoint.BootstrapName).IsYes() && !logdir.HasBootstrapCopy(disk.OS, own.Path)
	onlyCopyLost := alone && d.HasTopicData()
	if forOlderKafka && marker == "" && !onlyCopyLost {
		return nil
	}
	p := &problem.Problem{
		What:  "this controller is formatted, but has lost its metadata log",
		Where: disk.Join(own.Path, checkpoint.MetadataDir),
		Fix:   logdir.FixLostVoterLog(own.Path),
	}
	if marker != "" {
		p.Where += " has no records, but " + marker
	}
	if alone {
		p.Fix = logdir.FixLostLog
	}
	if failed := d.In(metaprops.Failed); len(failed) > 0 {
		p.Fix = fmt.Sprintf("first check whether the log is in %s: %v\n%s", failed[0].Path, failed[0].Err, p.Fix)
	}
	return p
}

// keepingPartitions completes a fix that may change metadata.log.dir. The node would then no longer see a directory
// that only this setting names, and would take its partitions for lost.
func keepingPartitions(d inventory.Directories, p *problem.Problem) *problem.Problem {
	if len(d.ContentOf(d.MetadataDir).Unloaded) == 0 {
		return p
	}
	extended := *p
	extended.Fix = fmt.Sprintf("%[1]s has partitions: if it was in log.dirs at the last start, first put %[1]s back "+
		"there\n%[2]s", d.MetadataDir, p.Fix)
	return &extended
}
