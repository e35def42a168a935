package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// effectiveAccess checks the permissions of the effective user, as every other call does.
//
// That takes faccessat2, which Linux lacks before 5.8, and which older container runtimes forbid. unix.Faccessat then
// judges by the mode alone, and misses ACLs and read-only mounts. The older call access sees both, but it checks the
// real user, and without that user's capabilities. So its denial is not final.
func effectiveAccess(path string, mode uint32) error {
	err := unix.Faccessat2(unix.AT_FDCWD, path, mode, unix.AT_EACCESS)
	if err != unix.ENOSYS && err != unix.EPERM {
		return err
	}
	if os.Getuid() == os.Geteuid() && os.Getgid() == os.Getegid() {
		if err := unix.Access(path, mode); err != unix.EACCES {
			return err
		}
	}
	return unix.Faccessat(unix.AT_FDCWD, path, mode, unix.AT_EACCESS)
}
