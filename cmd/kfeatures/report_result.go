package main

import (
	"fmt"

	"kstorage/features"
	"kstorage/internal/cli"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/health"
)

// outcomeLine is the result of a command for one feature. Scripts know the beginning of the line from Kafka's tool.
func outcomeLine(command string, l features.Level, dryRun bool, refused error) string {
	to := ""
	if command != disable {
		to = fmt.Sprintf(" to %d", l.Level)
	}
	switch {
	case refused != nil && dryRun:
		return fmt.Sprintf("Can not %s %s%s. %s\n", command, l.Name, to, refused)
	case refused != nil:
		return fmt.Sprintf("Could not %s %s%s. %s\n", command, l.Name, to, refused)
	case dryRun:
		return fmt.Sprintf("%s can be %sd%s.\n", l.Name, command, to)
	}
	return fmt.Sprintf("%s was %sd%s.\n", l.Name, command, to)
}

// updateResult is the JSON document of upgrade, downgrade and disable.
type updateResult struct {
	cli.Document
	Operation string           `json:"operation"`
	DryRun    bool             `json:"dryRun"`
	Features  []featureResult  `json:"features"`
	LeftOut   []health.LeftOut `json:"leftOut,omitzero"`     // only for upgrade
	Nodes     []client.Node    `json:"reportedBy,omitempty"` // the nodes that were waited for
	ClusterID string           `json:"clusterId,omitempty"`  // after an upgrade to 4.4-KIP1262
}

type featureResult struct {
	Name  string `json:"name"`
	Level int16  `json:"level"`
	Error string `json:"error,omitempty"`

	Undecided bool `json:"undecided,omitempty"` // only in a dry run: the upgrade may leave the level out
}

func (s *session) updateDocument(
	o *changeOptions, wanted []features.Level, refused []error, leftOut []health.LeftOut,
) updateResult {
	rows := []featureResult{}
	for i, l := range wanted {
		r := featureResult{Name: l.Name, Level: l.Level}
		if refused[i] != nil {
			r.Error = refused[i].Error()
		}
		rows = append(rows, r)
	}
	if s.Command == upgrade && leftOut == nil {
		leftOut = []health.LeftOut{}
	}
	return updateResult{Operation: s.Command, DryRun: o.dryRun.On, Features: rows, LeftOut: leftOut}
}

// printUpdate prints the result, with all warnings so far.
func (s *session) printUpdate(document updateResult, text string) error {
	document.Document = s.Document()
	return s.Result(document, text)
}
