//go:build interop

package interop

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// TestStatusAndBackup runs both commands against a leader of each kind, with TLS, SASL and ACLs.
func TestStatusAndBackup(t *testing.T) {
	t.Parallel()
	engines := []engine{ofKstorage, ofKafka}
	if sweep.Enabled(t) {
		engines = append(engines, engineOf(t, kafkajars.Patch("3.9")))
	}
	for _, e := range engines {
		t.Run(e.name, func(t *testing.T) {
			c := startOperated(t, e)
			c.checkBackup(t)
			c.checkStatus(t)
		})
	}
}

// operated is a cluster with a Kafka broker, whose controller listener uses SASL_SSL.
type operated struct {
	securedCluster
	leader, broker *node
}

const plainJAAS = `sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required ` +
	`username="%s" password="secret" user_admin="secret" user_operator="secret";`

func startOperated(t *testing.T, e engine) *operated {
	c := &operated{securedCluster: securedCluster{dir: t.TempDir()}}
	certificates(t, c.dir, "authority")
	certificates(t, c.dir, "node", "node", host)
	if e.name != ofKstorage.name {
		c.broker = c.newNode(t, 1, "broker,controller")
		e.format(t, c.leader, "-s")
		startAll(t, e, c.leader)
		return c
	}
	e.format(t, c.newNode(t, 1, "controller"), "-s")
	c.broker = c.newNode(t, 4, "broker")
	e.format(t, c.broker)
	startAll(t, e, c.leader)
	startAll(t, ofKafka, c.broker)
	return c
}

// newNode configures a node. The first one is the leader.
func (c *operated) newNode(t *testing.T, id int, roles string) *node {
	n := newNode(t, c.dir, id, roles, []string{"d1"}, noElections,
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:SASL_SSL",
		"sasl.mechanism.controller.protocol=PLAIN", "listener.name.controller.sasl.enabled.mechanisms=PLAIN",
		"listener.name.controller.plain."+fmt.Sprintf(plainJAAS, "admin"),
		"ssl.keystore.type=PEM", "ssl.keystore.location="+filepath.Join(c.dir, "node.pem"),
		"ssl.truststore.type=PEM", "ssl.truststore.location="+filepath.Join(c.dir, "authority.pem"),
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:admin;User:ANONYMOUS", "metadata.log.max.record.bytes.between.snapshots=4096")
	if c.leader == nil {
		c.leader = n
	}
	return n.write(t, bootstrapServers(c.leader))
}

// run runs kstorage as the user operator.
func (c *operated) run(t *testing.T, args string) result {
	t.Helper()
	return kstorage(t, c.dir, []string{
		"KSTORAGE_BOOTSTRAP_CONTROLLER=" + c.leader.controllerAddress(), "KSTORAGE_TIMEOUT=" + serverLimit.String(),
		"KSTORAGE_COMMAND_CONFIG=" + c.client(t, "operator",
			"security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n"+fmt.Sprintf(plainJAAS, "operator")),
	}, strings.Fields(args)...)
}

func (r result) require(t *testing.T, exit int, pattern string) {
	t.Helper()
	if r.exit != exit || !regexp.MustCompile(pattern).MatchString(r.stdout+r.stderr) {
		t.Fatalf("want exit code %d and %q: %s", exit, pattern, r)
	}
}

func (c *operated) checkBackup(t *testing.T) {
	admin := &brokerCluster{admin: []string{"--bootstrap-server", c.broker.brokerAddress()}}
	admin.tool(t, aclTool, "--add --cluster --allow-principal User:operator --operation Alter")
	c.run(t, "backup --output saved").require(t, 1, "ALTER and CLUSTER_ACTION")
	admin.tool(t, aclTool, "--add --cluster --allow-principal User:operator --operation ClusterAction")
	admin.create(t, "early", "--partitions 50 --replication-factor 1")
	eventually(t, "a snapshot", func() error {
		files, _ := filepath.Glob(filepath.Join(c.leader.metadataDir(), "*[1-9]*.checkpoint"))
		if files == nil {
			return fs.ErrNotExist
		}
		return nil
	})
	admin.create(t, "late", "--partitions 1 --replication-factor 1")
	c.run(t, "backup --output saved").require(t, 0, "topics=2, partitions=51")

	n := newNode(t, t.TempDir(), 1, "controller", []string{"d1"})
	file := filepath.Join(c.dir, "saved")
	n.write(t, bootstrapServers(n))
	byKstorage.run(t, n, "format", "-s", "--restore", file, "-t", clusterID).require(t, 1, "is the id of the cluster")
	byKstorage.run(t, n, "format", "-s", "--restore", file, "-t", "K1hPz5rNQ3ODiMrn4pLjMA").require(t, 0, "ACLs=2")
	startAll(t, ofKstorage, n)
	kstorage(t, c.dir, nil, "status", "--wait", "--bootstrap-controller", n.controllerAddress()).require(t, 0, "K1hP")
	c.run(t, "dump --state --topic late "+n.metadata).require(t, 0, "partition")

	// Kafka skips the cluster id in the header.
	named := filepath.Join(c.dir, "00000000000000000001-0000000001.checkpoint")
	writeFile(t, named, readFile(t, file))
	kafkaTool(t, dumpTool, "--cluster-metadata-decoder", "--files", named).require(t, 0, `(?s)SnapshotHeader.*"late"`)
}

func (c *operated) checkStatus(t *testing.T) {
	var last *server
	for id := 2; id <= 3; id++ {
		n := c.newNode(t, id, "controller")
		byKstorage.format(t, n, "--no-initial-controllers")
		last = startAll(t, ofKstorage, n)[0]
		eventually(t, "a new voter", func() error {
			if r := c.run(t, "quorum add-controller -c "+n.config); r.exit != 0 {
				return errors.New(r.String())
			}
			return nil
		})
	}
	kstorage(t, c.dir, nil, "status", "--wait", "--bootstrap-server", c.broker.brokerAddress()).
		require(t, 0, fmt.Sprintf(`(?s)3 +voter +up.*%d +broker .*metadata.version`, c.broker.id))
	c.run(t, "backup --output saved").require(t, 0, "topics=2")
	c.run(t, "status --wait").require(t, 0, "^Healthy")
	last.kill()
	c.run(t, "status").require(t, 1, "^Unhealthy: .*voter 3 is down")
}
