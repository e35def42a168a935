//go:build linux

package chaos

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// ownMounts is set in the environment of a process that can mount file systems in its own namespace.
const ownMounts = "KSTORAGE_TEST_OWN_MOUNTS"

// withOwnMounts runs this program again in new user and mount namespaces, and returns its exit code. ran is false if
// that is not allowed or has already been done.
func withOwnMounts() (code int, ran bool) {
	if os.Getenv(ownMounts) != "" {
		return 0, false
	}
	self, err := os.Executable()
	if err != nil {
		return 0, false
	}
	again := &exec.Cmd{
		Path: self, Args: os.Args, Env: append(os.Environ(), ownMounts+"=1"), Stdin: os.Stdin, Stdout: os.Stdout,
		Stderr: os.Stderr,
		SysProcAttr: &syscall.SysProcAttr{
			Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS,
			UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
			GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
			Pdeathsig:   syscall.SIGKILL,
		},
	}
	if err := again.Start(); err != nil {
		return 0, false
	}
	if err := again.Wait(); err != nil && again.ProcessState.ExitCode() <= 0 {
		return 1, true
	}
	return again.ProcessState.ExitCode(), true
}

// volume is a directory, which is its own file system if owned is set.
type volume struct {
	path  string
	owned bool
}

// volumeBytes is the size of the file system. It occupies only as much memory as it has data.
const volumeBytes = 256 << 20

func newVolume(t *testing.T, path string) (volume, error) {
	if err := os.Mkdir(path, 0o755); err != nil {
		return volume{}, err
	}
	v := volume{path: path, owned: os.Getenv(ownMounts) != ""}
	if !v.owned {
		return v, nil
	}
	t.Cleanup(func() { unix.Unmount(path, unix.MNT_DETACH) }) // it disappears with the process anyway
	err := unix.Mount("kstorage-test", path, "tmpfs", 0, fmt.Sprintf("size=%d", volumeBytes))
	if os.IsPermission(err) { // Ubuntu's AppArmor allows the namespace, but no mount in it
		return volume{path: path}, nil
	}
	return v, err
}

// fill shrinks the file system until it has no free space.
func (v volume) fill() error {
	for {
		var s unix.Statfs_t
		if err := unix.Statfs(v.path, &s); err != nil {
			return err
		}
		err := v.resize(int64(s.Blocks-s.Bfree) * s.Bsize)
		if !errors.Is(err, unix.EINVAL) { // EINVAL: data was added meanwhile
			return err
		}
	}
}

func (v volume) free() error { return v.resize(volumeBytes) }

func (v volume) resize(bytes int64) error {
	return unix.Mount("", v.path, "", unix.MS_REMOUNT, fmt.Sprintf("size=%d", bytes))
}

// limitFiles limits the size of a process's files to that of the last segment in a directory plus more bytes, so that
// the next batch may be torn. This needs no privilege.
func limitFiles(pid int, dir string, more int64) (segment string, err error) {
	segment, err = lastSegment(dir)
	if err != nil {
		return "", err
	}
	info, err := os.Stat(segment)
	if err != nil {
		return "", err
	}
	limit := uint64(info.Size() + more)
	return segment, unix.Prlimit(pid, unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: limit, Max: unix.RLIM_INFINITY}, nil)
}

func lastSegment(dir string) (string, error) {
	segments, err := filepath.Glob(filepath.Join(dir, "*.log"))
	if err != nil || len(segments) == 0 {
		return "", fmt.Errorf("no segment in %s: %w", dir, errors.Join(err, fs.ErrNotExist))
	}
	return segments[len(segments)-1], nil
}
