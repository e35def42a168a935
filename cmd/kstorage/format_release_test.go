package main

import (
	"io/fs"
	"slices"
	"strings"
)

// withoutKafka is a root directory that hides the Kafka which the machine of a test may have.
type withoutKafka struct{ fs.FS }

func (w withoutKafka) Open(name string) (fs.File, error) {
	hidden := []string{
		"opt/kafka/", "opt/bitnami/", "usr/share/java/kafka/", "etc/confluent/", "var/lib/kafka/", "bitnami/",
		"tmp/kraft-combined-logs/",
	}
	if slices.ContainsFunc(hidden, func(dir string) bool { return strings.HasPrefix(name+"/", dir) }) {
		return nil, fs.ErrNotExist
	}
	return w.FS.Open(name)
}

func (w withoutKafka) ReadLink(name string) (string, error) { return fs.ReadLink(w.FS, name) }

func (w withoutKafka) Lstat(name string) (fs.FileInfo, error) { return fs.Stat(w, name) }
