package logdir

import (
	"errors"
	"io/fs"
	"time"

	"kstorage/internal/base/disk"
	"kstorage/metaprops"
)

// CleanShutdownName is the file by which a Kafka broker claims that it still has all its records (KIP-966).
const CleanShutdownName = ".kafka_cleanshutdown"

// MarkerName is a file beside each meta.properties of a controller whose log has had committed metadata. Without it, a
// voter whose log was deleted looks like one that was just formatted for Kafka 4.3 or older. It has the ids of that
// meta.properties, so that it says nothing about a directory that was formatted for another cluster since. Kafka
// ignores the file.
const MarkerName = "metadata-log.marker"

const markerComment = "# This node has had a metadata log. As a voter, kstorage refuses to start with an empty one.\n"

// WriteMarker durably writes the marker of a formatted directory, unless it is up to date.
func WriteMarker(fsys disk.FS, d metaprops.Dir, date time.Time) error {
	name := disk.Join(d.Path, MarkerName)
	if p, err := ReadMarker(fsys, d.Path); err == nil && p == d.Properties {
		return nil
	}
	content := append([]byte(markerComment), d.Properties.Encode(date)...)
	if err := disk.TempBytes(fsys, name+".tmp", FilePerm, content); err != nil {
		return err
	}
	return disk.Replace(fsys, name+".tmp", name)
}

// ReadMarker returns the ids in the marker of a log directory.
func ReadMarker(fsys disk.FS, dir string) (metaprops.Properties, error) {
	data, err := fsys.ReadFile(disk.Join(dir, MarkerName))
	if err != nil {
		return metaprops.Properties{}, err
	}
	return metaprops.Decode(data)
}

// MarkerEvidence names the marker which shows that a controller has had a log in its cluster, or returns "". The text
// continues "the log has no records, but". The versions of the files do not count: a downgrade changes them.
//
// One of several voters gets a new log by a format with a new directory id. The only voter cannot do that, so the
// markers of all its directories count, whatever their directory ids.
func MarkerEvidence(fsys disk.FS, e metaprops.Ensemble, onlyVoter bool) string {
	clusterID, _ := e.ClusterID()
	if clusterID == "" {
		return "" // the node would bootstrap under a new id
	}
	for _, d := range e.In(metaprops.Formatted) {
		if !onlyVoter && d.Path != e.MetadataDir {
			continue
		}
		name := disk.Join(d.Path, MarkerName)
		switch p, err := ReadMarker(fsys, d.Path); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil, p.ClusterID == "":
			return name + " may show that it had some. That file is unreadable: delete it when you format the node again"
		case p.ClusterID == clusterID && (onlyVoter || p.DirectoryID == d.Properties.DirectoryID):
			return name + " shows that it had some"
		}
	}
	return ""
}
