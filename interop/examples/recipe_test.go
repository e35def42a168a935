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

const serverStarted = "Kafka Server started"

// TestConvertedSetUps converts compose files for the images of Apache and Confluent, as docs/docker.md says.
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
		{name: "apache-three-volumes", existing: true},
		{name: "apache-separate"},
		{name: "confluent-one"},
		{name: "confluent-one-volume", existing: true, always: true},
		{name: "confluent-three", mounted: true},
		{name: "confluent-three-volumes", existing: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			if !c.always {
				sweep.Only(t)
			}
			if ranOnEngine(t) {
				return
			}
			d := newDocker(t)
			client := newTraffic(d.site, "localhost:9092")
			text, err := os.ReadFile("testdata/" + c.name + ".yaml")
			d.must(err)
			d.write("compose.yaml", string(text))
			if c.existing {
				d.upAndStarted()
				client.check("before the conversion")
				d.crash()
			}

			d.convert(c.mounted)
			d.upAndStarted()
			client.check("after the conversion")
			if out := d.sh(d.blocks(recipes.InKafkasContainer)[4]); !strings.Contains(out, "Found metadata") {
				t.Errorf("info does not find the node's directory:\n%s", out)
			}
			if !c.existing {
				client.requirePrintedLevels(d.log("kafka"))
			}
		})
	}
}

// In a container of its own, format reports a directory that the server would not see, and a volume that it would not
// use.
func TestFormatWithoutVolume(t *testing.T) {
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	format := func(volume string, variables ...string) (printed string, failed bool) {
		command := "docker run --rm -v " + volume
		for _, v := range append(variables, "KAFKA_PROCESS_ROLES=controller", "KAFKA_NODE_ID=1",
			"KAFKA_LISTENERS=CONTROLLER://:9093", "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
			"KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093") {
			command += " -e " + v
		}
		return d.try(command + " kstorage format --auto --config-from-env")
	}
	const unshared = "is on this container's own file system"
	out, failed := format("kafka:/var/lib/kafka")
	if failed || !strings.Contains(out, "/tmp/kafka-logs "+unshared) {
		t.Errorf("without log.dirs:\n%s", out)
	}
	out, failed = format("kafka:/var/lib/kafka", "KAFKA_LOG_DIRS=/var/lib/kafka")
	if failed || strings.Contains(out, unshared) {
		t.Errorf("on the volume:\n%s", out)
	}
	out, failed = format("kafka:/var/lib/kafka/data")
	if !failed || !strings.Contains(out, "--override log.dirs=/var/lib/kafka/data") {
		t.Errorf("beside the volume of Confluent's image:\n%s", out)
	}
}

// The image's own start script runs our program under the name of Kafka's tool.
func TestReplacedTools(t *testing.T) {
	sweep.Only(t)
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	text, err := os.ReadFile("testdata/confluent-one-volume.yaml")
	d.must(err)
	image := kafkaImageName.FindString(string(text))
	d.replaceTools(image)
	for _, tool := range []string{"storage", "features", "metadata-quorum"} {
		d.sh("docker run --rm kafka /opt/kafka/bin/kafka-" + tool + ".sh --help")
	}

	d.replaceConfluentsTools(image)
	d.write("compose.yaml", strings.Replace(string(text), image, "kafka", 1))
	d.upAndStarted()
	newTraffic(d.site, "localhost:9092").check("first")
	if log := d.log("kafka"); !strings.Contains(log, "The files are for Apache Kafka") {
		t.Errorf("kstorage has not formatted the volume:\n%s", log)
	}
}

// KSTORAGE_AUTO makes the image's own start script hold a broker that has lost a file.
func TestReplacedToolsWithAuto(t *testing.T) {
	sweep.Only(t)
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	text, err := os.ReadFile("testdata/confluent-separate.yaml")
	d.must(err)
	image := kafkaImageName.FindString(string(text))
	d.replaceConfluentsTools(image)
	d.write("compose.yaml", strings.ReplaceAll(string(text), image, "kafka"))
	const role = "      KAFKA_PROCESS_ROLES: broker\n"
	d.edit("compose.yaml", role, role+"  "+d.blocks("Check each start of a broker")[0])

	// The empty broker waits for the controller, which an overloaded machine may start late.
	d.edit("compose.yaml", role, role+"      KSTORAGE_TIMEOUT: 10m\n")
	d.upAndStarted()
	d.awaitLog("broker", "The node joins the cluster")
	client := newTraffic(d.site, "localhost:9092")
	client.check("first")

	d.sh("docker compose stop broker")
	volume := d.output("volume", "inspect", "--format", "{{.Mountpoint}}", "setup_broker")
	d.must(os.Remove(volume + "/orders-0/partition.metadata"))
	d.sh("docker compose start broker")
	repair := regexp.MustCompile(`kafka-storage format --auto .*--write-topic-ids`)
	d.awaitLog("broker", repair.String())

	// These are the options of each image's script, with the file that the script of the test's image has written.
	const id, file = "q1Sh-9_ISia_zwGINzRvyQ", "/tmp/image.properties"
	const format = "docker compose exec -e KSTORAGE_TIMEOUT=1s broker kafka-storage format "
	const bitnami = "--config " + file + " --ignore-formatted --cluster-id=" + id
	for name, options := range map[string]string{
		"Strimzi":   "-t=" + id + " -r=4.0-IV3 -c=" + file + " -g",
		"Bitnami":   bitnami,
		"Confluent": "--cluster-id=" + id + " -c " + file,
	} {
		// Confluent's script ignores a failure that has the words "already formatted".
		out, failed := d.try(format + options)
		if !failed || !repair.MatchString(out) || strings.Contains(out, "already formatted") {
			t.Errorf("the script of %s would start the broker:\n%s", name, out)
		}
	}
	d.expect(guardPasses, format+bitnami+" --no-initial-controllers") // the page warns of this option
	if starts := strings.Count(d.log("broker"), serverStarted); starts != 1 {
		t.Fatal("Kafka has started without the topic id")
	}

	d.sh("docker compose exec broker " + repair.FindString(d.log("broker")))
	d.sh("docker compose restart --timeout 1 broker")
	d.await("the broker starts", func() bool { return strings.Count(d.log("broker"), serverStarted) == 2 })
	client.check("after a repair")
}

// replaceTools builds the image kafka from another image, with Dockerfile.kafka.
func (d *docker) replaceTools(image string) {
	d.Helper()
	d.sh(strings.Replace(d.blocks("Replace the tools in a Kafka image")[0], "IMAGE", image, 1))
}

// replaceConfluentsTools first changes the paths in Dockerfile.kafka, as the page says.
func (d *docker) replaceConfluentsTools(image string) {
	d.Helper()
	forConfluent := strings.NewReplacer("/opt/kafka/bin", "/usr/bin", ".sh\n", "\n")
	d.write("Dockerfile.kafka", forConfluent.Replace(d.read("Dockerfile.kafka")))
	d.replaceTools(image)
}

// convert follows the page for each service of compose.yaml.
func (d *docker) convert(mounted bool) {
	compose, dockerfile := d.page.Convert(d.read("compose.yaml"), mounted)
	d.write("compose.yaml", compose)
	if !mounted {
		d.write("Dockerfile", dockerfile)
	}
}

// upAndStarted waits for the servers of a compose file without health checks.
func (d *docker) upAndStarted() {
	d.Helper()
	d.sh("docker compose up --wait")
	for _, service := range strings.Fields(d.output("compose", "config", "--services")) {
		d.awaitLog(service, serverStarted)
	}
}

// requirePrintedLevels compares the levels of the cluster with those that format has printed into a log.
func (r *traffic) requirePrintedLevels(log string) {
	r.Helper()
	printed := map[string]string{}
	line := regexp.MustCompile(`Bootstrap metadata: .*`).FindString(log)
	for _, level := range regexp.MustCompile(`([a-z.]+\.version)=(\d+)`).FindAllStringSubmatch(line, -1) {
		printed[level[1]] = level[2]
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
