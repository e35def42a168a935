package wire

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

const (
	// logLines is how many lines the log of a listener gets of each kind in logInterval, since anybody can cause them.
	logLines    = 10
	logInterval = time.Minute
)

// limitedLog counts the lines that clients have caused since the interval began.
type limitedLog struct {
	log *slog.Logger

	mu    sync.Mutex
	lines map[string]int // by message
	timer *time.Timer    // ends the interval; nil: none has begun
}

// print logs a line that a client has caused, unless there were too many with this message. How many were left out is
// logged at the end of the interval.
func (l *limitedLog) print(level slog.Level, message string, attrs ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer == nil {
		l.lines, l.timer = map[string]int{}, time.AfterFunc(logInterval, l.end)
	}
	if l.lines[message]++; l.lines[message] <= logLines {
		l.log.Log(context.Background(), level, message, attrs...)
	}
}

// end ends the interval.
func (l *limitedLog) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer != nil {
		l.timer.Stop()
		l.timer = nil
	}
	for message, lines := range l.lines {
		if lines > logLines {
			l.log.Warn("log lines suppressed", "message", message, "lines", lines-logLines)
		}
	}
	l.lines = nil
}
