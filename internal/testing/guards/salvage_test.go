package guards

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/storage/partitionlog"
	"kstorage/internal/storage/raftlog"
)

// This file has the accidents that take only some files or disks of a broker, and their ways out.

// writeFiles writes the directory of a replica. Kafka may put off partition.metadata until the first record.
func (r *replica) writeFiles(path string) {
	must(os.Mkdir(path, 0o755))
	if r.last == nil {
		writeFile(path, segmentName(0), nil)
		return
	}
	writeFile(path, segmentName(0), []byte("records"))
	writeFile(path, raftlog.EpochStartsName, []byte("0\n1\n0 0\n"))
	if !r.withoutID {
		writeFile(path, raftlog.PartitionMetadataName, []byte("version: 0\ntopic_id: "+kafkaid.String(r.topicID)))
	}
}

// removeTopicID is an operator who deletes old files. The checkpoint still lists that replica.
func (n *node) removeTopicID(p partition) {
	v := n.volumeOf(p)
	if v == nil || v.highWatermarks.replicas[p.name] != v.replica(p) || v.replica(p).last == nil {
		return
	}
	v.replica(p).withoutID = true
	v.written = false
	n.wasWorking = false
}

// removeSegments is a job that deletes all files of an idle partition, but not its directory.
func (w *world) removeSegments(p partition, n *node) {
	v := n.volumeOf(p)
	if v == nil || v.replica(p).last == nil {
		return
	}
	w.removeReplica(p, n)
	if v.replica(p) == nil {
		v.emptied = append(v.emptied, p.name)
	}
}

// renameStrays is what a starting broker does with the replicas that lack their topic id. Their records still count,
// unless the metadata has promised them from another leader.
func (w *world) renameStrays(n *node, v *volume) {
	for p := range w.committedPartitions() {
		r := v.replica(p)
		switch {
		case r == nil || !r.withoutID:
		case p.Leader != metadata.NoLeader && p.Leader != n.id:
			w.excuse(strayFollower)
		default:
			v.strays[p.name] = r
		}
	}
	maps.DeleteFunc(v.replicas, func(_ string, r *replica) bool { return r.withoutID })
}

// copiesOf returns a volume's replica of a partition and its stray copy, as far as it has them.
func (v *volume) copiesOf(p partition) []*replica {
	return slices.DeleteFunc([]*replica{v.replicas[p.name], v.strays[p.name]}, func(r *replica) bool {
		return r == nil || r.topicID != p.topic.ID
	})
}

var (
	printedTopicIDCommand = regexp.MustCompile(`missing files: kstorage format --auto .*--write-topic-ids`)
	printedTopicIDCopy    = regexp.MustCompile(`copy partition.metadata with cp -p`)
	printedBeforeVoters   = regexp.MustCompile(`the replicas of broker \d+, .*, and for `)
)

// writeTopicIDs makes the node's next boots run the printed command.
func (*world) writeTopicIDs(n *node) (changed bool) {
	changed = !n.writesTopicIDs
	n.writesTopicIDs = true
	return changed
}

// copyTopicIDs gives a node's replicas the partition.metadata of their topic, unless that was created again.
func (w *world) copyTopicIDs(n *node) (changed bool) {
	for p := range w.committedPartitions() {
		if v := n.volumeOf(p); v != nil && v.replica(p).withoutID {
			v.replica(p).withoutID = false
			v.written = false
			changed = true
		}
	}
	return changed
}

// readTopicIDs finds the files that a run has written. A wrong id would lose the records.
func (w *world) readTopicIDs(n *node) {
	for _, dir := range n.logDirs {
		for name, r := range n.volumes[dir].replicas {
			id, isWritten := partitionlog.TopicID(disk.OS, filepath.Join(w.path(n, dir), name)).Get()
			if !r.withoutID || !isWritten {
				continue
			}
			if id != r.topicID {
				w.fail("%v gives %s the topic id %v, but it had %v", n, name, id, r.topicID)
			}
			r.withoutID = false
		}
	}
}

// removeAllButProperties is rm -rf *-* in each directory of a broker. It spares a controller, whose log has its own
// accident, and a broker that has left no hidden file by which a guard could tell it from a new one.
func (n *node) removeAllButProperties() {
	hasHiddenFile := n.metadata().locked || n.metadata().cleanEpoch != noBrokerEpoch
	if n.controller || !hasHiddenFile {
		return
	}
	for _, dir := range n.directories() {
		v := n.volumes[dir]
		v.removeLog()
		clear(v.replicas)
		clear(v.strays)
		v.deleted = nil
		v.emptied = nil
		v.highWatermarks = offsetCheckpoint{}
		v.recoveryPoints = offsetCheckpoint{}
		v.cleared = true
	}
	n.wasWorking = false
}

// takeDiskOf leaves an empty directory in place of the disk with a partition. /etc/fstab does not list that disk.
func (n *node) takeDiskOf(p partition, isLost bool) {
	i := slices.IndexFunc(n.logDirs, func(dir string) bool { return n.volumes[dir].replica(p) != nil })
	switch {
	case i < 0:
	case isLost:
		n.loseDisk(n.logDirs[i])
	default:
		n.unmount(n.logDirs[i], false)
	}
}

// hasOnlyReplica reports whether a volume has records of a partition that has no other replica.
func (w *world) hasOnlyReplica(v *volume) bool {
	return slices.ContainsFunc(slices.Collect(w.committedPartitions()), func(p partition) bool {
		return p.Replicas.Len() == 1 && v.replica(p) != nil && v.replica(p).last != nil
	})
}

var (
	printedLostDisk   = regexp.MustCompile(`only if that disk is lost, give up`)
	printedMountPoint = regexp.MustCompile(`take (.*) out of log.dirs`)
)

// giveUpDisk takes one of the ways out for a lost disk with only replicas. Neither may cost another partition records.
func (w *world) giveUpDisk(r refusal) bool {
	n := r.node
	printed := printedMountPoint.FindStringSubmatch(r.text)
	if printed == nil || oneIn(w.random, 2) {
		return n.acceptLoss()
	}
	before := len(n.logDirs)
	n.logDirs = slices.DeleteFunc(slices.Clone(n.logDirs), func(dir string) bool { return w.path(n, dir) == printed[1] })
	return len(n.logDirs) < before
}

// bootSalvaging boots a node in a step of a longer procedure, and follows the ways out that need no other node.
func (w *world) bootSalvaging(n *node) []refusal {
	for {
		refusals := w.bootNodes(n)
		if refusals == nil || !w.salvage(refusals[0]) {
			return refusals
		}
	}
}

func (w *world) salvage(r refusal) (changed bool) {
	isBeforeVoters := printedBeforeVoters.MatchString(r.text)
	if isBeforeVoters {
		w.count("a voter names its replicas before the voters")
	}
	if printedLostDisk.MatchString(r.text) {
		return w.mount(r.node) || w.giveUpDisk(r)
	}
	if strings.Contains(r.text, "only to give up the remote segments too") {
		return w.mount(r.node) || w.rebuildOrGiveUp(r)
	}
	if printedTopicIDCopy.MatchString(r.text) {
		return w.copyTopicIDs(r.node)
	}
	if printedTopicIDCommand.MatchString(r.text) {
		return w.writeTopicIDs(r.node)
	}
	return isBeforeVoters && (w.mount(r.node) || w.rebuildNamed(r))
}
