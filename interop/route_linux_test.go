//go:build interop

package interop

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"kstorage/interop/sweep"
)

// The only voter runs on one machine and listens on all interfaces. The nodes that join run on another one.
const (
	leaderIP   = "10.89.0.1"
	joiningIP  = "10.89.0.2"
	leaderName = "kafka1.test" // resolves only on the leader's machine

	atLeaderIP   = leaderIP + ":9093"
	atLeaderName = leaderName + ":9093"
	atLocalhost  = "localhost:9093"
	atBalancer   = leaderIP + ":19093"
	atClosedPort = leaderIP + ":29093"
)

// routeCase is a way in which the joining nodes know the leader.
type routeCase struct {
	advertised string // by the leader
	entry      string // the leader's, in controller.quorum.voters of the joining nodes; "": the quorum is dynamic
	bootstrap  string // their controller.quorum.bootstrap.servers, or ""
	failsAt    string // the address at which Kafka's broker fails to register; "": it runs
	warns      bool   // the broker runs, but cannot reach the advertised address
	always     bool   // the case is not left to the sweep
}

// TestRouteToLeader requires that a node's commands say yes, and that our broker runs, exactly where Kafka's broker
// runs.
func TestRouteToLeader(t *testing.T) {
	t.Parallel()
	requireMachines(t)
	for name, c := range map[string]routeCase{
		"static/healthy":     {advertised: atLeaderIP, entry: atLeaderIP},
		"static/localhost":   {advertised: atLocalhost, entry: atLeaderIP, warns: true, always: true},
		"static/local name":  {advertised: atLeaderName, entry: atLeaderIP, warns: true},
		"static/balancer":    {advertised: atLeaderIP, entry: atBalancer},
		"static/wrong entry": {advertised: atLeaderIP, entry: atClosedPort, bootstrap: atLeaderIP, failsAt: atClosedPort},
		"dynamic/healthy":    {advertised: atLeaderIP, bootstrap: atLeaderIP},
		"dynamic/localhost":  {advertised: atLocalhost, bootstrap: atLeaderIP, failsAt: atLocalhost, always: true},
		"dynamic/local name": {advertised: atLeaderName, bootstrap: atLeaderIP, failsAt: atLeaderName},
		"dynamic/balancer":   {advertised: atLeaderIP, bootstrap: atBalancer},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if !c.always {
				sweep.Only(t)
			}
			first := newMachine(t, leaderIP+" "+leaderName)
			second := newMachine(t, "")
			first.connect(t, leaderIP, second, joiningIP)
			first.startBalancer(t, atBalancer, atLeaderIP)
			leader := c.startLeader(t, first)
			c.joinBrokers(t, second)
			if c.isDynamic() {
				c.joinController(t, second)
				c.requireVoters(t, first, leader)
			}
		})
	}
}

func (c routeCase) isDynamic() bool { return c.entry == "" }
func (c routeCase) runs() bool      { return c.failsAt == "" }

func (c routeCase) startLeader(t *testing.T, m machine) *node {
	n := newNode(t, t.TempDir(), 1, "controller", []string{"d1"}, noElections,
		"listeners=CONTROLLER://:9093", "advertised.listeners=CONTROLLER://"+c.advertised)
	if c.isDynamic() {
		byKstorage.format(t, n.write(t, "controller.quorum.bootstrap.servers="+c.advertised), "--standalone")
	} else {
		byKstorage.format(t, n.write(t, "controller.quorum.voters=1@"+atLeaderIP))
	}
	m.startKafka(t, n).wait(t, started)
	requireYes(t, m.kstorage(t, n, "status", "--wait", "--timeout", "2m"))
	return n
}

// formatJoining formats a node with --auto. After a refusal, it formats the node as Kafka's tool does, so that the
// server can show whether the refusal was needed.
func (c routeCase) formatJoining(t *testing.T, m machine, n *node) {
	t.Helper()
	c.check(t, m, n, "format", "--auto", "--kafka-version", lab.kafka.version)
	byKstorage.format(t, n, "--ignore-formatted", "--no-initial-controllers")
}

func (c routeCase) newJoining(t *testing.T, id int, role, listener, port string) *node {
	n := newNode(t, t.TempDir(), id, role, []string{"d1"}, noElections,
		"listeners="+listener+"://:"+port, "advertised.listeners="+listener+"://"+joiningIP+":"+port)
	if !c.isDynamic() {
		n.properties = append(n.properties, "controller.quorum.voters=1@"+c.entry)
	}
	if !c.runs() {
		n.properties = append(n.properties, "initial.broker.registration.timeout.ms=15000")
	}
	return n.write(t, "controller.quorum.bootstrap.servers="+c.bootstrap)
}

func (c routeCase) joinBrokers(t *testing.T, m machine) {
	theirs := c.newJoining(t, 3, "broker", "PLAINTEXT", "9092")
	c.formatJoining(t, m, theirs)
	ours := c.newJoining(t, 4, "broker", "PLAINTEXT", "9094")
	byKstorage.format(t, ours)
	brokers := []*server{m.startKafka(t, theirs), m.startKstorage(t, ours)}
	c.check(t, m, theirs, "status", "--wait")
	for _, s := range brokers {
		if c.runs() {
			s.wait(t, started)
			continue
		}
		log := s.endsByItself(t)
		if strings.Contains(log, started) || !strings.Contains(log, c.failsAt) {
			t.Errorf("want that broker %d fails at %s", s.node.id, c.failsAt)
		}
	}
	c.check(t, m, theirs, "status")
}

// joinController uses the leader's port, so that the new controller itself responds at localhost.
func (c routeCase) joinController(t *testing.T, m machine) {
	n := c.newJoining(t, 2, "controller", "CONTROLLER", "9093")
	c.formatJoining(t, m, n)
	m.startKafka(t, n).wait(t, started) // a controller logs this line even if it cannot register
	c.check(t, m, n, "status")
	c.check(t, m, n, "quorum", "--bootstrap-controller", c.bootstrap, "add-controller") // as --auto prints it
	// With --replace, the command also accepts a node that is a voter already.
	c.check(t, m, n, "quorum", "add-controller", "--replace")
}

// requireVoters checks that the quorum is healthy, and that it has grown only after a yes.
func (c routeCase) requireVoters(t *testing.T, m machine, leader *node) {
	if r := m.kstorage(t, leader, "status", "--wait", "--timeout", "2m"); r.exit != 0 {
		t.Error(r)
	}
	r := m.kstorage(t, leader, "quorum", "describe", "--status")
	added := regexp.MustCompile(`CurrentVoters:.*"id": 2,`).MatchString(r.stdout)
	if r.exit != 0 || added != c.runs() {
		t.Errorf("node 2 is a voter: %v, want %v: %s", added, c.runs(), r)
	}
}

// check runs a command of a joining node. A refusal must name the address at which the server fails.
func (c routeCase) check(t *testing.T, m machine, n *node, args ...string) {
	t.Helper()
	if c.warns {
		r := m.kstorage(t, n, append(args, "--timeout", "2m")...)
		if r.exit != 0 || !strings.Contains(r.stderr, "WARNING: node 1 leads, but advertises "+c.advertised) {
			t.Errorf("want success with a warning: %s", r)
		}
		return
	}
	if c.runs() {
		requireYes(t, m.kstorage(t, n, append(args, "--timeout", "2m")...))
		return
	}
	setting := "controller.quorum.voters"
	if c.isDynamic() {
		setting = "advertised.listeners"
	}
	// A refusal may use its whole timeout. On a busy machine, a short one ends before the command knows the leader.
	var r result
	for _, timeout := range []string{"2s", "30s"} {
		r = m.kstorage(t, n, append(args, "--timeout", timeout)...)
		if r.exit != 1 {
			break
		}
		if strings.Contains(r.stdout+r.stderr, c.failsAt) && strings.Contains(r.stderr, setting) {
			t.Log(r)
			return
		}
	}
	t.Errorf("want a refusal that names %s and %s: %s", c.failsAt, setting, r)
}

func requireYes(t *testing.T, r result) {
	t.Helper()
	if r.exit != 0 || strings.Contains(strings.ToLower(r.stdout+r.stderr), "warning") {
		t.Errorf("want success without a warning: %s", r)
	}
}

var serversOnMachine = map[string]func(machine, *testing.T, *node) *server{
	"Kafka":    machine.startKafka,
	"kstorage": machine.startKstorage,
}

// TestRouteToOwnController starts a combined node whose advertised controller name does not resolve. The node reaches
// itself at its entry in controller.quorum.voters.
func TestRouteToOwnController(t *testing.T) {
	t.Parallel()
	requireMachines(t)
	for name, start := range serversOnMachine {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, "")
			n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"},
				"listeners=PLAINTEXT://:9092,CONTROLLER://:9093",
				"advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://"+atLeaderName)
			n.write(t, "controller.quorum.voters=1@"+atLocalhost)
			requireYes(t, m.kstorage(t, n, "format", "--auto", "--kafka-version", lab.kafka.version))
			s := start(m, t, n)
			s.wait(t, started)
			requireYes(t, m.kstorage(t, n, "status", "--wait", "--timeout", "2m"))
			stopServers(t, s)
		})
	}
}

// TestRouteBetweenStaticVoters starts three combined nodes whose advertised controller addresses refuse connections.
func TestRouteBetweenStaticVoters(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	requireMachines(t)
	for name, start := range serversOnMachine {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, "")
			var servers []*server
			for id := 1; id <= 3; id++ {
				n := newNode(t, t.TempDir(), id, "broker,controller", []string{"d1"}, noElections,
					fmt.Sprintf("listeners=PLAINTEXT://:9%d92,CONTROLLER://:9%[1]d93", id),
					fmt.Sprintf("advertised.listeners=PLAINTEXT://localhost:9%d92,CONTROLLER://localhost:19%[1]d93", id))
				byKstorage.format(t, n.write(t, "controller.quorum.voters=1@localhost:9193,2@localhost:9293,3@localhost:9393"))
				servers = append(servers, start(m, t, n))
			}
			for _, s := range servers {
				s.wait(t, started)
			}
			for _, s := range servers {
				m.kstorage(t, s.node, "status", "--wait", "--timeout", "1m").require(t, 0, "advertises .*, but listens on")
			}
		})
	}
}
