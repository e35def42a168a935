package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// Node is a configuration and the process that last ran it. Its log directory is Path("data").
type Node struct {
	*Process // nil before the first start
	ID       int
	Dir      string
	Address  string   // of its listener
	Settings []string // see WriteProperties
}

func newNode(dir string, id int, role, listener string) *Node {
	n := &Node{ID: id, Address: FreshAddress()}
	n.Dir = filepath.Join(dir, n.Name())
	n.Settings = []string{
		"process.roles=" + role, "node.id=" + strconv.Itoa(id), "log.dirs=" + n.Path("data"),
		"listeners=" + listener + "://" + n.Address, "controller.listener.names=CONTROLLER",
	}
	return n
}

// Name is the node's name in messages.
func (n *Node) Name() string { return "n" + strconv.Itoa(n.ID) }

// Path returns the path of a file in the node's directory.
func (n *Node) Path(name string) string { return filepath.Join(n.Dir, name) }

// Config returns the path of server.properties.
func (n *Node) Config() string { return n.Path("server.properties") }

// Configure adds settings and writes server.properties.
func (n *Node) Configure(settings ...string) error {
	n.Settings = append(n.Settings, settings...)
	return WriteProperties(n.Config(), n.Settings...)
}

// Start runs `kstorage start`.
func (n *Node) Start(kstorage string) error {
	return n.Run(exec.Command(kstorage, "start", "-c", n.Config()))
}

// Run starts cmd as the node's process.
func (n *Node) Run(cmd *exec.Cmd) (err error) {
	n.Process, err = Start(n.Name(), cmd)
	return err
}

// Kill kills the node if it is running.
func (n *Node) Kill() {
	if n.Process != nil {
		n.Process.Kill()
	}
}

// WriteProperties writes settings of the form KEY=VALUE. A later one replaces an earlier one, and KEY= removes it.
func WriteProperties(path string, settings ...string) error {
	var lines []string
	at := map[string]int{}
	for _, s := range settings {
		key, value, ok := strings.Cut(s, "=")
		if !ok {
			return fmt.Errorf("%s: missing equals sign", s)
		}
		if _, known := at[key]; !known {
			at[key], lines = len(lines), append(lines, "")
		}
		if lines[at[key]] = s + "\n"; value == "" {
			lines[at[key]] = ""
		}
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(strings.Join(lines, "")), 0o644)
}
