package main

import (
	"testing"

	"kstorage/internal/cli"
	"kstorage/internal/testing/pasted"
)

var pastedCommands = pasted.Program{
	Name:    program,
	Grammar: func(s *cli.Session) *cli.Grammar { return (&session{s}).grammar() },
}

func TestPastedCommands(t *testing.T) {
	pastedCommands.Test(t, "kfeatures describe", "kafka-features.sh describe --bootstrap-server h:1")
}
