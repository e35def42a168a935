package logdir

import (
	"fmt"
	"path"
)

const savedInfix = ".saved-"

// savedPattern matches each SavedName, as for path.Match.
const savedPattern = "[0-9]*" + savedInfix + "*.log"

// SavedName returns the name of the file in which `format --auto` saves batches of a partition. Kafka's dump tool needs
// the offset at its beginning, and the suffix. A long topic name is cut, so that the name fits into 255 bytes.
func SavedName(baseOffset int64, partition string, checksum uint32) string {
	return fmt.Sprintf("%020d%s%.200s-%08x.log", baseOffset, savedInfix, partition, checksum)
}

// IsSavedName reports whether a name in a log directory is a SavedName.
func IsSavedName(name string) bool {
	matches, _ := path.Match(savedPattern, name) // the pattern is valid
	return matches
}
