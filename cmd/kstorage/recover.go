package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/problem"
	"kstorage/internal/recovery"
	"kstorage/internal/storedlog"
	"kstorage/internal/wire"
	"kstorage/metaprops"
)

func (s *session) recoverCommand() *urfave.Command {
	return &urfave.Command{
		Name: "recover", Category: own,
		Usage:     "Recover a cluster that has permanently lost a majority of its controllers.",
		UsageText: "kstorage recover --config FILE [--from PATH]... [--lost ID,...] [--stopped ID,...] [--cluster-id ID]",
		Flags: []urfave.Flag{
			configFlag(),
			&urfave.StringSliceFlag{Name: "from",
				Usage: "The `PATH` of the metadata directory of another node, or of a file with the output of " +
					"kstorage check --json there. - reads a tar stream of that directory from stdin. " +
					"Needed for a broker that is ahead, or that does not run."},
			&urfave.StringFlag{Name: "lost",
				Usage: "The node `ID`s of brokers whose disks are lost, separated by commas. They also count as stopped."},
			&urfave.StringFlag{Name: "stopped",
				Usage: "The node `ID`s of controllers that you know to be stopped, if the command cannot check that."},
			&urfave.StringFlag{Name: "cluster-id",
				Usage: "The `ID` of the cluster. Without it, the command only prints what it would do."},
		},
		Description: `Run it on a controller that is stopped, and leave the brokers running. The command listens at the
controller's address, where the brokers report how much metadata they have. If one has more than the
controller, the command names it. Otherwise the controller becomes the only voter, and the command
prints the steps that bring back the others.

It adds one file. Until the node starts, removing that file undoes everything. On an empty disk, it
also formats the node. docs/disaster-recovery.md has the details.

Example:
  kstorage recover --config server.properties
  ssh kafka4 tar -C /var/lib/kafka -cf - meta.properties __cluster_metadata-0 |
    kstorage recover --config server.properties --from -`,
		Action: s.recover,
	}
}

// recoverResult is the JSON document of recover.
type recoverResult struct {
	cli.Document
	From       *storedlog.Copy     `json:"from"`
	File       string              `json:"file"`
	Complete   bool                `json:"complete"`  // always false: no copy proves that it is current
	Recovered  bool                `json:"recovered"` // the node is the only voter, by this run or one before
	Topics     int                 `json:"topics"`
	Partitions int                 `json:"partitions"`
	Unchecked  []int32             `json:"unchecked"` // voters that only --stopped or --lost has declared stopped
	Heard      []recovery.Position `json:"heard"`
	Formatted  []string            `json:"formatted"` // the directories that the recovery formats
	Steps      []recovery.Step     `json:"steps"`
}

func (s *session) recover(ctx *urfave.Context) error {
	debug.SetGCPercent(65) // less memory for a little more time: the machine that is left may be small
	conf, err := s.config(ctx, "config")
	if err != nil {
		return err
	}
	lost, err := nodeIDs(ctx.String("lost"))
	if err != nil {
		return err
	}
	stopped, err := nodeIDs(ctx.String("stopped"))
	if err != nil {
		return err
	}
	command := recovery.Command{
		Config:        conf,
		From:          ctx.StringSlice("from"),
		Lost:          lost,
		Stopped:       stopped,
		ClusterID:     ctx.String("cluster-id"),
		Dial:          wire.Dial,
		Lookup:        net.DefaultResolver.LookupNetIP,
		Stdin:         os.Stdin,
		Random:        s.Random,
		Now:           s.Now,
		LocalHostName: s.LocalHostName,
		Progress:      s.Note,
	}
	r, err := command.Run(ctx.Context)
	if err != nil {
		return err
	}
	for _, w := range r.Warnings {
		s.Warn(w)
	}
	return s.Result(recoverResult{
		Document:   s.Document(),
		From:       r.From,
		File:       r.File,
		Recovered:  r.Recovered || r.Written,
		Topics:     r.Topics,
		Partitions: r.Partitions,
		Unchecked:  append([]int32{}, r.Unchecked...),
		Heard:      r.Heard,
		Formatted:  append([]string{}, r.Formatted...),
		Steps:      r.Steps,
	}, recoverText(r, conf.NodeID, slices.Contains(command.From, recovery.Stdin)))
}

// nodeIDs reads a list of node ids.
func nodeIDs(list string) ([]int32, error) {
	var ids []int32
	for _, text := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' }) {
		id, err := strconv.ParseInt(strings.TrimSpace(text), 10, 32)
		if err != nil || id < 0 {
			return nil, cli.Usage("%q is not a node id", text)
		}
		ids = append(ids, int32(id))
	}
	return ids, nil
}

func recoverText(r *recovery.Result, self int32, piped bool) string {
	if r.Recovered {
		text := fmt.Sprintf("Nothing to recover: node %d is the only voter already. Start it.\n", self)
		if len(r.Steps) > 1 {
			text += "\n" + stepsText(r.Steps)
		}
		return text
	}
	text := planText(r, self) + "\n"
	switch {
	case r.Written:
		return text + "Recovered. To undo it before the start: " + undoCommand(r) + "\n\n" + stepsText(r.Steps)
	case piped:
		return text + "Nothing was written. To recover the cluster, pipe the same copy into:\n  " + r.Confirm + "\n"
	}
	return text + "Nothing was written. To recover the cluster:\n  " + r.Confirm + "\n"
}

func planText(r *recovery.Result, self int32) string {
	var b strings.Builder
	b.WriteString(surveyText(r.Survey, r.Heard))
	fmt.Fprintf(&b, "\nNode %d will continue with the metadata of node %d, the newest here. "+
		"Topics: %d, partitions: %d.\n", self, r.From.NodeID, r.Topics, r.Partitions)
	fmt.Fprintf(&b, "Records committed after offset %d may be lost.\n", r.From.EndOffset-1)
	for _, c := range r.Survey.Copies {
		if c.Corrupt {
			fmt.Fprintf(&b, "The copy in %s is corrupt, and is used only up to offset %d.\n", c.Path, c.EndOffset-1)
		}
	}
	if r.From.Unfinished {
		b.WriteString("The last transaction in the newest copy is incomplete and is discarded.\n")
	}
	if len(r.Unchecked) > 0 {
		fmt.Fprintf(&b, "Voters %s were not checked. If they still run, there will be two clusters.\n",
			listed(r.Unchecked))
	}
	b.WriteString("This command cannot see a majority that runs behind a network split. Make sure that there is none.\n")
	if len(r.Lost) > 0 {
		fmt.Fprintf(&b, "If one of the brokers %s is still running, restart it before it reaches this controller. "+
			"It may have newer metadata,\nand would delete topics that are not in these copies.\n", listed(r.Lost))
	}
	var others []int32
	for _, v := range r.Survey.Voters {
		if v.NodeID != self {
			others = append(others, v.NodeID)
		}
	}
	if len(others) > 0 {
		fmt.Fprintf(&b, "If an old disk of controllers %s is found, do not start it before node %d runs.\n",
			listed(others), self)
	}
	if len(r.Formatted) > 0 {
		fmt.Fprintf(&b, "Directories to format: %s\n", strings.Join(r.Formatted, ", "))
	}
	fmt.Fprintf(&b, "New file: %s\n", r.File)
	return b.String()
}

// undoCommand removes meta.properties first, so that no empty log has the cluster id.
func undoCommand(r *recovery.Result) string {
	if len(r.Formatted) == 0 {
		return "rm " + problem.ShellWord(r.File)
	}
	words := []string{"rm -r"}
	for _, dir := range r.Formatted {
		words = append(words, problem.ShellWord(filepath.Join(dir, metaprops.FileName)))
	}
	return strings.Join(append(words, problem.ShellWord(filepath.Dir(r.File))), " ")
}

func stepsText(steps []recovery.Step) string {
	var b strings.Builder
	b.WriteString("Next steps, one after the other:\n")
	for i, step := range steps {
		fmt.Fprintf(&b, "%2d. %s\n", i+1, step.Text)
		if step.Command != "" {
			fmt.Fprintf(&b, "      %s\n", step.Command)
		}
	}
	return b.String()
}

// listed writes node ids with commas between them.
func listed(ids []int32) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ", ")
}
