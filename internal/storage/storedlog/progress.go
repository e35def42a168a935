package storedlog

import (
	"fmt"
	"io"
	"slices"

	"kstorage/internal/base/disk"
)

// Progress shows a line that replaces the one before, and "" erases it. A nil Progress shows nothing.
type Progress func(line string)

// Show shows a line.
func (p Progress) Show(line string) {
	if p != nil {
		p(line)
	}
}

// meter shows how far one step has come.
type meter struct {
	progress Progress
	step     string
	done     int64
	total    int64 // 0: unknown, as for a pipe; done then counts bytes
	shown    string
}

func (p Progress) start(step string, total int64) *meter {
	return &meter{progress: p, step: step, total: total}
}

func (m *meter) add(amount int64) {
	m.done += amount
	line := fmt.Sprintf("%s: %d MiB", m.step, m.done>>20)
	if m.total > 0 {
		line = fmt.Sprintf("%s: %d%%", m.step, min(100*m.done/m.total, 100)) // the log of a running node grows
	}
	if line != m.shown {
		m.shown = line
		m.progress.Show(line)
	}
}

// Write counts bytes.
func (m *meter) Write(p []byte) (int, error) {
	m.add(int64(len(p)))
	return len(p), nil
}

// count returns a reader that adds the bytes of in to the meter.
func (m *meter) count(in io.Reader) io.Reader { return io.TeeReader(in, m) }

// sizeOf adds up the sizes of the regular files among paths.
func sizeOf(fsys disk.FS, paths ...string) (sizeBytes int64) {
	for _, path := range paths {
		if info, err := fsys.Stat(path); err == nil && info.Mode().IsRegular() {
			sizeBytes += info.Size()
		}
	}
	return sizeBytes
}

// meteredFS counts the bytes of the files that are read from front to back.
type meteredFS struct {
	disk.FS
	meter *meter
}

// meterOpening returns a file system that shows how far raftlog.Open has checked the log in dir.
func meterOpening(fsys disk.FS, dir string, progress Progress) meteredFS {
	files, _ := List(fsys, dir) // raftlog.Open reports a failure
	total := sizeOf(fsys, slices.Concat(files.Zero, files.newestSnapshot(), files.Segments)...)
	return meteredFS{fsys, progress.start("Checking the files", total)}
}

func (m meteredFS) Open(name string) (disk.Reader, error) {
	f, err := m.FS.Open(name)
	if err != nil {
		return nil, err
	}
	return filteredFile{f, m.meter.count(f)}, nil
}
