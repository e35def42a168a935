package disk

import (
	"syscall"
	"testing"
)

func TestFileSystemWithoutSync(t *testing.T) {
	err := OS.SyncDir("/proc/self")
	const want = "cannot sync the directory /proc/self on a file system of the type proc: invalid argument"
	if got := Failure("create", "/proc/self/data", err); !LacksSync(err) || got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if LacksSync(&SyncError{Dir: "/data", Err: syscall.EIO}) {
		t.Error("a failed disk passes for a file system without the sync")
	}
}

func TestMountOf(t *testing.T) {
	mounts := []Mount{
		{Point: "/", Kind: "ext4"},
		{Point: "/data", Kind: "autofs"},
		{Point: "/data/inner", Kind: "tmpfs"},
		{Point: "/data", Kind: "9p"},
	}
	for path, want := range map[string]string{
		"/": "ext4", "/database": "ext4", "/data": "9p", "/data/log": "9p", "/data/inner/log": "tmpfs",
	} {
		if got := mountOf(mounts, path).Kind; got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}
