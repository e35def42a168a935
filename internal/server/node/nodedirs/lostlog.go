package nodedirs

import (
	"errors"
	"fmt"
	"io/fs"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/javatext"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"
)

// MarkLog writes the markers (logdir.MarkerName). The caller has made sure that the node has a cluster id, and that its
// log has a record that is both committed and durable: from then on, no crash leaves the log empty. A failure is only
// logged, because the node can run without a marker. The next start writes it.
func (st *Storage) MarkLog() {
	st.mu.Lock()
	defer st.mu.Unlock()
	if !st.config.IsController {
		return
	}
	for _, d := range st.formatted().Dirs {
		if err := logdir.WriteMarker(st.fs, d, st.now()); err != nil {
			st.log.Warn("Cannot write the marker file that lets a later start notice if the metadata log is lost",
				"dir", d.Path, "error", err)
		}
	}
}

// checkDeletedLog is checkLostLog for a log without any file. It runs before the start creates them again, so that the
// operator can move the old ones back.
func (st *Storage) checkDeletedLog() error {
	if st.metadata().contents.hasLog {
		return nil
	}
	return st.checkLostLog(raft.Recovered{})
}

// checkLostLog refuses a voter whose log is empty, but was not always. Alone, or with other such voters, it would
// bootstrap an empty cluster under the old id, and the brokers would delete their partitions. Unlike Kafka.
func (st *Storage) checkLostLog(r raft.Recovered) error {
	if r.LogEnd > 0 || !st.config.IsController || st.clusterID == "" || st.metadata().State != metaprops.Formatted {
		return nil
	}
	sets := st.config.voterSets(r)
	voters := sets[len(sets)-1]
	what := "this voter has lost its log, and its vote could make the quorum lose committed metadata"
	fix := logdir.FixLostVoterLog(st.config.MetadataDir)
	switch {
	case len(voters) == 0: // a dynamic quorum has its voters in the log, and would know this one by its directory id
		what = "this controller has lost its log. If it is a voter, " +
			"its vote could make the quorum lose committed metadata"
	case !st.config.isVoter(voters, st.DirectoryID()):
		return nil
	case len(voters) == 1:
		what, fix = "the only voter has lost its log", logdir.FixLostOnlyLog
	}
	newCluster := "only for a new cluster, empty the log directories and format them with a new cluster id"
	evidence := logdir.MarkerEvidence(st.fs, st.formatted(), len(voters) == 1)
	// The cases without a marker are for directories that only Kafka or an older release has run.
	switch neverStarted := len(r.Snapshots) > 0 && isBlank(r); {
	case evidence != "":
	case len(voters) == 1 && st.LearnedID() && !neverStarted: // format can add the id before the first start
		evidence = "the node once learned its cluster id from records there"
	case len(voters) > 0 && len(r.Snapshots) == 0 && st.lacksBootstrapFile():
		evidence = "a formatted controller has a zero checkpoint there, or " + checkpoint.BootstrapName +
			" of Kafka before 4.4 beside it"
		newCluster = "only if the cluster has never run, and a script wrote meta.properties: delete that file in each " +
			"log directory, and let the script run\n" +
			st.config.Arguments.Kstorage("format").WithOption("--cluster-id", javatext.UndoLatin1(st.clusterID)).String()
	default:
		return nil
	}
	return &problem.Problem{
		What:  fmt.Sprintf("the metadata log of cluster %s is empty: %s", st.clusterID, what),
		Where: fmt.Sprintf("%s has no records, but %s", st.PartitionDir(), evidence),
		Fix:   fix + "\n" + newCluster,
	}
}

// lacksBootstrapFile reports whether the metadata directory was formatted with an id, and has no bootstrap.checkpoint
// that stands for a zero checkpoint.
func (st *Storage) lacksBootstrapFile() bool {
	_, err := st.fs.Stat(disk.Join(st.config.MetadataDir, checkpoint.BootstrapName))
	lacks := errors.Is(err, fs.ErrNotExist) || logdir.HasBootstrapCopy(st.fs, st.config.MetadataDir)
	return st.metadata().Properties.Version == metaprops.V1 && lacks
}
