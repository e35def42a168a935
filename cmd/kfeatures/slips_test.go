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
			downgrade:              "--feature=group.version=0",
			disable:                "--feature=share.version",
			"feature-dependencies": "--feature=group.version=1",
		},
	}
}

func TestNoMessageRepeatsASecret(t *testing.T) { slipsProgram().TestSecrets(t) }

func TestEachSpellingPrintsTheSame(t *testing.T) { slipsProgram().TestSpellings(t) }
