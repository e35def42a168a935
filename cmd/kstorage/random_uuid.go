package main

import (
	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/cli"
)

func (s *session) randomUUIDCommand() *urfave.Command {
	return &urfave.Command{
		Name:      "random-uuid",
		Usage:     "Print a random UUID, for a cluster id or a directory id.",
		UsageText: "kstorage random-uuid",
		Description: `The UUID has 22 characters and never begins with a dash.

Example:
  kstorage random-uuid`,
		Action: s.randomUUID,
	}
}

// uuidResult is the JSON document of random-uuid.
type uuidResult struct {
	cli.Document
	UUID string `json:"uuid"`
}

func (s *session) randomUUID(*urfave.Context) error {
	id, err := kafkaid.New(s.Random)
	if err != nil {
		return err
	}
	text := kafkaid.String(id)
	return s.Result(uuidResult{Document: s.Document(), UUID: text}, text+"\n")
}
