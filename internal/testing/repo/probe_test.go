package repo

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"kstorage/internal/testing/cluster"
)

// probe uses the programs as an operator does, and collects the names that they show.
type probe struct {
	t        *testing.T
	bin, dir string
	names    map[string]bool
}

const (
	logDir   = "d1/__cluster_metadata-0/"
	snapshot = "internal/kraft/metadata/testdata/kafka-4.4/00000000000000000211-0000000002.checkpoint"
)

func probeNames(t *testing.T, bin string) map[string]bool {
	p := probe{t, bin, t.TempDir(), map[string]bool{}}
	for _, program := range []string{"kstorage", "kfeatures"} {
		for _, command := range commandPattern.FindAllStringSubmatch(p.help(program), -1) {
			p.help(program + " " + command[1])
		}
		p.json(program+" version", "")
		p.json(program+" completion", "bash")
		p.json(program+" version-mapping", "")
		p.json(program+" feature-dependencies", "--feature eligible.leader.replicas.version=1")
	}
	controller := p.configure(1)
	p.configure(2)
	p.formatting()
	p.running(controller)
	p.json("kstorage check", "d1")
	p.configure(1) // at another address, so that there is something to recover
	p.json("kstorage recover", "-c F1")
	p.json("kstorage dump", "d1/meta.properties "+logDir+"quorum-state "+logDir+"00000000000000000000.log")
	return p.names
}

// configure writes the configuration of a node, and returns the address of its controller listener.
func (p probe) configure(id int) string {
	address := cluster.FreshAddress()
	must(p.t, cluster.WriteProperties(filepath.Join(p.dir, fmt.Sprint("F", id)),
		"process.roles=broker,controller", fmt.Sprint("node.id=", id), fmt.Sprint("log.dirs=d", id),
		"listeners=PLAINTEXT://"+cluster.FreshAddress()+",CONTROLLER://"+address,
		"controller.listener.names=CONTROLLER", "controller.quorum.bootstrap.servers="+address,
		"metadata.log.max.record.bytes.between.snapshots=1"))
	return address
}

func (p probe) formatting() {
	content, err := os.ReadFile(snapshot)
	must(p.t, err)
	name := filepath.Base(snapshot)
	must(p.t, os.WriteFile(filepath.Join(p.dir, name), content, 0o644))
	must(p.t, os.WriteFile(filepath.Join(p.dir, "truncated"), content[:len(content)-1], 0o644))
	p.json("kstorage dump", name+" truncated")
	p.json("kstorage random-uuid", "")
	p.json("kstorage info", "-c missing")
	p.json("kstorage info", "-c F1")
	p.json("kstorage format", "-c F1 -s -t "+cluster.ID+" --dry-run --restore "+name)
	p.json("kstorage format", "-c F1 -s -t "+cluster.ID+" -S SCRAM-SHA-256=[name=alice,password=secret]")
	p.json("kstorage format", "-c F1 -s -t "+cluster.ID+" --ignore-formatted")
	p.json("kstorage format", "-c F2 -N -t "+cluster.ID+" --kafka-version 4.0.1")
	p.json("kstorage info", "-c F1")
	p.json("kstorage info", "-c F2")
}

func (p probe) running(controller string) {
	web := cluster.FreshAddress()
	node, err := cluster.Start("n1", p.command("kstorage start -c F1 --json --request-log requests --metrics-listen "+web))
	must(p.t, err)
	defer node.KillAndReport(p.t)
	started := regexp.MustCompile(`.*Kafka Server started.*`)
	must(p.t, node.Await(started))
	must(p.t, cluster.AwaitControllers([]string{controller}, 1))

	p.t.Setenv("KSTORAGE_BOOTSTRAP_CONTROLLER", controller)
	p.t.Setenv("KFEATURES_BOOTSTRAP_CONTROLLER", controller)
	p.json("kstorage quorum describe --status", "")
	p.json("kstorage quorum describe --replication", "")
	p.json("kstorage quorum add-controller", "-c F2 --dry-run")
	p.json("kstorage quorum remove-controller", "-i 2 -d "+cluster.ID+" --dry-run --unregister")
	p.json("kfeatures describe", "")
	p.json("kfeatures downgrade", "--feature transaction.version=1")
	p.json("kfeatures disable", "--feature group.version")
	p.json("kfeatures upgrade", "--feature group.version=1 --wait")
	p.json("kfeatures upgrade", "--feature group.version=99")
	for _, route := range []string{"/readyz", "/healthz", "/"} {
		p.get(web, route, "")
	}
	p.metrics(p.get(web, "/metrics", "snapshotemitter")) // these metrics appear after the first snapshot

	must(p.t, node.Quit(syscall.SIGTERM))
	log, _ := node.Read()
	p.documents("kstorage start", started.Find(log))
	requests, err := os.ReadFile(filepath.Join(p.dir, "requests"))
	must(p.t, err)
	p.documents("kstorage start --request-log", requests)
}

func (p probe) command(line string) *exec.Cmd {
	words := strings.Fields(line)
	cmd := exec.Command(filepath.Join(p.bin, words[0]), words[1:]...)
	cmd.Dir = p.dir
	return cmd
}

var (
	commandPattern  = regexp.MustCompile(`(?m)^  ([a-z][a-z-]+)  +[A-Z]`)
	flagPattern     = regexp.MustCompile(`(?m)^  (-\w, )?(--[a-z-]+)`)
	variablePattern = regexp.MustCompile(`K(STORAGE|FEATURES)_[A-Z_]+`)
	samplePattern   = regexp.MustCompile(`(?m)^(?:# TYPE )?(\w+)(.*)`)
	labelPattern    = regexp.MustCompile(`(\w+)="`)
)

// help collects the flags and variables of a command and of its actions, and returns their help texts.
func (p probe) help(command string) string {
	out, err := p.command(command + " --help").Output()
	must(p.t, err)
	text := string(out)
	if strings.Contains(text, command+" ACTION --help") {
		for _, action := range commandPattern.FindAllStringSubmatch(text, -1) {
			out, err := p.command(command + " " + action[1] + " --help").Output()
			must(p.t, err)
			text += string(out)
		}
	}
	p.names["command "+command] = true
	for _, m := range flagPattern.FindAllStringSubmatch(text, -1) {
		p.names["flag "+command+" "+m[2]] = true
		p.names["flag "+command+" "+m[1]+m[2]] = true
	}
	for _, name := range variablePattern.FindAllString(text, -1) {
		p.names["variable "+command+" "+name] = true
	}
	return text
}

// json collects the keys of a command's output. A failure is a document too.
func (p probe) json(command, args string) {
	out, err := p.command(command + " --json " + args).Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok && len(out) == 0 {
		out = failed.Stderr
	}
	p.documents(command, out)
}

func (p probe) documents(source string, text []byte) {
	for in := json.NewDecoder(bytes.NewReader(text)); in.More(); {
		var document any
		must(p.t, in.Decode(&document))
		p.keys("json "+source+" ", document)
	}
}

func (p probe) keys(path string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for key, element := range value {
			p.names[path+"."+key] = true
			if key != "data" { // the fields of records are Kafka's, and compared with its schemas
				p.keys(path+"."+key, element)
			}
		}
	case []any:
		for _, element := range value {
			p.keys(path+"[]", element)
		}
	}
}

// get waits until the route is missing, or its response contains await.
func (p probe) get(address, route, await string) (text string) {
	must(p.t, cluster.Get("http://"+address+route, func(code int, body []byte) bool {
		if code == http.StatusOK {
			p.names["route "+route], text = true, string(body)
		}
		return code == http.StatusNotFound || code == http.StatusOK && strings.Contains(text, await)
	}))
	return text
}

func (p probe) metrics(text string) {
	for _, sample := range samplePattern.FindAllStringSubmatch(text, -1) {
		p.names["metric "+sample[1]] = true
		for _, label := range labelPattern.FindAllStringSubmatch(sample[2], -1) {
			p.names["metric "+sample[1]+" "+label[1]] = true
		}
	}
}
