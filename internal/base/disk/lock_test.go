package disk_test

import (
	"os/exec"
	"path/filepath"
	"testing"

	"kstorage/internal/base/disk"
)

// A child process has a copy of each descriptor until its exec.
func TestReleasedLockIsFreeWhileProgramsStart(t *testing.T) {
	name := lockFile(t)
	locks := map[string]func() (release func(), err error){
		"file":      func() (func(), error) { return disk.OS.Lock(name) },
		"directory": func() (func(), error) { return disk.OS.LockDir(filepath.Dir(name)) },
	}
	for kind, lock := range locks {
		t.Run(kind, func(t *testing.T) {
			ended := make(chan error, 1)
			go func() { ended <- runPrograms(50) }()
			for len(ended) == 0 {
				release, err := lock()
				if err != nil {
					t.Error(err)
					break
				}
				release()
			}
			if err := <-ended; err != nil {
				t.Error(err)
			}
		})
	}
}

func runPrograms(count int) error {
	for range count {
		if err := exec.Command("true").Run(); err != nil {
			return err
		}
	}
	return nil
}
