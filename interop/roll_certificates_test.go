//go:build interop

package interop

import (
	"crypto/x509"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"kstorage/internal/testing/pki"
	"kstorage/interop/sweep"
)

// TestRollOfCertificates runs examples/roll.sh on three kstorage voters with a Kafka broker. Each restart loads a
// renewed certificate. kstorage accepts one without digitalSignature, and Kafka does not.
func TestRollOfCertificates(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	c := newSecuredCluster(t, 3, 1)
	ca := pki.Root("ca")
	signing := func(d *pki.Draft) { d.KeyUsage = x509.KeyUsageDigitalSignature }
	issue := func(name string, usage pki.Option) {
		writeFile(t, filepath.Join(c.dir, name+".pem"), pki.KeyStore(ca.Issue(name, pki.Hosts(host), usage)))
	}
	writeFile(t, filepath.Join(c.dir, "authority.pem"), pki.PEM(ca))
	for _, name := range []string{"node1", "node2", "node3", "node4", "admin"} {
		issue(name, signing)
	}
	admin := c.client(t, "admin",
		"security.protocol=SSL\nssl.keystore.type=PEM\nssl.keystore.location="+filepath.Join(c.dir, "admin.pem"))
	atControllers := append(controllerAdmin(c.controllers...), "--command-config", admin)
	atBroker := []string{"--bootstrap-server", c.brokers[0].brokerAddress(), "--command-config", admin}
	status := func(target []string, options ...string) result {
		return kstorage(t, c.dir, nil, slices.Concat([]string{"status"}, target, options)...)
	}
	voters := map[int]*server{}
	for _, n := range c.controllers {
		byKstorage.format(t, n, "--initial-controllers", initialControllers(c.controllers...))
		voters[n.id] = startKstorage(t, n)
	}
	renew := func(id int, usage pki.Option) {
		stopServers(t, voters[id])
		// Wait for another leader: if the broker could not connect to the next one, the roll would end for that reason.
		status(atControllers, "--can-stop", fmt.Sprint(id), "--wait").require(t, 0, "can stop")
		issue(fmt.Sprint("node", id), usage)
		voters[id] = startKstorage(t, c.controllers[id-1])
		voters[id].wait(t, started)
	}
	roll := func(usage pki.Option, want []int, options ...string) result {
		var restarted []int
		r := new(rolled).roll(t, slices.Concat(atControllers, options), func(id int) {
			restarted = append(restarted, id)
			renew(id, usage)
		})
		t.Log(r)
		if !slices.Equal(restarted, want) {
			t.Fatalf("restarted %v, want %v", restarted, want)
		}
		return r
	}
	all := []int{1, 2, 3}

	// Without a Kafka node, such certificates lock out no node.
	roll(pki.OnlyEncipherment, all).require(t, 0, "Node 3 can stop")
	roll(signing, all).require(t, 0, "Node 3 can stop")

	byKstorage.format(t, c.brokers[0])
	startServer(t, c.brokers[0]).wait(t, started)
	const refusal = `Node 2 cannot stop: Kafka refuses the certificate of voter 1 .* lacks digitalSignature \(renew that`
	roll(pki.OnlyEncipherment, []int{1}, "--timeout", "30s").require(t, 1, refusal)
	// The broker may still forward a request to voter 1, which it knew as the leader.
	eventually(t, "a verdict through the broker", func() error {
		if r := status(atBroker); r.exit != 0 {
			return errors.New(r.String())
		}
		return nil
	})
	status(atBroker, "--can-stop", "2").require(t, 1, refusal)
	status(atBroker, "--can-stop", "4", "--wait").require(t, 0, "Node 4 can stop")
	status(atControllers, "--partitions", "--wait").require(t, 0, "^Healthy")

	roll(signing, all).require(t, 0, "Node 3 can stop")
}
