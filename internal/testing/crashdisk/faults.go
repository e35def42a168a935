package crashdisk

import (
	"io/fs"
	"strings"

	"kstorage/internal/base/disk"
)

// Faults has the errors of calls, by the method's name and the path, such as "Open /d1/file".
type Faults map[string]error

// WithFaults returns a disk on which these calls always fail, also for root. Unlike FailAt, it can fail a read. It
// panics for a method that it cannot fail, because a test that expects success would then check nothing.
func WithFaults(fsys disk.FS, faults Faults) disk.FS {
	for call := range faults {
		method, _, _ := strings.Cut(call, " ")
		switch method {
		case "Access", "Lock", "LockDir", "Lstat", "Open", "ReadDir", "ReadFile", "Remove", "Stat", "SyncDir":
		default:
			panic("crashdisk: cannot fail the call " + call)
		}
	}
	return faultyDisk{fsys, faults}
}

type faultyDisk struct {
	disk.FS
	faults Faults
}

// fault wraps the error as the system would.
func (d faultyDisk) fault(method, name string) error {
	if err := d.faults[method+" "+name]; err != nil {
		return &fs.PathError{Op: method, Path: name, Err: err}
	}
	return nil
}

func (d faultyDisk) Access(name string) error {
	if err := d.fault("Access", name); err != nil {
		return err
	}
	return d.FS.Access(name)
}

func (d faultyDisk) Lock(name string) (func(), error) {
	if err := d.fault("Lock", name); err != nil {
		return nil, err
	}
	return d.FS.Lock(name)
}

func (d faultyDisk) LockDir(name string) (func(), error) {
	if err := d.fault("LockDir", name); err != nil {
		return nil, err
	}
	return d.FS.LockDir(name)
}

func (d faultyDisk) Lstat(name string) (fs.FileInfo, error) {
	if err := d.fault("Lstat", name); err != nil {
		return nil, err
	}
	return d.FS.Lstat(name)
}

func (d faultyDisk) Open(name string) (disk.Reader, error) {
	if err := d.fault("Open", name); err != nil {
		return nil, err
	}
	return d.FS.Open(name)
}

func (d faultyDisk) ReadDir(name string) ([]fs.DirEntry, error) {
	if err := d.fault("ReadDir", name); err != nil {
		return nil, err
	}
	return d.FS.ReadDir(name)
}

func (d faultyDisk) ReadFile(name string) ([]byte, error) {
	if err := d.fault("ReadFile", name); err != nil {
		return nil, err
	}
	return d.FS.ReadFile(name)
}

func (d faultyDisk) Remove(name string) error {
	if err := d.fault("Remove", name); err != nil {
		return err
	}
	return d.FS.Remove(name)
}

func (d faultyDisk) Stat(name string) (fs.FileInfo, error) {
	if err := d.fault("Stat", name); err != nil {
		return nil, err
	}
	return d.FS.Stat(name)
}

func (d faultyDisk) SyncDir(name string) error {
	if err := d.fault("SyncDir", name); err != nil {
		return err
	}
	return d.FS.SyncDir(name)
}
