package disk

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Only a power failure shows that a sync has worked. But /proc has no fsync, so its error proves the system call.
func TestSyncsReachTheKernel(t *testing.T) {
	f, err := os.Open("/proc/self/status")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for name, err := range map[string]error{
		"SyncDir":  OS.SyncDir("/proc"),
		"Sync":     osFile{f}.Sync(),
		"SyncData": osFile{f}.SyncData(),
	} {
		if !errors.Is(err, unix.EINVAL) {
			t.Errorf("%s: got %v, want EINVAL", name, err)
		}
	}
}

func TestFreeSpaceIsCountedInFragments(t *testing.T) {
	if got := availableBytes(&unix.Statfs_t{Bavail: 10, Frsize: 4096, Bsize: 1 << 20}); got != 40960 {
		t.Errorf("got %d bytes", got)
	}
}

const otherUser = 65534

// writableByOtherUser is an ACL in the form of its extended attribute. Each entry has a tag, permissions and an id.
const writableByOtherUser = "\x02\x00\x00\x00" + // the version
	"\x01\x00\x07\x00\xff\xff\xff\xff" + // user::rwx
	"\x02\x00\x07\x00\xfe\xff\x00\x00" + // user:65534:rwx
	"\x04\x00\x05\x00\xff\xff\xff\xff" + // group::r-x
	"\x10\x00\x07\x00\xff\xff\xff\xff" + // mask::rwx
	"\x20\x00\x05\x00\xff\xff\xff\xff" //   other::r-x

func TestAccessWithoutFaccessat2(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := errors.Join(os.Chmod(".", 0o755), os.Mkdir("shared", 0o755)); err != nil {
		t.Fatal(err)
	}
	if err := unix.Setxattr("shared", "system.posix_acl_access", []byte(writableByOtherUser), 0); err != nil {
		t.Skip("the test needs a file system with ACLs: ", err)
	}
	for _, refusal := range []unix.Errno{unix.ENOSYS, unix.EPERM} {
		t.Run(refusal.Error(), func(t *testing.T) {
			runtime.LockOSThread() // for good, so that the changed thread ends with the test
			if err := errors.Join(refuseFaccessat2(refusal), becomeOtherUser()); err != nil {
				t.Skip("the test needs root and seccomp: ", err)
			}
			if err := OS.Access("shared"); err != nil {
				t.Errorf("with the ACL: %v", err)
			}
			if err := OS.Access("."); !errors.Is(err, unix.EACCES) {
				t.Errorf("without an ACL: %v", err)
			}
		})
	}
}

// refuseFaccessat2 makes that system call fail in the calling thread.
func refuseFaccessat2(refusal unix.Errno) error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // loads the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FACCESSAT2, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(refusal)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, errno := unix.RawSyscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return fmt.Errorf("seccomp: %w", errno)
	}
	return nil
}

// becomeOtherUser changes only the calling thread, unlike the functions of package syscall.
func becomeOtherUser() error {
	calls := []struct{ number, argument uintptr }{
		{unix.SYS_SETGROUPS, 0},
		{unix.SYS_SETGID, otherUser},
		{unix.SYS_SETUID, otherUser},
	}
	for _, call := range calls {
		if _, _, errno := unix.RawSyscall(call.number, call.argument, 0, 0); errno != 0 {
			return fmt.Errorf("change the user: %w", errno)
		}
	}
	return nil
}
