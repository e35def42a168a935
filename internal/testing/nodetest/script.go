// Package nodetest supports the tests of commands: script commands that run nodes, and fake nodes.
package nodetest

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/system"
)

const program = "kstorage"

// Commands are the testscript commands for scripts that run nodes. HOST is a loopback address, and P1 to P9 are ports
// of it that no other script uses. kstorage is the program that was passed to Setup.
//
//	node FILE [KEY=VALUE...]
//		write the configuration of the combined node 1 with the log directory d1; KEY= removes a key
//	member FILE N ROLES [KEY=VALUE...]
//		write the configuration of node N with the log directory dN, the controller port PN and short timeouts;
//		the bootstrap server is the controller of node 1
//	run NAME kstorage start ARG...
//		start a node with real randomness and time; its stderr is appended to NAME.log
//	await NAME REGEXP
//		wait until the node's log since its start matches
//	[!] logged NAME REGEXP
//		check that the log matches now, or does not
//	quit NAME [SIGINT]
//		send SIGTERM, or SIGINT; the node must end with exit code 0
//	hangup NAME
//		send SIGHUP
//	crash NAME
//		send SIGKILL
//	dies NAME REGEXP...
//		wait until the node has ended with exit code 1; its log must match
//	declines REGEXP... kstorage start ARG...
//		as run and dies; no file may change, except .lock
//	voters ID...
//		wait until the leader among the controllers at P1 to P9 has committed these voters
//	registered ID...
//		wait until each of these controllers knows that all of them are registered
//	register ID FEATURE MIN MAX
//		register a controller that is not running, and that supports only these levels of one feature
//	upgrade FEATURE LEVEL
//		upgrade a feature; the active controller must accept it
//	get URL CODE REGEXP...
//		wait until an HTTP GET returns this status code and a matching body
//	property VAR KEY FILE...
//		set VAR to the value of KEY, which must be the same in all the properties FILEs
//
// Nodes that are still running at the end of a script are killed. A script that fails prints the logs of its nodes.
var Commands = map[string]func(*testscript.TestScript, bool, []string){
	"node":     nodeConfig,
	"member":   member,
	"run":      runNode,
	"await":    await,
	"logged":   logged,
	"quit":     quit,
	"hangup":   hangup,
	"crash":    crash,
	"dies":     dies,
	"declines": declines,
	"property": property,
	"get":      get,
	"voters":   awaitVoters,
	"upgrade":  upgrade,

	"registered": registered,
	"register":   register,
}

// Run runs the scripts in a directory, with these commands and the Commands. kstorage is the file of the program. The
// variable CID of a script is a cluster id, and setLevels has more variables.
// watch gets all that their programs print.
func Run(t *testing.T, watch func(output string), kstorage, dir string, update bool,
	commands map[string]func(*testscript.TestScript, bool, []string), setup func(*testscript.Env),
) {
	maps.Copy(commands, Commands)
	testscript.RunT(watchedT{t, watch}, testscript.Params{
		Files:               scriptsOfTier(t, dir),
		WorkdirRoot:         Scratch(t),
		UpdateScripts:       update,
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Condition:           condition,
		Setup: func(e *testscript.Env) error {
			e.Setenv("GORACE", os.Getenv("GORACE"))
			e.Setenv("CID", cluster.ID)
			setLevels(e)
			Setup(e, kstorage)
			watchLogs(e, watch)
			setup(e)
			return nil
		},
		Cmds: commands,
	})
}

// condition evaluates the conditions [root] and [dev-full] of a script.
func condition(name string) (bool, error) {
	switch name {
	case "root":
		return os.Geteuid() == 0, nil
	case "dev-full":
		return system.Has(system.DevFull), nil
	}
	return false, fmt.Errorf("there is no condition %s", name)
}

// setLevels sets the variables that rise with each release of Kafka: the highest stable and unstable level, and the
// release.
func setLevels(e *testscript.Env) {
	newest := features.NewestRelease()
	e.Setenv("LATEST_RELEASE", newest.String())
	for name, unstable := range map[string]bool{"LATEST": false, "UNSTABLE": true} {
		level := newest.DefaultVersion(unstable)
		e.Setenv(name, level.String())
		e.Setenv(name+"_NUMBER", strconv.Itoa(int(level)))
	}
}

// Exits is the command `exits N PROGRAM ARG...`: it runs the program, and demands the exit code N and no stack trace.
// It returns what the program has printed.
func Exits(ts *testscript.TestScript, neg bool, args []string) string {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits N PROGRAM ARG...")
	}
	err := ts.Exec(args[1], args[2:]...)
	code := 0
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		code = exit.ExitCode()
	} else if err != nil {
		ts.Fatalf("%v", err)
	}
	if strconv.Itoa(code) != args[0] {
		ts.Fatalf("exit code %d, want %s", code, args[0])
	}
	output := ts.ReadFile("stdout") + ts.ReadFile("stderr")
	if cluster.Trace.MatchString(output) {
		ts.Fatalf("a stack trace")
	}
	return output
}

// nodes has the nodes of a script.
type nodes struct {
	kstorage  string // path of the program
	processes map[string]*cluster.Process
}

// nodesKey is the key of the nodes in the values of a script.
type nodesKey struct{}

// Setup prepares a script that uses Commands. kstorage is the path of the program.
func Setup(e *testscript.Env, kstorage string) {
	n := &nodes{kstorage, map[string]*cluster.Process{}}
	e.Values[nodesKey{}] = n
	e.Defer(func() { n.kill(e.T().(cluster.Test)) })
	e.Setenv("HOST", cluster.Loopback())
	for i := 1; i <= 9; i++ {
		e.Setenv("P"+strconv.Itoa(i), strconv.Itoa(cluster.FreshPort()))
	}
}

func nodesOf(ts *testscript.TestScript) *nodes { return ts.Value(nodesKey{}).(*nodes) }

func (n *nodes) kill(t cluster.Test) {
	for _, name := range slices.Sorted(maps.Keys(n.processes)) {
		n.processes[name].KillAndReport(t)
	}
}

func nodeConfig(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: node FILE [KEY=VALUE...]")
	}
	ts.Check(cluster.WriteProperties(ts.MkAbs(args[0]), append([]string{
		"process.roles=broker,controller",
		"node.id=1",
		"controller.quorum.bootstrap.servers=127.0.0.1:9093",
		"listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093",
		"controller.listener.names=CONTROLLER",
		"log.dirs=d1",
	}, args[1:]...)...))
}

func member(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 3 {
		ts.Fatalf("usage: member FILE N ROLES [KEY=VALUE...]")
	}
	host, n, roles := ts.Getenv("HOST"), args[1], args[2]
	var listeners []string
	if strings.Contains(roles, "broker") {
		listeners = append(listeners, "PLAINTEXT://"+host+":0")
	}
	if strings.Contains(roles, "controller") {
		listeners = append(listeners, "CONTROLLER://"+host+":"+ts.Getenv("P"+n))
	}
	nodeConfig(ts, false, append([]string{
		args[0],
		"process.roles=" + roles,
		"node.id=" + n,
		"listeners=" + strings.Join(listeners, ","),
		"controller.quorum.bootstrap.servers=" + host + ":" + ts.Getenv("P1"),
		"log.dirs=d" + n,
		"controller.quorum.election.timeout.ms=200",
		"controller.quorum.election.backoff.max.ms=100",
		"broker.session.timeout.ms=1000",
		"broker.heartbeat.interval.ms=100",
	}, args[3:]...))
}

func find(ts *testscript.TestScript, name string) *cluster.Process {
	p := nodesOf(ts).processes[name]
	if p == nil {
		ts.Fatalf("node %s was never started", name)
	}
	return p
}

func compile(ts *testscript.TestScript, pattern string) *regexp.Regexp {
	re, err := regexp.Compile("(?m)" + pattern)
	ts.Check(err)
	return re
}

func runNode(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 3 || args[1] != program {
		ts.Fatalf("usage: run NAME kstorage start ARG...")
	}
	name, nodes := args[0], nodesOf(ts)
	if old := nodes.processes[name]; old != nil && !old.Ended() {
		ts.Fatalf("%s is already running", name)
	}
	var env []string
	for _, variable := range []string{
		"HOME", "PATH", "TMPDIR", "TZ", "GORACE", PowerDropped, "KAFKA_OPTS",
		"KSTORAGE_CONFIG", "KSTORAGE_EARLY_FENCING", "KSTORAGE_NO_EARLY_FENCING",
	} {
		env = append(env, variable+"="+ts.Getenv(variable))
	}
	log, err := os.OpenFile(ts.MkAbs(name+".log"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	ts.Check(err)
	ts.Defer(func() { log.Close() })
	cmd := &exec.Cmd{Path: nodes.kstorage, Args: args[1:], Dir: ts.MkAbs("."), Env: env, Stdout: io.Discard}
	p, err := cluster.Start(name, cmd, log)
	ts.Check(err)
	nodes.processes[name] = p
}

func await(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: await NAME REGEXP")
	}
	ts.Check(find(ts, args[0]).Await(compile(ts, args[1])))
}

func logged(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) != 2 {
		ts.Fatalf("usage: [!] logged NAME REGEXP")
	}
	p := find(ts, args[0])
	if log, _ := p.Read(); compile(ts, args[1]).Match(log) == neg {
		ts.Check(p.Fault("matches %q: %v, want the opposite", args[1], neg))
	}
}

func quit(ts *testscript.TestScript, neg bool, args []string) {
	signal := syscall.SIGTERM
	if len(args) == 2 && args[1] == "SIGINT" {
		signal, args = syscall.SIGINT, args[:1]
	}
	if neg || len(args) != 1 {
		ts.Fatalf("usage: quit NAME [SIGINT]")
	}
	ts.Check(find(ts, args[0]).Quit(signal))
}

func hangup(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: hangup NAME")
	}
	ts.Check(find(ts, args[0]).Signal(syscall.SIGHUP))
}

func crash(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: crash NAME")
	}
	ts.Check(find(ts, args[0]).Crash())
}

func dies(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: dies NAME REGEXP...")
	}
	p := find(ts, args[0])
	code, err := p.End()
	ts.Check(err)
	if code != 1 {
		ts.Check(p.Fault("ended with exit code %d", code))
	}
	for _, pattern := range args[1:] {
		logged(ts, false, []string{args[0], pattern})
	}
}

// declining is the name of the node that declines starts.
const declining = "declining"

func declines(ts *testscript.TestScript, neg bool, args []string) {
	i := 0
	for i < len(args) && args[i] != program {
		i++
	}
	if neg || i == 0 || i == len(args) {
		ts.Fatalf("usage: declines REGEXP... kstorage start ARG...")
	}
	before := files(ts)
	runNode(ts, false, append([]string{declining}, args[i:]...))
	dies(ts, false, append([]string{declining}, args[:i]...))
	after := files(ts)
	maps.DeleteFunc(after, func(path, content string) bool {
		return content == before[path] || filepath.Base(path) == ".lock" || path == declining+".log"
	})
	if len(after) > 0 {
		ts.Fatalf("a refused start changed files: %q", after)
	}
}

// files returns the content of each file in the directory of the script.
func files(ts *testscript.TestScript) map[string]string {
	out := map[string]string{}
	root := ts.MkAbs(".")
	filepath.WalkDir(root,
		func(path string, entry os.DirEntry, err error) error { // ignores unreadable files
			if err == nil && entry.Type().IsRegular() {
				content, _ := os.ReadFile(path)
				path, _ = filepath.Rel(root, path)
				out[path] = " " + string(content)
			}
			return nil
		})
	return out
}

func property(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 3 {
		ts.Fatalf("usage: property VAR KEY FILE...")
	}
	key, value := args[1], ""
	for i, file := range args[2:] {
		found := ""
		for line := range strings.Lines(ts.ReadFile(file)) {
			if rest, ok := strings.CutPrefix(line, key+"="); ok {
				found = strings.TrimSpace(rest)
			}
		}
		if found == "" {
			ts.Fatalf("%s has no %s", file, key)
		}
		if i > 0 && found != value {
			ts.Fatalf("%s: %s is %s, but the files before have %s", file, key, found, value)
		}
		value = found
	}
	ts.Setenv(args[0], value)
}

func get(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: get URL CODE REGEXP...")
	}
	var patterns []*regexp.Regexp
	for _, p := range args[2:] {
		patterns = append(patterns, compile(ts, p))
	}
	ts.Check(cluster.Get(args[0], func(code int, body []byte) bool {
		return strconv.Itoa(code) == args[1] &&
			!slices.ContainsFunc(patterns, func(re *regexp.Regexp) bool { return !re.Match(body) })
	}))
}

// controllers returns the possible addresses of a script's controllers.
func controllers(ts *testscript.TestScript) []string {
	var addresses []string
	for i := 1; i <= 9; i++ {
		addresses = append(addresses, ts.Getenv("HOST")+":"+ts.Getenv("P"+strconv.Itoa(i)))
	}
	return addresses
}

func awaitVoters(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: voters ID...")
	}
	ts.Check(cluster.QuorumState(controllers(ts), func(s *kmsg.DescribeQuorumResponseTopicPartition) bool {
		var ids []string
		for _, v := range s.CurrentVoters {
			ids = append(ids, strconv.Itoa(int(v.ReplicaID)))
		}
		slices.Sort(ids)
		return slices.Equal(ids, args) && hasCommittedAll(s)
	}))
}

// hasCommittedAll reports whether the leader's whole log is committed. A leader lists new voters as soon as it has
// appended them. If it stopped then, the others might not know that they can elect a leader.
func hasCommittedAll(s *kmsg.DescribeQuorumResponseTopicPartition) bool {
	for _, r := range slices.Concat(s.CurrentVoters, s.Observers) {
		if r.LogEndOffset > s.HighWatermark {
			return false
		}
	}
	return true
}

func registered(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: registered ID...")
	}
	var ids []int32
	for _, arg := range args {
		ids = append(ids, int32(number(ts, arg)))
	}
	ts.Check(cluster.AwaitControllers(controllers(ts), ids...))
}

func register(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 4 {
		ts.Fatalf("usage: register ID FEATURE MIN MAX")
	}
	ts.Check(registerController(controllers(ts), int32(number(ts, args[0])), args[1], number(ts, args[2]),
		number(ts, args[3])))
}

func upgrade(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: upgrade FEATURE LEVEL")
	}
	ts.Check(upgradeFeature(controllers(ts), args[0], number(ts, args[1])))
}

func number(ts *testscript.TestScript, arg string) int16 {
	n, err := strconv.ParseInt(arg, 10, 16)
	ts.Check(err)
	return int16(n)
}
