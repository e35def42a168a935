package kafkajars

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"kstorage/internal/testing/cluster"
)

// QuickJVM are options for a JVM that starts quickly and stays small: the machine may have only two cores, and runs
// several. Verifying the bytecode of Kafka's jars would take a quarter of a tool's time.
const QuickJVM = "-Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData " +
	"-XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote"

// scripts has the scripts of a Kafka distribution that the documentation uses, with their classes.
var scripts = map[string]string{
	"kafka-acls.sh":                "org.apache.kafka.tools.AclCommand",
	"kafka-configs.sh":             "org.apache.kafka.tools.ConfigCommand",
	"kafka-console-consumer.sh":    "org.apache.kafka.tools.consumer.ConsoleConsumer",
	"kafka-console-producer.sh":    "org.apache.kafka.tools.ConsoleProducer",
	"kafka-dump-log.sh":            "org.apache.kafka.tools.DumpLogSegments",
	"kafka-leader-election.sh":     "org.apache.kafka.tools.LeaderElectionCommand",
	"kafka-reassign-partitions.sh": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
	"kafka-server-start.sh":        "kafka.Kafka",
	"kafka-topics.sh":              "org.apache.kafka.tools.TopicCommand",
}

// WriteScripts writes scripts into dir, with the names of those in the bin directory of a Kafka distribution. They run
// classes of the directory jars. logConfig is the path of log4j2.properties, for which they set interop.log.level.
func WriteScripts(dir, jars, logConfig string) error {
	for name, class := range scripts {
		level := "error"
		if class == "kafka.Kafka" {
			level = "info"
		}
		text := fmt.Sprintf("#!/bin/sh\nexec java "+QuickJVM+" "+
			"'-Dlog4j2.configurationFile=%s' -Dinterop.log.level=%s -cp '%s/*' %s \"$@\"\n",
			logConfig, level, jars, class)
		if err := cluster.WriteProgram(filepath.Join(dir, name), text); err != nil {
			return err
		}
	}
	return nil
}

// ClassPath returns a class path of the directory jars, with which each release logs through Log4j 2. For Kafka 3.9, it
// leaves out only the binding of slf4j to Log4j 1, because that release itself needs Log4j 1 for its log levels.
func ClassPath(jars string) (string, error) {
	entries, err := os.ReadDir(jars)
	if err != nil {
		return "", err
	}
	var paths []string
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), "slf4j-reload4j") {
			paths = append(paths, filepath.Join(jars, e.Name()))
		}
	}
	if len(paths) == len(entries) {
		return filepath.Join(jars, "*"), nil
	}
	return strings.Join(paths, string(filepath.ListSeparator)), nil
}
