//go:build interop

package interop

import (
	"slices"
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// quorumFault has settings with which several voters elect no leader, and those that docs/troubleshooting.md adds.
type quorumFault struct {
	name            string
	settings, fixed []string
	warning         string // of format
	logged          string // by a controller that another one refuses
	advice          string // of status
}

func quorumFaults() []quorumFault {
	const own, modules = "listener.name.controller.", "sasl.jaas.config=org.apache.kafka.common.security."
	scram := []string{
		"listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT",
		"sasl.mechanism.controller.protocol=SCRAM-SHA-512",
		own + "sasl.enabled.mechanisms=SCRAM-SHA-512",
		own + "scram-sha-512." + modules + `scram.ScramLoginModule required username="node" password="secret";`,
	}
	plain := slices.Concat(scram, []string{
		"sasl.mechanism.controller.protocol=PLAIN",
		own + "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
		own + "plain." + modules + `plain.PlainLoginModule required username="node" password="secret" user_node="secret";`,
	})
	authorizer := []string{
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found=true",
		"super.users=User:admin",
	}
	listed := []string{"super.users=User:admin;User:node"}
	const notReady, ifAuthorizer = "UNKNOWN_SERVER_ERROR in VOTE", "if there is an authorizer"
	return []quorumFault{
		{"SCRAM", scram, plain, "know no SCRAM user", "invalid credentials", "if Kafka's controllers use SCRAM"},
		{"anonymous", authorizer, slices.Concat(plain, listed), "Require authentication", notReady, ifAuthorizer},
		{"unlisted user", slices.Concat(plain, authorizer), listed, "Add User:node", notReady, ifAuthorizer},
	}
}

// TestSecuredQuorumWithoutLeader checks that the warnings of format are true, and that their fixes need no new format.
func TestSecuredQuorumWithoutLeader(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	for _, release := range []string{"4.4", "3.9"} {
		for _, fault := range quorumFaults() {
			t.Run(release+"/"+fault.name, func(t *testing.T) { fault.run(t, engineOf(t, kafkajars.Patch(release))) })
		}
	}
}

func (f quorumFault) run(t *testing.T, kafka engine) {
	nodes := quorumOf(t, t.TempDir(), 2, f.settings...)
	first := nodes[0]
	var servers []*server
	for _, n := range nodes {
		n.write(t, staticVoters(nodes...))
		r := kafka.run(t, n, "format", "-t", clusterID, "--add-scram", "SCRAM-SHA-512=[name=node,password=secret]")
		if r.exit != 0 || !strings.Contains(r.stderr, f.warning) {
			t.Fatalf("want a warning: %s", r)
		}
		servers = append(servers, kafka.start(t, n))
	}
	for _, s := range servers {
		s.wait(t, f.logged)
	}
	r := kstorage(t, first.dir(), nil, "status", "--config", first.config)
	if r.exit != 1 || !strings.Contains(r.stderr, f.advice) {
		t.Errorf("want the possible cause: %s", r)
	}
	t.Log(r)
	killServers(servers...)

	for _, n := range nodes {
		n.properties = append(n.properties, f.fixed...)
		n.write(t, staticVoters(nodes...))
		r = kafka.run(t, n, "format", "-t", clusterID, "--ignore-formatted")
		if r.exit != 0 || r.stderr != "" {
			t.Errorf("want no warning: %s", r)
		}
	}
	startAll(t, kafka, nodes...)
	r = kstorage(t, first.dir(), nil, "status", "--config", first.config, "--voters", "2", "--wait", "--timeout", "3m")
	if r.exit != 0 {
		t.Errorf("want a healthy quorum: %s", r)
	}
}
