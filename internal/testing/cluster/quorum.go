package cluster

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// ID is the cluster id of tests.
const ID = "Wq9rPWnzQ4uv0sRyMKXc1w"

// DirectoryIDs are the directory ids of the initial controllers, in their order.
var DirectoryIDs = []string{"JEXY6aqzQY-32P5TStzaFg", "MvDxzVmcRsaTz33bUuRU6A", "07R5amHmR32VDA6jHkGbTA",
	"L2rLsQ1QTKGv0tXJrCyzWQ", "hJ8yVbFRR7SYzvbMGkBYPw"}

// FastElections are settings with which a silent leader is replaced within a second.
var FastElections = []string{
	"controller.quorum.election.timeout.ms=200", "controller.quorum.election.backoff.max.ms=200",
	"controller.quorum.fetch.timeout.ms=500", "controller.quorum.request.timeout.ms=500",
}

// Quorum is the controllers of a cluster.
type Quorum []*Node

// NewQuorum returns the controllers 1 to count, with directories below dir. It writes nothing.
func NewQuorum(dir string, count int, settings ...string) (q Quorum) {
	for id := 1; id <= count; id++ {
		q = append(q, newNode(dir, id, "controller", "CONTROLLER"))
	}
	for _, n := range q {
		n.Settings = append(append(n.Settings, q.BootstrapServers()), settings...)
	}
	return q
}

// NewBroker returns a broker of the quorum. It writes nothing.
func (q Quorum) NewBroker(id int, settings ...string) *Node {
	n := newNode(filepath.Dir(q[0].Dir), id, "broker", "PLAINTEXT")
	n.Settings = append(append(n.Settings, q.BootstrapServers()), settings...)
	return n
}

// Addresses returns the addresses of the controllers.
func (q Quorum) Addresses() (addresses []string) {
	for _, n := range q {
		addresses = append(addresses, n.Address)
	}
	return addresses
}

// BootstrapServers returns the setting with which a node finds the quorum.
func (q Quorum) BootstrapServers() string {
	return "controller.quorum.bootstrap.servers=" + strings.Join(q.Addresses(), ",")
}

// InitialControllers returns the value of --initial-controllers.
func (q Quorum) InitialControllers() string {
	var voters []string
	for i, n := range q {
		voters = append(voters, fmt.Sprintf("%d@%s:%s", n.ID, n.Address, DirectoryIDs[i]))
	}
	return strings.Join(voters, ",")
}

// Format configures the controllers and formats them as the initial voters. args are more options of format.
func (q Quorum) Format(kstorage string, args ...string) error {
	for _, n := range q {
		if err := n.Configure(); err != nil {
			return err
		}
		cmd := exec.Command(kstorage, append([]string{"format", "-c", n.Config(), "-I", q.InitialControllers()}, args...)...)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("format %s: %w\n%s", n.Name(), err, out)
		}
	}
	return nil
}

// Kill kills the controllers that are running.
func (q Quorum) Kill() {
	for _, n := range q {
		n.Kill()
	}
}

var activation = regexp.MustCompile(`msg="Active controller" epoch=(\d+)`)

// AwaitActive returns the index of the controller that became active last. It waits until there is one other than the
// one at index except, which may be -1.
func (q Quorum) AwaitActive(except int) (int, error) {
	last, newest := except, -1
	err := Until("a new active controller", func() bool {
		for i, n := range q {
			log, _ := n.Read()
			for _, m := range activation.FindAllSubmatch(log, -1) {
				if epoch, _ := strconv.Atoi(string(m[1])); epoch > newest {
					last, newest = i, epoch
				}
			}
		}
		return last != except
	})
	return last, err
}
