package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"kstorage/checkpoint"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/nodetest"
	"kstorage/internal/testing/tier"
	"kstorage/metaprops"
)

const pairsClusterID = "Wq9rPWnzQ4uv0sRyMKXc1w"

// namedServer is a way in which a call names its server.
type namedServer struct {
	name    string
	release string // "" for kstorage
	installation
}

var namedServers = []namedServer{
	{"kstorage", "", installation{calledAs: program}},
	{"Kafka's name", "4.4", installation{calledAs: "kafka-storage.sh"}},
	{"beside 3.9", "3.9", installation{calledAs: besideJars, jar: "3.9.1"}},
	{"beside 4.4", "4.4", installation{calledAs: besideJars, jar: "4.4.0"}},
	{"elsewhere 3.9", "3.9", installation{calledAs: program, jar: "3.9.1"}},
	{"elsewhere 4.4", "4.4", installation{calledAs: program, jar: "4.4.0"}},
	{"--kafka-version 3.9", "3.9", installation{calledAs: program, kafkaVersion: "3.9"}},
	{"--kafka-version 4.4", "4.4", installation{calledAs: program, kafkaVersion: "4.4"}},
}

// formatCall is a command line of format, for any role.
type formatCall struct {
	idOption        string // --cluster-id, --auto or ""
	ignoreFormatted bool
	server          namedServer
}

func (c formatCall) String() string {
	return fmt.Sprintf("[%s, -g=%v, %s]", cmp.Or(c.idOption, "no id"), c.ignoreFormatted, c.server.name)
}

func formatCalls() (calls []formatCall) {
	for _, idOption := range []string{"", "--cluster-id", "--auto"} {
		for _, server := range namedServers {
			calls = append(calls, formatCall{idOption, false, server}, formatCall{idOption, true, server})
		}
	}
	return calls
}

// nodeFiles is what decides whether a server starts on a log directory.
type nodeFiles struct {
	version        metaprops.Version // V0 if it is not formatted
	zeroLevel      int16             // the metadata.version in the zero checkpoint, or 0
	bootstrapLevel int16             // that in bootstrap.checkpoint, or 0
	hasIDRecord    bool
}

// readBy reports whether a server starts. TestFormatAgain in package interop confirms that with real servers.
func (f nodeFiles) readBy(release string) bool {
	const newestOf39 = 21
	anyKafkaReads := f.version == metaprops.V1 && !f.hasIDRecord
	switch release {
	case "3.9":
		return anyKafkaReads && f.zeroLevel == 0 && f.bootstrapLevel <= newestOf39
	case "4.4":
		return anyKafkaReads
	}
	return f.version != metaprops.V0
}

// pairsNode is a node with one log directory.
type pairsNode struct {
	*cluster.Node
	voterOptions []string // for a call without --auto
	hasRun       bool
}

func (n *pairsNode) properties() metaprops.Properties {
	return metaprops.Load([]string{n.Path("data")}, "", nil).Dirs[0].Properties
}

func (n *pairsNode) files(t *testing.T) nodeFiles {
	f := nodeFiles{version: n.properties().Version}
	levels := map[string]*int16{
		filepath.Join(checkpoint.MetadataDir, checkpoint.ZeroName): &f.zeroLevel,
		checkpoint.BootstrapName:                                   &f.bootstrapLevel,
	}
	for name, level := range levels {
		content, err := os.ReadFile(n.Path("data/" + name))
		if os.IsNotExist(err) {
			continue
		}
		b, err := checkpoint.Read(bytes.NewReader(content), name)
		must(t, err)
		if len(b.Features) > 0 {
			*level = b.Features[0].Level
		}
		f.hasIDRecord = f.hasIDRecord || b.ClusterID != ""
	}
	return f
}

// format runs a call, checks its verdict, and reports whether it has succeeded.
func (n *pairsNode) format(t *testing.T, c formatCall) bool {
	args := []string{"format", "--config", n.Config()}
	switch c.idOption {
	case "--auto":
		args = append(args, c.idOption)
	case "--cluster-id":
		args = append(args, c.idOption, cmp.Or(n.properties().ClusterID, pairsClusterID))
		fallthrough
	default:
		args = append(args, n.voterOptions...)
	}
	if c.ignoreFormatted {
		args = append(args, "--ignore-formatted")
	}
	before := n.files(t)
	exit, stderr := c.server.run(args...)
	after := n.files(t)
	verdict := fmt.Sprintf("%v on %+v, has run: %v: exit code %d", c, before, n.hasRun, exit)
	t.Log(verdict)

	mustRefuse := c.server.kafkaVersion != "" || (c.server.calledAs != program && !n.hasRun)
	isRepeatable := c.idOption == "--auto" || (c.idOption != "" && c.ignoreFormatted)
	fault := ""
	switch {
	case exit == 0 && !after.readBy(c.server.release) && !strings.Contains(stderr, "WARNING"):
		fault = "no warning, although the server cannot read the files"
	case exit == 0 && mustRefuse && !after.readBy("4.4"):
		fault = "no refusal, although no Kafka reads the files"
	case exit != 0 && isRepeatable && before.readBy("") && (before.readBy("4.4") || !mustRefuse):
		fault = "a needless refusal"
	case exit != 0 && after != before:
		fault = "a refusal has changed the files"
	case n.hasRun && strings.Contains(stderr, "empty"):
		fault = "advice to empty a node that has run"
	}
	if fault != "" {
		t.Errorf("%s: %s\n%s", fault, verdict, stderr)
	}
	return exit == 0
}

// formatAgain runs each call on the present files, and restores them after each.
func (n *pairsNode) formatAgain(t *testing.T) {
	saved := nodetest.Scratch(t)
	must(t, os.CopyFS(saved, os.DirFS(n.Path("data"))))
	for _, second := range formatCalls() {
		n.format(t, second)
		must(t, os.RemoveAll(n.Path("data")))
		must(t, os.CopyFS(n.Path("data"), os.DirFS(saved)))
	}
}

func startAndAwait(t *testing.T, n *cluster.Node) {
	self, err := os.Executable()
	must(t, err)
	args := []string{program, "start", n.Config()}
	must(t, n.Run(&exec.Cmd{Path: self, Args: args, Env: []string{nodetest.PowerDropped + "=1"}, Stdout: io.Discard}))
	cluster.KillAfter(t, n)
	must(t, n.Await(regexp.MustCompile("Kafka Server started")))
}

func newPairsNode(t *testing.T, role string) *pairsNode {
	quorum := cluster.NewQuorum(nodetest.Scratch(t), 1)
	n := &pairsNode{Node: quorum[0], voterOptions: []string{"--standalone"}}
	must(t, n.Configure())
	switch role {
	case "static voter":
		n.voterOptions = nil
		must(t, n.Configure("controller.quorum.bootstrap.servers=", "controller.quorum.voters=1@"+n.Address))
	case "combined":
		listeners := "listeners=CONTROLLER://" + n.Address + ",PLAINTEXT://" + cluster.FreshAddress()
		must(t, n.Configure("process.roles=broker,controller", listeners))
	case "broker": // of a cluster that both releases can join
		oldest := slices.IndexFunc(namedServers, func(s namedServer) bool { return s.kafkaVersion == "3.9" })
		n.format(t, formatCall{idOption: "--cluster-id", server: namedServers[oldest]})
		startAndAwait(t, n.Node)
		n = &pairsNode{Node: quorum.NewBroker(2)}
		must(t, n.Configure())
	}
	return n
}

// TestPairsOfFormats runs each call on an empty node, and then each call on each kind of files that the first one can
// leave. A controller gets the second calls again after it has run. With -v, the test lists the exit codes.
func TestPairsOfFormats(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, role := range []string{"controller", "static voter", "combined", "broker"} {
		t.Run(role, func(t *testing.T) {
			n := newPairsNode(t, role)
			seen := map[nodeFiles]bool{}
			for _, first := range formatCalls() {
				must(t, os.RemoveAll(n.Path("data")))
				n.hasRun = false
				if !n.format(t, first) || seen[n.files(t)] {
					continue
				}
				seen[n.files(t)] = true
				n.formatAgain(t)
				if role != "broker" {
					startAndAwait(t, n.Node)
					must(t, n.Quit(syscall.SIGTERM))
					n.hasRun = true
					n.formatAgain(t)
				}
			}
			if len(seen) < 3 {
				t.Errorf("want files for kstorage and for both releases, got %+v", seen)
			}
		})
	}
}
