package autoformat

import (
	"os"
	"syscall"
	"testing"
	"testing/synctest"

	"kstorage/checkpoint"
	"kstorage/internal/storage/logdir"
)

func TestSpecialFileIsUnreadable(t *testing.T) {
	const (
		refuses = `error\ncannot read the metadata log of this broker.*not a regular file.*\nput back the file`
		passes  = `nothing`
	)
	kinds := map[string]func(path string) error{
		"pipe":   func(path string) error { return syscall.Mkfifo(path, 0o600) },
		"device": func(path string) error { return os.Symlink("/dev/zero", path) },
	}
	for _, c := range []struct {
		file string
		gone []string
		want string
	}{
		{file: segment, want: refuses},
		{file: newestSnapshot, want: refuses},
		{file: quorumState, want: refuses},
		{file: epochStarts, want: refuses},
		{file: logName + "/partition.metadata", want: refuses},
		{file: logName, want: `error\ncannot read the metadata log.*not a directory`},
		{file: "m/meta.properties", want: `error.*not a regular file`},
		{file: "d2/" + highWatermarksName, gone: []string{"d2/b-0"}, want: `error.*may have lost replicas`},
		{file: "m/" + acceptedName, gone: []string{"d2/b-0"}, want: `error.*has lost replicas`},

		// No guard needs these for a node that has its log and its replicas.
		{file: "d2/" + highWatermarksName, want: passes},
		{file: "d2/" + recoveryPointsName, want: passes},
		{file: olderSnapshot, want: passes},
		{file: logName + "/" + checkpoint.ZeroName, want: passes},
		{file: "m/" + checkpoint.BootstrapName, want: passes},
		{file: "m/" + logdir.MarkerName, want: passes},
		{file: "m/" + logdir.LockFile, want: passes},
		{file: "m/" + pendingName, want: passes},
	} {
		for kind, create := range kinds {
			t.Run(kind+" as "+c.file, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					b := newBrokerWithTwoSnapshots(t, "broker,controller")
					b.remove(append(c.gone, c.file)...)
					must(t, create(b.path(c.file)))
					matches(t, textOf(Run(t.Context(), b.options())), c.want)
				})
			})
		}
	}
}

func TestLinkToRegularFileIsRead(t *testing.T) {
	b := newBrokerWithTwoSnapshots(t, "broker")
	must(t, os.Rename(b.path(segment), b.path("elsewhere")))
	must(t, os.Symlink(b.path("elsewhere"), b.path(segment)))
	matches(t, textOf(Run(t.Context(), b.options())), `nothing$`)
}
