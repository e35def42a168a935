//go:build interop

package interop

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/testing/pki"
	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// TestControllerWithNewPrincipal replaces two of three voters, and follows the fix of --auto for each new node. The
// first takes the way with ACLs, because a voter is down. The second lists all controllers in super.users, which must
// also make the first one survive a full stop.
func TestControllerWithNewPrincipal(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	for _, test := range []struct{ name, release, roles string }{
		{"controllers", "4.4", "controller"}, {"combined", "4.4", "broker,controller"}, {"3.9", "3.9", "controller"},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := startPrincipals(t, test.release, test.roles)
			killServers(c.servers[1])
			withACLs := c.newNode(t, 4, test.roles)
			c.grantAsAdvised(t, withACLs)
			c.replace(t, c.voters[0], withACLs)

			listed := c.newNode(t, 5, test.roles)
			c.format(t, listed).require(t, 1, `fix: +list the users of all controllers, .* one at a time\n`)
			c.listControllers(t, listed)
			for _, n := range c.voters {
				c.restart(t, n)
			}
			c.replace(t, c.voters[0], listed)

			replicas := fmt.Sprint(c.broker.id)
			if listed.broker {
				replicas += fmt.Sprint(":", listed.id)
			}
			c.admin.create(t, "orders", "--replica-assignment "+replicas)
			if listed.broker { // the fix also names the brokers
				c.servers[listed.id].wait(t, "TopicAuthorizationException")
			}
			c.restart(t, c.broker)
			c.produce(t)

			var controllers []*server
			for _, n := range c.voters {
				controllers = append(controllers, c.servers[n.id])
			}
			killServers(controllers...)
			startAll(t, c.kafka, c.voters...)
			requireExit0(t, c.run(t, "status", "--voters", "3", "--partitions", "--wait", "--timeout", "2m"))
			c.produce(t)
			c.admin.shows(t, "orders:0:2", true, offsetsTool, "--topic orders")
		})
	}
}

// principals is a cluster of Kafka with mutual TLS and an authorizer, in which each node has its own certificate.
type principals struct {
	dir        string
	ca         *pki.Certificate
	version    string
	kafka      engine
	voters     []*node
	broker     *node
	servers    map[int]*server // by node id
	superUsers string          // the line in the nodes' files
	client     string          // the file of a super user
	admin      *brokerCluster
}

// startPrincipals starts the voters 1 to 3 with these roles, and the broker 9.
func startPrincipals(t *testing.T, release, roles string) *principals {
	r, _ := releaseOf(t, kafkajars.Patch(release))
	c := &principals{
		dir: t.TempDir(), ca: pki.Root("ca"), version: r.version, servers: map[int]*server{},
		kafka:      autoKafka(r, "--kafka-version", r.version),
		superUsers: "super.users=User:CN=admin;User:CN=node9;User:CN=node1;User:CN=node2;User:CN=node3",
	}
	c.client = filepath.Join(c.dir, "admin.properties")
	writeFile(t, c.client, strings.Join(append(c.stores(t, "admin"), "security.protocol=SSL"), "\n"))
	for id := 1; id <= 3; id++ {
		c.voters = append(c.voters, c.newNode(t, id, roles))
	}
	c.broker = c.newNode(t, 9, "broker")
	nodes := append(slices.Clone(c.voters), c.broker)
	for _, n := range nodes {
		n.write(t, bootstrapServers(c.voters...))
	}
	for _, s := range startAll(t, c.kafka, nodes...) {
		c.servers[s.node.id] = s
	}
	c.admin = &brokerCluster{admin: []string{"--bootstrap-server", c.broker.brokerAddress(), "--command-config", c.client}}
	return c
}

// stores issues a certificate, and returns the settings that use it.
func (c *principals) stores(t *testing.T, name string) []string {
	keys, trusted := filepath.Join(c.dir, name+".pem"), filepath.Join(c.dir, name+"-ca.pem")
	writeFile(t, keys, pki.KeyStore(c.ca.Issue(name, pki.Hosts(host))))
	writeFile(t, trusted, pki.PEM(c.ca))
	return []string{"ssl.keystore.type=PEM", "ssl.keystore.location=" + keys,
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + trusted}
}

// newNode writes the file of a node, as a copy of another one with its own key store.
func (c *principals) newNode(t *testing.T, id int, roles string) *node {
	settings := append(c.stores(t, fmt.Sprint("node", id)), "ssl.client.auth=required", c.superUsers,
		"listener.security.protocol.map=PLAINTEXT:SSL,SASL:SASL_PLAINTEXT,CONTROLLER:SSL",
		"inter.broker.listener.name=PLAINTEXT",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	return newNode(t, c.dir, id, roles, []string{"d1"}, settings...).write(t, bootstrapServers(c.voters...))
}

// run runs kstorage as a super user.
func (c *principals) run(t *testing.T, command string, args ...string) result {
	t.Helper()
	return kstorage(t, c.dir, nil,
		slices.Concat([]string{command, "--command-config", c.client}, controllerAdmin(c.voters...), args)...)
}

func (c *principals) format(t *testing.T, n *node) result {
	t.Helper()
	return byKstorage.run(t, n, "format", "--auto", "--kafka-version", c.version, "--timeout", "5s")
}

// grantAsAdvised gives a node each permission that the fix names for a quorum with a voter that is down.
func (c *principals) grantAsAdvised(t *testing.T, n *node) {
	advice := regexp.MustCompile(`for that ACL, give this node's user the (\w+) permission on the cluster`)
	eventually(t, "a node with ACLs", func() error {
		r := c.format(t, n)
		if r.exit == 0 {
			return nil
		}
		if permission := advice.FindStringSubmatch(r.stderr); permission != nil {
			operation := strings.ReplaceAll(permission[1], "_", "")
			c.admin.tool(t, aclTool, fmt.Sprintf("--add --cluster --allow-principal User:CN=node%d --operation %s",
				n.id, operation))
		}
		return errors.New(r.String())
	})
}

// listControllers writes the users and the addresses of the voters and of a new controller into the file of each node.
func (c *principals) listControllers(t *testing.T, added *node) {
	controllers := append(slices.Clone(c.voters), added)
	for _, n := range controllers {
		c.superUsers += fmt.Sprint(";User:CN=node", n.id)
	}
	for _, n := range append(slices.Clone(controllers), c.broker) {
		n.properties = append(n.properties, c.superUsers)
		n.write(t, bootstrapServers(controllers...))
	}
}

// stop stops a node when the cluster can spare it.
func (c *principals) stop(t *testing.T, n *node) {
	t.Helper()
	requireExit0(t, c.run(t, "status", "--can-stop", fmt.Sprint(n.id), "--wait", "--timeout", "2m"))
	stopServers(t, c.servers[n.id])
}

func (c *principals) restart(t *testing.T, n *node) {
	t.Helper()
	c.stop(t, n)
	c.servers[n.id] = startAll(t, c.kafka, n)[0]
}

// replace adds a controller, and then removes the first voter, as docs/controllers.md does.
func (c *principals) replace(t *testing.T, old, added *node) {
	t.Helper()
	c.servers[added.id] = startAll(t, c.kafka, added)[0]
	eventually(t, "the new voter", func() error { // Kafka refuses a node that has not caught up yet
		if r := c.run(t, "quorum", "add-controller", "--config", added.config); r.exit != 0 {
			return errors.New(r.String())
		}
		return nil
	})
	c.voters = append(c.voters, added)
	if !c.servers[old.id].Ended() {
		c.stop(t, old)
	}
	requireExit0(t, c.run(t, "quorum", "remove-controller", "--controller-id", fmt.Sprint(old.id)))
	c.voters = c.voters[1:]
	if old.broker {
		eventually(t, "the end of the old broker", func() error { // it must be fenced first
			if r := c.run(t, "unregister", fmt.Sprint(old.id)); r.exit != 0 {
				return errors.New(r.String())
			}
			return nil
		})
	}
}

// produce writes a record that each replica must acknowledge.
func (c *principals) produce(t *testing.T) {
	t.Helper()
	c.admin.waitPartitions(t, "all replicas in sync", partition.inSync)
	c.admin.shows(t, "1 records sent", true, performanceTool,
		"--topic orders --num-records 1 --record-size 10 --throughput -1")
}
