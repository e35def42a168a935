//go:build interop

package interop

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"kstorage/interop/toolhost"
)

// The main classes of Kafka's tools, and of Java's keytool.
const (
	storageTool     = "kafka.tools.StorageTool"
	dumpTool        = "org.apache.kafka.tools.DumpLogSegments"
	quorumTool      = "org.apache.kafka.tools.MetadataQuorumCommand"
	featureTool     = "org.apache.kafka.tools.FeatureCommand"
	clusterTool     = "org.apache.kafka.tools.ClusterTool"
	topicTool       = "org.apache.kafka.tools.TopicCommand"
	configTool      = "org.apache.kafka.tools.ConfigCommand"
	aclTool         = "org.apache.kafka.tools.AclCommand"
	tokenTool       = "org.apache.kafka.tools.DelegationTokenCommand"
	partitionsTool  = "org.apache.kafka.tools.reassign.ReassignPartitionsCommand"
	performanceTool = "org.apache.kafka.tools.ProducerPerformance"
	groupsTool      = "org.apache.kafka.tools.GroupsCommand"
	consumerTool    = "org.apache.kafka.tools.consumer.ConsoleConsumer"
	electionTool    = "org.apache.kafka.tools.LeaderElectionCommand"
	offsetsTool     = "org.apache.kafka.tools.GetOffsetShell"
	deletionTool    = "org.apache.kafka.tools.DeleteRecordsCommand"
	keyTool         = "sun.security.tools.keytool.Main"
	toolLimit       = 3 * time.Minute // the tools give up earlier
)

// result is the outcome of a command.
type result struct {
	command        string
	exit           int
	stdout, stderr string
	took           time.Duration // by a tool of Kafka's, without the start of its JVM
}

func (r result) String() string {
	return fmt.Sprintf("%s\nexit %d\n-- stdout --\n%s-- stderr --\n%s", r.command, r.exit, r.stdout, r.stderr)
}

// kafkaTool runs a tool of Kafka's. The test fails if the tool does not end.
func kafkaTool(t *testing.T, class string, args ...string) result {
	t.Helper()
	r, err := lab.tools.run(class, args...)
	if err != nil {
		t.Fatalf("%s %q: %v", class, args, err)
	}
	return r
}

// mustKafkaTool is kafkaTool for a command about files, which must succeed.
func mustKafkaTool(t *testing.T, class string, args ...string) result {
	t.Helper()
	r := kafkaTool(t, class, args...)
	if r.exit != 0 {
		t.Fatal(r)
	}
	return r
}

// retryKafkaTool runs a tool that asks a cluster until it succeeds. The node that it asks may not know yet what others
// know, such as the result of an earlier command.
func retryKafkaTool(t *testing.T, class string, args ...string) result {
	t.Helper()
	var r result
	eventually(t, class, func() error {
		if r = kafkaTool(t, class, args...); r.exit != 0 {
			return errors.New(r.String())
		}
		return nil
	})
	return r
}

// kstorage runs the command under test in dir. Its environment has only PATH and env, so that the tests do not
// depend on the KSTORAGE_ variables of the user's shell.
func kstorage(t *testing.T, dir string, env []string, args ...string) result {
	t.Helper()
	return runCommand(t, lab.kstorage, dir, env, args...)
}

// kfeatures is kstorage for the other command under test.
func kfeatures(t *testing.T, args ...string) result {
	t.Helper()
	return runCommand(t, lab.kfeatures, lab.scratch, nil, args...)
}

func runCommand(t *testing.T, path, dir string, env []string, args ...string) result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), toolLimit)
	defer cancel()
	name := filepath.Base(path)
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Dir = dir
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "TZ=UTC", "LC_ALL=C.UTF-8"}, env...)
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	var status *exec.ExitError
	if err != nil && !errors.As(err, &status) || cmd.ProcessState.ExitCode() < 0 {
		t.Fatalf("%s %q: %v\n%s%s", name, args, err, stdout.String(), stderr.String())
	}
	return result{
		command: strings.Join(append(env, append([]string{name}, args...)...), " "),
		exit:    cmd.ProcessState.ExitCode(), stdout: stdout.String(), stderr: stderr.String(),
	}
}

// toolHost is a JVM that runs tools, one at a time. It starts with the first tool, and again after one that took too
// long.
type toolHost struct {
	mu     sync.Mutex
	jvm    *process
	stdout *bufio.Reader
}

func (h *toolHost) run(class string, args ...string) (result, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.jvm == nil {
		if err := h.start(); err != nil {
			return result{}, err
		}
	}
	type reply struct {
		result
		err error
	}
	replies := make(chan reply, 1)
	go func(jvm *process, stdout *bufio.Reader) {
		r, err := toolhost.Run(jvm.stdin, stdout, class, args...)
		replies <- reply{result{exit: r.Exit, stdout: r.Stdout, stderr: r.Stderr}, err}
	}(h.jvm, h.stdout)
	var r reply
	begin := time.Now()
	select {
	case r = <-replies:
	case <-time.After(toolLimit):
		r.err = fmt.Errorf("still running after %s", toolLimit)
	}
	if r.err != nil {
		h.jvm.kill()
		r.err = fmt.Errorf("%w; log of the JVM:\n%s", r.err, h.jvm.Tail())
		h.jvm = nil
	}
	r.command, r.took = class+" "+strings.Join(args, " "), time.Since(begin)
	return r.result, r.err
}

func (h *toolHost) start() error {
	const exportKeyTool = "--add-exports=java.base/sun.security.tools.keytool=ALL-UNNAMED"
	cmd := lab.kafka.java("warn", exportKeyTool, "InteropHost", "tools")
	results, stdout, err := os.Pipe()
	if err != nil {
		return err
	}
	defer stdout.Close() // the JVM has its own
	cmd.Stdout = stdout
	if h.jvm, err = startProcess(cmd); err != nil {
		results.Close()
		return err
	}
	h.stdout = bufio.NewReader(results)
	return nil
}

func (h *toolHost) stop() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.jvm != nil {
		h.jvm.kill()
	}
}

// java returns a JVM with the release's jars and the classes of the tests.
func (r *release) java(logLevel string, args ...string) *exec.Cmd {
	cmd := r.jvm.Command(logLevel, append([]string{"-Dfile.encoding=UTF-8"}, args...)...)
	cmd.Dir = lab.scratch
	return cmd
}
