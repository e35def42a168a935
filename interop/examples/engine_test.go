//go:build interop && linux

package examples

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/examples/engine"
	"kstorage/interop/examples/recipes"
	"kstorage/interop/namespaces"
)

// ranOnEngine is ranInNamespaces for a test that calls newDocker.
func ranOnEngine(t *testing.T) bool {
	t.Helper()
	if inNamespaces() {
		return false
	}
	requireEngine(t)
	t.Parallel()
	namespaces.RequirePass(t, engineTestCommand(t))
	return true
}

// requireEngine skips the test if this machine cannot run an engine.
func requireEngine(t *testing.T) {
	t.Helper()
	namespaces.Require(t)
	_, err := engine.Find()
	if err != nil && os.Getenv("CI") == "true" {
		t.Fatal(err) // .ci/run installs the programs
	}
	if err != nil {
		t.Skip(err)
	}
}

// engineTestCommand is testCommand for a test that calls newDocker.
func engineTestCommand(t *testing.T) *exec.Cmd {
	t.Helper()
	path, err := releasedImage()
	if err != nil {
		t.Fatal(err)
	}
	cmd := testCommand(t)
	cmd.Env = append(cmd.Env, "EXAMPLES_ARCHIVE="+path)
	return engine.Supervise(cmd)
}

// releasedImage returns the archive of the image kstorage. It runs the command of make dist below an overlay, so that
// the checkout keeps its directory dist.
var releasedImage = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("INTEROP_IMAGE"); path != "" {
		return filepath.Abs(path)
	}
	const script = `cd ../..; mkdir "$1/layers"; mount -t tmpfs tmpfs "$1/layers"; mkdir "$1/layers/upper" "$1/layers/work"
		mount -t overlay -o "lowerdir=.,upperdir=$1/layers/upper,workdir=$1/layers/work" overlay "$PWD"; cd "$PWD"
		go -C release run . urfave_cli_no_docs "linux/$2"
		cp dist/*-image.tar "$1/image.tar"`
	dir := filepath.Dir(program)
	cmd := exec.Command("unshare", "--mount", "sh", "-euc", script, "sh", dir, runtime.GOARCH)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the image: %w\n%s", err, out)
	}
	return dir + "/image.tar", nil
})

// docker is a site with an engine of its own.
type docker struct {
	*site
	engine   *engine.Engine
	imported map[string]bool // Kafka's images
}

// newDocker starts an engine, and installs kstorage: its image as docs/install.md says, and that image's program.
func newDocker(t *testing.T) *docker {
	d := &docker{site: newSite(t), imported: map[string]bool{}}
	d.page = recipes.Page(d.readPage("docker.md"))
	var err error
	d.engine, err = engine.Start()
	d.must(err)
	d.env = d.engine.Env()
	dns, err := net.ListenPacket("udp", engine.NameServer+":53")
	d.must(err)
	go serveDNS(dns, func(string) []net.IP { return nil })
	t.Cleanup(d.showLogsOfFailure)

	d.must(os.Symlink(archive, d.dir+"/kstorage-test-linux-amd64-image.tar"))
	d.sh(regexp.MustCompile("docker load [^`]*").FindString(d.readPage("install.md")))
	d.sh("docker create --name program kstorage; docker cp program:" + programPath + " /usr/local/bin; docker rm program")
	d.prepare = d.importKafkaImages
	return d
}

func (d *docker) showLogsOfFailure() {
	if !d.Failed() {
		return
	}
	d.Logf("dockerd:\n%s\n%s", d.engine.Log(), d.output("ps", "--all"))
	for _, name := range strings.Fields(d.output("ps", "--all", "--format", "{{.Names}}")) {
		log, _ := d.engine.Command("logs", "--tail", "60", name).CombinedOutput()
		state, _ := d.engine.Command("inspect", "--format", "{{json .State}}", name).CombinedOutput()
		d.Logf("%s: %s%s", name, state, log)
	}
}

// output returns the standard output of a command of docker, which must succeed.
func (d *docker) output(args ...string) string {
	d.Helper()
	cmd := d.engine.Command(args...)
	cmd.Dir = d.dir
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		d.Fatalf("docker %q: %v\n%s%s", args, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// containerOf returns the container of a service. Any other name is that of a container.
func (d *docker) containerOf(name string) string {
	d.Helper()
	id := d.output("ps", "--all", "--quiet", "--filter", "label=com.docker.compose.service="+name)
	return cmp.Or(id, name)
}

// inspect returns a field of a container, such as .State.Pid.
func (d *docker) inspect(name, field string) string {
	d.Helper()
	return d.output("container", "inspect", "--format", "{{"+field+"}}", d.containerOf(name))
}

// log returns all that a container has printed.
func (d *docker) log(name string) string {
	d.Helper()
	out, err := d.engine.Command("logs", d.containerOf(name)).CombinedOutput()
	if err != nil {
		d.Fatalf("the log of %s: %v\n%s", name, err, out)
	}
	return string(out)
}

// await is cluster.Until for a condition that runs commands of docker.
func (d *docker) await(what string, ok func() bool) {
	d.Helper()
	d.must(cluster.Poll(time.Second, func(context.Context) error {
		if !ok() {
			return errors.New(what)
		}
		return nil
	}))
}

// awaitLog waits until the log of a container matches a regular expression.
func (d *docker) awaitLog(name, pattern string) {
	d.Helper()
	compiled := regexp.MustCompile(pattern)
	d.await(name+" logs "+pattern, func() bool { return compiled.MatchString(d.log(name)) })
}

// awaitHealthy waits until a container passes its health check. Before that, the engine's proxy closes connections to
// its published ports, and the test's client would give up.
func (d *docker) awaitHealthy(name string) {
	d.Helper()
	d.await(name+" is healthy", func() bool { return d.inspect(name, ".State.Health.Status") == "healthy" })
}

// signal signals the process of a container. Unlike docker kill, it leaves the restart policy in force.
func (d *docker) signal(name string, signal syscall.Signal) {
	d.Helper()
	pid, err := strconv.Atoi(d.inspect(name, ".State.Pid"))
	if err != nil || pid == 0 {
		d.Fatalf("%s has no process: %v", name, err)
	}
	d.must(syscall.Kill(pid, signal))
}
