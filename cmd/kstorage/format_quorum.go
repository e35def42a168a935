package main

import (
	"time"

	urfave "github.com/urfave/cli/v2"

	"kstorage/format"
	"kstorage/internal/autoformat"
	"kstorage/internal/cli"
	"kstorage/internal/config"
	"kstorage/internal/problem"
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

// completeFromQuorum adds the id and the level of the cluster to the options of format.
func (s *session) completeFromQuorum(
	ctx *urfave.Context, conf *config.Config, options format.Options,
) (format.Options, error) {
	timeout, err := s.formatTimeout(ctx)
	if err != nil {
		return options, err
	}
	quorum := autoformat.Quorum{
		Config:   conf,
		Option:   s.From[fromQuorum],
		ClientID: program,
		Random:   s.Random,
		Timeout:  timeout,
		Waits:    s.noteWait,
	}
	return quorum.Complete(ctx.Context, options)
}

func (s *session) noteWait(p *problem.Problem) { s.Note("Waiting for " + withFix(p)) }
