//go:build interop

package interop

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/testing/shipped"
	"kstorage/internal/tools/client"
	"kstorage/interop/sweep"
)

// sharingVoters is a static quorum of three Kafka controllers that advertise one address.
type sharingVoters struct {
	machines []machine // of each voter
	entries  []string
	nodes    []*node
	servers  []*server
}

// TestVotersThatShareAnAddress requires that the step to a dynamic quorum is refused, that the way out works, and that
// the refusal is needed.
func TestVotersThatShareAnAddress(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	requireMachines(t)
	threeMachines := []string{"kafka1:9093", "kafka2:9093", "kafka3:9093"}
	for name, c := range map[string]struct {
		entries    []string
		advertised string
		// After a forced step and a full stop, even corrected files bring no leader back. In the other cases, Kafka may
		// elect a leader for a while, depending on the order of events.
		staysLeaderless bool
	}{
		"advertised left":       {threeMachines, atLocalhost, true},
		"all advertise voter 1": {threeMachines, "kafka1:9093", false},
		"one machine":           {[]string{"kafka1:9093", "kafka1:9193", "kafka1:9293"}, atLocalhost, false},
	} {
		t.Run(name+"/corrected", func(t *testing.T) {
			q := startSharingVoters(t, c.entries, c.advertised)
			conflict := "the voters 1,2,3 advertise the same address, " + c.advertised
			q.run(t, lab.kfeatures, makeDynamicArguments...).require(t, 1, conflict)
			q.status(t, "2m").require(t, 0, conflict)
			for i := range q.nodes {
				stopServers(t, q.servers[i])
				q.configure(t, i, q.entries[i])
				q.servers[i] = q.machines[i].startKafka(t, q.nodes[i])
				q.servers[i].wait(t, started)
			}
			q.status(t, "2m").require(t, 0, "Healthy")
			q.run(t, lab.kfeatures, makeDynamicArguments...).require(t, 0, "kraft.version was upgraded to 1")
			awaitStoredEntries(t, q.machines[0], q.entries)
			killServers(q.servers...)
			q.start(t)
			requireYes(t, q.status(t, "2m"))
		})
		t.Run(name+"/forced", func(t *testing.T) {
			q := startSharingVoters(t, c.entries, c.advertised)
			q.forceStep(t)
			killServers(q.servers...)
			want := "Unhealthy: "
			if c.staysLeaderless {
				want += "no leader responds"
				for i := range q.nodes {
					q.configure(t, i, q.entries[i])
				}
			}
			q.start(t)
			for _, s := range q.servers {
				s.mayEnd.Store(true) // a voter that reaches itself at the address of another one may exit
				s.wait(t, "Awaiting socket connections")
			}
			r := q.status(t, "30s")
			t.Log(r)
			r.require(t, 1, want)
			if c.staysLeaderless {
				r.require(t, 1, "If all controllers have new addresses")
				q.recoverFromCopies(t)
			}
		})
	}
}

// awaitStoredEntries waits until each voter's log has the entries as the addresses of the voters. The step stores the
// former address of a Kafka voter that has just restarted, until that voter sends UpdateRaftVoter.
func awaitStoredEntries(t *testing.T, on machine, entries []string) {
	t.Helper()
	controllers := "--bootstrap-controller=" + strings.Join(entries, ",")
	describe := on.enter(lab.kstorage, "quorum", controllers, "describe", "--status")
	eventually(t, "the new addresses in the voter set", func() error {
		r := runCommand(t, "nsenter", "", nil, describe...)
		for _, entry := range entries {
			if !strings.Contains(r.stdout, `"CONTROLLER://`+entry+`"`) {
				return fmt.Errorf("no voter has %s: %s", entry, r)
			}
		}
		return nil
	})
	// The leader shows a voter set before the followers have it.
	status := on.enter(lab.kstorage, "status", controllers, "--wait", "--timeout=2m")
	runCommand(t, "nsenter", "", nil, status...).require(t, 0, "Healthy")
}

// recoverFromCopies follows the section of docs/disaster-recovery.md that status names.
func (q *sharingVoters) recoverFromCopies(t *testing.T) {
	killServers(q.servers...)
	for _, n := range q.nodes {
		n.write(t, "controller.quorum.bootstrap.servers="+strings.Join(q.entries, ","))
	}
	plan := []string{"recover", "--from", q.nodes[1].metadata, "--from", q.nodes[2].metadata}
	q.machines[0].kstorage(t, q.nodes[0], plan...).require(t, 0, "Nothing was written")
	q.machines[0].kstorage(t, q.nodes[0], append(plan, "--cluster-id", clusterID)...).
		require(t, 0, printedSnapshotDir.String())
	q.machines[0].startKafka(t, q.nodes[0]).wait(t, started)
	for i := 1; i < len(q.nodes); i++ {
		copyNewestSnapshot(t, q.nodes[0].metadataDir(), q.nodes[i])
		q.machines[i].startKafka(t, q.nodes[i]).wait(t, started)
		q.machines[i].kstorage(t, q.nodes[i], "quorum", "add-controller", "--timeout", "2m", "--replace").require(t, 0, "")
	}
	q.machines[0].kstorage(t, q.nodes[0], "status", "--voters", "3", "--wait", "--timeout", "2m").require(t, 0, "Healthy")
}

var makeDynamicArguments = []string{"upgrade", "--feature", "kraft.version=1", "--timeout", "2m"}

func startSharingVoters(t *testing.T, entries []string, advertised string) *sharingVoters {
	q := &sharingVoters{entries: entries}
	network := newNetwork(t, 3)
	machines := map[string]machine{"kafka1": network[0], "kafka2": network[1], "kafka3": network[2]}
	for i, entry := range entries {
		name, _, _ := strings.Cut(entry, ":")
		q.machines = append(q.machines, machines[name])
		q.nodes = append(q.nodes, newNode(t, t.TempDir(), i+1, "controller", []string{"d1"}))
		q.configure(t, i, advertised)
		byKstorage.format(t, q.nodes[i], "--kafka-version", lab.kafka.version)
	}
	// A voter that starts after the election may stay out, because it looks for the leader at the shared address.
	for range 10 {
		q.start(t)
		for _, s := range q.servers {
			s.wait(t, started)
		}
		if q.status(t, "20s").exit == 0 {
			return q
		}
		killServers(q.servers...)
	}
	t.Fatal("a voter has stayed out after each start")
	return nil
}

// configure edits Kafka's file for voter i.
func (q *sharingVoters) configure(t *testing.T, i int, advertised string) {
	n := q.nodes[i]
	_, port, _ := strings.Cut(q.entries[i], ":")
	n.properties = shipped.Controller.Without("controller.quorum.bootstrap.servers").With(
		fmt.Sprint("node.id=", n.id), "log.dirs="+n.metadata,
		"listeners=CONTROLLER://:"+port, "advertised.listeners=CONTROLLER://"+advertised)
	n.write(t, fmt.Sprintf("controller.quorum.voters=1@%s,2@%s,3@%s", q.entries[0], q.entries[1], q.entries[2]))
}

func (q *sharingVoters) start(t *testing.T) {
	q.servers = nil
	for i, n := range q.nodes {
		q.servers = append(q.servers, q.machines[i].startKafka(t, n))
	}
}

// run runs kfeatures, or a program with its options, on the first machine.
func (q *sharingVoters) run(t *testing.T, program string, args ...string) result {
	t.Helper()
	command := q.machines[0].enter(program, "--bootstrap-controller", strings.Join(q.entries, ","))
	return runCommand(t, "nsenter", "", nil, slices.Concat(command, args)...)
}

func (q *sharingVoters) status(t *testing.T, timeout string) result {
	t.Helper()
	return runCommand(t, "nsenter", "", nil, q.machines[0].enter(lab.kstorage, "status",
		"--bootstrap-controller", strings.Join(q.entries, ","), "--wait", "--timeout", timeout)...)
}

// forceStep sends the request of Kafka's tool, without any check. That tool itself needs the leader's advertised
// address to be right, so it would depend on which voter leads.
func (q *sharingVoters) forceStep(t *testing.T) {
	hosts := strings.NewReplacer("localhost", "127.0.0.1",
		"kafka1", networkIP(1), "kafka2", networkIP(2), "kafka3", networkIP(3))
	dial := func(_ context.Context, address string) (net.Conn, error) {
		return socketOn(q.machines[0], net.Dial, "tcp4", hosts.Replace(address))
	}
	eventually(t, "the step to a dynamic quorum", func() error {
		c := client.NewCluster(client.Options{
			Bootstrap: q.entries, Controllers: true, Settings: client.DefaultSettings(),
			Program: "kfeatures", Version: "test", Dial: dial, OnWait: func(string) {},
		})
		defer c.Close()
		dynamic := []features.Level{{Name: features.KRaftVersionName, Level: 1}}
		refused, err := c.Features().Update(t.Context(), dynamic, client.Upgrade, false)
		return errors.Join(append(refused, err)...)
	})
}
