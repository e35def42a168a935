//go:build interop

package interop

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	harness "kstorage/internal/testing/cluster"
)

// This file lets a script call back into its test, which owns the servers that the script wants to stop and start.

// toolsWithCallback returns a directory with kstorage, kfeatures, and a program of this name for runWithCallback.
func toolsWithCallback(t *testing.T, name string) string {
	t.Helper()
	bin := t.TempDir()
	if err := errors.Join(
		harness.WriteProgram(filepath.Join(bin, name), "#!/bin/sh\necho \"$*\" >&3 && read -r done <&4\n"),
		os.Symlink(lab.kstorage, filepath.Join(bin, "kstorage")),
		os.Symlink(lab.kfeatures, filepath.Join(bin, "kfeatures")),
	); err != nil {
		t.Fatal(err)
	}
	return bin
}

// runWithCallback runs a script. Each run of the program from toolsWithCallback calls callback, and waits for it.
func runWithCallback(t *testing.T, cmd *exec.Cmd, callback func(arguments string)) result {
	t.Helper()
	requests, request, err1 := os.Pipe()
	response, responses, err2 := os.Pipe()
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	defer requests.Close()
	defer responses.Close()
	var stdout, stderr strings.Builder
	cmd.ExtraFiles = []*os.File{request, response}
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if err := errors.Join(cmd.Start(), request.Close(), response.Close()); err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(requests); lines.Scan(); fmt.Fprintln(responses) {
		callback(lines.Text())
	}
	cmd.Wait()
	r := result{command: cmd.String(), exit: cmd.ProcessState.ExitCode(), stdout: stdout.String(), stderr: stderr.String()}
	t.Log(r)
	return r
}
