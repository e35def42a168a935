// Package slips tests the rules that all advice keeps, for both programs. Its cases come from the tables of commands,
// options and settings, so that a new row is tested without a new example. The network refuses every connection, and
// the time is fake.
package slips

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/testing/manual"
)

// NodeFile is the name of a controller's configuration in the working directory of each call.
const NodeFile = "node.properties"

const node = `process.roles=controller
node.id=1
log.dirs=data
listeners=CONTROLLER://127.0.0.1:1
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:1
`

// Program is what the rules are tested on.
type Program struct {
	Grammar *cli.Grammar
	Run     func(args []string, world cli.World) int
	// Arguments has what a command needs beside its configuration. With them, it must write no file and bind no port.
	Arguments map[string]string
}

// command is a command or an action.
type command struct {
	Program
	words   []string      // a correct call
	options []urfave.Flag // those that take a value
}

// eachCommand runs a test for each command. It changes the working directory.
func (p Program) eachCommand(t *testing.T, test func(*testing.T, command)) {
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // the heap is small, and the collector would run all the time
	// The first use of signals starts a goroutine of the runtime, which must not belong to a test on fake time.
	_, stop := cli.UntilSignal(t.Context())
	stop()
	t.Chdir(t.TempDir())
	writeFile(t, NodeFile, node)
	for _, topic := range manual.Topics(p.Grammar) {
		c := command{Program: p, words: strings.Fields(topic + " " + p.Arguments[topic])}
		for _, list := range slices.Concat(p.Grammar.OptionLists(""), p.Grammar.OptionLists(topic)) {
			for _, f := range list.Flags {
				if f.(urfave.DocGenerationFlag).TakesValue() {
					c.options = append(c.options, f)
				}
			}
		}
		t.Run(topic, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, c) })
		})
	}
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// call returns the exit code and both streams. The configuration comes from a variable, which any argument overrides.
func (p Program) call(args []string) string {
	prefix := strings.ToUpper(p.Grammar.App.Name) + "_"
	variables := map[string]string{prefix + "CONFIG": NodeFile, prefix + "TIMEOUT": "10ms"}
	var stdout, stderr strings.Builder
	code := p.Run(args, cli.World{
		Stdout: &stdout,
		Stderr: &stderr,
		Env: func(name string) (string, bool) {
			value, isSet := variables[name]
			return value, isSet
		},
		Now:           func() time.Time { return time.Unix(1_800_000_000, 0).UTC() },
		Random:        rand.NewChaCha8([32]byte{1}),
		LocalHostName: func() string { return "localhost" },
		WorkingDir:    "/home",
		Dial:          func(context.Context, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED },
	})
	synctest.Wait()
	return fmt.Sprintf("exit code %d\nstdout: %s\nstderr: %s", code, &stdout, &stderr)
}
