//go:build interop

package interop

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
)

// TestMembersUnderKafkaLeader replaces and unregisters controllers under a leader of Kafka, below 4.4-IV2 at first.
func TestMembersUnderKafkaLeader(t *testing.T) {
	t.Parallel()
	nodes := quorumOf(t, t.TempDir(), 4, noElections)
	leader := nodes[0]
	second := nodes[1]
	third := nodes[2]
	old := nodes[3]
	run := func(command string) result {
		t.Helper()
		r := runThrough(t, controllerAdmin(leader), command+" --timeout 2m")
		t.Log(r)
		return r
	}
	newDisk := func(e engine, n *node) *server {
		t.Helper()
		if err := os.RemoveAll(n.metadata); err != nil {
			t.Fatal(err)
		}
		byKstorage.format(t, n, "--no-initial-controllers", "--kafka-version", "4.0", "--release-version", "4.0")
		return e.start(t, n)
	}
	byKstorage.format(t, leader, "--standalone", "--release-version", "4.0")
	startAll(t, ofKafka, leader)
	newDisk(ofKstorage, second)
	lost := newDisk(ofKstorage, third)
	for _, n := range []*node{second, third} {
		run("kstorage quorum add-controller --replace -c "+n.config).require(t, 0, "^Added")
	}
	lost.kill()
	lost = newDisk(ofKstorage, third)
	run("kstorage quorum add-controller --replace -c "+third.config).require(t, 0, "^Removed .*\nAdded")
	run("kstorage quorum add-controller --replace -c "+third.config).require(t, 0, "already a voter")

	// Kafka's auto-join leaves a fetch timeout between its two steps.
	lost.kill()
	third.properties = append(third.properties, "controller.quorum.auto.join.enable=true")
	joining := newDisk(ofKafka, third.write(t, bootstrapServers(nodes...)))
	run("kstorage status --wait").require(t, 0, "covers the quorum of 3 voters")
	joining.kill()
	run("kstorage quorum remove-controller -i 3").require(t, 0, "^Removed")

	gone := newDisk(engineOf(t, kafkajars.Patch("4.0")), old)
	gone.wait(t, "registration has been persisted")
	gone.kill()
	run("kfeatures plan").require(t, 0, `(?s)4 +controller +down +4\.0\n.*Blocker: node 4 .*cannot unregister`)
	run("kstorage unregister 4").require(t, 1, `(?s)below metadata.version 4\.4-IV2.*start a controller of the new`)
	renewed := newDisk(ofKstorage, old)
	renewed.wait(t, started)
	run("kfeatures upgrade --latest --wait").require(t, 0, `(?s)metadata.version was upgraded to 33.*node 3 .* is down`)
	renewed.kill()
	run("kstorage unregister 4").require(t, 0, "^Unregistered KRaft controller 4")
}

// TestPlanSecured asks a Kafka controller and a Kafka broker with TLS, SASL and ACLs. Only the broker's file has
// min.insync.replicas=2.
func TestPlanSecured(t *testing.T) {
	t.Parallel()
	c := newSecuredCluster(t, 1, 1)
	controller := c.controllers[0]
	broker := c.brokers[0]
	broker.properties = append(broker.properties, "min.insync.replicas=2")
	byKstorage.format(t, controller, "--standalone", "-r", "4.0", "-S", "SCRAM-SHA-512=[name=alice,password=secret]")
	byKstorage.format(t, broker.write(t, ""))
	servers := startAll(t, ofKafka, controller, broker)
	certificate := []string{"--command-config", c.client(t, "admin",
		"security.protocol=SSL\nssl.keystore.type=PEM\nssl.keystore.location="+filepath.Join(c.dir, "admin.pem"))}
	toController := slices.Concat(controllerAdmin(controller), certificate)
	alice := []string{"--bootstrap-server", broker.saslAddress(), "--command-config",
		c.client(t, "alice", "security.protocol=SASL_SSL\n"+scramSettings("SCRAM-SHA-512", "alice", "secret"))}
	admin := &brokerCluster{admin: slices.Concat([]string{"--bootstrap-server", broker.brokerAddress()}, certificate)}
	run := func(way []string, command string) result {
		t.Helper()
		r := runThrough(t, way, command)
		t.Log(r)
		return r
	}
	allow := func(acl string) {
		admin.tool(t, aclTool, "--add --allow-principal User:alice "+strings.ReplaceAll(acl, "_", ""))
		_, operation, _ := strings.Cut(acl, "--operation ")
		admin.shows(t, "operation="+operation+",", true, aclTool, "--list "+strings.Split(acl, " --operation")[0])
	}
	admin.create(t, "orders", "--partitions 2 --replication-factor 1")

	allow("--cluster --operation DESCRIBE")
	run(alice, "kstorage status --partitions").require(t, 1, `(?s)partitions could not be read.*may hide topics`)
	run(alice, "kstorage status --can-stop 4").require(t, 1, `cannot stop`)
	run(alice, "kfeatures plan").require(t, 0, `(?s)4\.0-IV3 +4\.4-IV2.*Blocker: .*not validated.*ALTER`)
	run(alice, "kfeatures upgrade --latest").require(t, 1, `CLUSTER_AUTHORIZATION_FAILED`)
	allow("--topic * --operation DESCRIBE")
	for _, way := range [][]string{alice, toController} {
		run(way, "kstorage status --partitions").require(t, 0, `Partitions: 2,`)
		run(way, "kstorage status --can-stop 4").require(t, 0, `WARNING: 2 partitions .* with one replica`)
	}
	admin.tool(t, aclTool, "--add --deny-principal User:alice --topic ord --resource-pattern-type prefixed")
	admin.shows(t, "permissionType=DENY", true, aclTool, "--list")
	run(alice, "kstorage status --can-stop 4").require(t, 1, `(?s)cannot stop.*may not describe "ord\*"`)

	run(admin.admin, "kfeatures plan").require(t, 0, `min.insync.replicas=2 would be stored`)
	allow("--cluster --operation ALTER")
	run(alice, "kfeatures upgrade --latest --wait").
		require(t, 0, `(?s)replicas.version was left out.*DESCRIBE_CONFIGS and ALTER_CONFIGS permissions`)
	run(alice, enableELR).require(t, 1, `DESCRIBE_CONFIGS and ALTER_CONFIGS permissions`)
	allow("--cluster --operation DESCRIBE_CONFIGS")
	run(alice, "kfeatures plan").require(t, 0, `(?s)would be left out.*the ALTER_CONFIGS permission`)
	run(alice, enableELR).require(t, 1, `the ALTER_CONFIGS permission`)

	// This user may not read the metadata log, so the controller shows it only the cluster's value.
	withoutLog := append(controllerAdmin(controller), "--command-config", c.client(t, "unauthorized",
		"security.protocol=SSL\nssl.keystore.type=PEM\nssl.keystore.location="+filepath.Join(c.dir, "unauthorized.pem")))
	admin.tool(t, aclTool, "--add --allow-principal User:CN=unauthorized --cluster --operation ALTER "+
		"--operation AlterConfigs")
	run(withoutLog, enableELR).require(t, 1, `CLUSTER_ACTION`)
	admin.shows(t, "min.insync.replicas", false, configTool, clusterWide)

	allow("--cluster --operation ALTER_CONFIGS")
	run(alice, enableELR+" --wait").require(t, 0, `min.insync.replicas=2 is now stored`)
	run(alice, "kfeatures disable --feature eligible.leader.replicas.version").require(t, 0, `was disabled`)
	run(withoutLog, enableELR).require(t, 0, `(?s)was upgraded to 1.*by the cluster-wide default, 2`)

	servers[1].kill()
	run(toController, "kstorage unregister 4").require(t, 1, `replicas of 2 partitions \(orders-0, orders-1\)`)
	run(toController, "kstorage unregister 4 --force").require(t, 0, `^Unregistered broker 4\n`)
}
