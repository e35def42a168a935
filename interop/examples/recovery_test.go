//go:build interop && linux

package examples

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/sweep"
)

// The first blocks of recoveryBlocks, on both pages.
const (
	statusBlock = iota
	planBlock
	confirmBlock
)

const secondCluster = "If the controllers have created a second cluster"

// recoveryBlocks returns the blocks of the recovery's steps, followed by the pipe from a broker.
func (s *site) recoveryBlocks() []string {
	s.Helper()
	return append(s.blocks("Recover the controllers"), s.blocks("Recover from a broker's metadata")[0])
}

// requireBackup runs the block that saves a backup.
func (s *site) requireBackup() {
	s.Helper()
	out := s.sh(s.blocks("Back up the metadata")[0])
	backups, err := fs.Glob(os.DirFS(s.dir), "metadata-*.backup")
	if err != nil || len(backups) != 1 {
		s.Fatalf("backups: %v, %v", backups, err)
	}
	info, err := os.Stat(s.dir + "/" + backups[0])
	s.must(err)
	if !regexp.MustCompile(`(?m)^stdin: cluster .* topics=2,`).MatchString(out) || info.Mode().Perm() != 0o600 {
		s.Fatalf("the backup has the mode %v:\n%s", info.Mode(), out)
	}
}

// awaitLostMajority repeats status until the empty controllers listen, and the last leader has resigned.
func (s *site) awaitLostMajority(script string) {
	s.Helper()
	s.must(cluster.Poll(time.Second, func(context.Context) error {
		out, _ := s.try(script)
		if !strings.Contains(out, "a majority has lost its disks") {
			return errors.New(out)
		}
		s.Log(out)
		return nil
	}))
}

// clusterIDOf returns the option with which a plan is confirmed.
func (s *site) clusterIDOf(plan string) string {
	s.Helper()
	s.Log(plan)
	option := regexp.MustCompile(`--cluster-id \S+`).FindString(plan)
	if option == "" {
		s.Fatal("the plan has no cluster id")
	}
	return option
}

// confirmed returns a block with the real cluster id.
func confirmed(block, option string) string {
	return strings.Replace(block, "--cluster-id ID", option, 1)
}

func withoutLastCommand(block string) string { return block[:strings.LastIndex(block, "&&")] }

// recoverFromPipe runs the block with the pipe twice, and then the commands that follow the confirmation.
func (s *site) recoverFromPipe(page []string) string {
	s.Helper()
	pipe := strings.TrimSpace(page[len(page)-1])
	s.sh(pipe + " " + s.clusterIDOf(s.sh(pipe)))
	_, rest, _ := strings.Cut(page[confirmBlock], "\n")
	return s.sh(rest)
}

func TestComposeRecovery(t *testing.T) {
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	page := d.recoveryBlocks()
	client := newTraffic(d.site, "localhost:9092")
	d.sh("docker compose up --wait")
	client.check("first")
	d.requireBackup()
	brokerStart := d.inspect("broker", ".State.StartedAt")

	// The broker pauses until the voters have caught up. Otherwise one slow fsync could leave the survivor behind it.
	d.signal("broker", syscall.SIGSTOP)
	d.sh("docker compose exec controller-1 kstorage status --voters 3 --wait")
	d.loseVolumes("controller-2", "controller-3")
	d.signal("broker", syscall.SIGCONT)
	d.sh("docker compose up -d")
	d.awaitLostMajority(page[statusBlock])
	option := d.clusterIDOf(d.sh(page[planBlock]))
	requireVoters(t, d.sh(confirmed(page[confirmBlock], option)), "1", "2", "3")
	client.check("after a recovery")

	// The survivor misses a topic.
	d.sh("docker compose stop controller-1")
	newest := newTraffic(d.site, "localhost:9092")
	newest.topic = "newest"
	newest.check("first")
	d.loseVolumes("controller-2", "controller-3")
	d.sh("docker compose up -d")
	out, failed := d.try(page[planBlock])
	t.Log(out)
	if !failed || !strings.Contains(out, "broker 100") {
		t.Fatal("recover does not name the broker that is ahead")
	}
	requireVoters(t, d.recoverFromPipe(page), "1", "2", "3")
	newest.check("after a recovery from the broker")
	client.check("after a recovery from the broker")
	if d.inspect("broker", ".State.StartedAt") != brokerStart {
		t.Error("the broker has restarted")
	}
}

func TestComposeSecondCluster(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	t.Run("running broker", func(t *testing.T) {
		testSecondCluster(t, func(d *docker, replaceControllers func()) {
			// A frozen broker is as silent as one that remembers a failed lookup.
			d.signal("broker", syscall.SIGSTOP)
			replaceControllers()
			d.signal("broker", syscall.SIGCONT)
		})
	})
	// This broker opens no port, so it cannot show recover that the names of the stopped controllers are really gone.
	t.Run("restarting broker", func(t *testing.T) {
		testSecondCluster(t, func(d *docker, replaceControllers func()) {
			d.sh("docker compose stop broker")
			replaceControllers()
			d.sh("docker compose up -d")
			d.await("the broker restarts", func() bool { return d.inspect("broker", ".RestartCount") != "0" })
		})
	})
}

// testSecondCluster recovers from an accident, which hides the broker while it replaces the controllers.
func testSecondCluster(t *testing.T, accident func(d *docker, replaceControllers func())) {
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	client := newTraffic(d.site, "localhost:9092")
	d.sh("docker compose up --wait")
	client.check("first")

	accident(d, func() {
		d.loseVolumes(controllers...)
		d.sh("docker compose up --wait controller-1 controller-2 controller-3")
	})
	d.awaitLog("broker", "INCONSISTENT_CLUSTER_ID")

	steps := d.blocks(secondCluster)
	d.addSetting(controllerSettings, strings.TrimSpace(steps[0]))
	d.sh(steps[1])
	page := d.recoveryBlocks()
	page[len(page)-1] = steps[2]
	requireVoters(t, d.recoverFromPipe(page), "1", "2", "3")
	d.awaitHealthy("broker")
	client.check("after a recovery")
}

func TestComposeRecoveryWithKafkaControllers(t *testing.T) {
	sweep.Only(t)
	if ranOnEngine(t) {
		return
	}
	d := newDocker(t)
	d.useKafkaControllers()
	page := d.recoveryBlocks()
	client := newTraffic(d.site, "localhost:9092")
	d.sh("docker compose up --wait")
	client.check("first")

	d.sh("docker compose rm --force controller-2-format controller-3-format")
	d.loseVolumes("controller-2", "controller-3")
	d.sh("docker compose stop controller-1")
	// Kafka's leader sends records to a broker before they are committed, so the broker may be ahead.
	pipe := len(page) - 1
	page[pipe] = strings.Replace(page[pipe], "controller-1 recover", "controller-1-format recover", 1)
	requireVoters(t, d.recoverFromPipe(page), "1", "2", "3")
	d.sh("docker compose restart broker")
	d.awaitHealthy("broker")
	client.check("after a recovery")
}

func TestKubernetesRecovery(t *testing.T) {
	sweep.Only(t)
	if ranInNamespaces(t) {
		return
	}
	k := newKubernetes(newHost(t))
	page := k.recoveryBlocks()
	client := newTraffic(k.site, "broker:9092", kgo.Dialer(k.dialAsPod))
	loseVolumes := func(pods ...string) {
		k.delete(syscall.SIGKILL, pods...)
		for _, pod := range pods {
			k.sh("kubectl delete pvc data-" + pod)
		}
		k.must(k.reconcile())
	}
	check := func(record string) {
		k.must(k.awaitReady(""))
		requireVoters(t, k.sh(page[confirmBlock+1]), "0", "1", "2")
		client.check(record)
	}
	k.sh(k.blocks("Start a cluster")[0])
	check("first")
	k.requireBackup()

	loseVolumes("controller-1", "controller-2")
	k.awaitLostMajority(page[statusBlock])
	option := k.clusterIDOf(k.sh(page[planBlock]))
	k.sh(confirmed(page[confirmBlock], option))
	check("after a recovery")

	// No volume is left, and the operator chooses another controller.
	loseVolumes("controller-0", "controller-1", "controller-2")
	k.edit("kubernetes-recover.yaml", "start: 0", "start: 2")
	for i := range page {
		page[i] = strings.ReplaceAll(page[i], "controller-0", "controller-2")
	}
	k.sh(withoutLastCommand(page[planBlock]))
	k.recoverFromPipe(page)
	check("after a recovery from a broker")

	k.edit("kubernetes-recover.yaml", "start: 2", "start: 0")
	k.createSecondCluster()
	k.recoverFirstCluster()
	check("after a second cluster")
}

// createSecondCluster stops the cluster, and starts it again without the volumes of the controllers.
func (k *kubernetes) createSecondCluster() {
	k.sh(k.blocks("Stop the cluster")[0])
	k.sh("for id in 0 1 2; do kubectl delete pvc data-controller-$id; done")
	k.pending = []string{"broker-0", "broker-1", "broker-2"}
	k.sh("kubectl apply -f kubernetes.yaml")
	k.must(k.awaitReady("controller-"))
	k.pending = nil
	k.must(k.reconcile())
}

// recoverFirstCluster takes the metadata from a broker that has been without its quorum since its start.
func (k *kubernetes) recoverFirstCluster() {
	const defaultRegistrationTimeout = time.Minute
	broker := k.pods["broker-0"]
	k.must(cluster.Until("the broker starts", func() bool { return broker.main.Load() != nil }))
	k.must(broker.main.Load().process.Await(regexp.MustCompile("Waiting for the controller to acknowledge")))
	wouldExit := time.After(defaultRegistrationTimeout + 10*time.Second)

	steps := k.blocks(secondCluster)
	k.edit("kubernetes.yaml", "- {name: KAFKA_LOG_DIRS, value: /var/lib/kafka/log}", strings.TrimSpace(steps[0]))
	k.sh("kubectl apply -f kubernetes.yaml")
	page := k.recoveryBlocks()
	k.sh(withoutLastCommand(page[planBlock]))

	<-wouldExit
	page[len(page)-1] = k.fromNewestBroker(steps[1])
	k.recoverFromPipe(page)
}

// fromNewestBroker changes the pod of a pipe if recover names another broker, as the page says. Brokers that have
// stopped together may differ in their last records.
func (k *kubernetes) fromNewestBroker(pipe string) string {
	k.Helper()
	out, _ := k.try(pipe)
	newer := regexp.MustCompile(`broker 10(\d) has newer metadata`).FindStringSubmatch(out)
	if newer == nil {
		return pipe
	}
	k.Log(out)
	return strings.Replace(pipe, "broker-0", "broker-"+newer[1], 1)
}
