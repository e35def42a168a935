//go:build interop && linux

package examples

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/kafkajars"
)

// layout is where a published image has Kafka. All these images run as 1000:1000.
type layout struct {
	version        string // of the jars
	clientsVersion string // in the name of the jar kafka-clients
	bin, suffix    string // of the scripts
	libs           string
	run            string   // the default command
	defaults       string   // the line with which that command completes the variables
	volumes        []string // its VOLUME instructions
}

// apacheLayout follows docker/jvm/Dockerfile in Kafka's sources.
func apacheLayout(tag string) (layout, error) {
	if !slices.Contains(kafkajars.Patches, tag) {
		return layout{}, fmt.Errorf("kafkajars.Patches lacks Kafka %q", tag)
	}
	return layout{
		version: tag, clientsVersion: tag, bin: "/opt/kafka/bin", suffix: ".sh", libs: "/opt/kafka/libs",
		run: "/etc/kafka/docker/run", defaults: "CLUSTER_ID=${CLUSTER_ID:-5L6g3nShT-eMCtK--X86sw}",
		volumes: []string{"/etc/kafka/secrets", "/var/lib/kafka/data", "/mnt/shared/config"},
	}, nil
}

// confluentVersions has the release of Apache Kafka in a version of Confluent Platform.
var confluentVersions = map[string]string{"7.9.1": "3.9", "8.0.0": "4.0", "8.1.1": "4.1", "8.2.0": "4.2"}

// confluentLayout follows the directory kafka in Confluent's repository kafka-images.
func confluentLayout(tag string) (layout, error) {
	if confluentVersions[tag] == "" {
		return layout{}, fmt.Errorf("confluentVersions lacks %q", tag)
	}
	return layout{
		version: kafkajars.Patch(confluentVersions[tag]), clientsVersion: tag + "-ccs",
		bin: "/usr/bin", libs: "/usr/share/java/kafka",
		run: "/etc/confluent/docker/run", defaults: "export KAFKA_LOG_DIRS=${KAFKA_LOG_DIRS:-/var/lib/kafka/data}",
		volumes: []string{"/etc/kafka/secrets", "/var/lib/kafka/data"},
	}, nil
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

// write puts Kafka's jars, scripts and directories below root.
func (l layout) write(root string) error {
	cached, err := kafkajars.NewArchivedJVM(filepath.Join(jars, "kafka-"+l.version), "../java/log4j2.properties")
	if err != nil {
		return err
	}
	clients := "kafka-clients-" + l.clientsVersion + ".jar"
	jvm, err := cached.CopyTo(kafkajars.Image{Root: root, Libs: l.libs, ClientsJar: clients})
	if err != nil {
		return err
	}
	scripts := newDir()
	err = errors.Join(
		jvm.WriteScripts(scripts),
		jvm.WriteScript(scripts+"/kafka-storage.sh", "kafka.tools.StorageTool"),
		cluster.WriteProgram(scripts+"/run", fmt.Sprintf(runScript, l.defaults, l.bin, l.suffix)),
	)
	if err != nil {
		return err
	}
	return shell(`root=$1 scripts=$2 bin=$3 suffix=$4 run=$5
		umask 022; cd "$root"
		install -d -o 1000 -g 0 var/lib/kafka var/lib/kafka/data etc/kafka/secrets mnt/shared/config
		install -d -m 1777 tmp; install -D "$scripts/run" ".$run"
		mkdir -p ".$bin"
		for script in "$scripts"/*.sh; do install "$script" ".$bin/$(basename "$script" .sh)$suffix"; done`,
		root, scripts, l.bin, l.suffix, l.run)
}
