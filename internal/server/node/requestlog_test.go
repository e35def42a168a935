package node

import (
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/internal/kraft/wire"
)

// stuck is a file that takes nothing until it is released.
type stuck struct {
	release chan struct{}
	lines
}

func (s *stuck) Write(b []byte) (int, error) {
	<-s.release
	return s.lines.Write(b)
}

func handled() *wire.Handled {
	name := strings.Repeat("c", maxPendingBytes/100)
	header := wire.RequestHeader{Key: 18, ClientID: &name}
	return &wire.Handled{Listener: "L", Remote: &net.TCPAddr{}, Header: header, Began: time.Now()}
}

// TestRequestLogHoldsNoRequestUp has a file that blocks, as a pipe without a reader does. Requests go on, memory is
// bounded, the loss and the resumption are logged, and the node's shutdown does not wait for the file.
func TestRequestLogHoldsNoRequestUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logged lines
		w := &stuck{release: make(chan struct{})}
		l := newRequestLog(w, slog.New(slog.NewTextHandler(&logged, nil)))
		for range 1000 {
			l.write(handled())
		}
		synctest.Wait()
		if len(l.pending) > maxPendingBytes || l.lost < 500 {
			t.Errorf("%d bytes wait, %d lines are lost", len(l.pending), l.lost)
		}
		if n := strings.Count(logged.String(), "Request log lines lost"); n != 1 {
			t.Errorf("logged %d times:\n%s", n, logged.String())
		}
		w.release <- struct{}{}
		synctest.Wait()
		start := time.Now()
		l.Close()
		if took := time.Since(start); took != flushTimeout {
			t.Errorf("the end took %v", took)
		}
		l.write(handled()) // a connection that is still open
		close(w.release)
		<-l.done
		if !strings.Contains(logged.String(), "Request log resumed") {
			t.Errorf("logged:\n%s", logged.String())
		}
		if n := strings.Count(w.String(), "\n"); n < 50 || n+l.lost > 1000 {
			t.Errorf("%d lines", n)
		}
	})
}

// full is a disk that is full within the first line, and takes nothing of the second.
type full struct {
	lines
	tries int
}

func (f *full) Write(b []byte) (int, error) {
	f.tries++
	if f.tries <= 2 {
		n := []int{10, 0}[f.tries-1]
		f.lines.Write(b[:n])
		return n, errors.New("no space left on device")
	}
	return f.lines.Write(b)
}

// TestRequestLogBehindAFullDisk has a line that came on the disk in part: the next one stands on a line of its own.
func TestRequestLogBehindAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logged lines
		w := &full{}
		l := newRequestLog(w, slog.New(slog.NewTextHandler(&logged, nil)))
		for range 4 {
			l.write(handled())
			synctest.Wait()
		}
		l.Close()
		got := strings.SplitAfter(w.String(), "\n")
		if len(got) != 4 || !strings.HasPrefix(got[1], "{") || !strings.HasPrefix(got[2], "{") || got[3] != "" {
			t.Errorf("%d lines", len(got))
		}
		if text := logged.String(); strings.Count(text, "no space left on device") != 1 || !strings.Contains(text, "lost=2") {
			t.Errorf("logged:\n%s", text)
		}
	})
}
