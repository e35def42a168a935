package kafkajars

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// Image says where a container image has Kafka.
type Image struct {
	Root       string // the image's root directory on this machine
	Libs       string // the directory of the jars in the image
	ClientsJar string // the name of the jar kafka-clients, which a vendor may change
}

// CopyTo copies the files of a NewArchivedJVM into an image, and returns the JVM for the image's scripts.
//
// The class archive names the jars by their paths in the cache. So the image gets links with those paths, and needs no
// archive of its own.
func (j JVM) CopyTo(image Image) (JVM, error) {
	inside := JVM{logConfig: "/etc/kafka/log4j2.properties", archive: "/etc/kafka/classes.jsa"}
	for _, jar := range j.classPath {
		name := filepath.Base(jar)
		if strings.HasPrefix(name, "kafka-clients-") {
			name = image.ClientsJar
		}
		path := filepath.Join(image.Libs, name)
		if err := errors.Join(image.addFile(jar, path), image.addLink(path, jar)); err != nil {
			return JVM{}, err
		}
		inside.classPath = append(inside.classPath, path)
	}
	return inside, errors.Join(image.addFile(j.logConfig, inside.logConfig), image.addFile(j.archive, inside.archive))
}

// addFile copies a file to a path of the image. It keeps the file time, which Java compares with that in the archive.
func (i Image) addFile(source, path string) error {
	from, err := os.Open(source)
	if err != nil {
		return err
	}
	defer from.Close()
	info, err := from.Stat()
	if err != nil {
		return err
	}
	path = filepath.Join(i.Root, path)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	to, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return errors.Join(err, to.Close(), os.Chtimes(path, info.ModTime(), info.ModTime()))
}

func (i Image) addLink(target, path string) error {
	path = filepath.Join(i.Root, path)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.Symlink(target, path)
}
