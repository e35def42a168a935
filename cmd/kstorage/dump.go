package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"runtime/debug"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/disk"
	"kstorage/internal/dump"
	"kstorage/internal/problem"
)

func (s *session) dumpCommand() *urfave.Command {
	return &urfave.Command{
		Name: "dump", Category: own,
		Usage:     "Print the contents of snapshots, log segments and other files.",
		UsageText: "kstorage dump [--state] [--topic NAME] [--json] PATH...",
		Args:      true,
		Flags: []urfave.Flag{
			&urfave.BoolFlag{Name: "state",
				Usage: "Print the metadata that one directory or snapshot holds, instead of its records. Secrets are hidden."},
			&urfave.StringFlag{Name: "topic", Usage: "Print only what concerns the topic `NAME`."},
		},
		Description: `PATH is the metadata directory of a node, or a file: a snapshot, a log segment, quorum-state or
meta.properties. A corrupt file is printed up to the corruption. With --json, each line is a JSON document.

Without --state, the output has passwords and the keys of SCRAM credentials, as that of kafka-dump-log does.

Example:
  kstorage dump --state data/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint`,
		Action: s.dump,
	}
}

func (s *session) dump(ctx *urfave.Context) error {
	switch {
	case ctx.NArg() == 0:
		return cli.Usage("no file given")
	case ctx.NArg() > 1 && ctx.Bool("state"):
		return cli.Usage("--state takes one directory or snapshot")
	}
	o := dump.Options{JSON: s.JSON}
	if ctx.IsSet("topic") {
		o.Topic = dump.NewTopic(ctx.String("topic"))
	}
	w := bufio.NewWriterSize(s.Stdout, 1<<16)
	var err error
	if ctx.Bool("state") {
		debug.SetGCPercent(50) // reading the log would otherwise double the memory of the image
		err = s.dumpError(dump.State(w, ctx.Args().First(), o))
	} else {
		err = s.dumpRecords(w, ctx.Args().Slice(), o)
	}
	if failed := w.Flush(); failed != nil { // also that of an earlier write
		return cli.Written(0, failed)
	}
	if err == nil && o.Topic != nil && !o.Topic.Found() {
		return &problem.Problem{
			What: fmt.Sprintf("there is no topic %q", ctx.String("topic")), Where: strings.Join(ctx.Args().Slice(), ", "),
			Fix: "list the topics with kstorage dump --state DIRECTORY; the records of a deleted topic show without --state",
		}
	}
	return err
}

// dumpRecords prints all files of paths, also those after one that cannot be read.
func (s *session) dumpRecords(w io.Writer, paths []string, o dump.Options) error {
	var errs []error
	for _, path := range paths {
		files, err := dump.Files(path)
		errs = append(errs, s.dumpError(err))
		for _, file := range files {
			errs = append(errs, s.dumpError(dump.File(w, file, o)))
		}
	}
	return errors.Join(errs...)
}

func (s *session) dumpError(err error) error {
	if err, ok := err.(*fs.PathError); ok {
		return &problem.Problem{What: "cannot read " + err.Path + ": " + disk.Reason(err)}
	}
	return s.explain(err)
}
