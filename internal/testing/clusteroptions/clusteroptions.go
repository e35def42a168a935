// Package clusteroptions has the one table by which both programs are tested: every command that talks to a cluster,
// with each shared option, in each position. The network is in memory, and shows where and how a command connects.
package clusteroptions

import (
	"context"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/testing/manual"
)

const node = `process.roles=controller
node.id=1
log.dirs=.
listeners=CONTROLLER://127.0.0.1:9
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:SSL
controller.quorum.bootstrap.servers=127.0.0.1:1
`

var files = map[string]string{
	"node":  node,
	"tls":   "security.protocol=SSL\n",
	"plain": "security.protocol=PLAINTEXT\n",

	"meta.properties": "version=1\nnode.id=1\ncluster.id=K1hPz5rNQ3ODiMrn4pLjMA\ndirectory.id=0uxowEDmQBWimN46s2tlBA\n",
}

// row is one way to name a cluster. A result is the port and the protocol of all connections, or else part of an error.
type row struct {
	options  string
	variable string // without the program's prefix
	want     string
	except   map[string]string // the results of other commands
}

const addController = "quorum add-controller" // beside addresses, its --config only describes the new controller

var table = []row{
	{options: "--bootstrap-controller 127.0.0.1:2", want: "2 plain"},
	{options: "--bootstrap-server 127.0.0.1:2", want: "2 plain", except: map[string]string{"backup": "unrecognized"}},
	{options: "--bootstrap-controller 127.0.0.1:2 --command-config tls -c node", want: "2 TLS"},
	{options: "--bootstrap-controller 127.0.0.1:2", variable: "COMMAND_CONFIG=tls", want: "2 TLS"},
	{options: "--bootstrap-controller 127.0.0.1:2", variable: "BOOTSTRAP_SERVER=127.0.0.1:3", want: "2 plain"},
	{variable: "BOOTSTRAP_CONTROLLER=127.0.0.1:2", want: "2 plain"},
	{variable: "CONFIG=node", want: "1 TLS"},
	{options: "--config node", variable: "CONFIG=missing", want: "1 TLS"},
	{options: "-c node", variable: "CONFIG=", want: "1 TLS"},
	{options: "--config-from-env", variable: "CONFIG=", want: "4 TLS"},
	{options: "-c node --command-config plain", want: "1 plain"},
	{options: "-c node --override controller.quorum.bootstrap.servers=127.0.0.1:3",
		variable: "OVERRIDE=listener.security.protocol.map=CONTROLLER:PLAINTEXT", want: "3 TLS"},
	{options: "-c node --bootstrap-controller 127.0.0.1:2", want: "2 TLS",
		except: map[string]string{addController: "2 plain"}},
	{options: "-c node", variable: "BOOTSTRAP_CONTROLLER=127.0.0.1:2", want: "1 TLS",
		except: map[string]string{addController: "2 plain"}},
	{options: "-c node --bootstrap-server 127.0.0.1:2", want: "is not allowed with a node's configuration",
		except: map[string]string{addController: "2 plain", "backup": "unrecognized"}},
	{options: "-c node --bootstrap-controller ''", variable: "BOOTSTRAP_CONTROLLER=127.0.0.1:2",
		want: "--bootstrap-controller", except: map[string]string{addController: "1 TLS"}},
	{options: "-c node --bootstrap-controller ''", variable: "BOOTSTRAP_SERVER=127.0.0.1:2",
		want: "--bootstrap-controller", except: map[string]string{addController: "1 TLS"}},
	{options: "--timeout soon", want: "--timeout is not a duration"},
	{options: "--json -c missing", want: `"where": "--config missing`},
	{variable: "CONFIG=", want: "--bootstrap-controller"},
}

// Program is what the table is run on.
type Program struct {
	Grammar   *cli.Grammar
	Run       func(args []string, world cli.World) int
	Arguments map[string]string // what a command needs beside a cluster
}

// commands returns the commands and actions that talk to a cluster: those that take addresses and a timeout.
func (p Program) commands() (topics []string) {
	g := p.Grammar
	for _, topic := range manual.Topics(g) {
		flags := slices.Concat(g.App.Flags, g.Lookup(strings.Fields(topic)[0]).Flags)
		takes := func(name string) bool {
			return slices.ContainsFunc(flags, func(f urfave.Flag) bool { return f.Names()[0] == name })
		}
		if takes(cli.BootstrapController) && takes("timeout") && g.Actions[topic] == nil {
			topics = append(topics, topic)
		}
	}
	return topics
}

// Test runs the table. It changes the working directory.
func (p Program) Test(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	commands := p.commands()
	for topic := range p.Arguments {
		if !slices.Contains(commands, topic) {
			t.Errorf("%s is not among the commands %q", topic, commands)
		}
	}
	for _, topic := range commands {
		t.Run(topic, func(t *testing.T) {
			for _, r := range table {
				synctest.Test(t, func(t *testing.T) { p.testRow(t, topic, r) })
			}
		})
	}
}

func (p Program) testRow(t *testing.T, topic string, r row) {
	want, isException := r.except[topic]
	if !isException {
		want = r.want
	}
	words := strings.Fields(topic + " " + p.Arguments[topic])
	for at := range len(words) + 1 {
		args := slices.Concat(words[:at], strings.Fields(r.options), words[at:])
		if i := slices.Index(args, "''"); i >= 0 {
			args[i] = ""
		}
		connections, stderr := p.call(args, r.variable)
		isWantedError := connections == "" && strings.Contains(stderr, want)
		if connections != want && !isWantedError {
			t.Errorf("%s %s: connects to %q, want %q\n%s", r.variable, args, connections, want, stderr)
		}
	}
}

// call runs the program as on a node's machine, where variables have a configuration that addresses must override.
func (p Program) call(args []string, variable string) (connections, stderr string) {
	name, value, _ := strings.Cut(variable, "=")
	variables := map[string]string{"CONFIG": "node", "TIMEOUT": "100ms", name: value}
	var output strings.Builder
	n := network{seen: map[string]bool{}}
	w := cli.Machine()
	w.Stdout = new(strings.Builder)
	w.Stderr = &output
	w.Root = nil
	w.Dial = n.dial
	w.Env = func(name string) (string, bool) {
		value, isSet := variables[strings.TrimPrefix(name, strings.ToUpper(p.Grammar.App.Name)+"_")]
		return value, isSet
	}
	w.Environ = nil
	for setting := range strings.FieldsSeq(strings.ReplaceAll(node, ":1\n", ":4\n")) {
		key, value, _ := strings.Cut(setting, "=")
		w.Environ = append(w.Environ, "KAFKA_"+strings.ToUpper(strings.ReplaceAll(key, ".", "_"))+"="+value)
	}
	p.Run(args, w)
	synctest.Wait()
	return strings.Join(slices.Sorted(maps.Keys(n.seen)), ", "), output.String()
}

// network records the port and the protocol of each connection, and then closes it.
type network struct {
	mu   sync.Mutex
	seen map[string]bool
}

func (n *network) dial(_ context.Context, address string) (net.Conn, error) {
	client, server := net.Pipe()
	go n.serve(server, strings.TrimPrefix(address, "127.0.0.1:"))
	return client, nil
}

func (n *network) serve(conn net.Conn, port string) {
	const tlsHandshake = 22
	defer conn.Close()
	var first [1]byte
	if _, err := conn.Read(first[:]); err != nil {
		return
	}
	protocol := "plain"
	if first[0] == tlsHandshake {
		protocol = "TLS"
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.seen[port+" "+protocol] = true
}
