//go:build interop

package interop

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kstorage/interop/namespaces"
)

// TestRootRepairsOnAFullDisk gives a broker a partition that was copied from a failing disk: it is unclosed, has a
// corrupt batch, and lacks partition.metadata. Root repairs it on a full disk, and Kafka runs as another user. The test
// then follows "Read saved records" in docs/repair-a-partition.md.
func TestRootRepairsOnAFullDisk(t *testing.T) {
	t.Parallel()
	namespaces.Require(t)
	for _, r := range testedReleases(t) {
		t.Run(r.version, func(t *testing.T) {
			const records, corrupt = 50, 16
			b := newBrokerOfOtherUser(t, r)
			b.start()
			for _, topic := range []string{"orders", "saved"} {
				b.cluster().create(t, topic, "--partitions 1 --replication-factor 1 --config retention.ms=-1")
			}
			b.produceBatches("orders", records)
			b.shell(0, "cp -a d1/orders-0 copy")
			b.stop()
			b.shell(0, "rm -r d1/orders-0 copy/partition.metadata; mv copy d1/orders-0")
			b.shell(0, fmt.Sprintf("printf X | dd of=d1/orders-0/%020d.log conv=notrunc bs=1 seek=%d",
				0, corrupt*repairedValueBytes+repairedValueBytes/2))

			b.repair()

			b.start()
			if got := readOffsets(t, b.node, "orders", corrupt); len(got) != corrupt {
				t.Errorf("Kafka has kept the offsets %v", got)
			}
			b.shell(0, "cp -p d1/*.saved-orders-0-*.log .")
			saved := glob(t, b.dir(), "00000000000000000017.saved-orders-0-*.log")[0]
			dump := retryKafkaTool(t, dumpTool, "--files", saved, "--deep-iteration").stdout
			if count := strings.Count(dump, "| offset: "); count != records-corrupt-1 {
				t.Errorf("the dump has %d records", count)
			}
			b.stop()
			b.shell(0, "cp -p d1/*.saved-orders-0-*.log d1/saved-0/00000000000000000017.log")
			b.expect(b.shell(0, b.auto()), `\AWARNING: \S.*/d1/0+17\.saved-orders-0-.* has records that --auto has saved.*\n\z`)
			b.start()
			var want []int64
			for offset := int64(corrupt + 1); offset < records; offset++ {
				want = append(want, offset)
			}
			if got := readOffsets(t, b.node, "saved", len(want)); !slices.Equal(got, want) {
				t.Errorf("the spare topic has the offsets %v", got)
			}
		})
	}
}

const (
	brokerUser         = 1001
	repairedValueBytes = 200_000
)

// brokerOfOtherUser is a Kafka broker that runs as brokerUser, on the small disk d1.
type brokerOfOtherUser struct {
	*node
	t       *testing.T
	release *release
	mounts  mountNamespace
	java    *exec.Cmd
	running *server
}

func newBrokerOfOtherUser(t *testing.T, r *release) *brokerOfOtherUser {
	dir := t.TempDir()
	controller := quorumOf(t, dir, 1)[0]
	startAuto(t, controller, "--release-version", r.version)
	n := newNode(t, dir, 4, "broker", []string{"m", "d1"})
	n.properties = append(n.properties, "metadata.log.dir="+n.dirs[0], "log.dirs="+n.dirs[1])
	n.write(t, bootstrapServers(controller))
	b := &brokerOfOtherUser{node: n, t: t, release: r, mounts: mountSmallDisk(t, n.dirs[1], "32m")}
	b.java = r.serverCommand(t, n)
	copyJavaFiles(t, b.java, filepath.Join(n.dir(), "java"))
	b.shell(0, b.auto())
	b.shell(0, fmt.Sprintf("chmod -R a+rX .; chmod a+rX .. ../..; chmod 700 d1; chown -R %[1]d:%[1]d m d1", brokerUser))
	return b
}

func (b *brokerOfOtherUser) auto() string {
	return "kstorage format --auto --config server.properties --kafka-version " + b.release.version
}

// command runs a line as root, with a umask that closes new files to the broker's user.
func (b *brokerOfOtherUser) command(line string) []string {
	const prepare = `umask 077; cd "$1"; PATH=$(dirname "$2"):$PATH; `
	return b.mounts.enter("sh", "-ec", prepare+line, "sh", b.dir(), lab.kstorage)
}

// shell returns the standard error of a line.
func (b *brokerOfOtherUser) shell(exit int, line string) string {
	b.t.Helper()
	r := runCommand(b.t, "nsenter", "", nil, b.command(line)...)
	b.t.Log(r)
	if r.exit != exit {
		b.t.Fatalf("want exit code %d", exit)
	}
	return r.stderr
}

// expect returns the last group of a pattern.
func (b *brokerOfOtherUser) expect(text, pattern string) string {
	b.t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if match == nil {
		b.t.Fatalf("want %s", pattern)
	}
	return match[len(match)-1]
}

func (b *brokerOfOtherUser) start() {
	b.t.Helper()
	b.running = runServer(b.t, b.node, exec.Command("nsenter", b.mounts.enter(asUser(brokerUser, b.java).Args...)...))
	b.running.wait(b.t, started)
}

func (b *brokerOfOtherUser) stop() { stopServers(b.t, b.running) }

func (b *brokerOfOtherUser) cluster() *brokerCluster {
	return &brokerCluster{admin: toBroker(b.node).args}
}

func (b *brokerOfOtherUser) produceBatches(topic string, count int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(b.brokerAddress()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerLinger(0))
	if err != nil {
		b.t.Fatal(err)
	}
	defer client.Close()
	for range count {
		record := &kgo.Record{Topic: topic, Value: make([]byte, repairedValueBytes)}
		if err := client.ProduceSync(b.t.Context(), record).FirstErr(); err != nil {
			b.t.Fatal(err)
		}
	}
}

// repair follows each way out, while it frees the full disk step by step.
func (b *brokerOfOtherUser) repair() {
	const (
		listFiles = "find d1 -type f -exec cksum {} + | sort"
		unchanged = listFiles + " | diff - before"
	)
	command := b.expect(b.shell(1, b.auto()+" --timeout 3s"), `write the missing files: (kstorage .*)\n`)
	b.shell(0, "! cat /dev/zero >d1/filler; "+listFiles+" >before")
	b.expect(b.shell(1, command), `cannot write .*partition.metadata: no space left on device`)
	b.shell(0, unchanged)

	b.shell(0, "truncate -s -1M d1/filler; "+listFiles+" >before")
	b.killWhenExists(command, "d1/orders-0/partition.metadata*")
	missing := b.expect(b.shell(1, command), `cannot save the intact records (?s:.*) free (\d+) bytes`)
	b.shell(0, listFiles+" | grep -v orders-0/partition.metadata$ | diff - before")

	b.shell(0, "truncate -s -"+missing+" d1/filler")
	b.killWhenExists(command, "d1/auto-format.saving")
	b.expect(b.shell(0, command), `/d1/0+17\.saved-orders-0-`)
	b.shell(0, "rm d1/filler; test ! -e d1/auto-format.saving")
	b.shell(0, fmt.Sprintf(`test -z "$(find d1 ! -user %d -o -name '*.saved-*' -perm /o=rwx)"`, brokerUser))
}

// killWhenExists kills a command as soon as it has created a file. What follows must hold at whichever step the signal
// arrives, also after the last one. The tests of package autoformat try each step.
func (b *brokerOfOtherUser) killWhenExists(command, pattern string) {
	run, err := startProcess(exec.Command("nsenter", b.command("exec "+command)...))
	if err != nil {
		b.t.Fatal(err)
	}
	files := os.DirFS(fmt.Sprintf("/proc/%d/root%s", b.mounts, b.dir()))
	for !run.Ended() {
		if names, _ := fs.Glob(files, pattern); len(names) > 0 {
			break
		}
	}
	run.kill()
	b.t.Log("killed:", run.cmd.ProcessState)
}
