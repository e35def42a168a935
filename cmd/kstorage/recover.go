package main

import (
	"fmt"
	"runtime/debug"
	"strconv"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/client"
	"kstorage/internal/config"
	"kstorage/internal/problem"
	"kstorage/internal/recovery"
	"kstorage/internal/storedlog"
	"kstorage/internal/wire"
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
					"kstorage check --json there. Pass one for each broker whose disk can be read."},
			&urfave.StringFlag{Name: "lost",
				Usage: "The node `ID`s of brokers whose disks are lost, separated by commas. They also count as stopped."},
			&urfave.StringFlag{Name: "stopped",
				Usage: "The node `ID`s of controllers that you know to be stopped, if the command cannot check that."},
			&urfave.StringFlag{Name: "cluster-id",
				Usage: "The `ID` of the cluster. Without it, the command only prints what it would do."},
		},
		Description: `Run it on a controller that is stopped. That controller becomes the only voter, with the newest
metadata that it finds. The brokers continue without a restart. Then add controllers again.

It adds one file. Until the node starts, removing that file undoes everything. docs/disaster-recovery.md
has all steps.

Example:
  kstorage recover --config server.properties --from /mnt/broker4/kafka`,
		Action: s.recover,
	}
}

// recoverResult is the JSON document of recover.
type recoverResult struct {
	cli.Document
	From       *storedlog.Copy `json:"from"`
	File       string          `json:"file"`
	Complete   bool            `json:"complete"`  // always false: no copy proves that it is current
	Recovered  bool            `json:"recovered"` // the node is the only voter, by this run or one before
	Topics     int             `json:"topics"`
	Partitions int             `json:"partitions"`
	Unchecked  []int32         `json:"unchecked"` // voters that only --stopped or --lost has declared stopped
}

func (s *session) recover(ctx *urfave.Context) error {
	debug.SetGCPercent(65) // less memory for a little more time: the machine that is left may be small
	conf, err := s.config(ctx, "config")
	if err != nil {
		return err
	}
	if err := recovery.RequireFormatted(conf); err != nil {
		return err
	}
	controller, err := client.ReadController(conf, s.LocalHostName)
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
	id := ctx.String("cluster-id")
	paths := ctx.StringSlice("from")
	o := recovery.NewOptions(conf, controller.Voter())
	o.ClusterIDs = []string{id, controller.ClusterID}
	o.Lost = lost
	o.Stopped = stopped
	dir, err := recovery.Lock(o.Directory)
	if err != nil {
		return err
	}
	defer dir.Unlock()
	if dir.HasLog {
		paths = append([]string{o.Directory}, paths...)
	}
	copies, err := readCopies(paths)
	if err != nil {
		return err
	}
	survey := recovery.Compare(copies, nil)
	o.Attempts = survey.Probe(ctx.Context, wire.Dial, o)
	o.NowMillis = s.Now().UnixMilli()
	plan, err := survey.Plan(o)
	if err != nil {
		return err
	}
	text := planText(plan, survey, controller.NodeID)
	switch {
	case plan.Recovered:
	case id == "":
		text += "Nothing was written. To recover the cluster:\n  " + confirmCommand(ctx, conf, plan.From.ClusterID) + "\n"
	default:
		if err := dir.Write(plan); err != nil {
			return err
		}
		text += fmt.Sprintf("Recovered. To undo it before the start: rm %s\n", problem.ShellWord(plan.File))
	}
	return s.Result(recoverResult{
		s.Document(), plan.From, plan.File, false, plan.Recovered || id != "", plan.Topics, plan.Partitions,
		append([]int32{}, plan.Unchecked...),
	}, text)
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

// confirmCommand returns the shell command that carries out the plan.
func confirmCommand(ctx *urfave.Context, conf *config.Config, clusterID string) string {
	var words []string
	for _, path := range ctx.StringSlice("from") {
		words = append(words, "--from", path)
	}
	for _, option := range []string{"lost", "stopped"} {
		if ids := ctx.String(option); ids != "" {
			words = append(words, "--"+option, ids)
		}
	}
	words = append(words, "--cluster-id", clusterID)
	for i, word := range words {
		words[i] = problem.ShellWord(word)
	}
	return program + " recover " + conf.Arguments + " " + strings.Join(words, " ")
}

func planText(p *recovery.Plan, s *recovery.Survey, self int32) string {
	if p.Recovered {
		return fmt.Sprintf("Nothing to recover: node %d is the only voter already. Start it.\n", self)
	}
	var b strings.Builder
	b.WriteString(surveyText(s))
	fmt.Fprintf(&b, "\nNode %d will continue with the metadata of node %d, the newest here. "+
		"Topics: %d, partitions: %d.\n", self, p.From.NodeID, p.Topics, p.Partitions)
	var others []int32
	for _, v := range s.Voters {
		if v.NodeID != self {
			others = append(others, v.NodeID)
		}
	}
	fmt.Fprintf(&b, "Records committed after offset %d may be lost.\n", p.From.EndOffset-1)
	for _, c := range s.Copies {
		if c.Corrupt {
			fmt.Fprintf(&b, "The copy in %s is corrupt, and is used only up to offset %d.\n", c.Path, c.EndOffset-1)
		}
	}
	if p.From.Unfinished {
		b.WriteString("The last transaction in the newest copy is incomplete and is discarded.\n")
	}
	if len(p.Unchecked) > 0 {
		fmt.Fprintf(&b, "Voters %s were not checked. If they still run, there will be two clusters.\n",
			listed(p.Unchecked))
	}
	b.WriteString("This command cannot see a majority that runs behind a network split. Make sure that there is none.\n")
	fmt.Fprintf(&b, "New file: %s\n\n", p.File)
	fmt.Fprintf(&b, "Start node %d first, and leave the brokers running. Then add controllers.\n", self)
	if len(p.Lost) > 0 {
		fmt.Fprintf(&b, "If one of the brokers %s is still running, restart it before it reaches this controller. "+
			"It may have newer metadata,\nand would delete topics that are not in these copies.\n", listed(p.Lost))
	}
	if len(others) > 0 {
		fmt.Fprintf(&b, "If an old disk of controllers %s is found, do not start it before node %d runs.\n",
			listed(others), self)
	}
	return b.String()
}

// listed writes node ids with commas between them.
func listed(ids []int32) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ", ")
}
