package main

import (
	"time"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/client"
	"kstorage/internal/config"
	"kstorage/internal/kafkaid"
)

const fromQuorum = "cluster-id-from-quorum"

// formatTimeout returns how long format waits for the controllers.
func (s *session) formatTimeout(ctx *urfave.Context) (time.Duration, error) {
	text := ctx.String("timeout")
	if text == "" {
		return time.Minute, nil
	}
	timeout, err := time.ParseDuration(text)
	if err != nil || timeout <= 0 {
		return 0, cli.Usage("the value of %s is not a duration such as 30s: %q", s.From["timeout"], text)
	}
	return timeout, nil
}

// identify asks the configured controllers for the cluster id. A positive limit shortens --timeout.
func (s *session) identify(ctx *urfave.Context, conf *config.Config, limit time.Duration) (client.Identity, error) {
	o, err := client.QuorumOptions(conf)
	if err != nil {
		return client.Identity{}, err
	}
	o.Program = program
	o.Version = version
	o.OnWait = s.Note
	o.Settings.Timeout, err = s.formatTimeout(ctx)
	if err != nil {
		return client.Identity{}, err
	}
	if limit > 0 {
		o.Settings.Timeout = min(o.Settings.Timeout, limit)
	}
	o.InstanceID, err = kafkaid.New(s.Random)
	if err != nil {
		return client.Identity{}, err
	}
	quorum := client.NewCluster(o)
	defer quorum.Close()
	return quorum.Identify(ctx.Context)
}
