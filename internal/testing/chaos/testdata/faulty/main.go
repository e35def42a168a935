// This file replaces cmd/kstorage/main.go in the program that TestChaos builds. Files in the working directory control
// the node's wall clock and disk.
package main

import (
	"io/fs"
	"os"
	"time"

	"kstorage/internal/base/disk"
	"kstorage/internal/cli"
)

func main() {
	disk.OS = stallingFS{disk.OS}
	cli.Main(func(args []string, world cli.World) int {
		world.Now = skewedNow
		return run(args, world)
	})
}

// skewedNow adds the duration to which the symbolic link clock-offset points.
func skewedNow() time.Time {
	text, _ := os.Readlink("clock-offset")
	offset, _ := time.ParseDuration(text) // 0 without the link
	return time.Now().Add(offset)
}

// afterStall calls sync once the directory disk-stall does not exist. A file in it shows the test that a sync waits.
func afterStall(sync func() error) error {
	for os.WriteFile("disk-stall/waiting", nil, 0o644) == nil {
		time.Sleep(10 * time.Millisecond)
	}
	return sync()
}

type stallingFS struct{ disk.FS }

func (s stallingFS) Create(name string, perm fs.FileMode) (disk.File, error) {
	return stalling(s.FS.Create(name, perm))
}

func (s stallingFS) OpenAppend(name string) (disk.File, error) {
	return stalling(s.FS.OpenAppend(name))
}

func (s stallingFS) SyncDir(name string) error {
	return afterStall(func() error { return s.FS.SyncDir(name) })
}

type stallingFile struct{ disk.File }

func stalling(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	return stallingFile{f}, nil
}

func (f stallingFile) Sync() error     { return afterStall(f.File.Sync) }
func (f stallingFile) SyncData() error { return afterStall(f.File.SyncData) }
