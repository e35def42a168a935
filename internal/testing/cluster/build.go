package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
)

// Build builds the program kstorage in a directory and returns its path. It uses the build tags of the running program,
// and the race detector if that has it. flags are more options of go build.
func Build(dir string, flags ...string) (string, error) {
	return build(dir, flags, nil, "-tags", "-race")
}

// BuildPlain builds it as make build does, without the race detector, which needs several times the memory.
func BuildPlain(dir string) (string, error) {
	return build(dir, nil, []string{"CGO_ENABLED=0"}, "-tags")
}

// build builds the program with those settings of the running program.
func build(dir string, flags, env []string, settings ...string) (string, error) {
	args := append([]string{"build", "-ldflags=-w", "-o", dir}, flags...) // it links faster without DWARF
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if slices.Contains(settings, s.Key) {
				args = append(args, s.Key+"="+s.Value)
			}
		}
	}
	command := exec.Command("go", append(args, "kstorage/cmd/kstorage")...)
	command.Env = append(os.Environ(), env...)
	out, err := command.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("go %v: %w\n%s", args, err, out)
	}
	return filepath.Join(dir, "kstorage"), err
}
