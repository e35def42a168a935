//go:build interop && linux

package examples

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
)

var kafkaImageName = regexp.MustCompile(`(apache/kafka|confluentinc/cp-kafka):[0-9.]+`)

// importKafkaImages builds each image of Kafka that a script would otherwise pull.
func (d *docker) importKafkaImages(script string) {
	d.Helper()
	text := script
	if strings.Contains(script, "docker compose") {
		dockerfile, _ := os.ReadFile(d.dir + "/Dockerfile") // most tests have none
		text += d.read("compose.yaml") + string(dockerfile)
	}
	for _, name := range kafkaImageName.FindAllString(text, -1) {
		if !d.imported[name] {
			d.must(d.importKafkaImage(name))
			d.imported[name] = true
		}
	}
}

// addRuntime copies this machine's Java, the programs that the scripts need, and their libraries into the directory $1.
// Debian's Java has links into /etc, of which some lead nowhere.
const addRuntime = `cd "$1"; umask 022; mkdir -p opt/java usr/bin usr/local/bin; ln -s usr/bin bin
	java=$(dirname "$(dirname "$(readlink -f "$(command -v java)")")")
	(cd "$java"; find -L bin/java conf lib -type f ! -name src.zip ! -name ct.sym ! -name '*_nocoops.jsa' \
		-exec cp -L --parents -t "$1/opt/java" {} +)
	for program in sh bash chown env grep printenv tar tr; do cp -L /bin/$program usr/bin; done
	ldd usr/bin/* opt/java/bin/java opt/java/lib/server/libjvm.so opt/java/lib/libzip.so 2>/dev/null |
		grep -Eo '\s/(usr/)?lib\S*' | sort -u | xargs cp -L --parents -t .
	echo 'hosts: files dns' >etc/nsswitch.conf
	chmod -R a+rX .`

func (d *docker) importKafkaImage(name string) error {
	repository, tag, _ := strings.Cut(name, ":")
	layoutOf := apacheLayout
	if repository != "apache/kafka" {
		layoutOf = confluentLayout
	}
	l, err := layoutOf(tag)
	if err != nil {
		return err
	}
	root, err := os.MkdirTemp("/run", "") // in memory
	if err != nil {
		return err
	}
	defer os.RemoveAll(root)
	defer os.Remove(root + ".tar")
	err = errors.Join(l.write(root), shell(addRuntime, root), shell(`tar -C "$1" -cf "$1.tar" .`, root))
	if err != nil {
		return err
	}
	d.output("import", "--change", "USER 1000:1000", "--change", `CMD ["`+l.run+`"]`,
		"--change", "ENV PATH=/opt/java/bin:/usr/local/bin:/usr/bin",
		"--change", "VOLUME "+strings.Join(l.volumes, " "), root+".tar", name)
	return nil
}

// Java silently ignores a class archive that does not fit an image's jars, and the tests would only get slower.
func TestKafkaImagesUseClassArchive(t *testing.T) {
	kafkajars.SkipUnlessArchivable(t, jars)
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	for _, server := range []string{
		"apache/kafka:" + kafkajars.Patch("4.4") + " /opt/kafka/bin/kafka-server-start.sh",
		"confluentinc/cp-kafka:7.9.1 kafka-server-start",
	} {
		d.sh("docker run --rm -e JAVA_TOOL_OPTIONS=-Xlog:class+load " + server + " --version >classes.log")
		d.expect("shared objects file", "grep -F 'kafka.Kafka source:' classes.log")
	}
}
