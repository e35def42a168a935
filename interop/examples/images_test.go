//go:build interop && linux

package examples

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/kafkajars"
)

// confluentVersions has the release of Apache Kafka in a version of Confluent Platform.
var confluentVersions = map[string]string{"7.9.1": "3.9", "8.0.0": "4.0", "8.1.1": "4.1", "8.2.0": "4.2"}

const programPath = "/usr/local/bin/kstorage"

// image has the facts of an image that the examples rely on. All images run as 1000:1000.
type image struct {
	entrypoint []string
	command    []string
	volumes    []string // its VOLUME instructions
	// build fills the root directory. withKstorage adds programPath.
	build func(root string, withKstorage bool) error
}

func imageOf(name string) (image, error) {
	repository, tag, _ := strings.Cut(name, ":")
	switch {
	case repository == "kstorage":
		return image{entrypoint: []string{programPath}, build: buildKstorage}, nil
	case repository == "apache/kafka" && slices.Contains(kafkajars.Patches, tag):
		// See docker/jvm/Dockerfile in Kafka's sources.
		l := layout{version: tag, clientsVersion: tag, bin: "/opt/kafka/bin", suffix: ".sh", libs: "/opt/kafka/libs",
			run: "/etc/kafka/docker/run", defaults: "CLUSTER_ID=${CLUSTER_ID:-5L6g3nShT-eMCtK--X86sw}"}
		volumes := []string{"/etc/kafka/secrets", "/var/lib/kafka/data", "/mnt/shared/config"}
		return image{command: []string{l.run}, volumes: volumes, build: l.build}, nil
	case repository == "confluentinc/cp-kafka" && confluentVersions[tag] != "":
		// See the directory kafka in Confluent's repository kafka-images.
		l := layout{version: kafkajars.Patch(confluentVersions[tag]), clientsVersion: tag + "-ccs", bin: "/usr/bin",
			libs: "/usr/share/java/kafka", run: "/etc/confluent/docker/run",
			defaults: "export KAFKA_LOG_DIRS=${KAFKA_LOG_DIRS:-/var/lib/kafka/data}"}
		volumes := []string{"/etc/kafka/secrets", "/var/lib/kafka/data"}
		return image{command: []string{l.run}, volumes: volumes, build: l.build}, nil
	}
	return image{}, fmt.Errorf("unknown image %q", name)
}

// buildKstorage builds the image of release/image.go.
func buildKstorage(root string, _ bool) error {
	return errors.Join(
		shell(`cd "$1"; install -d -o 1000 -g 1000 var/lib/kafka data tmp; install -D /dev/null ".$2"`, root, programPath),
		mountProgram(root))
}

func mountProgram(root string) error {
	return shell(`mount --bind -o ro "$1" "$2"`, program, root+programPath)
}

// layout is where an image has Kafka. Java and the shell are those of this machine.
type layout struct {
	version        string // of the jars
	clientsVersion string // in the name of the jar kafka-clients
	bin, suffix    string // of the scripts
	libs           string
	run            string // the default command
	defaults       string // the line with which that command completes the variables
}

// runScript stands in for the default command of an image. It formats with Kafka's own tool.
const runScript = `#!/bin/sh -e
%s
settings=/tmp/image.properties
for name in $(env | grep -o '^KAFKA_[A-Z_]*'); do
	echo "$(echo "${name#KAFKA_}" | tr A-Z_ a-z.)=$(printenv "$name")"
done >$settings
%[2]s/kafka-storage%[3]s format --ignore-formatted --cluster-id "$CLUSTER_ID" --config $settings
exec %[2]s/kafka-server-start%[3]s $settings
`

func (l layout) build(root string, withKstorage bool) error {
	const logConfig = "/etc/kafka/log4j2.properties"
	scripts := newDir()
	run := fmt.Sprintf(runScript, l.defaults, l.bin, l.suffix)
	err := errors.Join(kafkajars.WriteScripts(scripts, l.libs, logConfig),
		cluster.WriteProgram(scripts+"/run", run))
	if err != nil {
		return err
	}
	// Kafka 3.9 logs as newer versions do if the binding of slf4j to Log4j 1 is left out.
	err = shell(`root=$1 jars=$2 scripts=$3 bin=$4 suffix=$5 libs=$6 clients=$7 run=$8
		umask 022; install -D -m 644 ../java/log4j2.properties "$root$9"; cd "$root"
		install -d -o 1000 -g 0 var/lib/kafka var/lib/kafka/data etc/kafka/secrets mnt/shared/config
		install -d -m 1777 tmp; install -D "$scripts/run" ".$run"
		mkdir -p ".$bin" ".$libs" opt/jars opt/java dev usr/local/bin
		sed 's/ kafka.Kafka / kafka.tools.StorageTool /' "$scripts/kafka-server-start.sh" >"$scripts/kafka-storage.sh"
		for script in "$scripts"/*.sh; do install "$script" ".$bin/$(basename "$script" .sh)$suffix"; done
		mount --bind -o ro "$jars" opt/jars
		ln -s $(ls "$jars" | grep -v ^slf4j-reload4j | sed s,^,/opt/jars/,) ".$libs"
		cd ".$libs"; jar=$(echo kafka-clients-*); [ $jar = "$clients" ] || mv $jar "$clients"`,
		root, filepath.Join(jars, "kafka-"+l.version), scripts, l.bin, l.suffix, l.libs,
		"kafka-clients-"+l.clientsVersion+".jar", l.run, logConfig)
	if withKstorage {
		err = errors.Join(err, os.WriteFile(root+programPath, nil, 0o755))
	}
	err = errors.Join(err, shell(`cd "$1"; umask 022
		for d in null random urandom; do touch dev/$d; mount --bind /dev/$d dev/$d; done
		java=$(readlink -f "$(command -v java)"); ln -s "$java" opt/java/java
		mv usr "$2"; mkdir usr; mount -t overlay -o "lowerdir=$2/usr:/usr" overlay usr
		for d in /bin /lib /lib64 /etc/java* "${java%/bin/java}"; do
			if [ -d "$d" ]; then mkdir -p ".$d"; mount --bind -o ro "$d" ".$d"; fi
		done`, root, newDir()))
	if withKstorage {
		err = errors.Join(err, mountProgram(root))
	}
	return err
}
