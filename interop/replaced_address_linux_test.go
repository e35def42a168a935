//go:build interop

package interop

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/testing/shipped"
	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// siteWithoutDNS has three voters and a broker of Kafka, each on a machine that resolves only its own name. Their files
// list IP addresses, and the voters bind all interfaces without advertised.listeners.
type siteWithoutDNS struct {
	kafka    *release
	entries  []string
	machines []machine // these three are by node id - 1, so the broker is last
	nodes    []*node
	servers  [4]*server
}

// TestReplacedAddresses requires that each step which would store a machine's name or [::] objects, and that its way
// out works.
func TestReplacedAddresses(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	requireMachines(t)

	t.Run("the step", func(t *testing.T) {
		s := newSiteWithoutDNS(t, "4.1") // it advertises the machine's name in spite of an entry
		s.startStatic(t, "4.0")
		const replaced = `voter 1 at kafka1:9093 .*voter 2 at kafka2:9093 .*voter 3 at kafka3:9093 .*advertised.listeners`
		s.requireStepAfterRepair(t, replaced)
	})

	t.Run("the IPv6 wildcard", func(t *testing.T) {
		s := newSiteWithoutDNS(t, "4.1")
		for i := range s.entries {
			s.addLine(t, i, "listeners=CONTROLLER://[::]:9093")
		}
		s.startStatic(t, "4.0")
		s.requireStepAfterRepair(t, `(voter \d at \[[0:]+\]:9093 \(a wildcard address\).*){3}advertised.listeners`)
	})

	t.Run("the entries are removed", func(t *testing.T) {
		s := newSiteWithoutDNS(t, "4.4")
		s.startStatic(t, "4.4")
		s.upgrade(t, s.controllers(), "--feature=kraft.version=1").require(t, 0, "kraft.version was upgraded to 1")
		leader := awaitLeaderOf(t, s.machines[0], s.nodes[0])
		first := (leader + 1) % 3
		s.removeEntries(t, first)
		s.restart(t, first)
		eventually(t, "the roll to stop", func() error {
			r := s.status(t, leader, "--can-stop", fmt.Sprint(leader+1))
			if r.exit != 1 || !strings.Contains(r.stdout, fmt.Sprintf("does not respond at kafka%d:9093", first+1)) {
				return fmt.Errorf("%v", r)
			}
			return nil
		})
		s.advertiseEntry(t, first)
		requireYes(t, s.status(t, first, "--can-stop", fmt.Sprint(first+1), "--wait", "--timeout=2m"))
		s.restart(t, first)
		requireYes(t, s.status(t, leader, "--can-stop", fmt.Sprint(leader+1), "--wait", "--timeout=2m"))
		s.requireSurvival(t)
	})

	t.Run("initial voters", func(t *testing.T) {
		s := newSiteWithoutDNS(t, "4.4")
		for i, line := range s.formatInitialVoters(t) {
			s.addLine(t, i, line)
		}
		s.startAll(t)
		s.requireHealthy(t)
		s.requireSurvival(t)
	})

	t.Run("the warning is ignored", func(t *testing.T) {
		s := newSiteWithoutDNS(t, "4.4")
		s.formatInitialVoters(t)
		s.resolveNames(t, true) // so that all three names get into the log
		s.startAll(t)
		s.requireHealthy(t)
		s.awaitStoredNames(t)
		killServers(s.servers[:]...)
		s.resolveNames(t, false)
		for i := range s.entries {
			s.advertiseEntry(t, i)
			s.start(t, i).wait(t, "Awaiting socket connections")
		}
		s.status(t, 0, "--wait", "--timeout=20s").require(t, 1, "If all controllers have new addresses")
		s.resolveNames(t, true)
		s.start(t, 3)
		s.requireHealthy(t)
	})
}

// requireStepAfterRepair requires that the step is refused for a reason, and works once the entries are advertised.
func (s *siteWithoutDNS) requireStepAfterRepair(t *testing.T, reason string) {
	for _, through := range []string{s.controllers(), "--bootstrap-server=" + networkIP(4) + ":9092"} {
		s.upgrade(t, through, "--release-version=4.1").require(t, 0, "(?s)kraft.version=1 is left out.*"+reason)
		s.upgrade(t, through, "--feature=kraft.version=1").require(t, 1, "(?s)"+reason)
	}
	for i := range s.entries {
		s.advertiseEntry(t, i)
		s.restart(t, i)
	}
	s.requireHealthy(t)
	s.upgrade(t, s.controllers(), "--feature=kraft.version=1").require(t, 0, "kraft.version was upgraded to 1")
	awaitStoredEntries(t, s.machines[0], s.entries)
	for i := range s.nodes {
		s.removeEntries(t, i)
	}
	s.requireSurvival(t)
}

func newSiteWithoutDNS(t *testing.T, release string) *siteWithoutDNS {
	s := &siteWithoutDNS{machines: newNetwork(t, 4)}
	s.kafka, _ = releaseOf(t, kafkajars.Patch(release))
	s.resolveNames(t, false)
	var voters []string
	for id := 1; id <= 3; id++ {
		s.entries = append(s.entries, networkIP(id)+":9093")
		voters = append(voters, fmt.Sprintf("%d@%s", id, s.entries[id-1]))
	}
	voter := shipped.Controller.Without("advertised.listeners")
	broker := shipped.Broker.With("listeners=PLAINTEXT://:9092", "advertised.listeners=PLAINTEXT://"+networkIP(4)+":9092",
		"log.cleaner.dedupe.buffer.size=10000000", "initial.broker.registration.timeout.ms=240000")
	for i, f := range []shipped.File{voter, voter, voter, broker} {
		f = f.Without(serversKey).With("controller.quorum.voters=" + strings.Join(voters, ","))
		s.nodes = append(s.nodes, editedNode(t, i+1, f))
	}
	return s
}

// resolveNames gives each machine all names, or only its own.
func (s *siteWithoutDNS) resolveNames(t *testing.T, all bool) {
	for i, m := range s.machines {
		var hosts []string
		for other := range s.machines {
			if all || other == i {
				hosts = append(hosts, fmt.Sprintf("%s kafka%d", networkIP(other+1), other+1))
			}
		}
		m.setNames(t, fmt.Sprint("kafka", i+1), strings.Join(hosts, "\n"))
	}
}

func (s *siteWithoutDNS) format(t *testing.T, i int, options ...string) result {
	args := append([]string{"format", "--cluster-id", clusterID, "--kafka-version", s.kafka.version}, options...)
	r := s.machines[i].kstorage(t, s.nodes[i], args...)
	r.require(t, 0, "")
	return r
}

func (s *siteWithoutDNS) startStatic(t *testing.T, level string) {
	for i := range s.nodes {
		s.format(t, i, "--release-version", level)
	}
	s.startAll(t)
	s.requireHealthy(t)
}

// formatInitialVoters returns the line that the warning of each voter names.
func (s *siteWithoutDNS) formatInitialVoters(t *testing.T) (lines []string) {
	var initial []string
	for i, entry := range s.entries {
		initial = append(initial, fmt.Sprintf("%d@%s:%s", i+1, entry, directoryIDs[i]))
	}
	for i := range s.entries {
		s.removeEntries(t, i)
		r := s.format(t, i, "--initial-controllers", strings.Join(initial, ","))
		line := regexp.MustCompile(`set "(.*)" before it starts`).FindStringSubmatch(r.stderr)
		if line == nil {
			t.Fatalf("want a warning: %v", r)
		}
		lines = append(lines, line[1])
	}
	s.removeEntries(t, 3)
	s.format(t, 3)
	return lines
}

func (s *siteWithoutDNS) awaitStoredNames(t *testing.T) {
	eventually(t, "the names in the voter set", func() error {
		r := s.machines[0].kstorage(t, s.nodes[0], "quorum", "describe", "--status")
		if strings.Count(r.stdout, "CONTROLLER://kafka") < len(s.entries) {
			return fmt.Errorf("%v", r)
		}
		return nil
	})
}

func (s *siteWithoutDNS) addLine(t *testing.T, i int, line string) {
	writeFile(t, s.nodes[i].config, readFile(t, s.nodes[i].config)+"\n"+line+"\n")
}

func (s *siteWithoutDNS) advertiseEntry(t *testing.T, i int) {
	s.addLine(t, i, "advertised.listeners=CONTROLLER://"+s.entries[i])
}

// removeEntries edits a file as step 3 of docs/dynamic-quorum.md does.
func (s *siteWithoutDNS) removeEntries(t *testing.T, i int) {
	file := s.nodes[i].config
	list := serversKey + "=" + strings.Join(s.entries, ",")
	writeFile(t, file, regexp.MustCompile(`controller.quorum.voters=.*`).ReplaceAllString(readFile(t, file), list))
}

func (s *siteWithoutDNS) start(t *testing.T, i int) *server {
	s.servers[i] = s.machines[i].startRelease(t, s.kafka, s.nodes[i])
	return s.servers[i]
}

func (s *siteWithoutDNS) startAll(t *testing.T) {
	for i := range s.nodes {
		s.start(t, i)
	}
	for _, server := range s.servers {
		server.wait(t, started)
	}
}

func (s *siteWithoutDNS) restart(t *testing.T, i int) {
	stopServers(t, s.servers[i])
	s.start(t, i).wait(t, started)
}

func (s *siteWithoutDNS) requireSurvival(t *testing.T) {
	t.Helper()
	killServers(s.servers[:]...)
	s.startAll(t)
	s.requireHealthy(t)
}

func (s *siteWithoutDNS) requireHealthy(t *testing.T) {
	t.Helper()
	s.status(t, 3, "--brokers=1", "--wait", "--timeout=2m").require(t, 0, "Healthy")
}

func (s *siteWithoutDNS) controllers() string {
	return "--bootstrap-controller=" + strings.Join(s.entries, ",")
}

// status runs on machine i.
func (s *siteWithoutDNS) status(t *testing.T, i int, options ...string) result {
	command := s.machines[i].enter(lab.kstorage, "status", s.controllers())
	return runCommand(t, "nsenter", "", nil, slices.Concat(command, options)...)
}

// upgrade runs on the first voter's machine.
func (s *siteWithoutDNS) upgrade(t *testing.T, through, levels string) result {
	command := s.machines[0].enter(lab.kfeatures, through, "upgrade", levels, "--timeout=2m")
	return runCommand(t, "nsenter", "", nil, command...)
}
