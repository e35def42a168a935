package metaprops

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
)

// Report has the findings of Kafka's command kafka-storage info about the log directories of a node.
type Report struct {
	Found      []string // the directories that exist, sorted
	Metadata   string   // the first valid file, such as {cluster.id=…, node.id=1, version=1}; "" if there is none
	Problems   []string // a sentence for each problem that Kafka's command reports
	Warnings   []string // a sentence for each problem that it overlooks
	Unreadable error    // a *DirError for each file that is not a properties file, joined
}

// Report returns what kafka-storage info finds. nodeID is the configured node id, or NoNode.
func (e Ensemble) Report(nodeID int32) Report { return e.report(nodeID, false) }

// ZooKeeperReport is Report for the configuration of a broker under ZooKeeper, which needs version 0. It has the
// findings of Kafka 3.9, the last release that reads such a configuration.
func (e Ensemble) ZooKeeperReport(brokerID int32) Report { return e.report(brokerID, true) }

func (e Ensemble) report(nodeID int32, usesZooKeeper bool) Report {
	// These are Kafka's checks, with their gaps: each file is compared only with the first readable one, and node ids
	// only if the cluster ids are equal. Unlike Kafka: a duplicate directory id is a problem; a directory that cannot
	// be searched is not reported as unformatted; and a file of version 2 without cluster.id, which the node will
	// learn, is not a mismatch.
	var r Report
	dirs := slices.Clone(e.Dirs)
	slices.SortStableFunc(dirs, func(a, b Dir) int { return strings.Compare(a.Path, b.Path) })
	problem := func(format string, args ...any) { r.Problems = append(r.Problems, fmt.Sprintf(format, args...)) }
	warning := func(format string, args ...any) { r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...)) }
	var first *Dir
	owners := map[DirectoryID]string{}
	for i, d := range dirs {
		path := javaPath(d.Path)
		inaccessible := d.State == Failed && (d.Err.Op == opStat || d.Err.Op == opOpen)
		if !d.Missing && !inaccessible {
			r.Found = append(r.Found, path)
		}
		p := d.Properties
		switch {
		case d.Missing:
			problem("%s does not exist", path)
		case d.State == Empty:
			problem("%s is not formatted.", path)
		case d.State == Failed:
			r.failed(d, path)
		case first == nil:
			first = &dirs[i]
		case clusterIDsDiffer(p, first.Properties):
			problem("Mismatched cluster IDs between storage directories.")
		case p.NodeID != first.Properties.NodeID:
			problem("Mismatched node IDs between storage directories.")
		}
		if d.State != Formatted {
			continue
		}
		if p.Blank() {
			warning("%s", d.DescribeBlank())
		}
		if p.NodeID != NoNode && nodeID != NoNode && p.NodeID != nodeID {
			warning("%s has node id %d, but %d is configured; the server will not start", d.File(), p.NodeID, nodeID)
		}
		if p.ReservedDirectoryID() {
			warning("%s has the reserved directory id %s; the server will not start", d.File(), p.DirectoryID)
		} else if owner, found := owners[p.DirectoryID]; found {
			problem("Duplicate directory ID %s found. It is the ID of %s and of %s.", p.DirectoryID, owner, path)
		} else if !p.DirectoryID.IsZero() {
			owners[p.DirectoryID] = path
		}
	}
	if first == nil {
		return r
	}
	r.Metadata = first.Properties.text()
	switch isLegacy := first.Properties.Version == V0; {
	case isLegacy && !usesZooKeeper:
		problem("The kafka configuration file appears to be for a cluster in KRaft mode, " +
			"but the directories are formatted for legacy mode.")
	case !isLegacy && usesZooKeeper:
		problem("The kafka configuration file appears to be for a legacy cluster, " +
			"but the directories are formatted for a cluster in KRaft mode.")
	}
	return r
}

// failed adds a directory that cannot be used: to Problems, or to Unreadable if Kafka's tool would stop at its file.
func (r *Report) failed(d Dir, path string) {
	_, isValue := errors.AsType[*ValueError](d.Err)
	switch {
	case d.Err.Op == opStat && errors.Is(d.Err, syscall.ENOTDIR):
		r.Problems = append(r.Problems, path+" does not exist")
	case d.Err.Op == opOpen:
		r.Problems = append(r.Problems, path+" is not a directory")
	case isValue:
		r.Problems = append(r.Problems, fmt.Sprintf("Error loading %s: %v", d.Err.Path, d.Err.Err))
	case d.Err.Path == d.Path:
		r.Problems = append(r.Problems, fmt.Sprintf("%s is not readable: %v", path, d.Err.Err))
	default:
		r.Unreadable = errors.Join(r.Unreadable, d.Err)
	}
}

func clusterIDsDiffer(a, b Properties) bool {
	awaitsID := func(p Properties) bool { return p.Version == V2 && p.ClusterID == "" }
	if awaitsID(a) || awaitsID(b) {
		return false
	}
	return a.ClusterID != b.ClusterID || a.hasClusterID() != b.hasClusterID()
}

// text returns the properties as Java prints a sorted map.
func (p Properties) text() string {
	var pairs []string
	for _, property := range p.properties() {
		pairs = append(pairs, property.key+"="+property.value)
	}
	slices.Sort(pairs)
	return "{" + strings.Join(pairs, ", ") + "}"
}
