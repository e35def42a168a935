//go:build bench && linux

package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/testing/cluster"
)

const (
	securedRounds = 3
	securedTurns  = 2000 // of each client in a round
	securedACLs   = 10_000
)

// securedClient is a way to use a controller.
type securedClient struct {
	name, protocol string
	user           string // has a certificate
	address        string
	dial           wire.DialFunc
	open           *wire.Client // has a connection
}

// measureSecured measures what TLS, SASL and ACLs cost.
func measureSecured(l *lab) ([]*figure, error) {
	if err := l.makeCertificates(); err != nil {
		return nil, err
	}
	var all figures
	for range securedRounds {
		for _, s := range []system{ours, kafkaNow} {
			add := func(name string, samples []float64) {
				for _, q := range []float64{50, 99} {
					f := figure{name: fmt.Sprintf("%s, p%g", name, q), unit: "ms", rivals: []rival{{kafkaNow, 0}}}
					all.add(s, quantile(samples, q/100), f)
				}
			}
			if err := l.measureClients(s, add); err != nil {
				return nil, fmt.Errorf("%s: %w", s, err)
			}
		}
	}
	return all, nil
}

func (l *lab) makeCertificates() error {
	script, err := filepath.Abs("examples/secured/certificates.sh")
	if err != nil {
		return err
	}
	for _, arguments := range []string{"authority", "node node " + cluster.Loopback(), "user admin", "user broker"} {
		cmd := exec.Command(script, strings.Fields(arguments)...)
		cmd.Dir = l.scratch
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%q: %w\n%s", cmd.Args, err, out)
		}
	}
	return nil
}

// stores returns the settings for TLS with one of the certificates.
func (l *lab) stores(name string) []string {
	return []string{
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + filepath.Join(l.scratch, name+".pem"),
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + filepath.Join(l.scratch, "authority.pem"),
	}
}

func readClient(protocol string, settings ...string) (*security.Client, error) {
	return security.ReadClient(protocol, "sasl.mechanism", func(key string) (value, where string, ok bool) {
		for _, setting := range settings {
			if value, ok := strings.CutPrefix(setting, key+"="); ok {
				return value, key, true
			}
		}
		return "", key, false
	})
}

// encrypt gives TLS to the listener of a controller, and to its clients.
func (l *lab) encrypt(n *node) (err error) {
	n.security, err = readClient("SSL", l.stores("broker")...)
	if err != nil {
		return err
	}
	n.client = n.newClient()
	return n.Configure(append(l.stores("node"), "listener.security.protocol.map=CONTROLLER:SSL")...)
}

// measureClients starts a controller and measures all clients with it.
func (l *lab) measureClients(s system, add func(name string, samples []float64)) error {
	nodes, err := l.newCluster(s, 1)
	if err != nil {
		return err
	}
	defer removeAll(nodes)
	n := nodes[0]
	clients, err := l.secure(n)
	if err != nil {
		return err
	}
	if err := n.start(); err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{n.commit, n.createACLs} {
		if err := n.until(step); err != nil {
			return err
		}
	}
	for _, c := range clients {
		c.open = c.new()
		defer c.open.Close()
		if err := n.until(c.register); err != nil { // Kafka's authorizer gets the ACLs a little later
			return err
		}
	}
	for _, m := range []struct {
		name string
		once func(*securedClient, context.Context) error
	}{{"new connection", (*securedClient).connect}, {"BrokerRegistration", (*securedClient).register}} {
		var samples [][]float64
		for range 2 { // the first time is to warm up
			if samples, err = takeTurns(clients, m.once); err != nil {
				return err
			}
		}
		for i, c := range clients {
			add(m.name+", "+c.name, samples[i])
		}
	}
	return nil
}

// takeTurns returns how long each client took, in milliseconds. They take turns, because they differ less from each
// other than one run from the next.
func takeTurns(
	clients []*securedClient, once func(*securedClient, context.Context) error,
) (samples [][]float64, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	samples = make([][]float64, len(clients))
	for range securedTurns {
		for i, c := range clients {
			began := time.Now()
			if err := once(c, ctx); err != nil {
				return nil, fmt.Errorf("%s: %w", c.name, err)
			}
			samples[i] = append(samples[i], milliseconds(time.Since(began)))
		}
	}
	return samples, nil
}

func (c *securedClient) new() *wire.Client {
	return wire.NewClient(c.address, wire.Self{ClientID: "bench"}, c.dial)
}

// connect makes a new connection and waits for the first response.
func (c *securedClient) connect(ctx context.Context) error {
	client := c.new()
	defer client.Close()
	_, err := client.Version(ctx, int16(kmsg.BrokerRegistration))
	return err
}

func (c *securedClient) register(ctx context.Context) error {
	_, err := register(ctx, c.open, 100)
	return err
}

// secure gives a controller an authorizer, and a listener for each protocol. It returns the clients to compare.
func (l *lab) secure(n *node) ([]*securedClient, error) {
	const jaas = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	addresses := []string{cluster.FreshAddress(), cluster.FreshAddress()}
	err := n.Configure(append(l.stores("node"),
		"listeners=CONTROLLER://"+n.Address+",TLS://"+addresses[0]+",SASL://"+addresses[1],
		"controller.listener.names=CONTROLLER,TLS,SASL",
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT,TLS:SSL,SASL:SASL_SSL",
		"listener.name.tls.ssl.client.auth=required",
		"listener.name.sasl.sasl.enabled.mechanisms=PLAIN",
		"listener.name.sasl.plain.sasl.jaas.config="+jaas+`user_admin="secret";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:ANONYMOUS;User:admin;User:CN=admin", // no ACL is looked up for them
	)...)
	if err != nil {
		return nil, err
	}
	clients := []*securedClient{
		{name: "PLAINTEXT", protocol: "PLAINTEXT", user: "admin", address: n.Address},
		{name: "SSL", protocol: "SSL", user: "admin", address: addresses[0]},
		{name: "SSL and ACLs", protocol: "SSL", user: "broker", address: addresses[0]},
		{name: "SASL_SSL", protocol: "SASL_SSL", user: "admin", address: addresses[1]},
	}
	for _, c := range clients {
		to, err := readClient(c.protocol, append(l.stores(c.user),
			"sasl.mechanism=PLAIN", "sasl.jaas.config="+jaas+`username="admin" password="secret";`)...)
		if err != nil {
			return nil, err
		}
		c.dial = wire.Secure(to, wire.Self{ClientID: "bench"}, nil)
	}
	return clients, nil
}

// createACLs creates one ACL that lets a broker register, and others that let users read topics.
func (n *node) createACLs(ctx context.Context) error {
	q := kmsg.NewPtrCreateACLsRequest()
	for i := range securedACLs {
		a := kmsg.NewCreateACLsRequestCreation()
		a.ResourceType, a.ResourceName = kmsg.ACLResourceTypeTopic, fmt.Sprintf("orders-%d", i)
		a.Principal, a.Operation = fmt.Sprintf("User:service-%d", i), kmsg.ACLOperationRead
		if i == 0 {
			a.ResourceType, a.ResourceName = kmsg.ACLResourceTypeCluster, "kafka-cluster"
			a.Principal, a.Operation = "User:CN=broker", kmsg.ACLOperationClusterAction
		}
		a.Host, a.PermissionType = "*", kmsg.ACLPermissionTypeAllow
		q.Creations = append(q.Creations, a)
	}
	r, err := n.client.Do(ctx, q)
	if err != nil {
		return err
	}
	response := r.(*kmsg.CreateACLsResponse)
	for _, a := range response.Results {
		if err := failed(response, a.ErrorCode); err != nil {
			return err
		}
	}
	return nil
}
