package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"kstorage/checkpoint"
)

// openTerminal returns the path of a new terminal, and a file that has what the terminal shows.
func openTerminal(t *testing.T) (path string, screen *os.File) {
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	must(t, err)
	t.Cleanup(func() { screen.Close() })
	must(t, unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(int(screen.Fd()), unix.TIOCGPTN)
	must(t, err)
	return fmt.Sprint("/dev/pts/", number), screen
}

// stderrOnTerminal returns what the last command of a script shows. A line that the next one replaces ends in |.
func stderrOnTerminal(t *testing.T, script string) string {
	path, screen := openTerminal(t)
	shown := make(chan []byte)
	go func() {
		text, _ := io.ReadAll(screen) // it fails once the command has closed the terminal
		shown <- text
	}()
	inShell(t, script+" 2>"+path)
	return regexp.MustCompile(` *\r`).ReplaceAllString(strings.ReplaceAll(string(<-shown), "\r\n", "\n"), "|")
}

func TestProgressOnTerminal(t *testing.T) {
	log := os.DirFS(filepath.Dir(kafkaSnapshot))
	copied := t.TempDir()
	must(t, os.CopyFS(filepath.Join(copied, checkpoint.MetadataDir), log))
	nodeWithBackup(t)
	// The missing directory ends each command before it connects to the voters.
	const readsLog = `Checking the files: 100%\|.*Loading the snapshot: 100%\|.*Replaying the log: 100%\|\|+kstorage: `
	for _, step := range []struct{ script, want string }{
		{"kstorage check backup", `Loading the backup: 100%\|\|$`},
		{"cat backup | kstorage check -", `^Loading the backup: 0 MiB\|\|$`},
		{"kstorage check --json backup", `^$`},
		{"cp d1/meta.properties " + copied + "; kstorage check missing " + copied, readsLog},
		{"tar -C " + copied + " -cf - . | kstorage recover -c F --from missing --from -", `Receiving the log.*` + readsLog},
		{restoreCommand + "backup", `(?s)Loading the backup: 100%\|\|.*Writing the snapshot\|\|`},
	} {
		if shown := stderrOnTerminal(t, step.script); !regexp.MustCompile(step.want).MatchString(shown) {
			t.Errorf("%s shows %q, want %s", step.script, shown, step.want)
		}
	}
}
