package logdir

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/metaprops"
)

// kafkaNames match what Kafka and kstorage write into a log directory beside the partitions, with the temporary files.
var kafkaNames = []string{
	metaprops.FileName + "*", checkpoint.BootstrapName + "*", checkpoint.MetadataDir, LockFile, CleanShutdownName,
	"*-offset-checkpoint*", "remote-log-index-cache", MarkerName + "*", "auto-format.*", savedPattern,
}

const (
	// partitionFile distinguishes a partition from a directory that is only named like one, such as postgres-15.
	partitionFile = "partition.metadata"

	lostFound = "lost+found"
)

// occupants says whose files a log directory has.
type occupants struct {
	unreadable   bool
	mayHaveKafka bool
	isPending    bool          // `format --auto` has begun here, which does not show that a node has used the directory
	foreign      []fs.DirEntry // the entries that are not known to be Kafka's
}

func readOccupants(fsys disk.FS, dir string) occupants {
	entries, err := fsys.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return occupants{unreadable: true, mayHaveKafka: true}
	}
	var o occupants
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), AutoPendingName) { // also its temporary file
			o.isPending = true
			continue
		}
		if isKafkaName(entry.Name()) {
			o.mayHaveKafka = true
			continue
		}
		isPartition := IsPartition(fsys, dir, entry)
		if isPartition {
			o.mayHaveKafka = true
		}
		if !isPartition || !isKnownToHave(fsys, disk.Join(dir, entry.Name()), partitionFile) {
			o.foreign = append(o.foreign, entry)
		}
	}
	return o
}

func isKafkaName(name string) bool {
	return slices.ContainsFunc(kafkaNames, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // the patterns are valid
		return matches
	})
}

func isKnownToHave(fsys disk.FS, dir, name string) bool {
	_, err := fsys.Stat(disk.Join(dir, name))
	return err == nil
}

// Hazards returns a warning for each directory with which a Kafka broker does not start, although format accepts it.
func Hazards(fsys disk.FS, dirs []string) []string {
	var warnings []string
	for _, dir := range dirs {
		if info, err := fsys.Stat(disk.Join(dir, lostFound)); err == nil && info.IsDir() {
			warnings = append(warnings, subdirectoryWarning(fsys, dir, lostFound))
		}
	}
	return warnings
}

// NewBrokerHazards adds to Hazards the other subdirectories, where Kafka has no files yet. In a directory that is in
// use, they may be those of a server that we do not know.
func NewBrokerHazards(fsys disk.FS, dirs []string) []string {
	var warnings []string
	for _, dir := range dirs {
		if isKnownToHave(fsys, dir, metaprops.FileName) || isKnownToHave(fsys, dir, lostFound) {
			continue
		}
		o := readOccupants(fsys, dir)
		if i := slices.IndexFunc(o.foreign, fs.DirEntry.IsDir); i >= 0 && !o.mayHaveKafka {
			warnings = append(warnings, subdirectoryWarning(fsys, dir, o.foreign[i].Name()))
		}
	}
	return warnings
}

func subdirectoryWarning(fsys disk.FS, dir, name string) string {
	return fmt.Sprintf("%s contains %s, with which a Kafka broker does not start; %s",
		dir, name, FixSubdirectory(fsys, dir))
}

// FixSubdirectory is for a log directory with a subdirectory that is not Kafka's. It advises no new log directory in
// place of one that may have Kafka's files, because the node would start without them.
func FixSubdirectory(fsys disk.FS, dir string) string {
	if readOccupants(fsys, dir).mayHaveKafka {
		return "move it out of the log directories"
	}
	// The run that prints this may format dir, and the node may then run on it.
	return "if the node's files are in a subdirectory of " + dir + ", make that the log directory. " +
		"Otherwise use a new subdirectory, but only before the node's first start"
}
