package clustercalls

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/tier"
)

// kindCase has calls of a command that must fail with each kind. A call is the command and these further words.
type kindCase struct {
	command string
	usage   []string // besides an unknown option, which every command gets
	timeout []string
	failure []string
}

// Options that name a cluster, or a node of it.
const (
	down        = "--bootstrap-controller $DOWN"
	downBriefly = down + " --timeout 1ms"
	hanging     = "--bootstrap-controller $HANGING --timeout 1s"
	wrongLogin  = "--config wrong-login.properties"
	rightLogin  = "--config right-login.properties"

	// This is long enough for one request on an overloaded machine. The commands that retry a login use all of it.
	wrongLoginAfterWait = wrongLogin + " --timeout 15s"
)

// askingCluster returns the case of a command that takes the usual options for a cluster.
func askingCluster(command string) kindCase {
	return kindCase{
		command: command,
		usage:   []string{"", "--bootstrap-controller no-port", down + " --timeout soon"},
		timeout: []string{down, downBriefly, hanging},
		failure: []string{wrongLogin, wrongLoginAfterWait, "--config missing.properties"},
	}
}

// alwaysWaiting is askingCluster for a command that does not give up early.
func alwaysWaiting(command string) kindCase {
	c := askingCluster(command)
	c.timeout = []string{downBriefly, hanging}
	return c
}

var kindCases = []kindCase{
	askingCluster("kfeatures describe"),
	askingCluster("kfeatures plan"),
	askingCluster("kfeatures upgrade --latest"),
	askingCluster("kfeatures upgrade --release-version 4.4-KIP1262"),
	askingCluster("kfeatures downgrade --feature group.version=0"),
	askingCluster("kfeatures disable --feature group.version"),
	{command: "kfeatures upgrade", usage: []string{down + " --release-version 9.9", down + " --feature group.version"},
		failure: []string{rightLogin + " --feature group.version=9"}},
	{command: "kfeatures version-mapping", usage: []string{"--release-version 9.9"}},
	{command: "kfeatures feature-dependencies", usage: []string{"", "--feature no.such=1"}},
	{command: "kfeatures completion", usage: []string{"cmd.exe"}},

	askingCluster("kstorage status"),
	askingCluster("kstorage status --can-stop 1"),
	alwaysWaiting("kstorage status --wait"),
	{command: "kstorage status --wait", timeout: []string{rightLogin + " --voters 3 --timeout 1s"}},
	askingCluster("kstorage quorum describe --status"),
	askingCluster("kstorage quorum remove-controller -i 9"),
	askingCluster("kstorage unregister 9"),
	askingCluster("kstorage backup --output backup"),
	{command: "kstorage backup", usage: []string{down + " --output="}},
	alwaysWaiting("kstorage elect"),
	{command: "kstorage quorum add-controller", usage: []string{down},
		timeout: []string{down + " -c $VOTER", downBriefly + " -c $VOTER"},
		failure: []string{"--bootstrap-controller $UP -c $VOTER --command-config wrong-client.properties"}},
	{command: "kstorage format --auto", usage: []string{"", "-c down.properties --standalone"},
		timeout: []string{"-c down.properties --timeout 1s"}, failure: []string{wrongLoginAfterWait}},
	{command: "kstorage format --cluster-id-from-quorum", usage: []string{""},
		timeout: []string{"-c down.properties --timeout 1s"}, failure: []string{wrongLoginAfterWait}},
	{command: "kstorage start", failure: []string{"-c missing.properties", "-c $VOTER"},
		usage: []string{"", "-c down.properties --log-level loud", "-c down.properties --standalone",
			"-c down.properties --metrics-listen no-port"}},
	{command: "kstorage format",
		usage: []string{"--config=", "-c $VOTER --override no-value", "-c down.properties --cluster-id=",
			"-c down.properties -t " + cluster.ID + " --standalone", "-c down.properties --release-version 9.9"},
		failure: []string{"-c missing.properties", "-c $VOTER -s -t " + cluster.DirectoryIDs[0]}},
	{command: "kstorage recover", usage: []string{"", "-c $VOTER --lost one"},
		timeout: []string{"-c survivor.properties --from copy --stopped 1 --timeout 1s"},
		failure: []string{"-c $VOTER", "-c down.properties"}},
	{command: "kstorage info", usage: []string{""}, failure: []string{"-c missing.properties"}},
	{command: "kstorage check", usage: []string{""}, failure: []string{"missing"}},
	{command: "kstorage dump", usage: []string{""}, failure: []string{"missing"}},
	{command: "kstorage version-mapping", usage: []string{"--release-version 9.9"}},
	{command: "kstorage feature-dependencies", usage: []string{"", "--feature no.such=1"}},
	{command: "kstorage random-uuid"},
	{command: "kstorage completion", usage: []string{"cmd.exe"}},
}

// TestKinds checks the key kind of every entry of errors.
func TestKinds(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := startSecuredSite(t)
	s.requireAllCommands(t)
	var running sync.WaitGroup
	for _, c := range kindCases {
		calls := map[problem.Kind][]string{
			problem.Usage: append(c.usage, "--no-such-option"), problem.Timeout: c.timeout, problem.Failure: c.failure,
		}
		running.Go(func() { // the calls of one command take turns, which limits the load
			for want, calls := range calls {
				for _, words := range calls {
					call := c.command + " " + words
					t.Run(call, func(t *testing.T) { s.checkKind(t, call, want) })
				}
			}
		})
	}
	running.Wait()
}

// securedSite is a running voter that requires a login.
type securedSite struct {
	bin     string
	voter   *cluster.Node
	hanging string // an address that accepts connections, and never responds
}

func loginAs(password string) []string {
	return []string{
		"listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT",
		"sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.controller.protocol=PLAIN",
		"listener.name.controller.plain.sasl.jaas.config=" + plainLogin(password) + ` user_node="right";`,
	}
}

func plainLogin(password string) string {
	return `org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="` + password + `"`
}

func startSecuredSite(t *testing.T) securedSite {
	bin := install(t)
	q := cluster.NewQuorum(t.TempDir(), 1, loginAs("right")...)
	startQuorum(t, bin, q, cluster.ID, "4.4-IV2")
	listener, err := net.Listen("tcp", cluster.FreshAddress())
	must(t, err)
	t.Cleanup(func() { listener.Close() })
	return securedSite{bin: bin, voter: q[0], hanging: listener.Addr().String()}
}

// requireAllCommands fails if a program has a command without a case.
func (s securedSite) requireAllCommands(t *testing.T) {
	for _, program := range []string{"kstorage", "kfeatures"} {
		help, err := exec.Command(filepath.Join(s.bin, program), "--help").Output()
		must(t, err)
		_, list, _ := strings.Cut(string(help), "\nCommands:")
		commands := regexp.MustCompile(`(?m)^  ([a-z][a-z-]+)  +[A-Z]`).FindAllStringSubmatch(list, -1)
		if len(commands) == 0 {
			t.Fatalf("the help of %s lists no commands", program)
		}
		for _, command := range commands {
			name := program + " " + command[1]
			if !slices.ContainsFunc(kindCases, func(c kindCase) bool { return strings.HasPrefix(c.command, name) }) {
				t.Errorf("%s has no case", name)
			}
		}
	}
}

// newDirectory returns a directory with the files that the calls name.
func (s securedSite) newDirectory(t *testing.T, downAddress string) string {
	dir := t.TempDir()
	broker := func(settings ...string) []string {
		return cluster.Quorum{s.voter}.NewBroker(8, append(settings, "log.dirs=data")...).Settings
	}
	survivor := cluster.NewQuorum(dir, 1)[0]
	for name, settings := range map[string][]string{
		"right-login": s.voter.Settings,
		"wrong-login": broker(loginAs("wrong")...),
		"down":        broker("controller.quorum.bootstrap.servers=" + downAddress),
		"survivor":    append(survivor.Settings, "controller.quorum.voters=1@"+survivor.Address),
		"wrong-client": {"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
			"sasl.jaas.config=" + plainLogin("wrong") + ";"},
	} {
		must(t, cluster.WriteProperties(filepath.Join(dir, name+".properties"), settings...))
	}
	writeCopy(t, filepath.Join(dir, "copy"), s.hanging)
	return dir
}

// writeCopy writes the metadata of a cluster with one broker, at this address.
func writeCopy(t *testing.T, dir, brokerAddress string) {
	address, err := net.ResolveTCPAddr("tcp", brokerAddress)
	must(t, err)
	broker := record.NewRegisterBroker(3)
	broker.BrokerID = 4
	broker.Endpoints = []record.Endpoint{{Name: "PLAINTEXT", Host: address.IP.String(), Port: uint16(address.Port)}}
	registration, err := broker.AppendValue(nil)
	must(t, err)
	var file bytes.Buffer
	must(t, snapshot.Write(&file, snapshot.Header{LeaderEpoch: 1}, func(w *snapshot.Writer) error {
		return w.Append(snapshot.FeatureLevel("metadata.version", 33), registration)
	}))
	log := filepath.Join(dir, "__cluster_metadata-0")
	must(t, os.MkdirAll(log, 0o755))
	must(t, os.WriteFile(filepath.Join(log, snapshot.ID{EndOffset: 9, Epoch: 1}.String()), file.Bytes(), 0o600))
	must(t, cluster.WriteProperties(filepath.Join(dir, "meta.properties"),
		"version=1", "node.id=1", "cluster.id="+cluster.ID))
}

func (s securedSite) checkKind(t *testing.T, call string, want problem.Kind) {
	downAddress := cluster.FreshAddress()
	values := strings.NewReplacer(
		"$DOWN", downAddress, "$HANGING", s.hanging, "$UP", s.voter.Address, "$VOTER", s.voter.Config())
	words := strings.Fields(call + " --json")
	for i, word := range words {
		words[i] = values.Replace(word)
	}
	var stderr bytes.Buffer
	cmd := exec.Command(filepath.Join(s.bin, words[0]), words[1:]...)
	cmd.Dir = s.newDirectory(t, downAddress)
	cmd.Stderr = &stderr
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != 1 {
		t.Fatalf("want exit code 1, got %v:\n%s", err, &stderr)
	}
	var document struct{ Errors []struct{ Kind problem.Kind } }
	for documents := json.NewDecoder(bytes.NewReader(stderr.Bytes())); documents.More(); { // start also writes a log
		must(t, documents.Decode(&document))
	}
	isOther := func(e struct{ Kind problem.Kind }) bool { return e.Kind != want }
	if len(document.Errors) == 0 || slices.ContainsFunc(document.Errors, isOther) {
		t.Errorf("want only errors of the kind %s:\n%s", want, &stderr)
	}
}

// TestRetryExample runs the function in docs/scripting.md. Its first attempts get more options, which make them fail.
func TestRetryExample(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	if _, err := exec.LookPath("jq"); err != nil {
		if os.Getenv("CI") == "true" {
			t.Fatal(err)
		}
		t.Skip("needs jq")
	}
	page, err := os.ReadFile("../../../docs/scripting.md")
	must(t, err)
	example := regexp.MustCompile(`(?m)^    upgrade_levels\(\) \{\n(    .*\n)+`).Find(page)
	s := startSecuredSite(t)
	notYet := "--bootstrap-controller " + cluster.FreshAddress() + " --timeout 1ms"
	for name, test := range map[string]struct {
		failing        int // attempts
		options        string
		exit, attempts int
	}{
		"the cluster starts late": {2, notYet, 0, 3},
		"it never starts":         {99, notYet, 1, 5},
		"the login is refused":    {99, "--command-config wrong-client.properties", 1, 1},
		"the call is wrong":       {99, "--no-such-option", 1, 1},
	} {
		const counting = `attempts=0
			kfeatures() {
			  if ((attempts++ < %d)); then command kfeatures "$@" %s; else command kfeatures "$@"; fi
			}
			trap 'echo "attempts: $attempts"' EXIT
			`
		script := fmt.Sprintf(counting, test.failing, test.options) + string(example) + "upgrade_levels"
		cmd := exec.Command("bash", "-euc", script)
		cmd.Dir = s.newDirectory(t, cluster.FreshAddress())
		cmd.Env = append(os.Environ(), "PATH="+s.bin+string(os.PathListSeparator)+os.Getenv("PATH"))
		must(t, cluster.WriteProperties(filepath.Join(cmd.Dir, "server.properties"), s.voter.Settings...))
		out, _ := cmd.CombinedOutput()
		showsError := bytes.Contains(out, []byte(`"errors"`))
		hasAttempts := bytes.HasSuffix(out, fmt.Appendf(nil, "attempts: %d\n", test.attempts))
		if exit := cmd.ProcessState.ExitCode(); exit != test.exit || !hasAttempts || showsError != (exit != 0) {
			t.Errorf("%s: exit code %d, want %d after %d attempts:\n%s", name, exit, test.exit, test.attempts, out)
		}
	}
}
