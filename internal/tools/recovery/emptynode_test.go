package recovery

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/config"
	"kstorage/internal/testing/crashdisk"
	"kstorage/metaprops"
)

// inputOf returns the configuration of controller 1, with more lines.
func inputOf(lines ...string) config.Input {
	text := "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://c1:9093\ncontroller.listener.names=CONTROLLER\n" +
		"controller.quorum.bootstrap.servers=c1:9093,c2:9093,c3:9093\nlog.dirs=/n1,/data\n" + strings.Join(lines, "\n")
	return config.Input{File: "server.properties", Content: []byte(text)}
}

func configOf(t testing.TB, lines ...string) *config.Config {
	conf, err := config.Parse(inputOf(lines...), nil)
	must(t, err)
	return conf
}

// planEmpty plans the recovery of the empty controller 1 from the copy of broker 4.
func planEmpty(t *testing.T, d disk.FS, nowMillis int64) (*emptyNode, *Plan) {
	conf := configOf(t)
	n, err := readEmptyNode(d, conf, rand.Reader)
	must(t, err)
	voter, err := n.voter(conf, nil)
	must(t, err)
	o := NewOptions(conf, voter)
	o.Lost = []int32{5}
	o.NowMillis = nowMillis
	return n, mustPlan(t, d, o, "/n4")
}

// After a power failure at any step, the node is unformatted or recovered. A second run completes it.
func TestInterruptedFormat(t *testing.T) {
	for step := 1; ; step++ {
		d := crashdisk.New()
		bootstrapped(t).store(d, 4)
		n, p := planEmpty(t, d, 999)
		d.CrashAt(d.Steps() + step)
		err := n.write(d, p)
		for _, seed := range []uint64{crashdisk.Lost, crashdisk.Kept, 2, 3} {
			after := d.Restart(seed)
			want := p
			if metaprops.Load(nil, "/n1", after).Dirs[0].State == metaprops.Empty {
				if err == nil {
					t.Fatalf("seed %d: a finished recovery is lost", seed)
				}
				again, second := planEmpty(t, after, 1) // a lower epoch than that of the first run
				must(t, again.write(after, second))
				want = second
			}
			c := readCopy(t, after, "/n1")
			alone := len(c.Voters) == 1 && c.Voters[0].DirectoryID == c.DirectoryID
			if !alone || c.ClusterID != clusterID || c.Epoch != want.header.LeaderEpoch || c.Backup || len(c.Problems) > 0 {
				t.Fatalf("crash at step %d (%s), seed %d: %+v", step, d.LastStep(), seed, c)
			}
			if data := metaprops.Load(nil, "/data", after).Dirs[0]; err == nil && data.Properties.ClusterID != clusterID {
				t.Errorf("the data directory has %+v", data)
			}
		}
		if err == nil {
			return
		}
	}
}

func TestFormatOnFullDisk(t *testing.T) {
	for step := 1; ; step++ {
		d := crashdisk.New()
		bootstrapped(t).store(d, 4)
		n, p := planEmpty(t, d, 1)
		d.FailAt(d.Steps()+step, syscall.ENOSPC)
		err := n.Write(d, p)
		if !d.Faulted() {
			must(t, err)
			return
		}
		if !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("step %d (%s): got %v, want ENOSPC", step, d.LastStep(), err)
		}
	}
}

// The snapshot of an interrupted recovery has a higher epoch here, so the node would start with it.
func TestLeftoverMustBeRemoved(t *testing.T) {
	d := crashdisk.New()
	bootstrapped(t).store(d, 4)
	_, interrupted := planEmpty(t, d, 999)
	must(t, interrupted.write(d))
	n, p := planEmpty(t, d, 1)
	for _, call := range []string{"LockDir /n1", "Remove " + interrupted.File} {
		err := n.Write(crashdisk.WithFaults(d, crashdisk.Faults{call: syscall.EIO}), p)
		if !errors.Is(err, syscall.EIO) {
			t.Errorf("%s: got %v, want EIO", call, err)
		}
	}
}

func TestUnreadableLogIsNotEmpty(t *testing.T) {
	d := crashdisk.WithFaults(crashdisk.New(), crashdisk.Faults{"ReadDir /n1/" + checkpoint.MetadataDir: syscall.EIO})
	if _, err := readEmptyNode(d, configOf(t), rand.Reader); !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v, want EIO", err)
	}
}

// The metadata assigns replicas to the id of that directory.
func TestFormattedDataDirectoryKeepsItsID(t *testing.T) {
	d := crashdisk.New()
	bootstrapped(t).store(d, 4)
	must(t, d.MkdirAll("/data", 0o755))
	put(t, d, "/data/meta.properties",
		[]byte("version=1\nnode.id=1\ndirectory.id=IPSRFnY5RtqEmJV5clXmdA\ncluster.id="+clusterID))
	want := tree(t, d, "/data")
	n, p := planEmpty(t, d, 1)
	must(t, n.Write(d, p))
	if got := tree(t, d, "/data"); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestVoterWithoutHostGetsThatOfTheMachine(t *testing.T) {
	conf := configOf(t, "listeners=CONTROLLER://:9093")
	n, err := readEmptyNode(crashdisk.New(), conf, rand.Reader)
	must(t, err)
	voter, err := n.voter(conf, func() string { return "c1" })
	if err != nil || voter.Endpoints[0] != endpointOf(1) {
		t.Errorf("got %+v, %v, want %+v", voter, err, endpointOf(1))
	}
}

func TestDataDirectoryOfAnotherNode(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		data := n.store(bootstrapped(t), 2)
		must(t, os.RemoveAll(filepath.Join(data, checkpoint.MetadataDir)))
		c := n.confirmed("log.dirs=" + filepath.Join(n.root, "n1") + "," + data)
		if _, err := c.Run(t.Context()); !errors.As(err, new(*metaprops.NodeIDError)) {
			t.Errorf("an empty node: got %v, want a NodeIDError", err)
		}
		n.store(bootstrapped(t), 1)
		if _, err := c.Run(t.Context()); !errors.As(err, new(*metaprops.NodeIDError)) {
			t.Errorf("a formatted node: got %v, want a NodeIDError", err)
		}
	})
}

func TestLogWithoutPropertiesIsNotFormatted(t *testing.T) {
	d := crashdisk.New()
	bootstrapped(t).store(d, 1)
	must(t, d.Remove("/n1/meta.properties"))
	_, err := readEmptyNode(d, configOf(t), rand.Reader)
	if !strings.Contains(printed(err), "has a metadata log, but no meta.properties") {
		t.Error(err)
	}
}

func TestNodeFormattedMeanwhile(t *testing.T) {
	d := crashdisk.New()
	bootstrapped(t).store(d, 4)
	n, p := planEmpty(t, d, 1)
	bootstrapped(t).store(d, 1)
	before := tree(t, d, "/n1")
	if err := n.write(d, p); err != errFormattedMeanwhile || tree(t, d, "/n1") != before {
		t.Error(err)
	}
	must(t, d.Remove("/n1/meta.properties"))
	wantRefusal(t, n.write(d, p), "has a metadata log, but no meta.properties")
}

// An empty combined node would lead its partitions without their records.
func TestEmptyCombinedNodeMustBeLost(t *testing.T) {
	d := crashdisk.New()
	source := bootstrapped(t).store(d, 5)
	o := optionsOf(4)
	o.IsBroker = true
	if _, err := plan(t, d, o, source); !strings.HasSuffix(printed(err), "if they are lost: --lost-disks 4") {
		t.Error(printed(err))
	}
	o.Lost = []int32{4}
	p := mustPlan(t, d, o, source)
	if p.image.Leads(4) != 0 || !strings.HasSuffix(p.Steps[0].Command, "--accept-lost-replicas") {
		t.Errorf("%+v", p)
	}
	if !slices.Equal(p.LostDisks, []int32{4}) {
		t.Errorf("the lost disks are %v, want those of node 4, so that no election prefers it", p.LostDisks)
	}
}

// A node that format has given the old cluster id is as empty as one that the recovery formats.
func TestFormattedCombinedNodeWithoutReplicas(t *testing.T) {
	inNetwork(t, func(t *testing.T, n *network) {
		dir := n.store(bootstrapped(t), 4)
		must(t, os.RemoveAll(filepath.Join(dir, checkpoint.MetadataDir)))
		c := n.command(append(n.settings(4),
			"process.roles=broker,controller", "listeners=CONTROLLER://c4:9093,PLAINTEXT://c4:9092")...)
		c.From = []string{n.store(bootstrapped(t), 5)}
		if _, err := c.Run(t.Context()); !strings.HasPrefix(printed(err), "node 4 is also a broker, and its directories") {
			t.Errorf("without its replica: %v", err)
		}
		must(t, os.Mkdir(filepath.Join(dir, "t7-0"), 0o755))
		if _, err := c.Run(t.Context()); err != nil {
			t.Errorf("with its replica: %v", err)
		}
	})
}

// The only voter needs no recovery. Its data disk may just be unmounted, so no step may give up its replicas.
func TestOnlyVoterWithoutReplicas(t *testing.T) {
	d := crashdisk.New()
	o := optionsOf(4)
	o.IsBroker = true
	p := mustPlan(t, d, o, bootstrapped(t).voters(voterWith(4)).store(d, 4))
	if !p.Recovered || strings.Contains(fmt.Sprint(p.Steps), "--accept-lost-replicas") {
		t.Errorf("%+v", p)
	}
}

func TestWarnsOfDirectoryForRoot(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	inNetwork(t, func(t *testing.T, n *network) {
		c := n.command()
		c.From = []string{n.store(bootstrapped(t), 4), n.store(bootstrapped(t), 5)}
		warnings := func() string {
			r, err := c.Run(t.Context())
			must(t, err)
			return strings.Join(r.Warnings, "\n")
		}
		dir := c.Config.MetadataLogDir
		want := "chown -R USER: " + dir + "/"
		if got := warnings(); !strings.HasSuffix(got, want) {
			t.Errorf("the plan warns: %q", got)
		}
		must(t, os.Mkdir(dir, 0o755))
		if got := warnings(); got != "" {
			t.Errorf("with the directory: %q", got)
		}
		must(t, os.Chmod(dir, 0o777))
		if got := warnings(); got != "" { // a step has the command
			t.Errorf("with a directory for all users: %q", got)
		}
		must(t, os.Remove(dir))
		c.ClusterID = clusterID
		if got := warnings(); !strings.HasSuffix(got, want) {
			t.Errorf("the recovery warns: %q", got)
		}
	})
}
