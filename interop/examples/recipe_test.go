//go:build interop && linux

package examples

import (
	"context"
	"fmt"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/examples/recipes"
	"kstorage/interop/sweep"
)

var serverStarted = regexp.MustCompile("Kafka Server started")

// TestConvertedSetUps converts compose files for the images of Apache and Confluent, as docs/containers.md says.
func TestConvertedSetUps(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		existing bool // the cluster has run with the image's default command before
		mounted  bool // the program is a volume, not part of the image
		always   bool // the others are left to the sweep
	}{
		{name: "apache-one", always: true},
		{name: "apache-one-defaults"},
		{name: "apache-one-volume", existing: true, mounted: true},
		{name: "apache-three"},
		{name: "apache-three-volumes", existing: true, always: true},
		{name: "apache-separate"},
		{name: "confluent-one"},
		{name: "confluent-one-volume", existing: true, always: true},
		{name: "confluent-three", mounted: true, always: true},
		{name: "confluent-three-volumes", existing: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			if !c.always {
				sweep.Only(t)
			}
			if ranInNamespaces(t) {
				return
			}
			d := newDocker(newHost(t))
			client := newTraffic(d.host, "localhost:9092")
			text, err := os.ReadFile("testdata/" + c.name + ".yaml")
			d.must(err)
			d.write("compose.yaml", string(text))
			if c.existing {
				d.upAndStarted()
				client.check("before the conversion")
				d.sh("docker compose kill")
			}

			d.convert(c.mounted)
			d.upAndStarted()
			client.check("after the conversion")
			if out := d.sh(d.blocks(recipes.InKafkasContainer)[4]); !strings.Contains(out, "Found metadata") {
				t.Errorf("info does not find the node's directory:\n%s", out)
			}
			if !c.existing {
				client.requirePrintedLevels(d.containers["kafka"].process)
			}
		})
	}
}

// In a container of its own, format reports a directory that the server would not see, and a volume that it would not
// use.
func TestFormatWithoutVolume(t *testing.T) {
	if ranInNamespaces(t) {
		return
	}
	d := newDocker(newHost(t))
	format := func(volume string, variables ...string) (string, error) {
		args := []string{"-v", volume}
		for _, v := range append(variables, "KAFKA_PROCESS_ROLES=controller", "KAFKA_NODE_ID=1",
			"KAFKA_LISTENERS=CONTROLLER://:9093", "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
			"KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093") {
			args = append(args, "-e", v)
		}
		var out strings.Builder
		err := d.runContainer(append(args, "kstorage", "format", "--auto", "--config-from-env"), &out)
		return out.String(), err
	}
	const unshared = "is on this container's own file system"
	if out, err := format("kafka:/var/lib/kafka"); err != nil || !strings.Contains(out, "/tmp/kafka-logs "+unshared) {
		t.Errorf("without log.dirs: %v\n%s", err, out)
	}
	out, err := format("kafka:/var/lib/kafka", "KAFKA_LOG_DIRS=/var/lib/kafka")
	if err != nil || strings.Contains(out, unshared) {
		t.Errorf("on the volume: %v\n%s", err, out)
	}
	out, err = format("kafka:/var/lib/kafka/data")
	if err == nil || !strings.Contains(out, "--override log.dirs=/var/lib/kafka/data") {
		t.Errorf("beside the volume of Confluent's image: %v\n%s", err, out)
	}
}

// convert follows the page for each service of compose.yaml.
func (d *docker) convert(mounted bool) {
	compose, dockerfile := d.page().Convert(d.read("compose.yaml"), mounted)
	d.write("compose.yaml", compose)
	if !mounted {
		d.write("Dockerfile", dockerfile)
	}
}

// upAndStarted waits for the servers of a compose file without health checks.
func (d *docker) upAndStarted() {
	d.Helper()
	d.sh("docker compose up --wait")
	for _, c := range d.containers {
		d.must(c.process.Await(serverStarted))
	}
}

// requirePrintedLevels compares the levels of the cluster with those that format has printed in a process.
func (r *traffic) requirePrintedLevels(p *cluster.Process) {
	r.Helper()
	log, _ := p.Read()
	printed := map[string]string{}
	line := regexp.MustCompile(`Bootstrap metadata: .*`).Find(log)
	for _, level := range regexp.MustCompile(`([a-z.]+\.version)=(\d+)`).FindAllSubmatch(line, -1) {
		printed[string(level[1])] = string(level[2])
	}
	client, err := kgo.NewClient(r.options...)
	r.must(err)
	defer client.Close()
	var response *kmsg.ApiVersionsResponse
	r.must(cluster.Poll(100*time.Millisecond, func(ctx context.Context) (err error) {
		request := kmsg.ApiVersionsRequest{ClientSoftwareName: "test", ClientSoftwareVersion: "1"}
		response, err = request.RequestWith(ctx, client)
		return err
	}))
	finalized := map[string]string{}
	for _, f := range response.FinalizedFeatures {
		if f.Name != "kraft.version" { // it is not in the metadata
			finalized[f.Name] = fmt.Sprint(f.MaxVersionLevel)
		}
	}
	if len(printed) == 0 || !maps.Equal(finalized, printed) {
		r.Errorf("the cluster has %v, but format has printed %v", finalized, printed)
	}
	r.Logf("the cluster has %v", finalized)
}
