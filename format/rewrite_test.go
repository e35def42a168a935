package format

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/testing/crashdisk"
	"kstorage/internal/testing/tier"
)

const firstSegment = metadataLog + "00000000000000000000.log"

// controlBatch is all that a server appends before it stops at a level that it does not know.
func controlBatch(t *testing.T) string {
	content := snapshotWith(0) // its batches have control records, as a segment would
	batch, err := record.DecodeBatch([]byte(content))
	if err != nil {
		t.Fatal(err)
	}
	return content[:batch.Size]
}

func dataBatch(values ...[]byte) string {
	var entries []record.Entry
	for _, v := range values {
		entries = append(entries, record.Entry{Value: v})
	}
	return string(record.AppendBatch(nil, record.BatchHeader{BaseOffset: 1}, entries...))
}

// wrongRelease is a node that was formatted with the options first, and is formatted again for an older server.
type wrongRelease struct {
	first  func(*Options)
	files  map[string]string // what its server has written
	server string
}

func (w wrongRelease) options() Options {
	o := standaloneOptions("/d1", "/d2")
	o.ClusterID = ptr(storedID)
	withUser(&o)
	if w.first != nil {
		w.first(&o)
	}
	return o
}

func (w wrongRelease) disk(t *testing.T) *crashdisk.Disk {
	t.Helper()
	d := diskWith(t, map[string]string{oldSnapshot: kafkasSnapshot()})
	if err := formatOn(d, w.options()); err != nil {
		t.Fatal(err)
	}
	for name, content := range w.files {
		put(t, d, name, content)
	}
	return d.Restart(crashdisk.Kept)
}

// corrected returns the options of the second run, which knows neither the users nor the levels of the first.
func (w wrongRelease) corrected() Options {
	o := w.options()
	o.Scram = nil
	o.Release = 0
	o.Restore = ""
	o.IgnoreFormatted = true
	o.Rewrite = true
	o.Server = release(w.server)
	return o
}

func staticVoters(o *Options) {
	o.Standalone = false
	o.StaticVoters = true
}

func mustReadBootstrap(t *testing.T, d disk.FS, name string) storedBootstrap {
	t.Helper()
	b, err := readBootstrap(d, name)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// check requires the files of the server's release, with the voters and users of before, and no other change.
func (w wrongRelease) check(t *testing.T, before, after disk.FS, want features.MetadataVersion, at string) {
	t.Helper()
	const zeroName = metadataLog + checkpoint.ZeroName
	oldZero := mustReadBootstrap(t, before, zeroName)
	credentials := oldZero.credentials
	if oldZero.isEmpty() {
		credentials = mustReadBootstrap(t, before, "/d1/"+checkpoint.BootstrapName).credentials
	}
	zero := mustReadBootstrap(t, after, zeroName)
	if !zero.isEmpty() || !reflect.DeepEqual(zero.header.Voters, oldZero.header.Voters) {
		t.Errorf("%s: the zero checkpoint is %+v, it was %+v", at, zero, oldZero)
	}
	for _, dir := range []string{"/d1/", "/d2/"} {
		b := mustReadBootstrap(t, after, dir+checkpoint.BootstrapName)
		if b.version() != want || len(credentials) != 1 || !reflect.DeepEqual(b.credentials, credentials) {
			t.Errorf("%s: %s has %v and the users %v", at, b.path, b.levels, b.users)
		}
	}
	kept := tree(t, before, "/")
	maps.DeleteFunc(kept, func(name, _ string) bool {
		return name == zeroName || strings.HasSuffix(name, checkpoint.BootstrapName)
	})
	unchanged(t, after, kept)
}

func TestRewrite(t *testing.T) {
	crashed := map[string]string{firstSegment: controlBatch(t), metadataLog + "quorum-state": `{"leaderEpoch":1}`}
	otherRegistration := snapshot.Encode(&record.RegisterController{ControllerID: 2})
	for name, c := range map[string]struct {
		wrongRelease
		want features.MetadataVersion
	}{
		"a dynamic voter":   {wrongRelease{files: crashed, server: "4.0"}, 25},
		"a static voter":    {wrongRelease{first: staticVoters, files: crashed, server: "3.9"}, 21},
		"an unknown server": {wrongRelease{first: func(o *Options) { o.UnknownServer = true }, server: "4.3"}, 30},
		"a newer old release": {
			wrongRelease{first: func(o *Options) { o.Server = release("4.2") }, files: crashed, server: "4.1"}, 27},
		"levels that the server supports stay": {
			wrongRelease{first: func(o *Options) { o.Release = 25 }, server: "4.3"}, 25},
		"the log is fetched from a voter that was rewritten before": {wrongRelease{server: "4.2",
			files: map[string]string{firstSegment: controlBatch(t) + dataBatch(level(29), otherRegistration)}}, 29},
	} {
		t.Run(name, func(t *testing.T) {
			whole := c.disk(t)
			before := whole.Restart(crashdisk.Kept)
			if err := formatOn(whole, c.corrected()); err != nil {
				t.Fatal(err)
			}
			c.check(t, before, whole.Restart(crashdisk.Lost), c.want, "without a fault")
			if again := mustPlan(t, c.corrected(), whole); again.writes() || again.Warnings != nil {
				t.Errorf("the next run rewrites %v, and warns %q", again.Rewritten, again.Warnings)
			}
			for step := 1; step <= whole.Steps(); step++ {
				for fault, d := range afterFault(t, before, c.corrected(), step) {
					at := fmt.Sprintf("%s at step %d", fault, step)
					if err := formatOn(d, c.corrected()); err != nil {
						t.Fatalf("%s: %v", at, err)
					}
					c.check(t, before, d.Restart(crashdisk.Lost), c.want, at)
				}
			}
		})
	}
}

// afterFault returns the disks that a run can leave if a step goes wrong.
func afterFault(t *testing.T, before *crashdisk.Disk, o Options, step int) map[string]*crashdisk.Disk {
	failed := before.Restart(crashdisk.Kept)
	failed.FailAt(step, syscall.EIO)
	if err := formatOn(failed, o); !errors.Is(err, syscall.EIO) && failed.Faulted() {
		t.Errorf("the failure of %s is not reported", failed.LastStep())
	}
	for name := range tree(t, failed, "/") {
		if strings.HasSuffix(name, ".tmp") || strings.HasSuffix(name, ".part") {
			t.Errorf("the failure of step %d leaves %s", step, name)
		}
	}
	crashed := before.Restart(crashdisk.Kept)
	crashed.CrashAt(step)
	formatOn(crashed, o)
	disks := map[string]*crashdisk.Disk{"a failure": failed, "a kill": crashed.Kill()}
	for seed := range tier.Count[uint64](1, 5) {
		disks[fmt.Sprint("power failure ", seed)] = crashed.Restart(seed)
	}
	return disks
}

func TestNoRewrite(t *testing.T) {
	controller := snapshot.Encode(&record.RegisterController{ControllerID: 1})
	broker := snapshot.Encode(&record.RegisterBroker{BrokerID: 1})
	const hasRun = "the node has run"
	for name, c := range map[string]struct {
		wrongRelease
		refusal, warning string
	}{
		"a controller has run": {warning: hasRun,
			wrongRelease: wrongRelease{server: "4.0", files: files{firstSegment: dataBatch(level(33), controller)}}},
		"a broker has run": {warning: hasRun,
			wrongRelease: wrongRelease{server: "4.0", files: files{firstSegment: dataBatch(level(25), broker)}}},
		"Kafka 4.3 has run, and skips the file": {
			wrongRelease: wrongRelease{server: "4.3", files: files{firstSegment: dataBatch(level(30), controller)}}},
		"a snapshot": {warning: hasRun, wrongRelease: wrongRelease{server: "4.0",
			files: files{metadataLog + "00000000000000000007-0000000001.checkpoint": ""}}},
		"partitions": {warning: hasRun, wrongRelease: wrongRelease{server: "4.0", files: files{"/d2/orders-0/": ""}}},
		"a marker": {warning: hasRun, wrongRelease: wrongRelease{server: "4.0",
			files: files{"/d1/meta.properties": v1, "/d1/" + logdir.MarkerName: v1}}},
		"it has run with levels that the server supports": {
			wrongRelease: wrongRelease{server: "4.0", first: atLevel(25), files: files{"/d2/orders-0/": ""}}},
		"a torn log": {warning: "cannot be read",
			wrongRelease: wrongRelease{server: "4.0", files: files{firstSegment: dataBatch(level(33))[:70]}}},
		"a level without registrations": {warning: "has records",
			wrongRelease: wrongRelease{server: "4.0", files: files{firstSegment: dataBatch(level(14))}}},
		"the other voters may have started from the same file": {warning: "never learn the metadata.version",
			wrongRelease: wrongRelease{server: "4.0", first: func(o *Options) { o.Release = 25 }}},
		"a newer server": {wrongRelease: wrongRelease{server: "4.3", first: func(o *Options) { o.Server = release("4.0") }}},
		"the cluster is newer": {refusal: "has started with metadata.version 4.4-IV2",
			wrongRelease: wrongRelease{server: "4.0", files: files{firstSegment: dataBatch(level(33))}}},
		"a level of kstorage": {refusal: "Kafka cannot read",
			wrongRelease: wrongRelease{server: "4.0", first: func(o *Options) { o.Release = features.KIP1262 }}},
		"a restored snapshot": {refusal: "restored snapshot", wrongRelease: wrongRelease{server: "4.3",
			first: restoring(func(o *Options) { o.Scram = nil })}},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := newPlan(c.corrected(), c.disk(t))
			if c.refusal != "" {
				r, ok := errors.AsType[*Refusal](err)
				if !ok || r.Rule != WrongServer || !strings.Contains(r.Reason, c.refusal) || r.Hint == "" {
					t.Fatalf("%v, want %q", err, c.refusal)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			warnings := strings.Join(p.Warnings, "\n")
			if p.writes() || !strings.Contains(warnings, c.warning) || (c.warning == "") != (warnings == "") {
				t.Errorf("rewrites %v and warns %q, want %q", p.Rewritten, warnings, c.warning)
			}
		})
	}
}

func TestNodeRunsBeforeRewrite(t *testing.T) {
	w := wrongRelease{server: "4.0"}
	d := w.disk(t)
	p := mustPlan(t, w.corrected(), d)
	put(t, d, firstSegment, dataBatch(level(33), snapshot.Encode(&record.RegisterController{ControllerID: 1})))
	before := tree(t, d, "/")
	if err := p.Apply(); !refused(ReplacedMeanwhile)(err) {
		t.Errorf("Apply() = %v", err)
	}
	unchanged(t, d, before)
}

// A node with new metadata would fetch the record of the higher level again.
func TestAdviceAfterADowngrade(t *testing.T) {
	log := dataBatch(level(29), snapshot.Encode(&record.RegisterController{ControllerID: 1}), level(27))
	for server, warns := range map[string]bool{"4.1": true, "4.2": false} {
		w := wrongRelease{first: atLevel(29), files: map[string]string{firstSegment: log}, server: server}
		got := strings.Join(mustPlan(t, w.corrected(), w.disk(t)).Warnings, "\n")
		if strings.Contains(got, `"Downgrade" in docs/upgrade.md`) != warns {
			t.Errorf("Kafka %s: %q", server, got)
		}
	}
}

func TestUnknownServer(t *testing.T) {
	for _, c := range []struct {
		reason    string
		change    func(*Options)
		zero, old features.MetadataVersion
	}{
		{"Kafka 4.3 stops at the level in bootstrap.checkpoint", func(*Options) {}, 33, 33},
		{"every server that has the level reads the old files", func(o *Options) { o.Release = 30 }, 0, 30},
		{"no older server restores a snapshot", restoring(func(o *Options) { o.Scram = nil }), 33, 0},
		{"the server is known", func(o *Options) { o.Server = release("4.4") }, 33, 0},
		{"no Kafka starts without a cluster id", func(o *Options) { o.ClusterID = nil }, features.KIP1262, 0},
	} {
		d := wrongRelease{first: func(o *Options) {
			o.UnknownServer = true
			c.change(o)
		}}.disk(t)
		zero := mustReadBootstrap(t, d, metadataLog+checkpoint.ZeroName)
		old := mustReadBootstrap(t, d, "/d1/"+checkpoint.BootstrapName)
		if zero.version() != c.zero || old.version() != c.old {
			t.Errorf("%s: the zero checkpoint has %v, bootstrap.checkpoint %v", c.reason, zero.version(), old.version())
		}
	}
}

func TestLevelsOfARewrite(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Options)
		want   features.MetadataVersion
	}{
		"the stored level":      {defaults, 25},
		"--release-version":     {atLevel(27), 27},
		"--feature":             {withFeature(features.MetadataVersionName, 29), 29},
		"a level without SCRAM": {atLevel(10), 10},
	} {
		p := node{first: atLevel(25), change: all(rewriting, forServer("4.3"), c.change)}.mustPlan(t)
		if err := p.Apply(); err != nil {
			t.Fatal(err)
		}
		stored := mustReadBootstrap(t, p.disk, "/d1/"+checkpoint.BootstrapName).version()
		if stored != c.want || p.MetadataVersion != c.want || p.DefaultVersion {
			t.Errorf("%s: it stores %v and reports %v (default: %v)", name, stored, p.MetadataVersion, p.DefaultVersion)
		}
	}
}

func TestRefusalsOfARewrite(t *testing.T) {
	old := forServer("4.3")
	tooNew := isA[*features.NewerThanReleaseError]
	hasRun := files{"/d2/orders-0/": ""}
	verdicts{
		"stored users at a level without SCRAM": {refused(ScramUnsupported),
			node{first: withUser, change: all(old, rewriting, atLevel(10))}},
		"a level of kstorage without Rewrite": {accepted, node{first: atLevel(features.KIP1262), change: old}},
		"a newer cluster without Rewrite": {accepted,
			node{first: defaults, files: files{firstSegment: dataBatch(level(33))}, change: old}},
		"a restored snapshot that begins with a topic": {refused(WrongServer), node{first: old, change: all(old, rewriting),
			files: files{zeroFile: snapshotWith(0, snapshot.Encode(&record.Topic{Name: "orders"}))}}},
		"a newer level on a node that has run": {accepted,
			node{first: old, files: hasRun, change: all(old, rewriting, atLevel(33))}},
		"the same without Rewrite":        {tooNew, node{first: old, files: hasRun, change: all(old, atLevel(33))}},
		"a newer level on an unused node": {tooNew, node{first: old, change: all(old, rewriting, atLevel(33))}},
		"an unknown level on a node that has run": {isA[*features.UnknownLevelError],
			node{first: old, files: hasRun, change: all(old, rewriting, atLevel(99))}},
	}.check(t)
}

func TestRewrittenDirectories(t *testing.T) {
	older := all(rewriting, forServer("4.1"))
	newer := forServer("4.3")
	zero := snapshotWith(0, level(33))
	feature := snapshot.FeatureLevel("group.version", 1)
	fetched := dataBatch(level(27), feature, snapshot.Encode(&record.RegisterBroker{BrokerID: 2}))
	for name, c := range map[string]struct {
		want string
		node
	}{
		"without Rewrite": {"", node{first: defaults, change: forServer("4.1")}},
		"an unknown server": {"",
			node{first: defaults, change: all(rewriting, atLevel(27), func(o *Options) { o.UnknownServer = true })}},
		"an interrupted format": {"", node{files: files{zeroFile: zero}, change: older}},
		"a cut zero checkpoint": {"", node{first: defaults, files: files{zeroFile: zero[:len(zero)-1]}, change: older}},
		"an unreadable zero checkpoint": {"",
			node{first: newer, faults: faults{"Open " + zeroFile: syscall.EIO}, change: older}},
		"a corrupt bootstrap.checkpoint": {"",
			node{first: defaults, files: files{"/d1/bootstrap.checkpoint": "x"}, change: older}},
		"an unreadable log":      {"", node{first: defaults, faults: faults{listLog: syscall.EIO}, change: older}},
		"a failed disk":          {"/d1", node{first: defaults, faults: faults{"ReadDir /d2": syscall.EIO}, change: older}},
		"a new disk":             {"/d1", node{first: func(o *Options) { o.LogDirs = []string{"/d1"} }, change: older}},
		"a broker without a log": {"/d2 /d1", node{first: all(asBroker, newer), change: all(asBroker, older)}},
		"another broker has run": {"/d2 /d1", node{first: defaults, files: files{firstSegment: fetched}, change: older}},
	} {
		p := c.mustPlan(t)
		if err := p.Apply(); err != nil || strings.Join(p.Rewritten, " ") != c.want {
			t.Errorf("%s: it rewrites %v, want %q; %v", name, p.Rewritten, c.want, err)
		}
	}
}

// The tools of older releases write no zero checkpoint for static voters.
func TestRewriteRemovesOnlyAnIntactZeroCheckpoint(t *testing.T) {
	zero := snapshotWith(0, level(33))
	for content, intact := range map[string]bool{zero: true, zero[:len(zero)-1]: false} {
		p := node{first: staticVoters, change: all(staticVoters, rewriting, forServer("4.1"))}.mustPlan(t)
		put(t, p.disk, zeroFile, content)
		err := p.Apply()
		_, statErr := p.disk.Stat(zeroFile)
		if (err == nil) != intact || errors.Is(statErr, fs.ErrNotExist) != intact {
			t.Errorf("intact %v: Apply returns %v, and Stat %v", intact, err, statErr)
		}
	}
}

// Only the metadata directory of a controller needs the file that stops an older server.
func TestOldBootstrapIsRemovedForAnUnknownServer(t *testing.T) {
	const first, second = "/d1/bootstrap.checkpoint", "/d2/bootstrap.checkpoint"
	unknown := func(o *Options) { o.UnknownServer = true }
	for want, role := range map[string]func(*Options){second: defaults, first + " " + second: asBroker} {
		p := node{files: files{first: "old", second: "old"}, change: all(role, unknown)}.mustPlan(t)
		if err := p.Apply(); err != nil || strings.Join(p.Removed, " ") != want {
			t.Errorf("it removes %v, want %s; %v", p.Removed, want, err)
		}
		checkRemoved(t, p, first, second)
	}
}

// A broker of Kafka 4.4 gets no bootstrap metadata, so its format leaves the zero checkpoint alone.
func TestZeroCheckpointOfBrokerIsRemovedOnlyForOlderServer(t *testing.T) {
	for server, want := range map[string]string{"4.3": zeroFile, "4.4": ""} {
		p := node{files: files{zeroFile: "old"}, change: all(asBroker, forServer(server))}.mustPlan(t)
		if err := p.Apply(); err != nil || strings.Join(p.Removed, " ") != want {
			t.Errorf("Kafka %s: it removes %v, want %q; %v", server, p.Removed, want, err)
		}
		checkRemoved(t, p, zeroFile)
	}
}

// checkRemoved checks that each file is gone if the plan reports that, and is still there otherwise.
func checkRemoved(t *testing.T, p *Plan, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := p.disk.Stat(name); errors.Is(err, fs.ErrNotExist) != slices.Contains(p.Removed, name) {
			t.Errorf("%s: Stat returns %v, but the plan has removed %v", name, err, p.Removed)
		}
	}
}
