//go:build bench && linux

// Command commit runs a node with clients that are goroutines of its process. Like its rivals, it keeps Go's default
// garbage collection. Its argument is the configuration file. It takes orders as load.Serve does.
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"kstorage/bench/load"
	"kstorage/internal/base/disk"
	"kstorage/internal/config"
	"kstorage/internal/kraft/record"
	"kstorage/internal/server/node"
)

func main() {
	if err := runNode(os.Args[1]); err != nil {
		fmt.Fprintf(os.Stderr, "commit: %v\n", err)
		os.Exit(1)
	}
}

func runNode(file string) error {
	conf, err := config.Load(file, os.LookupEnv)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	err = node.RunForCommits(ctx, node.Options{
		Config: conf, FS: disk.OS, Random: rand.Reader, Now: time.Now, LocalHostName: config.LocalHostName,
		Log: slog.New(slog.NewTextHandler(os.Stderr, nil)), Notify: func(string) {},
	}, func(commit node.CommitFunc) {
		r := brokerConfig()
		cancel(load.Serve(os.Stdin, os.Stdout, func(ctx context.Context, _ int) error { return commit(ctx, r) }))
	})
	return err
}

// brokerConfig returns a record whose value has load.PayloadBytes bytes.
func brokerConfig() record.Record {
	const broker = 4
	r := &record.Config{ResourceType: broker, ResourceName: "1", Name: "log.retention.ms", Value: new("")}
	size := func() int {
		value, err := r.AppendValue(nil)
		if err != nil {
			panic(err)
		}
		return len(value)
	}
	r.Value = new(strings.Repeat("0", load.PayloadBytes-size()))
	if size() != load.PayloadBytes {
		panic(fmt.Sprintf("the value of the record has %d bytes instead of %d", size(), load.PayloadBytes))
	}
	return r
}
