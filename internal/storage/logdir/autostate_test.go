package logdir

import (
	"io"
	"syscall"
	"testing"
	"time"

	"kstorage/internal/base/disk"
	"kstorage/internal/testing/crashdisk"
	"kstorage/metaprops"
)

// After a crash or a failure at any step, a directory on which a server can start has no pending bootstrap. Any other
// directory can resume its bootstrap: the state is pending, or the complete temporary meta.properties shows that no
// server has run.
func TestAutoStateIsMarkedBeforeTheDirectoryIsFormatted(t *testing.T) {
	t.Run("crash", func(t *testing.T) { interruptAutoFormat(t, crashdisk.ErrCrashed) })
	t.Run("failure", func(t *testing.T) { interruptAutoFormat(t, syscall.EIO) })
}

func interruptAutoFormat(t *testing.T, fault error) {
	properties := metaprops.Properties{Version: metaprops.V1, ClusterID: "id", DirectoryID: metaprops.DirectoryID{1}}
	for step, faulted := 1, true; faulted; step++ {
		d := crashdisk.New()
		if err := Make(d, "/d"); err != nil {
			t.Fatal(err)
		}
		if err := disk.Temp(d, "/d/"+AutoPendingName, FilePerm, func(io.Writer) error { return nil }); err != nil {
			t.Fatal(err)
		}
		d = d.Restart(crashdisk.Kept)
		d.FailAt(d.Steps()+step, fault)
		_, err := Write(d, "/d", []File{{Dir: "/d", Properties: properties}}, time.Time{},
			func(_ string, err *metaprops.DirError) error { return err })
		faulted = d.Faulted()
		if !faulted && err != nil {
			t.Fatal(err)
		}
		for seed := range uint64(8) {
			after := d.Restart(seed)
			has := func(name string) bool {
				_, err := after.Stat("/d/" + name)
				return err == nil
			}
			text, _ := after.ReadFile("/d/" + metaprops.TempName)
			temp, _ := metaprops.Decode(text)
			switch formatted, pending := has(metaprops.FileName), has(AutoPendingName); {
			case formatted && pending:
				t.Errorf("%s, seed %d: a formatted directory has a pending bootstrap", d.LastStep(), seed)
			case !formatted && !pending && (!has(AutoFormattedName) || temp != properties):
				t.Errorf("%s, seed %d: the bootstrap cannot be resumed", d.LastStep(), seed)
			}
		}
	}
}
