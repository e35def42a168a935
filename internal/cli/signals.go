package cli

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
)

// stopSignals ask a program to end.
var stopSignals = []os.Signal{syscall.SIGTERM, os.Interrupt}

// unhandled gets the stopSignals while no command handles them. It is nil unless the process is PID 1.
var unhandled chan os.Signal

// exitAtSignals is for PID 1, such as the command of a container. The kernel does not let that process die of a signal,
// so Go would exit with 2, and scripts expect 0 or 1.
func exitAtSignals() {
	unhandled = make(chan os.Signal, 1)
	signal.Notify(unhandled, stopSignals...)
	go func() {
		fmt.Fprintf(os.Stderr, "%s: stopped by a signal: %v\n", filepath.Base(os.Args[0]), <-unhandled)
		os.Exit(1)
	}()
}

// UntilSignal returns a context that SIGTERM or SIGINT cancels. After stop, such a signal ends the process again.
func UntilSignal(ctx context.Context) (_ context.Context, stop func()) {
	ctx, stopHandling := signal.NotifyContext(ctx, stopSignals...)
	if unhandled == nil {
		return ctx, stopHandling
	}
	signal.Stop(unhandled)
	return ctx, sync.OnceFunc(func() {
		signal.Notify(unhandled, stopSignals...)
		stopHandling()
	})
}
