package node

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/disk"
	"kstorage/internal/config"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/memnet"
)

// faultyDisk fails the writes, or blocks the fsyncs, of the files whose names end in suffix.
type faultyDisk struct {
	disk.FS
	suffix  string
	full    atomic.Bool
	refused atomic.Int32                  // writes
	stalled atomic.Pointer[chan struct{}] // closed at the end of the stall
}

func (d *faultyDisk) stall() (end func()) {
	c := make(chan struct{})
	d.stalled.Store(&c)
	return func() {
		if d.stalled.Swap(nil) != nil {
			close(c)
		}
	}
}

func (d *faultyDisk) Create(name string, perm fs.FileMode) (disk.File, error) {
	f, err := d.FS.Create(name, perm)
	if err != nil || !strings.HasSuffix(name, d.suffix) {
		return f, err
	}
	return faultyFile{f, d}, nil
}

type faultyFile struct {
	disk.File
	disk *faultyDisk
}

func (f faultyFile) Write(b []byte) (int, error) {
	if f.disk.full.Load() {
		f.disk.refused.Add(1)
		n, _ := f.File.Write(b[:len(b)/2])
		return n, syscall.ENOSPC
	}
	return f.File.Write(b)
}

func (f faultyFile) SyncData() error { return f.Sync() }

func (f faultyFile) Sync() error {
	if c := f.disk.stalled.Load(); c != nil {
		<-*c
	}
	return f.File.Sync()
}

// liveNode is the only voter of a cluster. It writes a record, and a snapshot, ten times a second.
type liveNode struct {
	t             *testing.T
	address, page string
	network       memnet.Network
	logged        lines
	stop          func()
	ended         chan struct{}
	err           error
}

func startOn(t *testing.T, dir string, fsys disk.FS) *liveNode {
	n := &liveNode{t: t, address: "127.0.0.1:9093", ended: make(chan struct{})}
	o, file := aloneIn(t, dir), filepath.Join(dir, "server.properties")
	n.must(cluster.WriteProperties(file, "process.roles=controller", "node.id=1", "listeners=C://"+n.address,
		"listener.security.protocol.map=C:PLAINTEXT", "controller.listener.names=C",
		"controller.quorum.voters=1@"+n.address, "log.dirs="+filepath.Join(dir, "d"),
		"metadata.max.idle.interval.ms=100", "metadata.log.max.record.bytes.between.snapshots=1"))
	var err error
	o.Config, err = config.Load(file, func(string) (string, bool) { return "", false })
	n.must(err)
	o.Listen, o.Dial = n.network.Listen, n.network.Dial
	o.Status, err = n.network.Listen("127.0.0.1:9404")
	n.must(err)
	o.FS, o.Log, n.page = fsys, slog.New(slog.NewTextHandler(&n.logged, nil)), "http://"+o.Status.Addr().String()
	ctx, stop := context.WithCancel(context.Background())
	go func() { defer close(n.ended); n.err = Run(ctx, o) }()
	n.stop = func() {
		stop()
		select {
		case <-n.ended:
		case <-time.After(cluster.Timeout):
			t.Error("the node does not stop")
		}
	}
	t.Cleanup(func() {
		n.stop()
		if t.Failed() {
			t.Logf("the log of the node:\n%s", n.logged.String())
		}
	})
	return n
}

func (n *liveNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *liveNode) serves(path string, code int, pattern string) {
	n.t.Helper()
	n.must(cluster.GetWith(n.network.HTTPClient(), n.page+path, func(got int, body []byte) bool {
		return got == code && regexp.MustCompile(pattern).Match(body)
	}))
}

func (n *liveNode) logs(pattern string) {
	n.t.Helper()
	n.must(cluster.Until(pattern, func() bool { return regexp.MustCompile(pattern).MatchString(n.logged.String()) }))
}

// responds sends the request with which clients look for the active controller.
func (n *liveNode) responds() error {
	c := wire.NewClient(n.address, wire.Self{}, n.network.Dial)
	defer c.Close()
	_, err := c.Do(n.t.Context(), &kmsg.DescribeClusterRequest{EndpointType: 2})
	return err
}

func TestSnapshotThatDoesNotFit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir, d := t.TempDir(), &faultyDisk{FS: disk.OS, suffix: ".part"}
		d.full.Store(true)
		for restart := range 2 {
			n := startOn(t, dir, d)
			n.logs(`level=WARN msg="Cannot write a snapshot.*no space left on device`)
			n.serves("/metrics", http.StatusOK, `\nkstorage_snapshot_failures_total [2-9]`)
			n.serves("/readyz", http.StatusOK, "")
			if restart > 0 {
				d.full.Store(false)
				n.logs("Snapshot written")
			}
			n.stop()
			n.must(n.err)
			if parts, _ := filepath.Glob(dir + "/d/*/*.part"); len(parts) > 0 {
				t.Errorf("%v are left", parts)
			}
		}
	})
}

// A follower that cannot store the leader's snapshot goes on, fetches it again at a falling rate, and catches up.
func TestFetchedSnapshotThatDoesNotFit(t *testing.T) {
	inBubble(t, func(t *testing.T, l *lab) {
		cfg := labConfig(1, 1)
		cfg.RetentionBytes, cfg.MinRetentionMillis = 1, 0
		leader := l.start(cfg, disk.OS, t.TempDir())
		l.leader(leader)
		for i := range int64(2) {
			l.commits(leader.append(i), leader)
			leader.snapshot()
		}
		dir, d := t.TempDir(), &faultyDisk{FS: disk.OS, suffix: ".part"}
		d.full.Store(true)
		cfg = labConfig(2, 1)
		cfg.SnapshotMaxBytes = 100
		follower := l.start(cfg, d, dir)
		defer kill(leader, follower)
		time.Sleep(200 * time.Second)
		follower.status()
		if parts, _ := filepath.Glob(dir + "/*/*.part"); len(parts) > 0 {
			t.Errorf("%v are left", parts)
		}
		if attempts := d.refused.Load(); attempts < 5 || attempts > 10 {
			t.Errorf("%d attempts", attempts)
		}
		d.full.Store(false)
		l.commits(leader.append(3), follower)
	})
}

func TestHangingLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir, d := t.TempDir(), &faultyDisk{FS: disk.OS, suffix: ".log"}
		n := startOn(t, dir, d)
		n.serves("/readyz", http.StatusOK, "")
		end := d.stall()
		defer end()
		n.serves("/readyz", http.StatusServiceUnavailable, `the disk hangs: the fsync of .*0\.log`)
		n.serves("/", http.StatusOK, "The disk hangs")
		n.serves("/metrics", http.StatusOK, `\nkstorage_ready 0\n(.*\n)*kstorage_disk_wait_seconds ([5-9]|\d\d)`)
		n.logs("An fsync hangs")
		end()
		n.serves("/readyz", http.StatusOK, "")
	})
}

// While the raft loop waits for the disk, the node looks dead. It comes back with the disk.
func TestHangingQuorumState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &faultyDisk{FS: disk.OS, suffix: "quorum-state.tmp"}
		end := d.stall()
		defer end()
		n := startOn(t, t.TempDir(), d)
		n.must(cluster.Until("the node closes connections", func() bool {
			return strings.Contains(n.logged.String(), "hangs") && n.responds() != nil
		}))
		n.serves("/readyz", http.StatusServiceUnavailable, `the disk hangs: the fsync of .*quorum-state`)
		end()
		n.serves("/readyz", http.StatusOK, "")
		n.must(cluster.Until("the node responds", func() bool { return n.responds() == nil }))
	})
}

func TestStopWhileTheDiskHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir, d := t.TempDir(), &faultyDisk{FS: disk.OS, suffix: "quorum-state.tmp"}
		end := d.stall()
		defer time.Sleep(time.Minute) // a process would exit, but a bubble waits for its goroutines
		defer end()
		n := startOn(t, dir, d)
		n.must(cluster.Until("the write begins", func() bool {
			_, err := os.Stat(filepath.Join(dir, "d/__cluster_metadata-0", d.suffix))
			return err == nil
		}))
		n.stop()
		if n.err == nil || !strings.Contains(n.err.Error(), "stopped without flushing") {
			t.Errorf("the node ends with %v", n.err)
		}
		l, err := n.network.Listen(n.address)
		n.must(err)
		l.Close()
	})
}

// Each truncation is logged: the one for a new leader, and the one of a torn write at a start.
func TestTruncationsAreLogged(t *testing.T) {
	inBubble(t, func(t *testing.T, l *lab) {
		dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
		start := func(i int) *labNode { return l.start(labConfig(raft.NodeID(i+1), 1, 2, 3), disk.OS, dirs[i]) }
		nodes := []*labNode{start(0), start(1), start(2)}
		first := l.leader(nodes...)
		old, committed := int(first.status().LeaderID-1), first.append(1)
		l.commits(committed, nodes...)
		kill(without(nodes, first)...)
		first.append(2, 3)
		l.until("the fsync", func() bool { return first.status().SyncedEnd == committed+2 })
		kill(first)
		nodes = []*labNode{start((old + 1) % 3), start((old + 2) % 3)}
		end := l.leader(nodes...).append(4)
		nodes = append(nodes, start(old))
		defer kill(nodes...)
		l.commits(end, nodes...)
		want := fmt.Sprintf(`"Truncating the metadata log.* fromOffset=%d toOffset=%d `, committed+2, committed)
		if logged := nodes[2].logged.String(); !regexp.MustCompile(want).MatchString(logged) {
			t.Errorf("no %s in:\n%s", want, logged)
		}
	})

	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		n := startOn(t, dir, disk.OS)
		n.serves("/readyz", http.StatusOK, "")
		n.stop()
		f, err := disk.OS.OpenAppend(filepath.Join(dir, "d/__cluster_metadata-0/00000000000000000000.log"))
		n.must(err)
		defer f.Close()
		_, err = f.Write([]byte("torn"))
		n.must(err)
		startOn(t, dir, disk.OS).logs("Metadata log repaired.*removed 4 bytes of an unfinished write")
	})
}
