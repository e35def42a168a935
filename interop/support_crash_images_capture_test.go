//go:build interop

package interop

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// checkpointInterval is a fifth of Kafka's default, so that a short run sees many checkpoints.
const checkpointInterval = time.Second

// proofsName is the file of a crash image that has the proofs of churn. The directories of the nodes are beside it.
const proofsName = "proofs.json"

// crashImageNodes configures three combined nodes with two disks each below dir. The voters are static, so that a copy
// of their files can run at other addresses.
func crashImageNodes(t *testing.T, dir string, extra ...string) (nodes []*node) {
	t.Helper()
	settings := slices.Concat([]string{
		fmt.Sprintf("replica.high.watermark.checkpoint.interval.ms=%d", checkpointInterval.Milliseconds()),
		"log.initial.task.delay.ms=1000", // with the next line, some -delete directories are there and others are gone
		"log.segment.delete.delay.ms=3000",
		"log.index.size.max.bytes=1024",
		"metadata.log.max.record.bytes.between.snapshots=20000",
		"replica.fetch.wait.max.ms=200",
		"replica.fetch.backoff.ms=200",
	}, extra)
	for id := 1; id <= 3; id++ {
		nodes = append(nodes, newNode(t, dir, id, "broker,controller", []string{"d1", "d2"}, settings...))
	}
	for _, n := range nodes {
		n.write(t, staticVoters(nodes...))
	}
	return nodes
}

// captureImages runs a cluster under churn, and copies its files count times, into dir/000, dir/001 and so on.
func captureImages(t *testing.T, r *release, dir string, count int) {
	t.Helper()
	// A frozen node must not count as failed, because churn does not repeat a request.
	nodes := crashImageNodes(t, t.TempDir(), "controller.quorum.fetch.timeout.ms=60000",
		"broker.session.timeout.ms=60000", "controller.quorum.request.timeout.ms=30000")
	for _, n := range nodes {
		byKstorage.format(t, n, "--kafka-version", r.version)
	}
	servers := startAll(t, engine{start: r.start}, nodes...)
	changes, stop := startChurn(t, nodes)
	for range 12 { // the first changes find no lines in the checkpoints
		changes.awaitChange(t)
	}
	for i := 0; i < count && !t.Failed(); i++ {
		changes.awaitChange(t)
		// A change takes milliseconds or tenths of a second to reach the disks, depending on its kind and on the load.
		time.Sleep(rand.N(4 * time.Millisecond << rand.N(8)))
		thaw := freezeServers(t, servers)
		saveImage(t, filepath.Join(dir, fmt.Sprintf("%03d", i)), nodes, changes.currentProofs())
		thaw()
	}
	stop()
	killServers(servers...)
	if t.Failed() {
		t.FailNow()
	}
}

// freezeServers returns when no thread of the servers runs any more.
func freezeServers(t *testing.T, servers []*server) (thaw func()) {
	t.Helper()
	for _, s := range servers {
		s.signal(syscall.SIGSTOP)
	}
	for _, s := range servers {
		var err error = unix.EINTR
		for errors.Is(err, unix.EINTR) {
			err = unix.Waitid(unix.P_PID, s.cmd.Process.Pid, &unix.Siginfo{}, unix.WSTOPPED, nil)
		}
		if err != nil {
			t.Fatalf("node %d does not freeze: %v", s.node.id, err)
		}
	}
	return func() {
		for _, s := range servers {
			s.signal(syscall.SIGCONT)
		}
	}
}

func saveImage(t *testing.T, image string, nodes []*node, known proofs) {
	t.Helper()
	var dirs []string
	for _, n := range nodes {
		dirs = append(dirs, n.dir())
	}
	copyInto(t, image, dirs...)
	text, err := json.Marshal(known)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(image, proofsName), string(text))
}

// copyInto copies directories with the times of their files, and with the holes of Kafka's preallocated indexes.
func copyInto(t *testing.T, target string, dirs ...string) {
	t.Helper()
	if err := os.MkdirAll(target, 0o755); err != nil {
		t.Fatal(err)
	}
	cp := exec.Command("cp", append([]string{"--archive", "--target-directory", target}, dirs...)...)
	if out, err := cp.CombinedOutput(); err != nil {
		t.Fatalf("%q: %v\n%s", cp.Args, err, out)
	}
}
