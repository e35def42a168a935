//go:build interop && linux

package drill

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/kafkajars"
)

func kafkaHome() string { return filepath.Join(scratch, "kafka") }
func toolsDir() string  { return filepath.Join(kafkaHome(), "bin") }

// archivePath is the JVM's archive of the classes of a server, which halves the cost of a start. Package interop makes
// and uses the same file.
func archivePath() string { return jars + ".jsa" }

var serverStarted = regexp.MustCompile("Kafka Server started")

// install gives all machines Kafka's server, kstorage and ssh. They get none of Kafka's tools.
func (d *drill) install() {
	d.must(os.MkdirAll(toolsDir(), 0o755))
	d.must(os.Symlink(jars, filepath.Join(kafkaHome(), "libs")))
	d.must(os.Symlink(program, filepath.Join(toolsDir(), "kstorage")))
	d.writeScript("ssh", fmt.Sprintf(`pid=$(cat '%s'/"$1"/pid); shift; exec nsenter -t "$pid" -n -m -u "$@"`, scratch))
	if _, err := os.Stat(archivePath()); err != nil {
		d.makeArchive()
	}
	d.writeScript("kafka-server-start.sh", d.serverLine("-XX:SharedArchiveFile="+archivePath()))
}

func (d *drill) writeScript(name, text string) {
	d.must(cluster.WriteProgram(filepath.Join(toolsDir(), name), "#!/bin/sh\n"+text+"\n"))
}

func (d *drill) logConfig() string {
	path, err := filepath.Abs("../java/log4j2.properties")
	d.must(err)
	return path
}

// serverLine returns a line of a script that runs Kafka with one more option of the JVM.
func (d *drill) serverLine(option string) string {
	classPath, err := kafkajars.ClassPath(jars)
	d.must(err)
	return fmt.Sprintf(`exec java %s '%s' '-Dlog4j2.configurationFile=%s' -Dinterop.log.level=info `+
		`-cp '%s' kafka.Kafka "$1"`,
		kafkajars.QuickJVM, option, d.logConfig(), classPath)
}

// makeArchive starts and stops a server, which then writes the archive.
func (d *drill) makeArchive() {
	config := filepath.Join(scratch, "archive.properties")
	d.must(os.WriteFile(config, []byte(`process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
controller.quorum.voters=1@localhost:9093
log.dirs=`+filepath.Join(scratch, "archive")), 0o644))
	d.shell(`"$1" format --config "$2" --cluster-id "$3" --kafka-version "$4"`, program, config, cluster.ID, d.release)
	partial, err := os.MkdirTemp(filepath.Dir(jars), "partial-")
	d.must(err)
	defer os.RemoveAll(partial)
	archive := filepath.Join(partial, "server.jsa")
	line := d.serverLine("-XX:ArchiveClassesAtExit=" + archive)
	server, err := cluster.Start("Kafka", exec.Command("sh", "-c", line, "sh", config))
	d.must(err)
	d.must(server.Await(serverStarted))
	d.must(server.Signal(syscall.SIGTERM))
	_, err = server.End()
	d.must(err)
	d.must(os.Rename(archive, archivePath()))
}
