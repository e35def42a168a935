package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/backup"
	"kstorage/internal/cli"
	"kstorage/internal/disk"
	"kstorage/internal/errorcode"
	"kstorage/internal/problem"
	"kstorage/internal/storedlog"
)

// standardStream, as the name of a backup, is stdin or stdout.
const standardStream = "-"

func (s *session) backupCommand() *urfave.Command {
	return &urfave.Command{
		Name: "backup", Category: own,
		Usage:     "Save the metadata of a running cluster in one file.",
		UsageText: "kstorage backup --bootstrap-controller ADDRESSES --output FILE",
		Flags: []urfave.Flag{
			&cli.RequiredFlag{
				StringFlag: urfave.StringFlag{Name: cli.BootstrapController,
					Usage: "The `ADDRESSES` of controllers, as host:port,host:port."},
				Unless: []string{"config", "config-from-env"},
			},
			&urfave.StringFlag{Name: "output", Required: true,
				Usage: "The `FILE` to write. An existing one is replaced when the new one is complete. - is stdout."},
			&urfave.StringFlag{Name: cli.CommandConfig,
				Usage: "The client properties `FILE`, with the settings for TLS, SASL and timeouts."},
			nodeConfigFlag(),
			cli.TimeoutFlag(),
		},
		Description: `The file has all metadata that was committed when the command began, including secrets. check, dump
and format --restore read it. With --output -, the summary goes to stderr. See docs/backup.md.

Example:
  kstorage backup --bootstrap-controller localhost:9093 --output metadata.backup`,
		Action: s.backup,
	}
}

func (s *session) backup(ctx *urfave.Context) error {
	path := ctx.String("output")
	if ctx.String(cli.BootstrapController) == "" && !s.usesNodeConfig(ctx) {
		return cli.Usage("the option --bootstrap-controller is empty")
	}
	if err := s.requireCluster(ctx); err != nil {
		return err
	}
	if path == standardStream {
		return s.backupToStdout(ctx)
	}
	if err := checkOutput(path); err != nil {
		return unwritable(path, err)
	}
	b, err := s.takeBackup(ctx)
	if err != nil {
		return err
	}
	if err := s.writeBackup(b, path); err != nil {
		return unwritable(path, err)
	}
	return s.printBackup(b, path)
}

func (s *session) writeBackup(b *backup.Backup, path string) error {
	s.Progress("Writing and verifying")
	defer s.Progress("")
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM) // finish, rather than leave a temporary file with secrets
	return b.Write(disk.OS, path, s.Now())
}

func (s *session) backupToStdout(ctx *urfave.Context) error {
	if s.StdoutIsTerminal() {
		return &problem.Problem{
			What: "cannot write the backup", Where: "--output -: stdout is a terminal",
			Fix: "redirect it to a file or a pipe; pass -T to docker compose exec, and no -t to docker, kubectl or ssh",
		}
	}
	b, err := s.takeBackup(ctx)
	if err != nil {
		return err
	}
	if err := b.Stream(s.Stdout, s.Now()); err != nil { // also EPIPE: the reader has no whole backup
		return &problem.Problem{
			What: "cannot write the backup", Where: "--output -: " + disk.Reason(err), Err: err,
			Fix: "check the command or the file that stdout leads to, and discard what it has received",
		}
	}
	s.Stdout = s.Stderr // nothing may follow the backup
	return s.printBackup(b, "stdout")
}

func (s *session) printBackup(b *backup.Backup, path string) error {
	summary := summarizeBackup(path, b.Snapshot)
	return s.Result(struct {
		cli.Document
		backupSummary
	}{s.Document(), summary}, s.backupText(summary))
}

func (s *session) takeBackup(ctx *urfave.Context) (*backup.Backup, error) {
	cluster, err := s.namedCluster(ctx)
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	defer s.Progress("")
	b, err := cluster.Log().Backup(context.Background(), func(part string, done, total int64) {
		s.Progress(fmt.Sprintf("Fetching the %s: %d%%", part, 100*done/total))
	})
	if err != nil {
		return nil, err
	}
	if err := b.Check(); err != nil {
		return nil, &problem.Problem{What: "a backup could not be restored: " + err.Error(), Fix: "take it later", Err: err}
	}
	return b, nil
}

// checkOutput finds a bad path before the cluster is asked. A rename would replace a device or a link itself.
func checkOutput(path string) error {
	info, err := os.Lstat(path)
	isSpecial := err == nil && !info.Mode().IsRegular()
	if path == "" || isSpecial {
		return errors.New("not a regular file")
	}
	return disk.OS.Access(disk.Parent(path))
}

func unwritable(path string, err error) error {
	return &problem.Problem{
		What: "cannot write the backup", Where: "--output " + path + ": " + disk.Reason(err), Err: err,
		Fix: "pass the name of a file in a writable directory with free space",
	}
}

// backupSummary is what backup and check report about a file.
type backupSummary struct {
	File            string  `json:"file"`
	ClusterID       *string `json:"clusterId"`
	LastMillis      int64   `json:"lastMillis"` // when the last record was written, since the Unix epoch
	MetadataVersion string  `json:"metadataVersion"`
	Topics          int     `json:"topics"`
	Partitions      int     `json:"partitions"`
}

func summarizeBackup(path string, b storedlog.Snapshot) backupSummary {
	topics, partitions := b.Image.Topics()
	return backupSummary{
		path, errorcode.NullIfEmpty(b.Header.ClusterID), b.Header.LastContainedLogTime, b.Image.MetadataVersion().String(),
		topics, partitions,
	}
}

func (s *session) backupText(b backupSummary) string {
	return s.Field(fmt.Sprintf("%s: cluster %s as of %s, metadata.version=%s, topics=%d, partitions=%d",
		b.File, *cmp.Or(b.ClusterID, new("unknown")), time.UnixMilli(b.LastMillis).UTC().Format(time.RFC3339),
		b.MetadataVersion, b.Topics, b.Partitions)) + "\n"
}
