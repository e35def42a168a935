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

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/cli"
	"kstorage/internal/tools/dump"
)

// dumpOptions are the options of dump.
type dumpOptions struct {
	state       cli.Switch
	topic       cli.Text
	showSecrets cli.Switch
}

func (s *session) dumpCommand() *urfave.Command {
	o := new(dumpOptions)
	return &urfave.Command{
		Name: "dump", Category: own,
		Usage:     "Print the contents of snapshots, log segments and other files.",
		UsageText: "kstorage dump [--state | --show-secrets] [--topic NAME] [--json] PATH...",
		Args:      true,
		Flags: []urfave.Flag{
			s.Switch(&o.state, urfave.BoolFlag{Name: "state",
				Usage: cli.Summary("Print the resulting metadata.") +
					"Print the metadata that results from the records, instead of the records. It takes one " +
					"directory or snapshot."}),
			s.Text(&o.topic, urfave.StringFlag{Name: "topic",
				Usage: cli.Summary("Print only what concerns this topic.") +
					"Print only what concerns the topic `NAME`."}),
			s.Switch(&o.showSecrets, urfave.BoolFlag{Name: optionShowSecrets,
				Usage: cli.Summary("Print the records with their secrets.") +
					"Print the records with their passwords, SCRAM keys and token ids, as kafka-dump-log does."}),
		},
		Description: `PATH is the metadata directory of a node, or a file: a snapshot, a log segment,
quorum-state or meta.properties. A corrupt file is printed up to the corruption. With --json, each line is a
JSON document. Secrets are hidden.

Example:
  kstorage dump --state data/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint`,
		Action: func(ctx *urfave.Context) error { return s.dump(o, ctx.Args().Slice()) },
	}
}

func (s *session) dump(o *dumpOptions, paths []string) error {
	switch {
	case len(paths) == 0:
		return cli.Usage("no file given")
	case len(paths) > 1 && o.state.On:
		return cli.Usage("--state takes one directory or snapshot")
	case o.showSecrets.On && o.state.On:
		return cli.Usage("the option --%s is not allowed with %s", optionShowSecrets, o.state.From)
	}
	options := dump.Options{JSON: s.JSON, ShowSecrets: o.showSecrets.On, Warn: withoutRepeats(s.Warn)}
	if o.topic.IsSet() {
		options.Topic = dump.NewTopic(o.topic.Value)
	}
	w := bufio.NewWriterSize(s.Stdout, 1<<16)
	var err error
	if o.state.On {
		debug.SetGCPercent(50) // reading the log would otherwise double the memory of the image
		err = s.dumpError(dump.State(w, paths[0], options))
	} else {
		err = s.dumpRecords(w, paths, options)
	}
	if failed := w.Flush(); failed != nil { // Flush also returns the error of an earlier write
		return cli.Written(0, failed)
	}
	if err == nil && options.Topic != nil && !options.Topic.Found() {
		return &problem.Problem{
			What:  fmt.Sprintf("there is no topic %q", o.topic.Value),
			Where: strings.Join(paths, ", "),
			Fix: fmt.Sprintf("list the topics with %v; to see the records of a deleted topic, leave out --state",
				shell.Kstorage("dump", "--state", "DIRECTORY")),
		}
	}
	return err
}

// withoutRepeats passes each warning on only once, because each snapshot of a node repeats the level of its log.
func withoutRepeats(warn func(text string)) func(text string) {
	warned := map[string]bool{}
	return func(text string) {
		if !warned[text] {
			warned[text] = true
			warn(text)
		}
	}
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
		return &problem.Problem{What: "cannot read " + err.Path + ": " + disk.Reason(err), Err: err}
	}
	return s.explain(err)
}
