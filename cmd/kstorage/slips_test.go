package main

import (
	"testing"

	"kstorage/internal/cli"
	"kstorage/internal/testing/slips"
)

func slipsProgram() slips.Program {
	return slips.Program{
		Grammar: (&session{cli.NewSession(cli.World{}, program)}).grammar(),
		Run:     run,
		Arguments: map[string]string{
			"backup":                   "--output=file",
			"feature-dependencies":     "--feature=group.version=1",
			"format":                   "--dry-run --no-initial-controllers",
			"quorum describe":          "--status",
			"quorum remove-controller": "--controller-id=2",
			"start":                    "--dry-run",
			"unregister":               "2",
		},
	}
}

func TestNoMessageRepeatsASecret(t *testing.T) { slipsProgram().TestSecrets(t) }

func TestEachSpellingPrintsTheSame(t *testing.T) { slipsProgram().TestSpellings(t) }
