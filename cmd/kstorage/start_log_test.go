package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"kstorage/internal/cli"
)

// While stderr is a pipe that is not read, a node logs, fails and returns. A late reader learns how much is missing.
func TestBlockedStderr(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		s := &session{cli.NewSession(cli.World{Stderr: w}, program)}
		const lines = 100
		err := s.withBufferedStderr(func() error {
			for range lines - 1 {
				s.logger(slog.LevelInfo).Info(strings.Repeat("x", 50_000))
				synctest.Wait()
			}
			return errors.New("fatal")
		})
		if !errors.Is(err, cli.ErrReported) {
			t.Errorf("%v", err)
		}
		read, lost := 0, 0
		for in := bufio.NewScanner(r); read+lost < lines && in.Scan(); {
			if _, count, ok := strings.Cut(in.Text(), `msg="Log lines lost" lost=`); ok {
				fmt.Sscan(count, &lost)
			} else {
				read++
			}
		}
		if lost == 0 || read+lost != lines {
			t.Errorf("%d lines read, %d lost", read, lost)
		}
	})
}
