package disk

import (
	"io/fs"

	"golang.org/x/sys/unix"
)

func (osFS) Access(name string) error {
	// The slash makes the call fail if name is not a directory.
	err := effectiveAccess(name+"/", unix.R_OK|unix.W_OK|unix.X_OK)
	if err == nil {
		return nil
	}
	return &fs.PathError{Op: "access", Path: name, Err: err}
}
