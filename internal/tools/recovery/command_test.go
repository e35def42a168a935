package recovery

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/format"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/scram"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/memnet"
	"kstorage/internal/testing/tier"
	"kstorage/internal/tools/autoformat"
	"kstorage/metaprops"
)

// network connects the nodes of a test in memory.
type network struct {
	t     *testing.T
	root  string // of the nodes' directories
	names map[string][]netip.Addr

	mu      sync.Mutex
	sockets map[string]*socket // by address
	binds   int
}

func inNetwork(t *testing.T, test func(*testing.T, *network)) {
	root := t.TempDir()
	synctest.Test(t, func(t *testing.T) { test(t, &network{t: t, root: root, sockets: map[string]*socket{}}) })
}

type socket struct{ *memnet.Listener }

func (s *socket) Addr() net.Addr { return tcpAddress("10.0.0.1") }

func (n *network) listen(address string) (net.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.binds++
	n.sockets[address] = &socket{memnet.NewListener()}
	return n.sockets[address], nil
}

func (n *network) dial(ctx context.Context, address string) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(address)
	if ips := n.names[host]; ips != nil {
		address = net.JoinHostPort(ips[0].String(), port)
	}
	n.mu.Lock()
	s := n.sockets[address]
	n.mu.Unlock()
	if s == nil {
		return nil, connectError(syscall.ECONNREFUSED)
	}
	return s.Dial(ctx, address)
}

func (n *network) lookup(_ context.Context, _, host string) ([]netip.Addr, error) {
	if ips := n.names[host]; ips != nil {
		return ips, nil
	}
	return make([]netip.Addr, 1), nil
}

// background runs work until the end of the test.
func (n *network) background(work func(context.Context)) {
	var running sync.WaitGroup
	running.Go(func() { work(n.t.Context()) })
	n.t.Cleanup(running.Wait)
	synctest.Wait()
}

// open accepts connections at an address, and closes them.
func (n *network) open(address string) {
	l, _ := n.listen(address)
	n.background(func(ctx context.Context) {
		context.AfterFunc(ctx, func() { l.Close() })
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			c.Close()
		}
	})
}

func (n *network) settings(node int) []string {
	return []string{
		fmt.Sprint("node.id=", node), fmt.Sprintf("listeners=CONTROLLER://c%d:9093", node),
		"log.dirs=" + filepath.Join(n.root, fmt.Sprint("n", node)),
	}
}

// waitEmpty runs format --auto on an empty controller, whose listener is at an address. It must keep waiting.
func (n *network) waitEmpty(node int, address string) {
	in := inputOf(n.settings(node)...)
	options, err := format.ParseOptions(format.Input(in))
	must(n.t, err)
	options.Random = rand.Reader
	options.LocalHostName = config.LocalHostName
	conf := configOf(n.t, n.settings(node)...)
	n.background(func(ctx context.Context) {
		_, err := autoformat.Run(ctx, autoformat.Options{
			Config: conf, Format: options, Waits: func(*problem.Problem) {}, Dial: n.dial, Root: fstest.MapFS{},
			Listen: func(string) (net.Listener, error) { return n.listen(address) },
		})
		if !errors.Is(err, context.Canceled) {
			n.t.Errorf("node %d has not kept waiting: %v", node, err)
		}
	})
}

// call lets a broker call controller 1, from some time on. It must never get a response.
func (n *network) call(node raft.NodeID, end raft.Offset, after time.Duration) {
	fetch := &raft.FetchRequest{
		ClusterID: new(clusterID), Replica: raft.ReplicaKey{NodeID: node}, Epoch: 1, LastFetchedEpoch: 1, FetchOffset: end,
	}
	n.background(func(ctx context.Context) {
		c := wire.NewClient("c1:9093", wire.Self{ClientID: "broker"}, n.dial)
		defer c.Close()
		for pause := after; wire.Sleep(ctx, pause); pause = 300 * time.Millisecond {
			_, err := c.Call(ctx, kmsg.Fetch.Int16(), 17, func(version int16) (kmsg.Request, error) {
				return raftrpc.EncodeRequest(fetch, version)
			})
			_, described := c.Do(ctx, kmsg.NewPtrDescribeClusterRequest())
			if err == nil || described == nil {
				n.t.Errorf("broker %d has got a response", node)
			}
		}
	})
}

// store writes the directory of a node, and returns its path.
func (n *network) store(h *history, node int) string {
	h.root = n.root
	return h.store(disk.OS, node)
}

// command returns a run of recover on controller 1.
func (n *network) command(settings ...string) *Command {
	return &Command{
		Config: configOf(n.t, append(n.settings(1), settings...)...),
		Dial:   n.dial, Listen: n.listen, Lookup: n.lookup, Root: fstest.MapFS{}, Random: rand.Reader, Now: time.Now,
		Progress: func(string) {},
	}
}

// confirmed is command with the cluster id, and with copies of both brokers, so that it waits for no call.
func (n *network) confirmed(settings ...string) *Command {
	c := n.command(settings...)
	c.From = []string{n.store(bootstrapped(n.t), 4), n.store(bootstrapped(n.t), 5)}
	c.ClusterID = clusterID
	return c
}

func mustRun(t *testing.T, c *Command) *Result {
	t.Helper()
	r, err := c.Run(t.Context())
	must(t, err)
	return r
}

// Each case has one reason against a confirmed recovery of node 1, whose log directories are n1 and data.
func TestRefusedCommandWritesNothing(t *testing.T) {
	const otherCluster = "version=1\nnode.id=1\ncluster.id=other\ndirectory.id=IPSRFnY5RtqEmJV5clXmdA\n"
	file := func(name, content string) func(*network, *Command) {
		return func(n *network, _ *Command) {
			path := filepath.Join(n.root, name)
			must(n.t, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o644))
		}
	}
	for reason, test := range map[string]struct {
		hasLog  bool // otherwise the node begins empty
		setting string
		prepare func(*network, *Command)
		want    string
	}{
		"a broker": {setting: "process.roles=broker\nlisteners=PLAINTEXT://c1:9092",
			want: "is not a controller"},
		"the directory of another node": {hasLog: true, setting: "node.id=2", want: "Stored node id 1"},
		"a port that no node can reach": {setting: "listeners=CONTROLLER://c1:0", want: "port 0"},
		"the metadata directory of another cluster": {
			prepare: file("n1/meta.properties", otherCluster), want: "not other"},
		"a data directory of another cluster": {prepare: file("data/meta.properties", otherCluster), want: "not other"},
		"a snapshot that no recovery has written": {want: "has a metadata log, but no meta.properties",
			prepare: file("n1/__cluster_metadata-0/00000000000000000099-0000000002.checkpoint", "records")},
		"another cluster is confirmed": {hasLog: true, want: "not other",
			prepare: func(_ *network, c *Command) { c.ClusterID = "other" }},
		"the log is in the data directory": {hasLog: true, want: "the metadata log is in",
			prepare: func(n *network, c *Command) { must(n.t, os.Rename(c.Config.LogDirs[0], c.Config.LogDirs[1])) }},
		"the node is locked": {hasLog: true, want: "the node is running", prepare: func(n *network, c *Command) {
			dir, err := Lock(c.Config.MetadataLogDir, nil)
			must(n.t, err)
			n.t.Cleanup(dir.Unlock)
		}},
		"a bootstrap server responds": {setting: "controller.quorum.bootstrap.servers=c9:9093",
			prepare: func(n *network, _ *Command) { n.open("c9:9093") }, want: "a controller is still responding"},
		"a configured voter responds": {setting: "controller.quorum.voters=1@c1:9093,9@c9:9093",
			prepare: func(n *network, _ *Command) { n.open("c9:9093") }, want: "controller 9 is still responding"},
		"a list that has lost an address": {setting: "controller.quorum.voters=1@c2:9093,1@c1:9093",
			want: "does not count"},
		"the data of a ZooKeeper broker": {want: "never migrated", prepare: func(n *network, c *Command) {
			file("data/meta.properties", "version=0\nbroker.id=1\ncluster.id="+clusterID)(n, c)
			file("data/t7-0/00000000000000000000.log", "records")(n, c)
		}},
		"no copy": {prepare: func(_ *network, c *Command) { c.From = nil }, want: "there is no metadata"},
		"a copy is missing": {want: "none does not exist",
			prepare: func(n *network, c *Command) { c.From = append(c.From, filepath.Join(n.root, "none")) }},
		"a copy is missing beside stdin": {want: "none does not exist", prepare: func(n *network, c *Command) {
			c.Stdin = archiveOf(n.t, c.From[0])
			c.From = append(c.From, filepath.Join(n.root, "none"), Stdin)
		}},
		"stdin is empty": {want: "cannot read the tar stream", prepare: func(_ *network, c *Command) {
			c.Stdin = strings.NewReader("")
			c.From = append(c.From, Stdin)
		}},
		"no random directory id": {want: "EOF",
			prepare: func(_ *network, c *Command) { c.Random = strings.NewReader("") }},
	} {
		t.Run(reason, func(t *testing.T) {
			inNetwork(t, func(t *testing.T, n *network) {
				if test.hasLog {
					n.store(bootstrapped(t), 1)
				}
				c := n.confirmed(fmt.Sprintf("log.dirs=%s/n1,%[1]s/data", n.root), test.setting)
				if test.prepare != nil {
					test.prepare(n, c)
				}
				before := tree(t, disk.OS, n.root)
				_, err := c.Run(t.Context())
				wantRefusal(t, err, test.want)
				if tree(t, disk.OS, n.root) != before {
					t.Error("files have changed")
				}
			})
		})
	}
}

func archiveOf(t *testing.T, dir string) *bytes.Buffer {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	must(t, w.AddFS(os.DirFS(dir)), w.Close())
	return &archive
}

// A signal ends the probes early, so their results prove nothing.
func TestCancelledCommandFails(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := n.confirmed().Run(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want %v", err, context.Canceled)
		}
	})
}

// Replicas could not distinguish the leaders of two recoveries with the same epoch.
func TestLaterRecoveryHasAnotherEpoch(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		c := n.confirmed()
		c.DryRun = true
		first := mustRun(t, c)
		time.Sleep(time.Second)
		if second := mustRun(t, c); second.File == first.File {
			t.Errorf("both plans write %s, want different epochs", first.File)
		}
	})
}

// The first run takes the newest records from stdin, so the other brokers must restart.
func TestRepeatedCommandOnlyRepeatsTheSteps(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		c := n.confirmed()
		c.Stdin = archiveOf(t, n.store(bootstrapped(t).topic(8), 2))
		c.From = append(c.From, Stdin)
		first := mustRun(t, c)
		requireSteps(t, stepLines(first.Plan), "Restart brokers 4,5")

		c.From = nil
		again := mustRun(t, c)
		if !first.Written || again.Written {
			t.Errorf("written: %t, and then %t, want only the first", first.Written, again.Written)
		}
		if got, want := stepLines(again.Plan), stepLines(first.Plan); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
		if !strings.Contains(fmt.Sprint(again.Warnings), "brokers 4,5") {
			t.Errorf("got the warnings %q, want one of the silent brokers 4,5", again.Warnings)
		}
	})
}

// A directory at the temporary name of the snapshot stops the write, also for root.
func TestFailedWriteFailsTheCommand(t *testing.T) {
	for _, formatted := range []bool{true, false} {
		inNetwork(t, func(t *testing.T, n *network) {
			if formatted {
				n.store(bootstrapped(t), 1)
			}
			c := n.confirmed()
			c.DryRun = true
			planned := mustRun(t, c)
			must(t, os.MkdirAll(filepath.Join(planned.File+partSuffix, "obstacle"), 0o755))
			c.DryRun = false
			if _, err := c.Run(t.Context()); !errors.Is(err, fs.ErrExist) {
				t.Errorf("formatted is %t: got %v, want the error of the directory that is not empty", formatted, err)
			}
		})
	}
}

func TestListeningTime(t *testing.T) {
	tier.Long(t)
	const never = time.Hour
	const byAddress = "advertised.listeners=CONTROLLER://10.0.0.1:9093"
	for _, test := range []struct {
		reason   string
		delay    time.Duration // until broker 6 calls
		setting  string
		portOpen bool
		lost     []int32
		timeout  time.Duration
		took     time.Duration // or up to a second more
		passes   bool
	}{
		{reason: "all call", took: minListenTime, passes: true},
		{reason: "Java has the old address of the name", delay: 31 * time.Second, took: 32 * time.Second, passes: true},
		{reason: "a silent broker", delay: never, took: longListenTime},
		{reason: "a lost broker", delay: never, lost: []int32{6}, took: minListenTime, passes: true},
		{reason: "no name, and a closed port", delay: never, setting: byAddress, took: shortListenTime},
		{reason: "no name, and an open port", delay: never, setting: byAddress, portOpen: true, took: defaultTimeout},
		{reason: "a late call, an open port", delay: 2 * time.Minute, portOpen: true, took: 121 * time.Second, passes: true},
		{reason: "its first call shows that it runs", delay: 44500 * time.Millisecond, took: 45 * time.Second, passes: true},
		{reason: "a short timeout", delay: never, portOpen: true, timeout: 7 * time.Second, took: 7 * time.Second},
		{reason: "a long timeout", delay: never, portOpen: true, timeout: 9 * time.Minute, took: 9 * time.Minute},
		{reason: "a long timeout, and a closed port", delay: never, timeout: 9 * time.Minute, took: longListenTime},
	} {
		inNetwork(t, func(t *testing.T, n *network) {
			n.store(bootstrapped(t).broker(6), 1)
			n.call(4, 9, 0)
			n.call(5, 9, 0)
			n.call(6, 9, test.delay)
			if test.portOpen {
				n.open("b6:9093")
			}
			c := n.command(test.setting)
			c.Lost = test.lost
			c.Timeout = test.timeout
			var progress []string
			c.Progress = func(line string) { progress = append(progress, line) }
			began := time.Now()
			_, err := c.Run(t.Context())
			took := time.Since(began)
			if (err == nil) != test.passes || took < test.took || took > test.took+time.Second {
				t.Errorf("%s: after %v: %v", test.reason, took, err)
			}
			if waited := took > minListenTime; waited != strings.Contains(fmt.Sprint(progress), "from broker 6 at") {
				t.Errorf("%s: progress %q", test.reason, progress)
			}
		})
	}
}

func TestCopiesOfAllBrokersBindNothing(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		n.store(bootstrapped(t), 1)
		c := n.command()
		c.From = []string{n.store(bootstrapped(t), 4), n.store(bootstrapped(t), 5)}
		if _, err := c.Run(t.Context()); err != nil || n.binds > 0 {
			t.Errorf("%d binds: %v", n.binds, err)
		}
	})
}

func TestListenerThatCannotBeServed(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		n.store(bootstrapped(t), 1)
		c := n.command()
		c.Listen = func(string) (net.Listener, error) { return nil, syscall.EADDRNOTAVAIL }
		c.Lost = []int32{5}
		if _, err := c.Run(t.Context()); !strings.Contains(printed(err), "of brokers: cannot listen on c1:9093") {
			t.Error(printed(err))
		}
		c.From = []string{n.store(bootstrapped(t), 4)}
		if r, err := c.Run(t.Context()); err != nil || len(r.Warnings) != 1 {
			t.Errorf("%+v, %v", r, err)
		}
	})
}

func TestEmptyControllers(t *testing.T) {
	twoAddresses := map[string][]netip.Addr{"c2": {netip.MustParseAddr("10.0.0.2"), netip.MustParseAddr("10.0.0.22")}}
	for _, test := range []struct {
		reason string
		start  func(*network)
		passes bool
	}{
		{"both wait", func(n *network) {
			n.waitEmpty(2, "c2:9093")
			n.waitEmpty(3, "c3:9093")
		}, true},
		{"a load balancer leads to another one", func(n *network) { n.waitEmpty(3, "c2:9093") }, false},
		{"a name with a second address that is closed", func(n *network) {
			n.names = twoAddresses
			n.waitEmpty(2, "10.0.0.2:9093")
		}, true},
		{"a name with a second address that is open", func(n *network) {
			n.names = twoAddresses
			n.waitEmpty(2, "10.0.0.2:9093")
			n.open("10.0.0.22:9093")
		}, false},
		{"a name with a first address that is open", func(n *network) {
			n.names = twoAddresses
			n.open("10.0.0.2:9093")
			n.waitEmpty(2, "10.0.0.22:9093")
		}, false},
		{"a name of two empty nodes", func(n *network) {
			n.names = twoAddresses
			n.waitEmpty(3, "10.0.0.2:9093")
			n.waitEmpty(2, "10.0.0.22:9093")
		}, false},
		{"a controller starts while the command listens", func(n *network) {
			time.AfterFunc(time.Second, func() { n.open("c2:9093") })
		}, false},
	} {
		inNetwork(t, func(t *testing.T, n *network) {
			n.store(bootstrapped(t), 1)
			n.call(4, 8, 0)
			n.call(5, 8, 0)
			test.start(n)
			r, err := n.command().Run(t.Context())
			switch {
			case test.passes && (err != nil || !strings.HasPrefix(r.Steps[2].Text, "Leave node 2 on c2 running")):
				t.Errorf("%s: %+v, %v", test.reason, r, err)
			case !test.passes && !strings.HasPrefix(printed(err), "controller 2 is still responding"):
				t.Errorf("%s: %v", test.reason, err)
			}
		})
	}
}

// A node that waits under --auto holds no lock. It would go on as an empty node, whatever the recovery has written.
func TestOwnNodeMustNotWaitUnderAuto(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		n.waitEmpty(1, "c1:9093")
		c := n.command()
		c.From = []string{n.store(bootstrapped(t), 4), n.store(bootstrapped(t), 5)}
		c.ClusterID = clusterID
		if _, err := c.Run(t.Context()); !strings.HasPrefix(printed(err), "node 1 is still running") {
			t.Errorf("error %v", err)
		}
		if dir := metaprops.Load(nil, c.Config.MetadataLogDir, nil).Dirs[0]; dir.State != metaprops.Empty {
			t.Errorf("the metadata directory is %+v", dir)
		}
	})
}

// A load balancer at the address of the stopped node may forward to another empty controller.
func TestOtherNodeAtOwnAddress(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		n.waitEmpty(2, "c1:9093")
		c := n.command()
		c.From = []string{n.store(bootstrapped(t), 4), n.store(bootstrapped(t), 5)}
		if _, err := c.Run(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestUnmountedVolumeIsNotFormatted(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		c := n.command()
		c.From = []string{n.store(bootstrapped(t), 4), n.store(bootstrapped(t), 5)}
		point := strings.ReplaceAll(c.Config.MetadataLogDir, " ", `\040`)
		c.Root = fstest.MapFS{
			"etc/fstab":           {Data: fmt.Appendf(nil, "/dev/vdb %s xfs defaults 0 2\n", point)},
			"proc/self/mountinfo": {Data: []byte("20 1 254:1 / / rw - ext4 /dev/vda1 rw\n")},
		}
		_, err := c.Run(t.Context())
		wantRefusal(t, err, "is not mounted")
	})
}

// Brokers may authenticate at the controller listener as SCRAM users, which only the metadata has.
func TestListenerKnowsTheClustersUsers(t *testing.T) {
	const mechanism = "SCRAM-SHA-512"
	user := &record.UserScramCredential{Name: "broker", Mechanism: scram.Number(mechanism), Iterations: 4096}
	n := &network{root: t.TempDir()}
	users := usersOf(readCopy(t, disk.OS, n.store(bootstrapped(t).records(user), 1)).Image)
	if c, ok := users(mechanism, "broker"); !ok || c.Iterations != 4096 {
		t.Errorf("%+v, %t", c, ok)
	}
	if _, ok := users("SCRAM-SHA-256", "broker"); ok {
		t.Error("the user has a second mechanism")
	}
}
