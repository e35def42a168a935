package logdir

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/metaprops"
)

// kafkaNames match what Kafka and kstorage write into a log directory beside the partitions, with the temporary files.
// path.Match and find read these patterns alike.
var kafkaNames = []string{
	metaprops.FileName + "*", checkpoint.BootstrapName + "*", checkpoint.MetadataDir, LockFile, CleanShutdownName,
	"*-offset-checkpoint*", "remote-log-index-cache", MarkerName + "*", "auto-format.*",
}

const (
	// partitionFile distinguishes a partition from a directory that is only named like one, such as postgres-15.
	partitionFile = "partition.metadata"

	lostFound = "lost+found"
)

// occupants says whose files a log directory has. An unreadable one may have files of any service.
type occupants struct {
	mayHaveKafka   bool
	mayHaveForeign bool
	foreign        []fs.DirEntry // the entries that Kafka has not written
}

func readOccupants(fsys disk.FS, dir string) occupants {
	entries, err := fsys.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return occupants{mayHaveKafka: true, mayHaveForeign: true}
	}
	var o occupants
	for _, entry := range entries {
		switch {
		case isKafkaName(entry.Name()):
			o.mayHaveKafka = true
		case IsPartition(fsys, dir, entry):
			o.mayHaveKafka = true
			if !isKnownToHave(fsys, disk.Join(dir, entry.Name()), partitionFile) {
				o.mayHaveForeign = true
			}
		default:
			o.mayHaveForeign = true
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

// innerLogDir returns a subdirectory of dir that may be the node's real log directory, or "".
func (o occupants) innerLogDir(fsys disk.FS, dir string) string {
	for _, entry := range o.foreign {
		inner := disk.Join(dir, entry.Name())
		if entry.Name() == advisedSubdirectory || isKnownToHave(fsys, inner, metaprops.FileName) {
			return inner
		}
	}
	return ""
}

// unlessHidden begins the advice for a new log directory with a condition, if this user cannot read a subdirectory.
func (o occupants) unlessHidden(fsys disk.FS, dir string) string {
	for _, entry := range o.foreign {
		inner := disk.Join(dir, entry.Name())
		_, err := fsys.Stat(disk.Join(inner, metaprops.FileName))
		if errors.Is(err, fs.ErrPermission) && entry.Name() != lostFound {
			return "check that " + inner + ", which this user cannot read, is not the node's log directory. If it is not, "
		}
	}
	return ""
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
	o := readOccupants(fsys, dir)
	if o.mayHaveKafka {
		return "move it out of the log directories"
	}
	if inner := o.innerLogDir(fsys, dir); inner != "" {
		return fixInnerLogDir(dir, inner)
	}
	// The run that prints this may format dir, and the node may then run on it.
	return o.unlessHidden(fsys, dir) + "use a new subdirectory of " + dir + " as the log directory, " +
		"but only before the node's first start"
}

func fixInnerLogDir(dir, inner string) string {
	return fmt.Sprintf("if %s is this node's directory, put it in place of %s in the configuration; "+
		"otherwise give the node a directory of its own", inner, dir)
}
