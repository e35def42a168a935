//go:build interop

package interop

import (
	"fmt"
	"strings"
	"testing"
)

// A voter advertises a new address while it still responds at the old one. Then it stops, and removing the other voter
// is refused.
func TestRenamedAndStoppedVoter(t *testing.T) {
	t.Parallel()
	for _, p := range [][2]engine{{ofKstorage, ofKstorage}, {ofKstorage, ofKafka}, {ofKafka, ofKstorage}} {
		t.Run(p[1].name+" follows "+p[0].name, func(t *testing.T) { renameAndStopVoter(t, p[0], p[1]) })
	}
}

func renameAndStopVoter(t *testing.T, leads, follows engine) {
	nodes := quorumOf(t, t.TempDir(), 3, noElections)
	for _, n := range nodes {
		byKstorage.format(t, n, "-I", initialControllers(nodes...))
	}
	const neverCampaigns = "controller.quorum.election.timeout.ms=600000"
	other := nodes[1]
	renamed := nodes[2]
	// Another spelling of the same IP address needs no DNS.
	address := fmt.Sprintf("[::ffff:%s]:%d", host, renamed.controllerPort)
	other.write(t, bootstrapServers(nodes...)+"\n"+neverCampaigns)
	renamed.properties = append(renamed.properties, "controller.quorum.fetch.timeout.ms=2000",
		"advertised.listeners=CONTROLLER://"+address)
	renamed.write(t, bootstrapServers(nodes...))
	ofKstorage.start(t, other)
	startAll(t, leads, nodes[0])
	running := startAll(t, follows, renamed)
	quorum := func(args string) result {
		return kstorage(t, other.dir(), nil,
			strings.Fields("quorum --bootstrap-controller "+nodes[0].controllerAddress()+" "+args)...)
	}
	eventually(t, "the new address", func() error {
		if r := quorum("describe --status"); !strings.Contains(r.stdout, address) {
			return fmt.Errorf("%v", r)
		}
		return nil
	})

	killServers(running...)
	if r := quorum("remove-controller -i 2 -d " + directoryIDs[1]); !strings.Contains(r.stderr, "no live majority") {
		t.Fatal(r)
	}
	if r := quorum("remove-controller -i 3 -d " + directoryIDs[2]); r.exit != 0 {
		t.Fatal(r)
	}
}
