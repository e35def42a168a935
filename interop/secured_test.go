//go:build interop

package interop

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/oracle"
)

// certificates runs examples/secured/certificates.sh in dir.
func certificates(t *testing.T, dir string, args ...string) {
	t.Helper()
	script, err := filepath.Abs("../examples/secured/certificates.sh")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(script, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%q: %v\n%s", cmd.Args, err, out)
	}
}

// caller is a user's connection to a listener with TLS.
type caller struct {
	conn net.Conn
	from *bufio.Reader
}

// call connects as a user whose certificate is in dir. The anonymous user has none.
func call(t *testing.T, dir, address, user string) *caller {
	t.Helper()
	ca, err := os.ReadFile(filepath.Join(dir, "authority.pem"))
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	if user != oracle.Anonymous {
		file := filepath.Join(dir, user+".pem")
		pair, err := tls.LoadX509KeyPair(file, file)
		if err != nil {
			t.Fatal(err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	conn, err := tls.Dial("tcp", address, config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return &caller{conn, bufio.NewReader(conn)}
}

// ask returns the response to a request. nil: the connection was closed.
func (c *caller) ask(t *testing.T, q kmsg.Request) kmsg.Response {
	t.Helper()
	c.conn.SetDeadline(time.Now().Add(serverLimit))
	if _, err := c.conn.Write(wire.AppendRequest(nil, q, wire.Self{ClientID: "interop"}, 7)); err != nil {
		t.Fatal(err)
	}
	frame, err := wire.ReadFrame(c.from, wire.MaxFrame, nil)
	if err != nil {
		return nil
	}
	r, _, err := wire.DecodeResponse(q, frame)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// securedCluster is a cluster laid out as Strimzi does it. Its nodes are those of examples/secured. Clients use SASL at
// the listener CLIENTS of the brokers. All other connections use certificates.
type securedCluster struct {
	dir         string
	controllers []*node
	brokers     []*node // from id 4 on
}

// newSecuredCluster makes certificates and the server.properties of all nodes.
func newSecuredCluster(t *testing.T, controllers, brokers int) *securedCluster {
	t.Helper()
	c := &securedCluster{dir: t.TempDir()}
	certificates(t, c.dir, "authority")
	certificates(t, c.dir, "user", "admin")
	certificates(t, c.dir, "user", "unauthorized")
	var addresses []string
	for id := 1; id <= controllers; id++ {
		n := newNode(t, c.dir, id, "controller", []string{"data"})
		c.controllers = append(c.controllers, n)
		addresses = append(addresses, fmt.Sprint("HOST:909", id), n.controllerAddress())
	}
	for id := 4; id < 4+brokers; id++ {
		n := newNode(t, c.dir, id, "broker", []string{"data"})
		c.brokers = append(c.brokers, n)
		addresses = append(addresses, fmt.Sprint("HOST:909", id), n.brokerAddress(),
			fmt.Sprint("HOST:919", id), n.saslAddress())
	}
	for id := controllers + 1; id <= 3; id++ { // the templates have three controllers
		addresses = append(addresses, fmt.Sprint("HOST:909", id), c.controllers[0].controllerAddress())
	}
	for _, n := range c.nodes() {
		certificates(t, c.dir, "node", fmt.Sprint("node", n.id), host)
		template := "../examples/secured/controller.properties"
		if n.broker {
			template = "../examples/secured/broker.properties"
		}
		text := strings.ReplaceAll(readFile(t, template), "ID", fmt.Sprint(n.id))
		text = strings.NewReplacer(append(addresses,
			fmt.Sprint("data", n.id), n.metadata,
			fmt.Sprint("=node", n.id, ".pem"), "="+filepath.Join(c.dir, fmt.Sprint("node", n.id, ".pem")),
			"authority.pem", filepath.Join(c.dir, "authority.pem"),
			"User:CN=node4;", "User:CN=node4;User:CN=node5;",
			"CONTROLLER", "CONTROLPLANE-9090", // Strimzi's names
			"REPLICATION", "REPLICATION-9091", "name.replication.", "name.replication-9091.",
		)...).Replace(text)
		if n.controller { // Strimzi secures each listener by itself
			text = strings.ReplaceAll(text, "\nssl.", "\nlistener.name.controlplane-9090.ssl.")
		}
		n.properties = []string{text, noElections}
		n.write(t, "")
	}
	return c
}

func (c *securedCluster) nodes() []*node { return slices.Concat(c.controllers, c.brokers) }

// client writes the settings of a client of Kafka, and returns their path.
func (c *securedCluster) client(t *testing.T, name, settings string) string {
	t.Helper()
	path := filepath.Join(c.dir, name+".properties")
	writeFile(t, path, settings+"\nssl.truststore.type=PEM\nssl.truststore.location="+
		filepath.Join(c.dir, "authority.pem")+"\n")
	return path
}

// serve checks that users can authenticate at a broker, and may do what ACLs say.
func (c *securedCluster) serve(t *testing.T, broker *node) {
	t.Helper()
	admin := []string{"--bootstrap-server", broker.brokerAddress(), "--command-config", c.client(t, "admin",
		"security.protocol=SSL\nssl.keystore.type=PEM\nssl.keystore.location="+filepath.Join(c.dir, "admin.pem"))}
	alice := []string{"--bootstrap-server", broker.saslAddress(), "--command-config",
		c.client(t, "alice", "security.protocol=SASL_SSL\n"+scramSettings("SCRAM-SHA-512", "alice", "secret"))}
	// What one step changes, the node that the next one asks may hear a moment later.
	prints := func(client []string, want, class, args string) {
		t.Helper()
		eventually(t, want, func() error {
			r := kafkaTool(t, class, append(slices.Clone(client), strings.Fields(args)...)...)
			if !strings.Contains(r.stdout+r.stderr, want) {
				return errors.New(r.String())
			}
			return nil
		})
	}
	const create = "--create --partitions 1 --replication-factor 1 --topic orders"
	prints(alice, "Authentication failed", topicTool, "--list")
	prints(admin, "Completed updating config for user alice", configTool,
		"--alter --entity-type users --entity-name alice --add-config SCRAM-SHA-512=[password=secret]")
	prints(alice, "Authorization failed", topicTool, create)
	prints(admin, "Adding ACLs", aclTool,
		"--add --allow-principal User:alice --operation Create --operation Write --topic orders")
	prints(alice, "Created topic orders", topicTool, create)
	prints(alice, "10 records sent", performanceTool, "--topic orders --num-records 10 --record-size 10 --throughput -1")
}

var errorCodes = regexp.MustCompile(`"ErrorCode":(-?\d+)`)

// refused are the authorization errors for topics, groups and the cluster, and two that reveal no more: no user
// may create __cluster_metadata (42), and there is no topic with a made-up id (100).
var refused = []string{"29", "30", "31", "42", "100"}

// unaffectedByACLs are the APIs of controllers whose error does not depend on ACLs.
var unaffectedByACLs = []kmsg.Key{kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.CreateDelegationToken,
	kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken, kmsg.DescribeDelegationToken, kmsg.DescribeUserSCRAMCredentials}

// active returns the active controller.
func (c *securedCluster) active(t *testing.T) *node {
	t.Helper()
	q := kmsg.NewPtrDescribeClusterRequest()
	q.Version, q.EndpointType = 1, 2
	response := call(t, c.dir, c.controllers[0].controllerAddress(), "admin").ask(t, q).(*kmsg.DescribeClusterResponse)
	if response.ControllerID < 1 {
		t.Fatal(oracle.Show(response))
	}
	return c.controllers[response.ControllerID-1]
}

// refuseUnauthorized sends the active controller every kind of request, as a user without ACLs. Nothing changes.
func (c *securedCluster) refuseUnauthorized(t *testing.T) {
	t.Helper()
	active := c.active(t)
	before := records(t, active)
	unauthorized := call(t, c.dir, active.controllerAddress(), "unauthorized")
	asked := oracle.Asked{Broker: 4, Epoch: 1, Mine: uuid.UUID{1}, Other: uuid.UUID{2}}
	for _, q := range slices.Concat(asked.Questions(), asked.Envelopes()) {
		response := oracle.Show(unauthorized.ask(t, q))
		for _, code := range errorCodes.FindAllStringSubmatch(response, -1) {
			if !slices.Contains(refused, code[1]) && !slices.Contains(unaffectedByACLs, kmsg.Key(q.Key())) {
				t.Errorf("a user without ACLs sends %s and gets %s", oracle.Show(q), response)
			}
		}
	}
	if after := records(t, active); len(after) != len(before) {
		t.Errorf("a user without ACLs has changed the cluster: %q", after[len(before):])
	}
}

// records returns the committed records of a node, without those that say nothing.
func records(t *testing.T, n *node) [][]byte {
	t.Helper()
	return slices.DeleteFunc(committed(t, n), func(value []byte) bool {
		r, err := record.Decode(value)
		return err != nil || record.Is[*record.NoOp](r)
	})
}

// TestSecuredKafkaBroker runs a Kafka broker on kstorage controllers, all of them secured.
func TestSecuredKafkaBroker(t *testing.T) {
	t.Parallel()
	c := newSecuredCluster(t, 3, 1)
	for _, n := range c.controllers {
		byKstorage.format(t, n, "--initial-controllers", initialControllers(c.controllers...))
	}
	byKstorage.format(t, c.brokers[0])
	start := func() []*server {
		var servers []*server
		for _, n := range c.controllers {
			servers = append(servers, startKstorage(t, n))
		}
		servers = append(servers, startServer(t, c.brokers[0]))
		for _, s := range servers {
			s.wait(t, started)
		}
		return servers
	}
	servers := start()
	c.serve(t, c.brokers[0])
	c.refuseUnauthorized(t)
	killServers(servers...)
	servers = start()
	c.readLogs(t, servers[:3], servers[3])
}

// TestSecuredKstorageBroker is the reverse: clients begin at a broker of kstorage, and Apache Kafka runs the rest.
func TestSecuredKstorageBroker(t *testing.T) {
	t.Parallel()
	c := newSecuredCluster(t, 1, 2)
	byKstorage.format(t, c.controllers[0], "--standalone")
	for _, n := range c.brokers {
		byKstorage.format(t, n)
	}
	servers := []*server{startServer(t, c.controllers[0]), startServer(t, c.brokers[0]), startKstorage(t, c.brokers[1])}
	for _, s := range servers {
		s.wait(t, started)
	}
	c.serve(t, c.brokers[1])
}
