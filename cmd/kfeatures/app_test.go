package main

import (
	"testing"

	"kstorage/internal/cli"
	"kstorage/internal/testing/clusteroptions"
)

func TestClusterOptions(t *testing.T) {
	clusteroptions.Program{
		Grammar: (&session{cli.NewSession(cli.World{}, program)}).grammar(),
		Run:     run,
		Arguments: map[string]string{
			upgrade:   "--latest",
			downgrade: "--release-version=4.4",
			disable:   "--feature=share.version",
		},
	}.Test(t)
}
