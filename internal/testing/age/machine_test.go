package age

import (
	"context"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"kstorage/internal/base/disk"
)

// machine is the clock, network and disk of nodes that run in a synctest bubble. It counts their descriptors itself,
// because the garbage collector closes a real one that has leaked.
type machine struct {
	disk.FS
	skipped     atomic.Int64 // a time.Duration: how far the clocks are ahead of the bubble's
	descriptors atomic.Int64 // open files, and open ends of connections
	listeners   sync.Map     // of *listener, by address
}

func newMachine() *machine { return &machine{FS: disk.OS} }

// skip moves the monotonic clock and the wall clock ahead, as a pause of a virtual machine does.
func (m *machine) skip(d time.Duration)            { m.skipped.Add(int64(d)) }
func (m *machine) now() time.Time                  { return time.Now().Add(time.Duration(m.skipped.Load())) }
func (m *machine) since(t time.Time) time.Duration { return m.now().Sub(t) }

// open counts a descriptor until the first call of the function that it returns.
func (m *machine) open() (closed func()) {
	m.descriptors.Add(1)
	return sync.OnceFunc(func() { m.descriptors.Add(-1) })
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

func (m *machine) listen(address string) (net.Listener, error) {
	parsed, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	l := &listener{address: net.TCPAddrFromAddrPort(parsed), conns: make(chan net.Conn)}
	l.open, l.close = context.WithCancel(context.Background())
	m.listeners.Store(address, l)
	return l, nil
}

// dial is a wire.DialFunc that connects in memory. Unlike TCP, that lets the time of the bubble pass.
func (m *machine) dial(ctx context.Context, address string) (net.Conn, error) {
	err := error(os.NewSyscallError("connect", syscall.ECONNREFUSED))
	if found, ok := m.listeners.Load(address); ok {
		l := found.(*listener)
		clientEnd, serverEnd := net.Pipe()
		server := &conn{serverEnd, clientEnd, m.open()}
		select {
		case l.conns <- server:
			return &conn{clientEnd, serverEnd, m.open()}, nil
		case <-l.open.Done():
		case <-ctx.Done():
			err = ctx.Err()
		}
		server.Close()
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
}

type listener struct {
	address net.Addr
	conns   chan net.Conn
	open    context.Context // ends with Close
	close   func()
}

func (l *listener) Addr() net.Addr { return l.address }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.close()
	return nil
}

type conn struct {
	net.Conn
	peer   net.Conn
	closed func()
}

func (c *conn) Close() error {
	// Unlike a socket, a closed pipe stays on the heap until its deadlines, which can no longer be changed.
	c.SetDeadline(time.Time{})
	c.peer.SetDeadline(time.Time{})
	c.closed()
	return c.Conn.Close()
}
