// Package container knows where the images of Kafka keep their data. It finds the mistakes that make a node in a
// container start on an empty directory: a default that differs from the image's, and a missing volume.
//
// The package reads nothing but an fs.FS, which is the root directory. A file that it cannot read shows no mistake.
package container

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/metaprops"
)

const (
	confluentEntrypoint = "/etc/confluent/docker/run"
	confluentData       = "/var/lib/kafka/data"
	kafkaDefault        = "/tmp/kafka-logs" // of log.dir
)

// usualDirs are the log directories of the images of Confluent, Bitnami and Apache, and those in our own volume.
var usualDirs = []string{
	confluentData, "/bitnami/kafka/data", "/tmp/kraft-combined-logs", "/var/lib/kafka", "/var/lib/kafka/log",
}

func inRoot(absolute string) string { return strings.TrimPrefix(path.Clean(absolute), "/") }

func exists(root fs.FS, name string) bool {
	_, err := fs.Lstat(root, inRoot(name))
	return err == nil
}

// WithDefaults returns the variables as the entrypoint of the image would complete them: Confluent's sets
// KAFKA_LOG_DIRS. A node that is formatted in the directory that it has without that variable stays there.
func WithDefaults(root fs.FS, environ []string) []string {
	value := func(name string) string {
		i := slices.IndexFunc(environ, func(entry string) bool { return strings.HasPrefix(entry, name+"=") })
		if i < 0 {
			return ""
		}
		return strings.TrimPrefix(environ[i], name+"=")
	}
	if value("KAFKA_LOG_DIRS") != "" || !exists(root, confluentEntrypoint) {
		return environ
	}
	if exists(root, path.Join(cmp.Or(value("KAFKA_LOG_DIR"), kafkaDefault), metaprops.FileName)) {
		return environ
	}
	return append(slices.Clone(environ), "KAFKA_LOG_DIRS="+confluentData)
}

// PassedOver describes a formatted directory that a node without a formatted one leaves unused.
type PassedOver struct {
	problem.Problem
	// Certain is set if the directory has this node's id, and the configuration names no directory at all.
	Certain bool
}

// FindPassedOver looks for such a directory where the images have theirs. It returns nil if there is none. The paths of
// conf are relative to workingDir.
func FindPassedOver(root fs.FS, workingDir string, conf *config.Config) *PassedOver {
	own := absolute(workingDir, append([]string{conf.MetadataLogDir}, conf.LogDirs...))
	isFormatted := func(dir string) bool { return exists(root, path.Join(dir, metaprops.FileName)) }
	if slices.ContainsFunc(own, isFormatted) {
		return nil
	}
	named := conf.Has("log.dirs") || conf.Has("log.dir")
	for _, dir := range usualDirs {
		file := inRoot(path.Join(dir, metaprops.FileName))
		if info, err := fs.Stat(root, file); err != nil || !info.Mode().IsRegular() { // reading a pipe would hang
			continue
		}
		text, err := fs.ReadFile(root, file)
		if err != nil {
			continue
		}
		stored, err := metaprops.Decode(text)
		sameNode := err == nil && stored.NodeID == conf.NodeID
		if named && !sameNode {
			continue // a machine may have several nodes
		}
		logDirs := strings.Join(conf.LogDirs, ",")
		const forKafka = "a Kafka server needs that setting too, unless it starts from the file of --write-config"
		keep := "to keep the data, pass --override log.dirs=" + dir
		fixes := []string{keep, "to start without it, pass --override log.dirs=" + logDirs, forKafka}
		if named { // the configuration has that value already
			fixes = []string{keep, forKafka, "to start without the data, ignore this warning"}
		}
		return &PassedOver{Certain: sameNode && !named, Problem: problem.Problem{
			What: fmt.Sprintf("%s has the data of a node, but this node would start empty in %s", dir, logDirs),
			Fix:  strings.Join(fixes, "\n"),
		}}
	}
	return nil
}

func absolute(workingDir string, paths []string) (out []string) {
	for _, p := range paths {
		if !path.IsAbs(p) {
			p = path.Join(workingDir, p)
		}
		p = path.Clean(p)
		if !slices.Contains(out, p) {
			out = append(out, p)
		}
	}
	return out
}

// Unshared returns those of paths that no Kafka server will see: they are on no volume, in an image in which Kafka
// cannot run because it has no shell. The paths are relative to workingDir.
func Unshared(root fs.FS, workingDir string, paths []string) []string {
	text, err := fs.ReadFile(root, "proc/self/mountinfo")
	if err != nil || exists(root, "/bin/sh") {
		return nil
	}
	mounts, _ := disk.ParseMountinfo(string(text)) // a malformed line shows no volume
	return slices.DeleteFunc(absolute(workingDir, paths), func(p string) bool {
		isItsVolume := func(m disk.Mount) bool { return m.Point != "/" && strings.HasPrefix(p+"/", m.Point+"/") }
		return slices.ContainsFunc(mounts, isItsVolume)
	})
}
