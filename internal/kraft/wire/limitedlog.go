package wire

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

const (
	// logLines limits the lines with the same message in one limitedLogPeriod, because any client can cause them.
	logLines         = 10
	limitedLogPeriod = time.Minute
)

// limitedLog rate-limits the log lines that clients cause.
type limitedLog struct {
	log *slog.Logger

	mu    sync.Mutex
	lines map[string]int // of this interval, by message, including the suppressed ones
	timer *time.Timer    // ends the interval; nil: none has begun
}

// print logs a line, unless this interval has had too many with this message.
func (l *limitedLog) print(level slog.Level, message string, attrs ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer == nil {
		l.lines, l.timer = map[string]int{}, time.AfterFunc(limitedLogPeriod, l.end)
	}
	l.lines[message]++
	if l.lines[message] <= logLines {
		l.log.Log(context.Background(), level, message, attrs...)
	}
}

// end ends the interval, and logs the numbers of suppressed lines.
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
