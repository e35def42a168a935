//go:build interop

package interop

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	harness "kstorage/internal/testing/cluster"
	"kstorage/internal/testing/pki"
)

// twoAuthorities is a controller whose file trusts the clients of an old and a new CA.
type twoAuthorities struct {
	*node
	oldClient, newClient *pki.Certificate
	stores               []string // the settings of the file
	onlyNew              string   // the path of a trust store without the old CA
}

func newTwoAuthorities(t *testing.T) *twoAuthorities {
	dir := t.TempDir()
	oldCA, newCA := pki.Root("old"), pki.Root("new")
	keys, both := filepath.Join(dir, "keys.pem"), filepath.Join(dir, "both.pem")
	c := &twoAuthorities{oldClient: oldCA.Issue("a"), newClient: newCA.Issue("b"), onlyNew: filepath.Join(dir, "new.pem")}
	writeFile(t, keys, pki.KeyStore(newCA.Issue("node", pki.Hosts(host))))
	writeFile(t, both, pki.PEM(oldCA, newCA))
	writeFile(t, c.onlyNew, pki.PEM(newCA))
	c.stores = []string{
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + keys,
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + both,
	}
	secured := append([]string{"listener.security.protocol.map=CONTROLLER:SSL", "ssl.client.auth=required"}, c.stores...)
	c.node = quorumOf(t, dir, 1, secured...)[0]
	byKstorage.format(t, c.node, "--standalone")
	return c
}

// send sends a request on a new connection, with a client certificate.
func (c *twoAuthorities) send(t *testing.T, as *pki.Certificate, q kmsg.Request) error {
	own := pki.TLS(as)
	dialer := tls.Dialer{Config: &tls.Config{
		InsecureSkipVerify:   true, // the test is about the server's trust
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own, nil },
	}}
	client := wire.NewClient(c.controllerAddress(), wire.Self{}, func(ctx context.Context, to string) (net.Conn, error) {
		return dialer.DialContext(ctx, "tcp", to)
	})
	defer client.Close()
	r, err := client.Do(t.Context(), q)
	if err == nil {
		_, err = harness.Accepted(r)
	}
	return err
}

// checkWithdrawn returns an error unless the controller serves only the client of the new CA.
func (c *twoAuthorities) checkWithdrawn(t *testing.T) error {
	if c.send(t, c.oldClient, describeControllers()) == nil {
		return errors.New("the controller serves a client of the old CA")
	}
	return c.send(t, c.newClient, describeControllers())
}

func describeControllers() kmsg.Request { return &kmsg.DescribeClusterRequest{EndpointType: 2} }

// withdraw sets the trust store dynamically, and waits for the effect.
func (c *twoAuthorities) withdraw(t *testing.T) {
	eventually(t, "the client of the old CA", func() error { return c.send(t, c.oldClient, describeControllers()) })
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "listener.name.controller.ssl.truststore.location", Value: &c.onlyNew},
		},
	}}
	eventually(t, "the change", func() error { return c.send(t, c.newClient, q) })
	eventually(t, "the end of the old CA", func() error { return c.checkWithdrawn(t) })
}

func TestWithdrawnAuthority(t *testing.T) {
	t.Parallel()
	c := newTwoAuthorities(t)
	startKstorage(t, c.node).wait(t, started)
	c.withdraw(t)
}

func TestWithdrawnAuthorityInKafkaFiles(t *testing.T) {
	t.Parallel()
	c := newTwoAuthorities(t)
	kafka := startServer(t, c.node)
	kafka.wait(t, started)
	c.withdraw(t)
	stopServers(t, kafka)

	// The store is missing, as in a new container.
	store := readFile(t, c.onlyNew)
	if err := os.Remove(c.onlyNew); err != nil {
		t.Fatal(err)
	}
	const refusal = `(?s)cannot read ssl.truststore.location.*the dynamic setting.*put the trust store at that path`
	kstorage(t, c.dir(), nil, "start", c.config, "--dry-run").require(t, 1, refusal)
	r := kstorage(t, c.dir(), nil, "start", c.config)
	r.require(t, 1, refusal)
	if strings.Contains(r.stderr, started) {
		t.Errorf("the node has reported that it is ready: %s", r)
	}

	writeFile(t, c.onlyNew, store)
	kstorage(t, c.dir(), nil, "start", c.config, "--dry-run").require(t, 0, "no obstacle")
	startKstorage(t, c.node).wait(t, started)
	if err := c.checkWithdrawn(t); err != nil {
		t.Error(err)
	}
}

// kstorage checks no revocation, so a node does not start. A command only connects, and warns.
func TestRevocationCheck(t *testing.T) {
	t.Parallel()
	c := newTwoAuthorities(t)
	env := []string{"KAFKA_OPTS=-Dcom.sun.net.ssl.checkRevocation=true"}
	const text = "-Dcom.sun.net.ssl.checkRevocation has no effect"
	kstorage(t, c.dir(), env, "start", c.config, "--dry-run").require(t, 1, "kstorage: "+text)
	kstorage(t, c.dir(), env, "start", c.config).require(t, 1, "kstorage: "+text)

	startKstorage(t, c.node).wait(t, started)
	client := filepath.Join(c.dir(), "client.properties")
	writeFile(t, client, "security.protocol=SSL\n"+strings.Join(c.stores, "\n"))
	kstorage(t, c.dir(), env, "status", "--bootstrap-controller", c.controllerAddress(), "--command-config", client,
		"--wait").require(t, 0, "WARNING: .*"+text)
}
