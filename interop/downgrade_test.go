//go:build interop

package interop

import (
	"crypto/pbkdf2"
	"crypto/sha512"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	harness "kstorage/internal/testing/cluster"
	"kstorage/interop/sweep"
)

// TestDowngradeToKafka bootstraps a cluster with mTLS and without a cluster id, and leaves 4.4-KIP1262 while a voter is
// down. A Kafka broker joins and stores a record. Then Kafka runs on all directories of kstorage. A dynamic quorum
// does the same: its zero checkpoints have a ClusterIdRecord too.
func TestDowngradeToKafka(t *testing.T) {
	t.Parallel()
	t.Run("unformatted", func(t *testing.T) {
		sweep.Only(t)
		c := newDowngraded(t)
		for _, n := range c.nodes() {
			n.properties = append(n.properties, "controller.quorum.bootstrap.servers=", staticVoters(c.controllers...))
			n.write(t, "")
		}
		c.run(t)
	})
	t.Run("dynamic", func(t *testing.T) {
		c := newDowngraded(t)
		for _, n := range c.controllers {
			if r := byKstorage.run(t, n, "format", "-I", initialControllers(c.controllers...)); r.exit != 0 {
				t.Fatal(r)
			}
		}
		c.run(t)
	})
}

// downgraded is a cluster whose first broker joins after the downgrade. All other nodes begin with kstorage.
type downgraded struct {
	*securedCluster
	admin, alice string // files with client settings

	id     string // as it was at 4.4-KIP1262
	levels map[string]string
}

func newDowngraded(t *testing.T) *downgraded {
	c := &downgraded{securedCluster: newSecuredCluster(t, 3, 2)}
	c.admin = c.client(t, "admin",
		"security.protocol=SSL\nssl.keystore.type=PEM\nssl.keystore.location="+filepath.Join(c.dir, "admin.pem"))
	c.alice = c.client(t, "alice", "security.protocol=SASL_SSL\n"+scramSettings("SCRAM-SHA-512", "alice", "secret"))
	for _, b := range c.brokers {
		b.properties = append(b.properties, "initial.broker.registration.timeout.ms=240000",
			"log.cleaner.dedupe.buffer.size=10000000", "broker.heartbeat.interval.ms=200")
		b.write(t, "")
	}
	return c
}

func (c *downgraded) run(t *testing.T) {
	nodes := append(slices.Clone(c.controllers), c.brokers[1])
	servers := startAll(t, ofKstorage, nodes...)
	c.id = regexp.MustCompile(`cluster\.id=(.+)`).FindStringSubmatch(metaProperties(t, nodes[0]))[1]
	c.levels = c.finalized(t, nodes[0])
	if level := c.levels["metadata.version"]; level != "4.4-KIP1262" {
		t.Fatalf("the new cluster is at %q", level)
	}
	c.levels["metadata.version"] = "4.4-IV2"
	c.addAlice(t)

	eventually(t, "the registrations of all voters", func() error { return c.downgrade(t, "--dry-run") })
	stopServers(t, servers[2])
	if err := c.downgrade(t); err != nil {
		t.Fatal(err)
	}
	servers[2] = startKstorage(t, nodes[2])
	if err := c.downgrade(t, "--wait"); err != nil {
		t.Fatal(err)
	}
	c.storeRecord(t, c.brokers[0])

	// At its second start, Kafka takes the log start from the name of the first segment. Only then it writes snapshots,
	// which show the users of each controller.
	for _, setting := range []string{"", "metadata.log.max.record.bytes.between.snapshots=1"} {
		stopServers(t, servers[3])
		killServers(servers[:3]...)
		for _, n := range c.controllers {
			n.write(t, setting)
		}
		servers = startAll(t, ofKafka, nodes...)
		c.checkUnchanged(t)
	}
	for _, n := range c.controllers {
		waitSnapshots(t, n, 1)
		if records := strings.Join(contents(t, n), "\n"); !strings.Contains(records, `"name":"alice"`) {
			t.Errorf("node %d has lost the user:\n%s", n.id, records)
		}
	}
}

func (c *downgraded) kfeatures(t *testing.T, args ...string) result {
	t.Helper()
	return kfeatures(t, slices.Concat(controllerAdmin(c.controllers...), []string{"--command-config", c.admin}, args)...)
}

func (c *downgraded) downgrade(t *testing.T, args ...string) error {
	t.Helper()
	if r := c.kfeatures(t, append([]string{"downgrade", "--release-version", "4.4"}, args...)...); r.exit != 0 {
		return errors.New(r.String())
	}
	return nil
}

// finalized returns the levels above 0 that a controller reports.
func (c *downgraded) finalized(t *testing.T, n *node) map[string]string {
	t.Helper()
	levels := map[string]string{}
	eventually(t, "the finalized levels", func() error {
		r := c.kfeatures(t, "describe", "--node-id", fmt.Sprint(n.id))
		for _, m := range finalizedLine.FindAllStringSubmatch(r.stdout, -1) {
			if m[2] != "0" {
				levels[m[1]] = m[2]
			}
		}
		if len(levels) == 0 {
			return errors.New(r.String())
		}
		return nil
	})
	return levels
}

func (c *downgraded) addAlice(t *testing.T) {
	t.Helper()
	const scramSHA512, iterations = 2, 4096
	salt := []byte("salt")
	salted, err := pbkdf2.Key(sha512.New, "secret", salt, iterations, sha512.Size)
	if err != nil {
		t.Fatal(err)
	}
	q := &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: "alice", Mechanism: scramSHA512, Iterations: iterations, Salt: salt, SaltedPassword: salted},
	}}
	eventually(t, "a new user", func() error {
		_, err := harness.Accepted(call(t, c.dir, c.active(t).controllerAddress(), "admin").ask(t, q))
		return err
	})
}

// storeRecord adds a Kafka broker that is given no cluster id, and produces and consumes a record through it.
func (c *downgraded) storeRecord(t *testing.T, b *node) {
	t.Helper()
	if r := byKstorage.run(t, b, "format", "--cluster-id-from-quorum"); r.exit != 0 {
		t.Fatal(r)
	}
	broker := startAll(t, ofKafka, b)[0]
	client := brokerCluster{admin: []string{"--bootstrap-server", b.brokerAddress(), "--command-config", c.admin}}
	client.create(t, "orders", "")
	payload := filepath.Join(c.dir, "payload")
	writeFile(t, payload, "first-order\n")
	client.tool(t, performanceTool, "--topic orders --num-records 1 --throughput -1 --payload-file "+payload)
	out := client.tool(t, consumerTool, "--topic orders --partition 0 --offset 0 --max-messages 1 --timeout-ms 60000")
	if !strings.Contains(out, "first-order") {
		t.Errorf("consumed %q", out)
	}
	stopServers(t, broker)
}

// checkUnchanged checks the levels of each controller, and that the user can ask the broker for the cluster id.
func (c *downgraded) checkUnchanged(t *testing.T) {
	t.Helper()
	for _, n := range c.controllers {
		if levels := c.finalized(t, n); !maps.Equal(levels, c.levels) {
			t.Errorf("node %d has the levels %v, want %v", n.id, levels, c.levels)
		}
	}
	r := retryKafkaTool(t, clusterTool, "cluster-id",
		"--bootstrap-server", c.brokers[1].saslAddress(), "--config", c.alice)
	if !strings.Contains(r.stdout, "Cluster ID: "+c.id+"\n") {
		t.Errorf("want cluster id %s: %s", c.id, r)
	}
}
