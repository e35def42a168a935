package format

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/testing/crashdisk"
)

// A directory that cannot be used stops the run, unless it is one of the data directories of a node that is formatted.
func TestUnusableDirectories(t *testing.T) {
	faults := []struct {
		name  string
		files map[string]string // X is the directory
		errs  map[string]error
		path  string // in the error
		cause error  // nil: any
	}{
		{"it is a file", map[string]string{"X": ""}, nil, "X", syscall.ENOTDIR},
		{"nothing is known about it", map[string]string{"X/": ""},
			map[string]error{"ReadFile X/meta.properties": syscall.EIO, "Stat X": syscall.EIO}, "X", syscall.EIO},
		{"it cannot be searched", map[string]string{"X/": ""},
			map[string]error{"ReadFile X/meta.properties": syscall.EACCES, "Stat X/meta.properties": syscall.EACCES},
			"X", syscall.EACCES},
		{"meta.properties is corrupt", map[string]string{"X/meta.properties": "version=7\n"}, nil, "X/meta.properties", nil},
		{"it is gone between two looks", map[string]string{"X/": ""}, map[string]error{"Stat X": syscall.ESTALE},
			"X", syscall.ESTALE},
		{"it cannot be listed", map[string]string{"X/": ""}, map[string]error{"ReadDir X": syscall.EACCES},
			"X", syscall.EACCES},
		{"it is read-only", map[string]string{"X/": ""}, map[string]error{"Access X": syscall.EROFS}, "X", syscall.EROFS},
		{"its metadata log directory cannot be listed", map[string]string{"X/__cluster_metadata-0/": ""},
			map[string]error{"ReadDir X/__cluster_metadata-0": syscall.EACCES}, "X/__cluster_metadata-0", syscall.EACCES},
		{"its metadata log directory is read-only", map[string]string{"X/__cluster_metadata-0/": ""},
			map[string]error{"Access X/__cluster_metadata-0": syscall.EACCES}, "X/__cluster_metadata-0", syscall.EACCES},
		{"its metadata log directory is a file", map[string]string{"X/__cluster_metadata-0": ""}, nil,
			"X/__cluster_metadata-0", syscall.ENOTDIR},
		{"its meta.properties.tmp is a directory", map[string]string{"X/meta.properties.tmp/": ""}, nil,
			"X/meta.properties.tmp", syscall.EISDIR},
		{"its bootstrap.checkpoint.tmp is a directory", map[string]string{"X/bootstrap.checkpoint.tmp/": ""}, nil,
			"X/bootstrap.checkpoint.tmp", syscall.EISDIR},
		{"its bootstrap.checkpoint is a directory", map[string]string{"X/bootstrap.checkpoint/": ""}, nil,
			"X/bootstrap.checkpoint", syscall.EISDIR},
		{"it does not exist, and its parent is read-only", nil, map[string]error{"Access /mnt": syscall.EROFS},
			"X", syscall.EROFS},
		{"it does not exist, and nothing is known about its parent", nil, map[string]error{"Stat /mnt": syscall.EIO},
			"X", syscall.EIO},
		{"it does not exist, and a file is above it", map[string]string{"/mnt/dN": ""}, nil, "X", syscall.ENOTDIR},
	}
	for _, f := range faults {
		for _, isMetadata := range []bool{false, true} {
			if !isMetadata && strings.Contains(f.name, "metadata log directory is a file") {
				continue // a data directory has no use for it: a file of any name is as good
			}
			for _, formatted := range []bool{false, true} {
				for _, ignore := range []bool{false, true} {
					path := "/mnt/dX"
					if strings.Contains(f.name, "a file is above it") {
						path = "/mnt/dN/dX"
					}
					replace := strings.NewReplacer("X", path).Replace
					files, errs := map[string]string{"/mnt/": "", "/d1/": ""}, map[string]error{}
					for name, content := range f.files {
						files[replace(name)] = content
					}
					for call, err := range f.errs {
						errs[replace(call)] = err
					}
					if formatted {
						files["/d1/meta.properties"] = v1
					}
					o := nodeOptions("/d1", path)
					o.ClusterID, o.IgnoreFormatted = ptr(storedID), ignore
					if isMetadata {
						o.MetadataLogDir = path
					}
					p, err := newPlan(o, crashdisk.WithFaults(diskWith(t, files), errs))
					at := func(format string, args ...any) {
						t.Helper()
						t.Errorf("%s; metadata directory: %v, other is formatted: %v, -g: %v: "+format,
							append([]any{f.name, isMetadata, formatted, ignore}, args...)...)
					}
					matches := func(e *DirError) bool {
						return e.Dir == path && e.Path == replace(f.path) && e.Op != "" && (f.cause == nil || errors.Is(e, f.cause)) &&
							len(e.Done) == 0
					}
					switch {
					case formatted && !ignore:
						already, ok := errors.AsType[*AlreadyFormattedError](err)
						if !ok || already.Dir != "/d1" || len(already.Unusable) != 1 || !matches(already.Unusable[0]) ||
							len(already.Unformatted) != 0 {
							at("%#v", err)
						}
					case formatted && !isMetadata:
						if err != nil || len(p.Skipped) != 1 || !matches(p.Skipped[0]) || len(p.Format) != 0 || len(p.Warnings) != 1 ||
							!strings.Contains(p.Warnings[0], p.Skipped[0].Error()) {
							at("%+v, %v", p, err)
						}
					default:
						if dirErr, ok := errors.AsType[*DirError](err); !ok || !matches(dirErr) {
							at("%v", err)
						}
					}
				}
			}
		}
	}
}

func TestAllDirectoriesUnusable(t *testing.T) {
	files := map[string]string{"/d1": "", "/d2": ""}
	_, err := newPlan(nodeOptions("/d1", "/d2"), diskWith(t, files))
	unusable, ok := errors.AsType[*UnusableError](err)
	if !ok || len(unusable.Dirs) != 2 || unusable.Dirs[1].Dir != "/d2" ||
		err.Error() != "No available log directories to format." || !errors.Is(err, syscall.ENOTDIR) {
		t.Errorf("got %#v", err)
	}
	// Directories that can be read but not written are no such case in Kafka's tool.
	_, err = newPlan(nodeOptions("/d1"),
		crashdisk.WithFaults(diskWith(t, map[string]string{"/d1/": ""}), faults{"Access /d1": syscall.EROFS}))
	if dirErr, ok := errors.AsType[*DirError](err); !ok || isA[*UnusableError](err) ||
		!strings.HasPrefix(dirErr.Error(), "cannot write to /d1: read-only file system for user id ") {
		t.Errorf("got %v", err)
	}
}

func TestLocked(t *testing.T) {
	for _, dir := range []string{"/d1", "/d2"} {
		d := diskWith(t, map[string]string{"/d1/meta.properties": v1, "/d2/": ""})
		o := nodeOptions("/d1", "/d2")
		o.MetadataLogDir = "/d2" // a new data directory would not need the lock of /d1
		o.IgnoreFormatted = true
		_, err := newPlan(o, crashdisk.WithFaults(d, faults{"Lock " + dir + "/.lock": disk.ErrLocked}))
		if dirErr, ok := errors.AsType[*DirError](err); !ok || !errors.Is(err, disk.ErrLocked) || dirErr.Dir != dir ||
			dirErr.Path != dir+"/.lock" {
			t.Errorf("got %v", err)
		}
		// The lock may also be taken between New and Apply.
		p, err := newPlan(o, d)
		if err != nil {
			t.Fatal(err)
		}
		steps := d.Steps()
		p.disk = crashdisk.WithFaults(d, faults{"Lock " + dir + "/.lock": disk.ErrLocked})
		if err := p.Apply(); !errors.Is(err, disk.ErrLocked) || d.Steps() > steps+3 {
			t.Errorf("got %v, last step %s", err, d.LastStep())
		}
	}
}

// Kafka stops at a data directory without meta.properties, but takes one that it cannot read for a failed disk.
func TestUnusableDirectoryForKafka(t *testing.T) {
	for _, c := range []struct {
		kafka   KafkaExpectation
		entry   string // in the formatted directory
		refuses bool
	}{
		{KafkaUnexpected, "orders-0/", false},
		{KafkaAssumed, "meta.properties.bak-20261229", false},
		{KafkaAssumed, "orders-0/", true},
		{KafkaPossible, "meta.properties.bak-20261229", false},
		{KafkaPossible, "orders-0/", true},
		{KafkaLikely, "notes", true},
		{KafkaCertain, "notes", true},
	} {
		d := diskWith(t, map[string]string{"/d1/meta.properties": v1, "/d1/" + c.entry: "", "/d2/": ""})
		o := nodeOptions("/d1", "/d2")
		o.IgnoreFormatted = true
		o.Kafka = c.kafka
		const warning = "Kafka would not start"

		p, err := newPlan(o, crashdisk.WithFaults(d, faults{"Access /d2": syscall.EROFS}))
		warns := err == nil && strings.Contains(p.Warnings[0], warning)
		if isA[*DirError](err) != c.refuses || warns == c.refuses {
			t.Errorf("%+v, empty: %+v, %v", c, p, err)
		}
		p, err = newPlan(o, crashdisk.WithFaults(d, faults{"ReadFile /d2/meta.properties": syscall.EIO}))
		if err != nil || len(p.Skipped) != 1 || strings.Contains(p.Warnings[0], warning) {
			t.Errorf("%+v, unreadable: %+v, %v", c, p, err)
		}
	}
}

func TestRunningNodeAllowsOnlyNewDataDirectories(t *testing.T) {
	locked := func(err error) bool { return errors.Is(err, disk.ErrLocked) }
	running := faults{"Lock /d1/.lock": disk.ErrLocked}
	newDisk := files{"/d1/meta.properties": v1, "/d2/": ""}
	verdicts{
		"a new data directory":       {accepted, node{files: newDisk, faults: running}},
		"a node uses that directory": {locked, node{files: newDisk, faults: faults{"Lock /d2/.lock": disk.ErrLocked}}},
		"a late cluster id":          {locked, node{first: withoutID, faults: running}},
		"a rewrite": {locked,
			node{first: defaults, faults: running, change: all(rewriting, forServer("4.1"))}},
		"nothing to write": {accepted, node{first: defaults, faults: faults{"LockDir /d1": disk.ErrLocked}}},
	}.check(t)
}

func TestFaultsThatDoNotStopARun(t *testing.T) {
	for name, n := range map[string]node{
		"a file in a data directory is named like the log": {files: files{"/d2/" + checkpoint.MetadataDir: ""}},
		"a disk is added beside a failed one": {first: defaults, faults: faults{"ReadFile /d2/meta.properties": syscall.EIO},
			change: all(expecting(KafkaCertain), func(o *Options) { o.LogDirs = []string{"/d1", "/d2", "/d3"} })},
	} {
		if err := n.mustPlan(t).Apply(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// What only prevents formatting is no sign that a formatted node has run.
func TestFormattedDirectoryNeedNotBeWritable(t *testing.T) {
	n := node{
		first:  atLevel(features.KIP1262),
		files:  files{"/d1/meta.properties.tmp/": ""},
		faults: faults{"Access /d1": syscall.EROFS, "Access /d1/" + checkpoint.MetadataDir: syscall.EROFS},
		change: expecting(KafkaLikely),
	}
	if _, err := n.plan(t); !refused(WrongServer)(err) {
		t.Errorf("got %v", err)
	}
}
