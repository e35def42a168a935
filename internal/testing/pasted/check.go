package pasted

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/base/shell"
	"kstorage/internal/cli"
	"kstorage/internal/testing/programs"
)

// Program is the program whose tests are running.
type Program struct {
	Name    string
	Grammar func(*cli.Session) *cli.Grammar
}

// variable passes commands to the tests of the other program, because no package can import the grammar of both.
const variable = "PASTED_COMMANDS"

// Watch returns a function that takes output, from any goroutine. When t and its subtests have ended, t fails for each
// command in that output that does not parse. The quick tier leaves out the commands of the other program.
func (p Program) Watch(t *testing.T) func(output string) {
	var mutex sync.Mutex
	commands := map[string]bool{}
	t.Cleanup(func() {
		others := p.check(t, slices.Sorted(maps.Keys(commands)))
		if len(others) == 0 || testing.Short() {
			return
		}
		other := map[string]string{"kstorage": "kfeatures", "kfeatures": "kstorage"}[p.Name]
		if err := programs.Test(other, "TestPastedCommands", variable+"="+strings.Join(others, "\n")); err != nil {
			t.Error(err)
		}
	})
	return func(output string) {
		mutex.Lock()
		defer mutex.Unlock()
		for _, command := range find(output) {
			commands[command] = true
		}
	}
}

// Test is the body of TestPastedCommands. It checks the commands that Watch has passed from the other program's tests,
// and that each of the incomplete commands would be noticed.
func (p Program) Test(t *testing.T, incomplete ...string) {
	p.check(t, strings.Split(os.Getenv(variable), "\n"))
	for _, command := range incomplete {
		if p.parse(command) == nil {
			t.Errorf("%s passes", command)
		}
	}
}

// check parses the commands of this program, and returns the others.
func (p Program) check(t *testing.T, commands []string) (others []string) {
	for _, command := range commands {
		name, _, _ := strings.Cut(command, " ")
		if name != p.Name && !shell.IsKafkaName(name, p.Name) {
			others = append(others, command)
		} else if err := p.parse(command); err != nil {
			t.Errorf("a script has printed %s: %v", command, err)
		}
	}
	t.Logf("parsed %d commands", len(commands)-len(others))
	return others
}

// parse runs the program on the words that sh reads, up to the action of the command.
func (p Program) parse(command string) error {
	out, err := exec.Command("sh", "-c", `printf '%s\000' `+command).Output()
	if err != nil {
		return fmt.Errorf("sh: %w", err)
	}
	words := strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
	var output strings.Builder
	unset := func(string) (string, bool) { return "", false }
	s := cli.NewSession(cli.World{CalledAs: words[0], Stdout: &output, Stderr: &output, Env: unset}, p.Name)
	g := p.Grammar(s)
	for _, c := range g.App.Commands {
		c.Action = func(*urfave.Context) error { return checkCluster(s, c) }
	}
	if s.Run(g, words[1:]) != 0 {
		return errors.New(output.String())
	}
	return nil
}

// checkCluster does what the parser leaves to the actions: a command that connects to a cluster must name one.
func checkCluster(s *cli.Session, c *urfave.Command) error {
	waits := slices.ContainsFunc(c.Flags, func(f urfave.Flag) bool { return f.Names()[0] == "timeout" })
	options := []string{cli.BootstrapServer, cli.BootstrapController, cli.Config, cli.ConfigFromEnv, "standalone"}
	if waits && !slices.ContainsFunc(options, s.Typed) {
		return errors.New("it names neither a cluster nor a configuration")
	}
	return nil
}
