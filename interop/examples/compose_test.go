//go:build interop && linux

package examples

import (
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"kstorage/interop/examples/recipes"
	"kstorage/interop/sweep"
)

var controllers = []string{"controller-1", "controller-2", "controller-3"}

const replaceController = "Replace a controller's volume"

// The lines of compose.yaml with which its groups of settings begin.
const (
	nodeSettings       = "x-node-settings: &node-settings\n"
	controllerSettings = "x-controller-settings: &controller-settings\n"
)

func (d *docker) addSetting(group, line string) {
	d.Helper()
	d.edit("compose.yaml", group, group+"  "+line+"\n")
}

func (d *docker) useKafkaControllers() {
	d.write("compose.yaml", recipes.WithKafkaControllers(d.read("compose.yaml")))
}

// loseVolumes kills services of the example, and removes their containers and volumes.
func (d *docker) loseVolumes(services ...string) {
	d.Helper()
	names := strings.Join(services, " ")
	d.sh("docker compose kill " + names + "; docker compose rm --stop --force " + names)
	d.sh("docker volume rm kafka_" + strings.Join(services, " kafka_"))
}

// crash kills all containers, and returns when the engine has noticed that.
func (d *docker) crash() {
	d.Helper()
	d.sh("docker compose kill")
	d.await("all containers end", func() bool { return d.output("ps", "--quiet") == "" })
}

func TestCompose(t *testing.T) {
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	start := d.blocks("Start a cluster")[0]
	client := newTraffic(d.site, "localhost:9092")
	d.sh(start)
	client.check("first")
	if log := d.log("broker-format"); strings.Contains(log, "WARNING") {
		t.Errorf("format warns:\n%s", log)
	}
	d.requireQuietGuard(d.log("broker"))

	// This also runs format again, beside the running broker.
	requireVoters(t, d.sh(d.blocks(replaceController)[0]), "1", "2", "3")
	client.check("after a lost controller volume")

	d.crash()
	d.startWithoutControllers("broker")
	d.sh(start)
	client.check("after a crash of everything")

	d.restartWithoutTopicID(client)

	d.sh("docker compose rm --stop --force broker broker-format; docker volume rm kafka_broker")
	d.sh(start)
	client.electPreferredLeaders()
	client.produced = nil
	client.check("after a lost broker volume")
}

func TestComposeWithKafkaControllers(t *testing.T) {
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	d.useKafkaControllers()
	client := newTraffic(d.site, "localhost:9092")
	d.sh("docker compose up --wait")
	client.check("first")

	for _, service := range slices.Concat(controllers, []string{"broker"}) {
		d.requireQuietGuard(d.log(service))
	}
	replace := strings.Replace(d.blocks(replaceController)[0], "--force", "--force controller-1-format", 1)
	requireVoters(t, d.sh(replace), "1", "2", "3")
	client.check("after a lost controller volume")

	d.crash()
	d.startWithoutControllers("broker", "controller-2")
	// Docker restarts these containers directly, as after a reboot. Compose would first run controller-3-format under the
	// name controller-3, and controller-1 could then inherit its IP address. A broker that has cached that address keeps
	// fetching from a Kafka follower until it is restarted.
	d.output("start", d.containerOf("controller-1"), d.containerOf("controller-3"))
	d.sh("docker compose up --wait")
	client.check("after a crash of everything")
}

func TestGitHubWorkflow(t *testing.T) {
	sweep.Only(t)
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	var workflow struct {
		Jobs map[string]struct{ Steps []struct{ If, Run string } }
	}
	d.must(yaml.Unmarshal([]byte(d.read("github-workflow.yml")), &workflow))
	for run := range 2 {
		out := ""
		for _, step := range workflow.Jobs["test"].Steps {
			if step.Run != "" && step.If != "failure()" {
				out += d.sh(step.Run)
			}
			if run == 1 && strings.Contains(step.Run, "compose up") {
				d.sh(d.blocks(replaceController)[0]) // a controller loses its volume
			}
		}
		left := d.output("ps", "--all", "--quiet") + d.output("volume", "ls", "--quiet")
		if !slices.Contains(strings.Split(out, "\n"), "hello") || left != "" {
			t.Fatalf("the job has consumed no record, or has left %q:\n%s", left, out)
		}
	}
}

func TestKafkaImage(t *testing.T) {
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	client := newTraffic(d.site, "localhost:9092")
	blocks := d.blocks(recipes.InOwnContainer)
	start, remove := blocks[0], blocks[1]
	for _, record := range []string{"first", "in a new container"} {
		if out := d.sh(start); strings.Contains(out, "WARNING") {
			t.Errorf("format warns:\n%s", out)
		}
		d.awaitLog("kafka", serverStarted)
		d.requireQuietGuard(d.log("kafka"))
		client.check(record)
		d.sh(remove)
	}
}
