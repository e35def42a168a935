package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/tools/recovery"
)

// TestPlanNamesOldControllers: they are in the order of their ids, as numbers.
func TestPlanNamesOldControllers(t *testing.T) {
	s := &recovery.Survey{Voters: []storedlog.Voter{{NodeID: 1}, {NodeID: 2}, {NodeID: 10}}}
	text := planText(&recovery.Result{Plan: &recovery.Plan{From: &storedlog.Copy{}}, Survey: s}, 1)
	if want := "an old disk of controllers 2,10 is found"; !strings.Contains(text, want) {
		t.Errorf("want %q in\n%s", want, text)
	}
}

func TestPlanNamesRestartedBrokersAndStrays(t *testing.T) {
	plan := &recovery.Plan{
		From: &storedlog.Copy{}, Restarted: []int32{4, 5}, Silent: []int32{6}, Strays: []string{"orders-0"},
	}
	text := planText(&recovery.Result{Plan: plan, Survey: &recovery.Survey{}}, 1)
	for _, want := range []string{"Brokers 4,5 have restarted", "If broker 6 has restarted", "orders-0", "a newer copy"} {
		if !strings.Contains(text, want) {
			t.Errorf("want %q in\n%s", want, text)
		}
	}
}

const loneStaticVoter = "process.roles=controller\nnode.id=1\nlisteners=C://localhost:9093\n" +
	"controller.listener.names=C\ncontroller.quorum.voters=1@localhost:9093\nlog.dirs=d\n"

// The runs need no network: the only broker has a report, and the address of the other voter has no port.
func TestRecoverTakesItsOptions(t *testing.T) {
	const id = "K1hPz5rNQ3ODiMrn4pLjMA"
	t.Chdir(t.TempDir())
	broker, err := (&record.RegisterBroker{BrokerID: 4, Fenced: true}).AppendValue(nil)
	must(t, err)
	state := uncheckedSnapshot(t, 1, snapshot.FeatureLevel("metadata.version", 33), broker)
	must(t, os.MkdirAll("d/__cluster_metadata-0", 0o755))
	for name, content := range map[string]string{
		"F":      loneStaticVoter,
		"report": `{"copies": [{"nodeId": 4, "voters": [{"nodeId": 2, "addresses": ["no-port"]}]}]}`,

		"d/meta.properties": "version=1\nnode.id=1\ndirectory.id=IPSRFnY5RtqEmJV5clXmdA\ncluster.id=" + id,
		"d/__cluster_metadata-0/00000000000000000009-0000000001.checkpoint": string(state),
	} {
		must(t, os.WriteFile(name, []byte(content), 0o644))
	}
	const declared = "--lost 5 --lost-disks 6 --stopped 2 --timeout 9s"
	const confirmed = "--stopped 2 --cluster-id " + id
	for _, step := range []struct {
		options string
		exit    int
		want    string
	}{
		{"--cluster-id " + id, 1, "voter 2 was not checked"},
		{"--stopped two", 1, `"two" is not a node id`},
		{confirmed + " --lost four", 1, `"four" is not a node id`},
		{confirmed + " --lost-disks 4,-5", 1, `"-5" is not a node id`},
		{confirmed + " --timeout soon", 1, "soon"},
		{declared, 0, "recover --config F --from report " + declared + " --cluster-id " + id},
		{confirmed + " --json --dry-run", 0, `"recovered": false`},
		{confirmed + " --json", 0, `"recovered": true`},
		{"--json", 0, `"recovered": true`},
	} {
		out, exit := runInProcess(strings.Fields("recover -c F --from report "+step.options), nil)
		if exit != step.exit || !strings.Contains(out, step.want) {
			t.Fatalf("%s: want exit code %d and %q, got %d:\n%s", step.options, step.exit, step.want, exit, out)
		}
	}
}

// Broker 4 has followed an earlier recovery at offset 9. Broker 5 has not, and has three more records.
func TestRecoverNamesRecordsFromBeforeEarlierRecovery(t *testing.T) {
	const id = "K1hPz5rNQ3ODiMrn4pLjMA"
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("F", []byte(loneStaticVoter), 0o644))
	for i, node := range []struct {
		dir    string
		nodeID int
		newest snapshot.ID
	}{
		{"d", 1, snapshot.ID{EndOffset: 9, Epoch: 1}},
		{"followed", 4, snapshot.ID{EndOffset: 10, Epoch: 1 + storedlog.EpochJump}},
		{"older", 5, snapshot.ID{EndOffset: 12, Epoch: 1}},
	} {
		broker, err := (&record.RegisterBroker{BrokerID: 4, Fenced: true}).AppendValue(nil)
		must(t, err)
		log := filepath.Join(node.dir, "__cluster_metadata-0")
		state := uncheckedSnapshot(t, node.newest.Epoch, snapshot.FeatureLevel("metadata.version", 33), broker)
		meta := fmt.Sprintf("version=1\nnode.id=%d\ndirectory.id=%dPSRFnY5RtqEmJV5clXmdA\ncluster.id=%s", node.nodeID, i, id)
		must(t, os.MkdirAll(log, 0o755))
		must(t, os.WriteFile(filepath.Join(node.dir, "meta.properties"), []byte(meta), 0o644))
		must(t, os.WriteFile(filepath.Join(log, node.newest.String()), state, 0o644))
		must(t, os.WriteFile(filepath.Join(log, fmt.Sprintf("%020d.log", node.newest.EndOffset)), nil, 0o644))
	}
	const finding = "node 5 has 3 records that are missing from the recovered cluster"
	for _, step := range []struct{ options, want string }{
		{"--json", `"lostRecords": []`},
		{"--from older", "leaves out records of older copies:\n  " + finding + ": older, from offset 9 on\n"},
		{"--from older --json", `"what": "` + finding},
		{"--from older --cluster-id " + id, "\nRecovered."},
	} {
		out, exit := runInProcess(strings.Fields("recover -c F --stopped 1 --from followed "+step.options), nil)
		if exit != 0 || !strings.Contains(out, step.want) {
			t.Errorf("%s: want exit code 0 and %q, got %d:\n%s", step.options, step.want, exit, out)
		}
	}
}
