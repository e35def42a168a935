//go:build !linux

package disk

import "golang.org/x/sys/unix"

func effectiveAccess(path string, mode uint32) error {
	return unix.Faccessat(unix.AT_FDCWD, path, mode, unix.AT_EACCESS)
}
