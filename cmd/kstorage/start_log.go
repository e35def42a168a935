package main

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/apis"
	"kstorage/internal/cli"
	"kstorage/internal/disk"
	"kstorage/internal/node"
	"kstorage/internal/problem"
)

func (s *session) logLevel(ctx *urfave.Context) (*slog.LevelVar, error) {
	name := cmp.Or(ctx.String("log-level"), "info")
	level, ok := apis.LogLevels[strings.ToUpper(name)]
	if !ok {
		return nil, &problem.Problem{
			What: "unknown log level", Where: s.From["log-level"] + " " + name, Fix: "pass debug, info, warn or error",
		}
	}
	v := new(slog.LevelVar)
	v.Set(level)
	return v, nil
}

// logger logs to stderr; with --json, each line is a JSON document.
func (s *session) logger(level slog.Leveler) *slog.Logger {
	options := &slog.HandlerOptions{Level: level}
	if s.JSON {
		return slog.New(slog.NewJSONHandler(s.Stderr, options))
	}
	return slog.New(slog.NewTextHandler(s.Stderr, options))
}

// withBufferedStderr calls run with a stderr that never blocks. It prints the error of run there too, so that a node
// that has failed exits.
func (s *session) withBufferedStderr(run func() error) error {
	direct := s.logger(slog.LevelWarn)
	resumed := func(lost int) { direct.Warn("Log lines lost", "lost", lost) }
	buffered := node.NewLineWriter(s.Stderr, func(error) {}, resumed)
	defer buffered.Close()
	s.Stderr = buffered
	if err := run(); err != nil {
		s.Fail(err)
		return cli.ErrReported
	}
	return nil
}

// openRequestLog opens the request log, and again on each SIGHUP until ctx ends. It returns nil if path is empty.
func (s *session) openRequestLog(ctx context.Context, path string, log *slog.Logger) (io.WriteCloser, error) {
	if path == "" {
		onHangup(ctx, func() { log.Info("SIGHUP ignored: there is no request log to reopen") })
		return nil, nil
	}
	f := &logFile{path: path}
	if err := f.open(); err != nil {
		return nil, &problem.Problem{
			What:  "cannot open the request log",
			Where: s.From["request-log"] + " " + path + ": " + disk.Reason(err),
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
	if n == 0 && errors.Is(err, os.ErrClosed) { // reopened in between
		return l.file.Load().Write(b)
	}
	return n, err
}

func (l *logFile) Close() error { return l.file.Load().Close() }
