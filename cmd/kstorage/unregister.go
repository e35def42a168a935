package main

import (
	"context"
	"errors"
	"fmt"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/health"
)

// unregisterOptions are the options of unregister.
type unregisterOptions struct {
	cli.ClusterOptions
	force      cli.Switch
	brokerOnly cli.Switch
	dryRun     cli.Switch
}

func (s *session) unregisterCommand() *urfave.Command {
	o := new(unregisterOptions)
	return &urfave.Command{
		Name: "unregister", Category: own, Args: true,
		Usage:     "Remove the registration of a broker or controller that is gone.",
		UsageText: "kstorage unregister --bootstrap-controller ADDRESSES [--force | --broker-only] ID",
		Flags: append(s.ClusterFlags(&o.ClusterOptions),
			s.Switch(&o.force, urfave.BoolFlag{Name: optionForce,
				Usage: cli.Summary("Unregister even a broker that has replicas.") +
					"Unregister a broker even if it still has replicas."}),
			s.Switch(&o.brokerOnly, urfave.BoolFlag{Name: optionBrokerOnly,
				Usage: cli.Summary("Unregister only a combined node's broker.") +
					"Unregister only the broker of a combined node that has given up the broker role. Its " +
					"controller may run, and may be a voter."}),
			s.Switch(&o.dryRun, urfave.BoolFlag{Name: cli.DryRun,
				Usage: cli.Summary("Check everything, but change nothing.") +
					"Make all checks, but change nothing."}),
			s.TimeoutFlag(&o.ClusterOptions),
		),
		Description: `A node that is gone stays registered, and blocks every upgrade to a feature level that
it does not support. The command refuses to unregister a voter, or a node that is up. If a broker has just
stopped, the command waits until it is fenced.

With --broker-only, the broker must have no replicas and stay fenced, and its port must refuse connections.

If the leader is a Kafka controller, unregistering a controller needs metadata.version 4.4-IV2 or newer.

Example:
  kstorage unregister --bootstrap-controller localhost:9093 7`,
		Action: func(ctx *urfave.Context) error { return s.unregister(ctx.Context, o, ctx.Args().Slice()) },
	}
}

// unregisterResult is the JSON document of unregister.
type unregisterResult struct {
	cli.Document
	NodeID     int32 `json:"nodeId"`
	DryRun     bool  `json:"dryRun"`
	Broker     bool  `json:"broker"`
	Controller bool  `json:"controller"`
}

func (s *session) unregister(ctx context.Context, o *unregisterOptions, args []string) error {
	if len(args) != 1 {
		return cli.Usage("name one node id")
	}
	id, err := s.NodeID(args[0], "ID")
	if err := errors.Join(err, o.Check()); err != nil {
		return err
	}
	cluster, err := s.Cluster(&o.ClusterOptions, version)
	if err != nil {
		return err
	}
	defer cluster.Close()
	dryRun := o.dryRun.On
	var done health.Registrations
	if o.brokerOnly.On {
		err = cluster.Registrations().UnregisterBrokerOnly(ctx, id, dryRun, s.Warn)
		done.Broker = err == nil
	} else {
		done, err = cluster.Registrations().Unregister(ctx, id, o.force.On, dryRun, s.Warn)
	}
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
	document := unregisterResult{
		Document:   s.Document(),
		NodeID:     id,
		DryRun:     dryRun,
		Broker:     done.Broker,
		Controller: done.Controller,
	}
	return errors.Join(s.Result(document, text), err)
}

// warnOfFormerBrokers names the way out for the fenced brokers of a status that will never come back.
func (s *session) warnOfFormerBrokers(status *health.Status) {
	for _, id := range status.FormerBrokers {
		s.Warn(fmt.Sprintf("node %d runs as a controller, and its broker is fenced and has no replicas. "+
			"If it has given up the broker role, run: %s", id, health.BrokerOnlyCommand(s.Connection(), id)))
	}
}
