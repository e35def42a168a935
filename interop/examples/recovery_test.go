//go:build interop && linux

package examples

import (
	"context"
	"errors"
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

// The blocks of the two sections on recovery.
const (
	statusBlock = iota
	planBlock
	confirmBlock
)

// requireBackup runs the block that saves a backup.
func (h *host) requireBackup(sh func(string) string, heading string) {
	h.Helper()
	out := sh(h.blocks(heading)[0])
	info, err := os.Stat(h.dir + "/metadata.backup")
	h.must(err)
	if !regexp.MustCompile(`(?m)^stdin: cluster .* topics=2,`).MatchString(out) || info.Mode().Perm() != 0o600 {
		h.Fatalf("the backup has the mode %v:\n%s", info.Mode(), out)
	}
}

// awaitLostMajority repeats status until the empty controllers listen, and the last leader has resigned.
func (h *host) awaitLostMajority(name string, run tool, script string) {
	h.Helper()
	h.must(cluster.Poll(time.Second, func(context.Context) error {
		out, _ := h.try(name, run, script)
		if !strings.Contains(out, "a majority has lost its disks") {
			return errors.New(out)
		}
		h.Log(out)
		return nil
	}))
}

// clusterIDOf returns the option with which a plan is confirmed.
func (h *host) clusterIDOf(plan string) string {
	h.Helper()
	h.Log(plan)
	option := regexp.MustCompile(`--cluster-id \S+`).FindString(plan)
	if option == "" {
		h.Fatal("the plan has no cluster id")
	}
	return option
}

// confirmed returns a block with the real cluster id.
func confirmed(block, option string) string {
	return strings.Replace(block, "--cluster-id ID", option, 1)
}

// recoverFromPipe runs the block with the pipe twice, and then the commands that follow the confirmation.
func (h *host) recoverFromPipe(sh func(string) string, page []string) string {
	h.Helper()
	pipe := strings.TrimSpace(page[len(page)-1])
	sh(pipe + " " + h.clusterIDOf(sh(pipe)))
	_, rest, _ := strings.Cut(page[confirmBlock], "\n")
	return sh(rest)
}

func TestComposeRecovery(t *testing.T) {
	if ranInNamespaces(t) {
		return
	}
	d := newDocker(newHost(t))
	page := d.blocks("Recover in Compose")
	client := newTraffic(d.host, "localhost:9092")
	loseVolumes := func() {
		d.must(d.remove(syscall.SIGKILL, "controller-2", "controller-3"))
		d.sh("docker volume rm kafka_controller-2; docker volume rm kafka_controller-3; docker compose up --wait")
	}
	d.sh("docker compose up --wait")
	client.check("first")
	d.requireBackup(d.sh, "Back up in Compose")
	broker := d.containers["broker"]

	loseVolumes()
	d.awaitLostMajority("docker", d.run, page[statusBlock])
	option := d.clusterIDOf(d.sh(page[planBlock]))
	requireVoters(t, d.sh(confirmed(page[confirmBlock], option)), "1", "2", "3")
	client.check("after a recovery")

	// The survivor misses a topic.
	d.sh("docker compose stop controller-1")
	newest := newTraffic(d.host, "localhost:9092")
	newest.topic = "newest"
	newest.check("first")
	loseVolumes()
	out, failed := d.try("docker", d.run, page[planBlock])
	t.Log(out)
	if !failed || !strings.Contains(out, "broker 100") {
		t.Fatal("recover does not name the broker that is ahead")
	}
	requireVoters(t, d.recoverFromPipe(d.sh, page), "1", "2", "3")
	newest.check("after a recovery from the broker")
	client.check("after a recovery from the broker")
	if broker.process.Ended() {
		t.Error("the broker has restarted")
	}
}

func TestComposeSecondCluster(t *testing.T) {
	sweep.Only(t)
	if ranInNamespaces(t) {
		return
	}
	d := newDocker(newHost(t))
	client := newTraffic(d.host, "localhost:9092")
	d.sh("docker compose up --wait")
	client.check("first")

	// A frozen broker is as silent as one that remembers a failed lookup.
	broker := d.containers["broker"].process
	broker.Signal(syscall.SIGSTOP)
	d.must(d.remove(syscall.SIGKILL, "controller-1", "controller-2", "controller-3"))
	d.sh("for i in 1 2 3; do docker volume rm kafka_controller-$i; done; docker compose up --wait")
	d.sh("docker compose exec controller-1 kstorage status --voters 3 --wait")
	broker.Signal(syscall.SIGCONT)
	d.must(broker.AwaitFunc("the other cluster id", func(lines []string) bool {
		return strings.Contains(strings.Join(lines, "\n"), "INCONSISTENT_CLUSTER_ID")
	}))

	steps := d.blocks("If the controllers have created a second cluster")
	const role = "KAFKA_PROCESS_ROLES: controller"
	d.edit("compose.yaml", role, role+"\n  "+strings.TrimSpace(steps[0]))
	d.sh(steps[1])
	requireVoters(t, d.recoverFromPipe(d.sh, d.blocks("Recover in Compose")), "1", "2", "3")
	client.check("after a recovery")
}

func TestComposeRecoveryWithKafkaControllers(t *testing.T) {
	if ranInNamespaces(t) {
		return
	}
	d := newDocker(newHost(t))
	d.useKafkaControllers()
	page := d.blocks("Recover in Compose")
	client := newTraffic(d.host, "localhost:9092")
	d.sh("docker compose up --wait")
	client.check("first")

	d.must(d.remove(syscall.SIGKILL, "controller-2", "controller-2-format", "controller-3", "controller-3-format"))
	d.sh("docker volume rm kafka_controller-2; docker volume rm kafka_controller-3")
	d.sh("docker compose stop controller-1")
	// Kafka's leader sends records to a broker before they are committed, so the broker may be ahead.
	pipe := len(page) - 1
	page[pipe] = strings.Replace(page[pipe], "controller-1 recover", "controller-1-format recover", 1)
	page[confirmBlock], _, _ = strings.Cut(page[confirmBlock], "docker compose exec")
	d.recoverFromPipe(d.sh, page)
	requireVoters(t, d.sh(`docker run --rm kstorage status --bootstrap-controller controller-1:9093 \
		--voters 3 --wait --timeout 3m`), "1", "2", "3")
	client.check("after a recovery")
}

func TestKubernetesRecovery(t *testing.T) {
	sweep.Only(t)
	if ranInNamespaces(t) {
		return
	}
	k := newKubernetes(newHost(t))
	page := k.blocks("Recover in Kubernetes")
	client := newTraffic(k.host, "broker:9092", kgo.Dialer(k.dialAsPod))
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
	k.sh(k.blocks("Kubernetes")[0])
	check("first")
	k.requireBackup(k.sh, "Back up in Kubernetes")

	loseVolumes("controller-1", "controller-2")
	k.awaitLostMajority("kubectl", k.run, page[statusBlock])
	option := k.clusterIDOf(k.sh(page[planBlock]))
	k.sh(confirmed(page[confirmBlock], option))
	check("after a recovery")

	// No volume is left, and the operator chooses another controller.
	loseVolumes("controller-0", "controller-1", "controller-2")
	k.edit("kubernetes-recover.yaml", "start: 0", "start: 2")
	for i := range page {
		page[i] = strings.ReplaceAll(page[i], "controller-0", "controller-2")
	}
	pause, _, _ := strings.Cut(page[planBlock], "kubectl exec")
	k.sh(pause)
	k.recoverFromPipe(k.sh, page)
	check("after a recovery from a broker")
}
