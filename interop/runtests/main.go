// Command runtests runs `go test` with its own arguments, and prints a report that suits tests which take minutes:
//
//	PASS   12.0s TestAutoDroppedDisk
//	SKIP         TestConvertedSetUps/apache-three: sweep: run it with INTEROP_ALL=1 and -run TestConvertedSetUps
//
// Each test gets a line when it ends, and so does a subtest that is slow, is skipped or fails. Only a test that fails
// or never ends shows its log. The exit code is 1 if `go test` fails.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "go test:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	cmd := exec.Command("go", append([]string{"test", "-json"}, args...)...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	if err := printReport(os.Stdout, events); err != nil {
		return errors.Join(err, cmd.Process.Kill())
	}
	return cmd.Wait()
}
