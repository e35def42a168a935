package kafkajars

import (
	"fmt"
	"os"
	"path/filepath"
)

// QuickJVM are options for a JVM that starts quickly and stays small: the machine may have only two cores, and runs
// several. Verifying the bytecode of Kafka's jars would take a quarter of a tool's time.
const QuickJVM = "-Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData " +
	"-XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote"

// scripts has the scripts of a Kafka distribution that the documentation uses, with their classes.
var scripts = map[string]string{
	"kafka-acls.sh":             "org.apache.kafka.tools.AclCommand",
	"kafka-configs.sh":          "org.apache.kafka.tools.ConfigCommand",
	"kafka-console-consumer.sh": "org.apache.kafka.tools.consumer.ConsoleConsumer",
	"kafka-console-producer.sh": "org.apache.kafka.tools.ConsoleProducer",
	"kafka-server-start.sh":     "kafka.Kafka",
	"kafka-topics.sh":           "org.apache.kafka.tools.TopicCommand",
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
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			return err
		}
	}
	return nil
}
