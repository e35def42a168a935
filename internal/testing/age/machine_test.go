package age

import (
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"kstorage/internal/base/disk"
	"kstorage/internal/testing/memnet"
)

// machine is the clock, network and disk of nodes that run in a synctest bubble. It counts their descriptors itself,
// because the garbage collector closes a real one that has leaked.
type machine struct {
	disk.FS
	skipped atomic.Int64 // a time.Duration: how far the clocks are ahead of the bubble's
	files   atomic.Int64 // open ones
	network memnet.Network
}

func newMachine() *machine { return &machine{FS: disk.OS} }

// skip moves the monotonic clock and the wall clock ahead, as a pause of a virtual machine does.
func (m *machine) skip(d time.Duration)            { m.skipped.Add(int64(d)) }
func (m *machine) now() time.Time                  { return time.Now().Add(time.Duration(m.skipped.Load())) }
func (m *machine) since(t time.Time) time.Duration { return m.now().Sub(t) }

func (m *machine) descriptors() int64 { return m.files.Load() + m.network.OpenEnds() }

// open counts a file until the first call of the function that it returns.
func (m *machine) open() (closed func()) {
	m.files.Add(1)
	return sync.OnceFunc(func() { m.files.Add(-1) })
}

func (m *machine) Open(name string) (disk.Reader, error) {
	r, err := m.FS.Open(name)
	if err != nil {
		return nil, err
	}
	return reader{r, m.open()}, nil
}

func (m *machine) Create(name string, perm fs.FileMode) (disk.File, error) {
	return m.count(m.FS.Create(name, perm))
}

func (m *machine) OpenAppend(name string) (disk.File, error) { return m.count(m.FS.OpenAppend(name)) }

func (m *machine) count(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	return file{f, m.open()}, nil
}

// The machine never loses power, and the fsyncs of a year would take minutes.
func (*machine) SyncDir(string) error { return nil }
func (file) Sync() error              { return nil }
func (file) SyncData() error          { return nil }

type file struct {
	disk.File
	closed func()
}

func (f file) Close() error {
	f.closed()
	return f.File.Close()
}

type reader struct {
	disk.Reader
	closed func()
}

func (r reader) Close() error {
	r.closed()
	return r.Reader.Close()
}
