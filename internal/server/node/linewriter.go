package node

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"time"
)

const (
	// maxPendingBytes holds the events of the largest request, with 10,000 items.
	maxPendingBytes = 4 << 20
	// flushTimeout is how long Close waits for the last lines.
	flushTimeout = 3 * time.Second

	// Above burstWrites in a second, lines are gathered for gatherTime. A write for each would slow commits down.
	burstWrites = 50
	gatherTime  = 10 * time.Millisecond
)

var errTooSlow = errors.New("the file is too slow")

// LineWriter writes a log from a goroutine of its own, so that a full disk or a blocked pipe never stalls the node.
// Lines that cannot be buffered or written are lost.
type LineWriter struct {
	w        io.Writer
	onLoss   func(error)
	onResume func(lost int)
	more     chan struct{} // has a token while lines wait; closed by Close
	done     chan struct{} // closed when run has ended

	mu      sync.Mutex
	pending []byte // whole lines that run has not taken yet; at most maxPendingBytes
	lost    int    // lines lost since the last successful write
	closed  bool   // Close has closed more
}

// NewLineWriter returns a LineWriter for w. onLoss is called for the first lost line, and must not block or write to
// the LineWriter. onResume is called by the writing goroutine when w takes lines again.
func NewLineWriter(w io.Writer, onLoss func(error), onResume func(lost int)) *LineWriter {
	l := &LineWriter{w: w, onLoss: onLoss, onResume: onResume, more: make(chan struct{}, 1), done: make(chan struct{})}
	go l.run()
	return l
}

// Write queues a line with its newline. It neither blocks nor fails.
func (l *LineWriter) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.closed:
	case len(l.pending)+len(line) > maxPendingBytes:
		l.lose(1, errTooSlow)
	default:
		l.pending = append(l.pending, line...)
		select {
		case l.more <- struct{}{}:
		default:
		}
	}
	return len(line), nil
}

func (l *LineWriter) lose(lines int, reason error) {
	if l.lost == 0 {
		l.onLoss(reason)
	}
	l.lost += lines
}

func (l *LineWriter) run() {
	defer close(l.done)
	var text []byte
	torn := false // the file ends within a line
	writes, since := 0, time.Now()
	for range l.more {
		writes++
		if time.Since(since) > time.Second {
			writes, since = 0, time.Now()
		} else if writes > burstWrites {
			time.Sleep(gatherTime)
		}
		l.mu.Lock()
		text, l.pending = l.pending, text[:0]
		l.mu.Unlock()
		if len(text) == 0 {
			continue
		}
		if torn {
			text = append([]byte{'\n'}, text...)
		}
		n, err := l.w.Write(text)
		if n > 0 {
			torn = text[n-1] != '\n'
		} else if torn {
			n = 1 // the newline that ends a torn line is not a lost line
		}
		if lost := l.written(text[n:], err); lost > 0 {
			l.onResume(lost)
		}
	}
}

// written takes the result of a write. After a success, it returns how many lines were lost before.
func (l *LineWriter) written(rest []byte, err error) (lost int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.lose(bytes.Count(rest, []byte{'\n'}), err)
		return 0
	}
	lost, l.lost = l.lost, 0
	return lost
}

// Close writes what is left, if the file takes it in time. Later lines are dropped.
func (l *LineWriter) Close() {
	l.mu.Lock()
	if !l.closed {
		l.closed = true
		close(l.more)
	}
	l.mu.Unlock()
	select {
	case <-l.done:
	case <-time.After(flushTimeout):
	}
}
