package storage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"kstorage/checkpoint"
	"kstorage/internal/disk"
	"kstorage/internal/logdir"
	"kstorage/internal/problem"
	"kstorage/internal/raft"
	"kstorage/metaprops"
)

// markerName is a file beside each meta.properties of a controller whose log has had committed metadata. Without it, a
// voter whose log was deleted looks like one that was just formatted for Kafka 4.3 or older. It has the ids of that
// meta.properties, so that it says nothing about a directory that was formatted for another cluster since. Kafka
// ignores the file.
const markerName = "metadata-log.marker"

const markerComment = "# This node has had a metadata log. As a voter, kstorage refuses to start with an empty one.\n"

// MarkLog writes the markers. The caller has made sure that the node has a cluster id, and that its log has a record
// that is both committed and durable: from then on, no crash leaves the log empty. A failure is only logged, because
// the node can run without a marker. The next start writes it.
func (st *Storage) MarkLog() {
	st.mu.Lock()
	defer st.mu.Unlock()
	if !st.s.IsController {
		return
	}
	for _, d := range st.online(metaprops.Formatted) {
		if p, err := st.readMarker(d); err == nil && p == d.Properties {
			continue
		}
		name := disk.Join(d.Path, markerName)
		err := disk.Temp(st.fs, name+".tmp", logdir.FilePerm, func(w io.Writer) error {
			_, err := w.Write(append([]byte(markerComment), d.Properties.Encode(st.now())...))
			return err
		})
		if err == nil {
			err = disk.Replace(st.fs, name+".tmp", name)
		}
		if err != nil {
			st.log.Warn("Cannot write the marker by which a start detects a lost metadata log", "file", name, "error", err)
		}
	}
}

func (st *Storage) readMarker(d *logDir) (metaprops.Properties, error) {
	data, err := st.fs.ReadFile(disk.Join(d.Path, markerName))
	if err != nil {
		return metaprops.Properties{}, err
	}
	return metaprops.Decode(data)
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
	sets := st.s.voterSets(r)
	voters := sets[len(sets)-1]
	if r.LogEnd > 0 || st.metadata().State != metaprops.Formatted || !st.s.isVoter(voters, st.DirectoryID()) {
		return nil
	}
	evidence := st.evidenceOfLog(r, len(voters) == 1)
	if evidence == "" {
		return nil
	}
	what, fix := "this voter has lost its log, and its vote could undo commits", logdir.FixLostVoterLog(st.s.MetadataDir)
	if len(voters) == 1 {
		what, fix = "the only voter has lost its log", logdir.FixLostOnlyLog
	}
	return &problem.Problem{
		What:  fmt.Sprintf("the metadata log of cluster %s is empty: %s", st.clusterID, what),
		Where: fmt.Sprintf("%s has no records, but %s", st.PartitionDir(), evidence),
		Fix:   fix + "\nonly for a new cluster, empty the log directories and format them with a new cluster id",
	}
}

// evidenceOfLog says what shows that the empty log r has lost its files or records, or returns "".
func (st *Storage) evidenceOfLog(r raft.Recovered, onlyVoter bool) string {
	if st.clusterID == "" {
		return "" // it would bootstrap under a new id
	}
	own := st.metadata()
	for _, d := range st.online(metaprops.Formatted) {
		// One of several voters gets a new log by a format with a new directory id. For the only voter, that is no way out.
		if !onlyVoter && d != own {
			continue
		}
		switch p, err := st.readMarker(d); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil, p.ClusterID == "", // it may be this cluster's
			p.ClusterID == st.clusterID && (onlyVoter || p.DirectoryID == d.Properties.DirectoryID):
			return disk.Join(d.Path, markerName) + " shows that it had some"
		}
	}
	// The rest is for directories that only Kafka or an older release has run.
	if onlyVoter && st.LearnedID() {
		return "the node has learned its cluster id from it"
	}
	_, err := st.fs.Stat(disk.Join(own.Path, checkpoint.BootstrapName))
	if own.Properties.Version == metaprops.V1 && len(r.Snapshots) == 0 && errors.Is(err, fs.ErrNotExist) {
		return "a formatted controller has a zero checkpoint there, or " + checkpoint.BootstrapName + " beside it"
	}
	return ""
}
