//go:build interop

package interop

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"kstorage/interop/sweep"
)

// TestAutoZeroedFiles zeroes files beside the segments of the only voter, and runs the printed fix. The node has no
// peer from which it could fetch a lost record. The sweep adds Kafka 3.9, and shows that Kafka stops without the fix.
func TestAutoZeroedFiles(t *testing.T) {
	t.Parallel()
	for _, r := range testedReleases(t) {
		t.Run(r.version, func(t *testing.T) { followFixesOfZeroedFiles(t, r) })
	}
}

func followFixesOfZeroedFiles(t *testing.T, r *release) {
	line := autoKafka(r, "--kafka-version", r.version)
	n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"},
		"metadata.log.max.record.bytes.between.snapshots=100", "broker.session.timeout.ms=3000",
		"broker.heartbeat.interval.ms=500")
	s := startAll(t, line, n.write(t, bootstrapServers(n)))[0]
	c := &brokerCluster{admin: []string{"--bootstrap-server", n.brokerAddress()}}
	c.create(t, "orders", "--partitions 2 --replication-factor 1")
	produce(t, n, "orders")
	eventually(t, "three snapshots after the zero checkpoint", func() error {
		if len(snapshotsOf(t, n)) < 4 { // the oldest and the newest of them are zeroed
			return errors.New("too few")
		}
		return nil
	})
	killServers(s)

	t.Run("files of root", func(t *testing.T) { chownAsAdvised(t, n) })

	zero(t, snapshotsOf(t, n)[1])
	if result := byKstorage.run(t, n, "format", "--auto"); result.exit != 0 || result.stderr != "" {
		t.Fatalf("with a zeroed old snapshot: %v", result)
	}
	for _, file := range []string{
		slices.Max(snapshotsOf(t, n)),
		filepath.Join(n.metadataDir(), "leader-epoch-checkpoint"),
		filepath.Join(n.metadataDir(), "partition.metadata"),
		filepath.Join(n.metadataDir(), "quorum-state"),
	} {
		zero(t, file)
		if sweep.Enabled(t) {
			r.start(t, n).endsByItself(t)
		}
		deleteAsAdvised(t, n, file, "the other files have all records")
	}
	s = startAll(t, line, n)[0]
	checkRecords(t, n, "orders", 2)

	// Windows line ends are no corruption.
	stopServers(t, s)
	shellIn(t, n.metadataDir(), `sed -i 's/$/\r/' leader-epoch-checkpoint partition.metadata`)
	byKstorage.run(t, n, "format", "--auto").require(t, 0, "already formatted")
	startAll(t, line, n)
	checkRecords(t, n, "orders", 2)
}

// chownAsAdvised runs format --auto as an unprivileged user, on a node that has run as root.
func chownAsAdvised(t *testing.T, n *node) {
	if os.Geteuid() != 0 {
		t.Skip("needs root, to run kstorage as another user")
	}
	program := filepath.Join(n.dir(), "kstorage") // the user may not reach the original
	runInShell(t, fmt.Sprintf("cp %s %s && chmod a+rx %[2]s %[3]s/.. %[3]s/../..", lab.kstorage, program, n.dir()))
	run := func() (string, error) {
		cmd := exec.Command(program, "format", "--auto", n.config)
		cmd.Dir = n.dir()
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	out, err := run()
	printed := regexp.MustCompile(`run as root: (chown .*)`).FindStringSubmatch(out)
	if err == nil || printed == nil || strings.Contains(out, "replicas") {
		t.Fatalf("want only the advice to change the owner: %v: %s", err, out)
	}
	runInShell(t, printed[1])
	if out, err := run(); err != nil {
		t.Fatalf("after %s: %v: %s", printed[1], err, out)
	}
}

// TestAutoZeroedVote zeroes quorum-state on one of three voters, while the two others have a leader.
func TestAutoZeroedVote(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	combined := newNode(t, dir, 3, "broker,controller", []string{"d1"})
	voters := append(quorumOf(t, dir, 2), combined)
	for _, n := range voters {
		n.write(t, bootstrapServers(voters...))
	}
	for _, n := range voters[:2] {
		startAuto(t, n, "--release-version", lab.kafka.version)
	}
	line := autoKafka(lab.kafka)
	stopServers(t, startAll(t, line, combined)...)

	file := filepath.Join(combined.metadataDir(), "quorum-state")
	zero(t, file)
	waitFollowing(t, voters[:2], voters[:2]...)
	deleteAsAdvised(t, combined, file, "Only while the other voters have a leader")
	startAll(t, line, combined)
	waitVoters(t, voters...)
}

func snapshotsOf(t *testing.T, n *node) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(n.metadataDir(), "*.checkpoint"))
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// zero leaves a file as a power failure may. Snapshots are read-only, so it makes a new file.
func zero(t *testing.T, path string) {
	t.Helper()
	size := len(readFile(t, path))
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	writeFile(t, path, string(make([]byte, size)))
}

// deleteAsAdvised runs the command that format --auto prints for a corrupt file, after the given reason.
func deleteAsAdvised(t *testing.T, n *node, file, reason string) {
	t.Helper()
	result := byKstorage.run(t, n, "format", "--auto")
	pattern := fmt.Sprintf(`%s.*: (rm -f %s)\n`, reason, regexp.QuoteMeta(file))
	printed := regexp.MustCompile(pattern).FindStringSubmatch(result.stderr)
	if result.exit != 1 || printed == nil {
		t.Fatalf("want %s: %v", pattern, result)
	}
	runInShell(t, printed[1])
}

func runInShell(t *testing.T, command string) {
	t.Helper()
	if out, err := exec.Command("sh", "-c", command).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", command, err, out)
	}
}
