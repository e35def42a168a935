package main

import (
	"cmp"
	"log/slog"
	"strings"

	"kstorage/internal/base/problem"
	"kstorage/internal/cli"
	"kstorage/internal/server/apis"
	"kstorage/internal/server/node"
)

func parseLogLevel(option cli.Text) (*slog.LevelVar, error) {
	name := cmp.Or(option.Value, "info")
	level, ok := apis.LogLevels[strings.ToUpper(name)]
	if !ok {
		return nil, &problem.Problem{
			What:  "unknown log level",
			Where: option.From + " " + name,
			Fix:   "pass debug, info, warn or error",
			Err:   problem.ErrWrongCall,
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

func logWarnings(log *slog.Logger, warnings []string) {
	for _, w := range warnings {
		log.Warn(w)
	}
}

// withBufferedStderr calls run with a stderr that never blocks. It prints the error of run there too, so that a
// blocked stderr cannot keep a failed node from exiting.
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
