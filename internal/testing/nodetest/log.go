package nodetest

import (
	"sync"
	"testing"
)

// keptLogBytes limits a Log, because the leak tests would take its growth for the node's.
const keptLogBytes = 32 << 10

// Log keeps the end of the log of a node that runs in the process of the test.
type Log struct {
	mu   sync.Mutex
	tail []byte
}

// NewLog returns a Log that is printed if the test fails.
func NewLog(t testing.TB, name string) *Log {
	l := &Log{tail: make([]byte, 0, keptLogBytes)}
	t.Cleanup(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if t.Failed() && len(l.tail) > 0 {
			t.Logf("the log of %s:\n%s", name, l.tail)
		}
	})
	return l
}

// Write appends to the log.
func (l *Log) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.tail)+len(b) > keptLogBytes {
		l.tail = append(l.tail[:0], l.tail[len(l.tail)/2:]...)
	}
	l.tail = append(l.tail, b...)
	return len(b), nil
}
