//go:build interop

package interop

import (
	"sync"
	"testing"
)

// TestKerberosBootstrap has controllers that use GSSAPI. Two meet with PLAIN, which their listener also enables. A
// third one has only GSSAPI, and joins them.
func TestKerberosBootstrap(t *testing.T) {
	t.Parallel()
	i := startIssuers(t)
	var nodes []*saslNode
	for id := 1; id <= 3; id++ {
		n := i.newSASLNode(t, id, "controller", "CONTROLLER")
		n.properties = append(n.properties, "advertised.listeners=CONTROLLER://"+n.addresses["CONTROLLER"])
		nodes = append(nodes, n)
	}
	initial := nodes[:2]
	last := nodes[2]
	var formats sync.WaitGroup
	for _, n := range initial {
		n.properties = append(n.properties, "listener.name.controller.sasl.enabled.mechanisms=GSSAPI,PLAIN",
			"listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule "+
				"required username=node password=secret user_node=secret;")
		n.write(t, controllersAt("CONTROLLER", initial...))
		formats.Go(func() {
			t.Run("format", func(t *testing.T) { n.formatWith(t, "--auto").require(t, 0, "is new") })
		})
	}
	formats.Wait()
	for _, n := range initial {
		n.start(t)
	}

	last.write(t, controllersAt("CONTROLLER", nodes...))
	last.formatWith(t, "--auto", "--timeout", "150s").require(t, 0, "The node joins the cluster")
	checkOneCluster(t, initial[0].node, initial[1].node, last.node)
}
