package kafkajars

import (
	"fmt"
	"path/filepath"
	"strings"

	"kstorage/internal/base/shell"
	"kstorage/internal/testing/cluster"
)

const (
	serverClass  = "kafka.Kafka"
	storageClass = "kafka.tools.StorageTool"
)

// scripts has the scripts of a Kafka distribution that the documentation uses, with their classes.
var scripts = map[string]string{
	"kafka-acls.sh":                "org.apache.kafka.tools.AclCommand",
	"kafka-configs.sh":             "org.apache.kafka.tools.ConfigCommand",
	"kafka-console-consumer.sh":    "org.apache.kafka.tools.consumer.ConsoleConsumer",
	"kafka-console-producer.sh":    "org.apache.kafka.tools.ConsoleProducer",
	"kafka-dump-log.sh":            "org.apache.kafka.tools.DumpLogSegments",
	"kafka-leader-election.sh":     "org.apache.kafka.tools.LeaderElectionCommand",
	"kafka-reassign-partitions.sh": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
	"kafka-server-start.sh":        serverClass,
	"kafka-topics.sh":              "org.apache.kafka.tools.TopicCommand",
}

// WriteScripts writes the scripts of a NewArchivedJVM into dir.
func WriteScripts(dir, jars, logConfig string) error {
	j, err := NewArchivedJVM(jars, logConfig)
	if err != nil {
		return err
	}
	return j.WriteScripts(dir)
}

// WriteScripts writes scripts into dir, with the names of those in the bin directory of a Kafka distribution.
func (j JVM) WriteScripts(dir string) error {
	for name, class := range scripts {
		if err := j.WriteScript(filepath.Join(dir, name), class); err != nil {
			return err
		}
	}
	return nil
}

// WriteScript writes a script that runs a class. A tool logs only its errors.
func (j JVM) WriteScript(path, class string) error {
	level := "error"
	if class == serverClass {
		level = "info"
	}
	var words []string
	for _, word := range j.Command(level, class).Args {
		words = append(words, shell.Quote(word))
	}
	return cluster.WriteProgram(path, fmt.Sprintf("#!/bin/sh\nexec %s \"$@\"\n", strings.Join(words, " ")))
}
