//go:build interop

package main

import (
	"bytes"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"kstorage/features"
	"kstorage/interop/kafkajars"
)

func open(t *testing.T, release string) *kafka {
	t.Helper()
	t.Chdir("../..")
	k, err := openKafka(kafkajars.Patch(release))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.close)
	return k
}

func TestOurTablesAreThoseOfTheNewestRelease(t *testing.T) {
	onlyTheirs, onlyOurs, err := differences(open(t, features.LatestKafka.Release()))
	if err != nil || len(onlyTheirs)+len(onlyOurs) > 0 {
		t.Errorf("only Kafka has %q, only we have %q; %v", onlyTheirs, onlyOurs, err)
	}
}

func TestListNamesWhatCameLater(t *testing.T) {
	_, onlyOurs, err := differences(open(t, "4.0"))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"level 33 is 4.4-IV2, stable",
		"feature share.version level 2",
		"record UnregisterControllerRecord version 0",
		"record RegisterBrokerRecord field CordonedLogDirs",
		"request Fetch version 18",
		"setting cordoned.log.dirs (server)",
		"option kfeatures describe --node-id",
	} {
		if !slices.Contains(onlyOurs, want) {
			t.Errorf("the list lacks %q", want)
		}
	}
}

func TestOnlyRealChangesAreSaved(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o022))
	k := open(t, features.LatestKafka.Release())
	all, err := readGoldens(storageCases)
	if err != nil {
		t.Fatal(err)
	}
	g := all[slices.IndexFunc(all, func(g *golden) bool { return strings.Contains(g.path, "/format-standalone-short.") })]
	if err := g.runStorageTool(k); err != nil {
		t.Fatal(err)
	}
	if g.changed() {
		t.Fatalf("the case has changed to:\n%s", withoutRandom(&g.Archive))
	}
	for i, f := range g.Files {
		g.Files[i].Data = append(bytes.Clone(f.Data), "00\n"...)
		if !g.changed() {
			t.Errorf("a change of %s would not be saved", f.Name)
		}
		g.Files[i] = f
	}
}

func TestNamedPartIsNeverSkipped(t *testing.T) {
	for _, c := range []struct {
		older      bool
		only, want string // want is "" for a refusal
	}{
		{older: true, only: "", want: "accepted types lists storage list"},
		{older: true, only: "storage", want: "storage"},
		{older: true, only: "storage controller", want: ""},
		{older: false, only: "storage controller", want: "storage controller"},
	} {
		chosen, err := (&kafka{older: c.older}).chooseParts(strings.Fields(c.only))
		var names []string
		for _, p := range chosen {
			names = append(names, p.name)
		}
		if strings.Join(names, " ") != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%+v: %v, %v", c, names, err)
		}
	}
}

func TestNewReleaseKeepsEachRecordingOfTheBaseline(t *testing.T) {
	t.Chdir(t.TempDir())
	baseline := features.Baseline.Release()
	g := &golden{
		path:     storageCases + "/case.txtar",
		recorded: &txtar.Archive{Comment: []byte("Recorded with Apache Kafka " + baseline + ".0.\n")},
	}
	if err := g.keepForItsRelease(&kafka{release: "6.9"}); err != nil {
		t.Fatal(err)
	}
	if !exists(storageCases + "-" + baseline + "/case.txtar") {
		t.Error("the recording is lost")
	}
}
