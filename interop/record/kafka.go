//go:build interop

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"kstorage/features"
	"kstorage/internal/testing/cluster"
	"kstorage/interop/kafkajars"
	"kstorage/interop/toolhost"
)

const (
	storageTool = "kafka.tools.StorageTool"
	featureTool = "org.apache.kafka.tools.FeatureCommand"
	toolLimit   = 5 * time.Minute // the tools give up earlier
)

// kafka is the release that is recorded.
type kafka struct {
	version string // such as 4.4.0
	release string // such as 4.4
	older   bool   // testdata has a newer release
	jars    string
	jvm     kafkajars.JVM
	scratch string
	work    string // the working directory of the tools, $WORK in the recordings
	tools   *host
}

var versionText = regexp.MustCompile(`^(\d+\.\d+)\.\d+$`)

func openKafka(version string) (*kafka, error) {
	match := versionText.FindStringSubmatch(version)
	if match == nil {
		return nil, fmt.Errorf("%q is not a version with three numbers, such as 4.4.0", version)
	}
	_, err := features.ParseRelease(version)
	if unknown, ok := errors.AsType[*features.UnknownReleaseError](err); ok && !unknown.Newer() {
		return nil, err
	}
	k := &kafka{version: version, release: match[1]}
	k.older = exists(storageCases + "-" + k.release)
	if err := k.prepare(); err != nil {
		os.RemoveAll(k.scratch)
		return nil, err
	}
	return k, nil
}

// prepare fetches the jars, compiles our classes against them, and starts the host of the tools.
func (k *kafka) prepare() (err error) {
	k.jars, err = kafkajars.Version("interop/pom.xml", k.version)
	if err != nil {
		return err
	}
	jvm, err := kafkajars.NewJVM(k.jars, "interop/java/log4j2.properties")
	if err != nil {
		return err
	}
	k.scratch, err = os.MkdirTemp("", "kstorage-record-")
	if err != nil {
		return err
	}
	k.work = filepath.Join(k.scratch, "work")
	if err := os.Mkdir(k.work, 0o755); err != nil {
		return err
	}
	if err := k.writeHosts(); err != nil {
		return err
	}
	k.jvm = jvm.WithClasses(k.scratch)
	err = jvm.Compile(k.scratch,
		"interop/java/InteropHost.java", "interop/java/EmbeddedServer.java", "interop/java/Tables.java")
	if err != nil {
		return err
	}
	k.tools, err = k.startHost()
	return err
}

// writeHosts adds a spelling that a case uses. Unlike the system, Java reads such a file with regard to case.
func (k *kafka) writeHosts() error {
	hosts, err := os.ReadFile("/etc/hosts")
	if err != nil {
		return err
	}
	return writeFile(filepath.Join(k.scratch, "hosts"), append(hosts, "\n127.0.0.1 LOCALHOST\n"...))
}

func (k *kafka) close() {
	k.tools.Kill()
	emptyDirectory(k.scratch)
	os.Remove(k.scratch)
}

// java returns a JVM whose results depend neither on the user's environment nor on a name server.
func (k *kafka) java(dir string, env []string, args ...string) *exec.Cmd {
	hosts := "-Djdk.net.hosts.file=" + filepath.Join(k.scratch, "hosts")
	cmd := k.jvm.Command("off", append([]string{hosts}, args...)...)
	cmd.Dir = dir
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "TZ=UTC", "LC_ALL=C.UTF-8"}, env...)
	return cmd
}

// table decodes a table of java/Tables.java.
func (k *kafka) table(name string, into any) error {
	text, err := k.tools.output("Tables", name)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(text), into)
}

// host is a JVM that runs one tool after another.
type host struct {
	*cluster.Process
	stdin  io.Writer
	stdout io.Reader
}

func (k *kafka) startHost(env ...string) (*host, error) {
	cmd := k.java(k.work, env, "InteropHost", "tools")
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	jvm, err := cluster.Start("InteropHost", cmd)
	return &host{jvm, stdin, stdout}, err
}

func (h *host) run(class string, args ...string) (toolhost.Result, error) {
	timeout := time.AfterFunc(toolLimit, h.Kill)
	defer timeout.Stop()
	r, err := toolhost.Run(h.stdin, h.stdout, class, args...)
	if err != nil {
		return r, h.Fault("has ended in %s %q: %v", class, args, err)
	}
	return r, nil
}

// output runs a tool that must succeed.
func (h *host) output(class string, args ...string) (string, error) {
	r, err := h.run(class, args...)
	if r.Exit != 0 {
		return "", fmt.Errorf("%s %q: exit %d\n%s%s", class, args, r.Exit, r.Stdout, r.Stderr)
	}
	return r.Stdout, err
}

// output runs a program that must succeed.
func output(cmd *exec.Cmd) ([]byte, error) {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%v: %w\n%s%s", cmd, err, stdout, &stderr)
	}
	return stdout, nil
}
