package cli

import (
	"crypto/rand"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"syscall"
	"time"

	"kstorage/internal/base/rootdir"
	"kstorage/internal/config"
	"kstorage/internal/kraft/wire"
)

// Main is the main function of a program: it ends the process with the exit code of run.
func Main(run func(args []string, world World) int) {
	// A closed pipe must not stop a format midway: the write fails instead.
	signal.Ignore(syscall.SIGPIPE)
	if os.Getpid() == 1 {
		exitAtSignals()
	}
	os.Exit(run(os.Args[1:], Machine()))
}

// World is what a command uses of the machine. Tests replace it, to have fixed ids and times.
type World struct {
	CalledAs       string // the name or path by which the program was called
	Stdout, Stderr io.Writer
	Env            func(string) (string, bool)
	Environ        []string // all variables, as NAME=VALUE
	Now            func() time.Time
	Random         io.Reader
	LocalHostName  func() string // see config.LocalHostName
	Root           fs.FS         // the root directory, to find an installed Kafka and mounted volumes; nil: none
	WorkingDir     string
	Dial           wire.DialFunc // connects to the nodes of a running cluster; nil: TCP
}

// Machine returns the real World.
func Machine() World {
	workingDir, _ := os.Getwd() // without one, a relative path leads nowhere
	return World{
		CalledAs:      os.Args[0],
		Stdout:        escapeOnTerminal(os.Stdout),
		Stderr:        escapeOnTerminal(os.Stderr),
		Env:           os.LookupEnv,
		Environ:       os.Environ(),
		Now:           time.Now,
		Random:        rand.Reader,
		LocalHostName: config.LocalHostName,
		Root:          rootdir.FS,
		WorkingDir:    workingDir,
	}
}
