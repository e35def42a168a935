package clustercalls

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/tier"
)

const (
	otherID    = "b3RoZXIgY2x1c3RlciBpZA"
	otherLevel = "4.0-IV3"
)

// tunnelSite is a cluster that the commands reach only at addresses that it does not advertise. Each controller has a
// second listener for them, which advertises the address of a node of the other cluster.
type tunnelSite struct {
	site
	tunnels []string // by the index in quorum
	other   cluster.Quorum
}

func startTunnelSite(t *testing.T, bin string) tunnelSite {
	s := tunnelSite{other: cluster.NewQuorum(t.TempDir(), 3, steadyLeader)}
	q := cluster.NewQuorum(t.TempDir(), 3, steadyLeader)
	for i, n := range q {
		tunnel := cluster.FreshAddress()
		s.tunnels = append(s.tunnels, tunnel)
		n.Settings = append(n.Settings,
			"controller.listener.names=CONTROLLER,TUNNEL",
			"listener.security.protocol.map=CONTROLLER:PLAINTEXT,TUNNEL:PLAINTEXT",
			fmt.Sprintf("listeners=CONTROLLER://%s,TUNNEL://%s", n.Address, tunnel),
			fmt.Sprintf("advertised.listeners=CONTROLLER://%s,TUNNEL://%s", n.Address, s.other[i].Address))
	}
	s.site = startQuorum(t, bin, q, cluster.ID, "4.4-IV2")
	return s
}

// otherState returns what the calls could change in the other cluster.
func (s tunnelSite) otherState(t *testing.T) string {
	run := func(program string, args ...string) []byte {
		args = append(args, "--config", s.other[0].Config())
		out, err := exec.Command(filepath.Join(s.bin, program), args...).Output()
		must(t, err)
		return out
	}
	levels := regexp.MustCompile(`FinalizedVersionLevel: \S+`).FindAll(run("kfeatures", "describe"), -1)
	voters := regexp.MustCompile(`CurrentVoters:.*`).Find(run("kstorage", "quorum", "describe", "--status"))
	return fmt.Sprintf("%s %s", levels, voters)
}

// The further calls would succeed in the other cluster too.
var callsInTunnel = append([]call{
	{"kfeatures $AT upgrade --metadata $LEVEL", asKafka, 0, "metadata.version was upgraded"},
	{"kfeatures $AT describe --node-id $ASKED", asKafka, 0, "FinalizedVersionLevel: $LEVEL "},
}, calls...)

// needsNoLeader reports whether a call is done when it has asked the node at the tunnel.
func (c call) needsNoLeader() bool { return strings.Contains(c.command, "$ASKED") }

// needsAllNodes reports whether a call must ask each controller.
func (c call) needsAllNodes() bool {
	return strings.HasPrefix(c.command, "kfeatures") && strings.Contains(c.command, "--wait")
}

// isForServer reports whether a call must reach the leader where a server does.
func (c call) isForServer() bool {
	return strings.HasPrefix(c.command, "kstorage format") || strings.Contains(c.command, "add-controller")
}

// TestTunnel makes each call through a tunnel to the leader and to a follower: first while nothing listens at the
// advertised addresses, and then beside another cluster.
func TestTunnel(t *testing.T) {
	tier.Long(t)
	s := startTunnelSite(t, install(t))
	t.Run("alone", func(t *testing.T) { s.checkAll(t, false) })

	startQuorum(t, s.bin, s.other, otherID, otherLevel)
	before := s.otherState(t)
	t.Run("beside another cluster", func(t *testing.T) { s.checkAll(t, true) })
	if after := s.otherState(t); after != before {
		t.Errorf("the other cluster has changed from\n%s\nto\n%s", before, after)
	}
}

func (s tunnelSite) checkAll(t *testing.T, otherRuns bool) {
	leader, err := s.quorum.AwaitActive(-1)
	must(t, err)
	var running sync.WaitGroup
	slots := make(chan struct{}, 8) // for the calls that succeed, as in TestCalls
	for role, asked := range map[string]int{"leader": leader, "follower": (leader + 1) % len(s.quorum)} {
		for _, c := range callsInTunnel {
			reaches := c.needsNoLeader() || (asked == leader && !c.needsAllNodes() && !c.isForServer())
			c.command = strings.ReplaceAll(c.command, "$ASKED", fmt.Sprint(s.quorum[asked].ID))
			running.Go(func() {
				t.Run(role+"/"+c.command, func(t *testing.T) {
					if !reaches {
						s.checkOutOfReach(t, c, s.tunnels[asked], otherRuns)
						return
					}
					slots <- struct{}{}
					defer func() { <-slots }()
					process := s.start(t, c.command, s.tunnels[asked], "")
					expect(t, process, c.exit, strings.ReplaceAll(c.want, "$LEVEL", s.level))
					forbidOther(t, process)
				})
			})
		}
	}
	running.Wait()
}

// checkOutOfReach expects a call to fail, because it needs a node that the tunnel does not lead to.
func (s tunnelSite) checkOutOfReach(t *testing.T, c call, tunnel string, otherRuns bool) {
	process := s.start(t, c.command+" --timeout 8s", tunnel, "")
	want := "(?s)" + strings.Join(s.other.Addresses(), "|")
	if otherRuns {
		want = fmt.Sprintf("(%s): this address leads to the cluster %s, but %s belongs to the cluster %s",
			want, otherID, tunnel, cluster.ID)
	}
	expect(t, process, 1, want)
	forbidOther(t, process)
}

// forbidOther lets the other cluster appear only as the reason why an address is of no use.
func forbidOther(t *testing.T, process *cluster.Process) {
	t.Helper()
	output, _ := process.Read()
	rest := strings.ReplaceAll(string(output), "this address leads to the cluster "+otherID, "")
	if strings.Contains(rest, otherID) || strings.Contains(rest, otherLevel) {
		t.Errorf("the output has the other cluster:\n%s", output)
	}
}
