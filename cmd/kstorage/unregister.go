package main

import (
	"errors"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/client"
)

func (s *session) unregisterCommand() *urfave.Command {
	return &urfave.Command{
		Name: "unregister", Category: own, Args: true,
		Usage:     "Remove the registration of a broker or controller that is gone.",
		UsageText: "kstorage unregister --bootstrap-controller ADDRESSES [--force] ID",
		Flags: append(cli.ClusterFlags(),
			nodeConfigFlag(),
			&urfave.BoolFlag{Name: "force", Usage: "Unregister a broker even if it still has replicas."},
			&urfave.BoolFlag{Name: "dry-run", Usage: "Make all checks, but change nothing."},
			cli.TimeoutFlag(),
		),
		Description: `A registered node holds back upgrades that it does not support, also when it is gone. The command
refuses a node that is up or votes, and waits until a broker that has just stopped is fenced.

A Kafka leader can unregister a controller only from metadata.version 4.4-IV2 on.

Example:
  kstorage unregister --bootstrap-controller localhost:9093 7`,
		Action: s.unregister,
	}
}

func (s *session) unregister(ctx *urfave.Context) error {
	if ctx.NArg() != 1 {
		return cli.Usage("name one node id")
	}
	id, err := cli.NodeID(ctx.Args().First(), "ID")
	if err := errors.Join(err, s.requireCluster(ctx)); err != nil {
		return err
	}
	cluster, err := s.namedCluster(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()
	dryRun := ctx.Bool("dry-run")
	done, err := cluster.Registrations().Unregister(ctx.Context, id, ctx.Bool("force"), dryRun, s.Warn)
	if !done.Broker && !done.Controller {
		return err
	}
	text := ""
	if done.Broker {
		text = client.UnregisteredText("broker", id, dryRun)
	}
	if done.Controller {
		text += client.UnregisteredText("KRaft controller", id, dryRun)
	}
	return errors.Join(s.Result(struct {
		cli.Document
		NodeID     int32 `json:"nodeId"`
		DryRun     bool  `json:"dryRun"`
		Broker     bool  `json:"broker"`
		Controller bool  `json:"controller"`
	}{s.Document(), id, dryRun, done.Broker, done.Controller}, text), err)
}
