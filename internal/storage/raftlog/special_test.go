package raftlog

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"

	"kstorage/internal/base/disk"
)

func TestPipeIsNoEmptySegment(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mkfifo(filepath.Join(dir, "00000000000000000000.log"), 0o600); err != nil {
		t.Fatal(err)
	}
	if unused, err := Unused(disk.OS, dir, 1); unused || err != nil {
		t.Errorf("unused: %v, %v", unused, err)
	}
	if _, _, err := Open(disk.OS, dir, Config{}); !errors.Is(err, disk.ErrSpecial) {
		t.Errorf("the log opens with %v", err)
	}
}
