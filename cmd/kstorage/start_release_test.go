package main

import (
	"encoding/json"
	"net"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/uuid"

	"kstorage/internal/testing/cluster"
	"kstorage/internal/tools/rendezvous"
)

// The program is part of Kafka 4.2. Unlike --kafka-version, that release gives way to an older one on which the voters
// have agreed, because a voter whose server cannot read the first records never votes.
func TestStartBesideKafkaTakesTheAgreedRelease(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("GOGC", "100") // otherwise start changes the garbage collector of this process

	// The port is taken, so the start ends after it has formatted the node.
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer taken.Close()
	voter := rendezvous.Voter{Address: taken.Addr().String(), NodeID: 1, DirectoryID: uuid.UUID{1}}
	must(t, cluster.WriteProperties("F", "process.roles=controller", "node.id=1", "log.dirs=d",
		"listeners=C://"+voter.Address, "controller.listener.names=C", "controller.quorum.bootstrap.servers="+voter.Address))
	state, err := json.Marshal(rendezvous.State{Voter: voter, Proposal: []rendezvous.Voter{voter}, Release: "4.0"})
	must(t, err)
	must(t, os.Mkdir("d", 0o700))
	must(t, os.WriteFile("d/auto-format.pending", state, 0o600))

	for _, step := range []struct{ command, want string }{
		{"start --auto F --release-version 4.2 --dry-run", "have agreed on Kafka 4.0"},
		{"start --auto F", "metadataVersion=4.0-IV3"},
	} {
		var out strings.Builder
		w := testWorld()
		w.CalledAs = "/opt/kafka/bin/kstorage"
		w.Root = fstest.MapFS{"opt/kafka/libs/kafka-clients-4.2.0.jar": {}}
		w.Stdout = &out
		w.Stderr = &out
		run(strings.Fields(step.command), w)
		if !strings.Contains(out.String(), step.want) {
			t.Errorf("%s: want %q in\n%s", step.command, step.want, &out)
		}
	}
}
