package main

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/cli"
)

// openRequestLog opens the request log, and again on each SIGHUP until ctx ends. It returns nil without a path.
func openRequestLog(ctx context.Context, option cli.Text, log *slog.Logger) (io.WriteCloser, error) {
	path := option.Value
	if path == "" {
		onHangup(ctx, func() { log.Info("SIGHUP ignored: there is no request log to reopen") })
		return nil, nil
	}
	f := &logFile{path: path}
	if err := f.open(); err != nil {
		return nil, &problem.Problem{
			What:  "cannot open the request log",
			Where: option.From + " " + path + ": " + disk.Reason(err),
			Fix:   "pass a file that this user can create and write",
		}
	}
	onHangup(ctx, func() {
		if err := f.open(); err != nil {
			log.Warn("Cannot reopen the request log. The old file stays in use", "error", err)
		} else {
			log.Info("Request log reopened", "path", path)
		}
	})
	return f, nil
}

// onHangup calls do for each SIGHUP until ctx ends. The signal stays caught: it must not cut a shutdown short.
func onHangup(ctx context.Context, do func()) {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	go func() {
		for {
			select {
			case <-hangups:
				do()
			case <-ctx.Done():
				return
			}
		}
	}()
}

// logFile is a file that can be reopened, also while a write blocks.
type logFile struct {
	path string
	file atomic.Pointer[os.File]
}

func (l *logFile) open() error {
	// With O_NONBLOCK, opening a pipe without a reader fails instead of waiting.
	f, err := os.OpenFile(l.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE|syscall.O_NONBLOCK, 0o644)
	if err != nil {
		return err
	}
	if old := l.file.Swap(f); old != nil {
		old.Close()
	}
	return nil
}

func (l *logFile) Write(b []byte) (int, error) {
	n, err := l.file.Load().Write(b)
	if n == 0 && errors.Is(err, os.ErrClosed) { // SIGHUP has reopened the file meanwhile
		return l.file.Load().Write(b)
	}
	return n, err
}

func (l *logFile) Close() error { return l.file.Load().Close() }
