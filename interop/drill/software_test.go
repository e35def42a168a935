//go:build interop && linux

package drill

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/kafkajars"
)

func kafkaHome() string { return filepath.Join(scratch, "kafka") }
func toolsDir() string  { return filepath.Join(kafkaHome(), "bin") }

var serverStarted = regexp.MustCompile("Kafka Server started")

// install gives all machines Kafka's server, kstorage and ssh. They get none of Kafka's tools.
func (d *drill) install() {
	d.must(os.MkdirAll(toolsDir(), 0o755))
	d.must(os.Symlink(jars, filepath.Join(kafkaHome(), "libs")))
	d.must(os.Symlink(program, filepath.Join(toolsDir(), "kstorage")))
	d.writeScript("ssh", fmt.Sprintf(`pid=$(cat '%s'/"$1"/pid); shift; exec nsenter -t "$pid" -n -m -u "$@"`, scratch))
	jvm, err := kafkajars.NewArchivedJVM(jars, "../java/log4j2.properties")
	d.must(err)
	d.must(jvm.WriteScript(filepath.Join(toolsDir(), "kafka-server-start.sh"), "kafka.Kafka"))
}

func (d *drill) writeScript(name, text string) {
	d.must(cluster.WriteProgram(filepath.Join(toolsDir(), name), "#!/bin/sh\n"+text+"\n"))
}
