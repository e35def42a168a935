package isolated

import (
	"io/fs"
	"slices"
	"strings"
)

// hidden has the places in which the programs look by themselves. All else stays visible, because a test may create a
// Kafka in its temporary directory, and that can be anywhere.
var hidden = []string{
	// Jars, and the scripts of images.
	"opt/kafka", "opt/bitnami", "usr/libs", "usr/libexec/libs", "usr/share/java/kafka", "etc/kafka", "etc/confluent",

	// Log directories, and their volumes.
	"var/lib/kafka", "bitnami", "tmp/kafka-logs", "tmp/kraft-combined-logs", "etc/fstab",

	// The modules that resolve host names.
	"etc/nsswitch.conf",
}

// withoutKafka is a root directory in which the hidden places do not exist.
type withoutKafka struct{ root fs.FS }

func (w withoutKafka) Open(name string) (fs.File, error) {
	return unlessHidden(fs.FS.Open, w.root, name)
}

func (w withoutKafka) Stat(name string) (fs.FileInfo, error) {
	return unlessHidden(fs.Stat, w.root, name)
}

func (w withoutKafka) Lstat(name string) (fs.FileInfo, error) {
	return unlessHidden(fs.Lstat, w.root, name)
}

func (w withoutKafka) ReadDir(name string) ([]fs.DirEntry, error) {
	return unlessHidden(fs.ReadDir, w.root, name)
}

func (w withoutKafka) ReadLink(name string) (string, error) {
	return unlessHidden(fs.ReadLink, w.root, name)
}

func unlessHidden[T any](read func(fs.FS, string) (T, error), root fs.FS, name string) (T, error) {
	if slices.ContainsFunc(hidden, func(place string) bool { return strings.HasPrefix(name+"/", place+"/") }) {
		var none T
		return none, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return read(root, name)
}
