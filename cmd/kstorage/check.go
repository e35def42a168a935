package main

import (
	"path/filepath"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/cli"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/tools/recovery"
)

func (s *session) checkCommand() *urfave.Command {
	return &urfave.Command{
		Name: "check", Category: own,
		Usage:     "Check the metadata logs of nodes for corruption and other problems, or verify a backup.",
		UsageText: "kstorage check [--json] PATH...",
		Args:      true,
		Description: `PATH is the metadata directory of a node: metadata.log.dir, or the first of log.dirs.
The node may be running. To compare nodes on several machines, save the output of kstorage check --json on
each of them, and pass these files. To verify a backup, pass its file, or - to read it from stdin.

The command also connects to the voters that the logs name. It reports voters that do not respond, and a
quorum that has no leader. If the voters require TLS or SASL, it cannot see the leader: use kstorage status.

The command changes nothing. The exit code is 0 if it finds no problem. Otherwise it is 1.

Example:
  kstorage check /var/lib/kafka`,
		Action: func(ctx *urfave.Context) error { return s.check(ctx.Args().Slice()) },
	}
}

// checkResult is the JSON document of check.
type checkResult struct {
	cli.Document
	Copies   []*storedlog.Copy  `json:"copies"`
	Problems []*problem.Problem `json:"problems"`
	Backups  []backupSummary    `json:"backups"`
}

func (s *session) check(paths []string) error {
	if len(paths) == 0 {
		return cli.Usage("no directory or backup given")
	}
	r := checkResult{Copies: []*storedlog.Copy{}, Backups: []backupSummary{}}
	reader := recovery.CopyReader{
		Backup:   func(in *storedlog.Input) { r.checkBackup(in, s.Progress) },
		Progress: s.Progress,
	}
	s.warnOfBootstrapFiles(paths)
	copies, err := reader.Read(paths)
	if err != nil {
		return err
	}
	for _, c := range copies {
		c.AdviseDeletion(disk.OS)
	}
	survey := recovery.Compare(copies, recovery.DescribeVoter)
	verdict := survey.Judge(disk.OS)
	s.warnOfMigration(survey.Copies)
	s.WarnAll(verdict.Warnings)
	r.Document = s.Document()
	errs := append(verdict.Errors, r.Problems...)
	r.Problems = append(survey.Problems, r.Problems...)
	text := ""
	if len(copies) > 0 {
		r.Copies = survey.Copies
		text = strings.Join(verdict.Findings, "\n") + "\n\n" + surveyText(survey, nil, survey.HasCopy)
	}
	if survey.HasLeader {
		text += "The quorum has a leader.\n"
	}
	for _, b := range r.Backups {
		text += s.backupText(b)
	}
	if err := s.Result(r, text); err != nil {
		return err
	}
	if s.JSON && len(r.Problems) > 0 {
		return cli.ErrReported
	}
	return problem.Join(errs)
}

// warnOfBootstrapFiles names what stops a node, but is no problem of its metadata log.
func (s *session) warnOfBootstrapFiles(paths []string) {
	for _, path := range paths {
		dir := filepath.Clean(path)
		if filepath.Base(dir) == checkpoint.MetadataDir {
			dir = filepath.Dir(dir)
		}
		s.WarnAll(logdir.BootstrapWarnings(disk.OS, dir))
	}
}
