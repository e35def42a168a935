//go:build interop

package interop

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kstorage/internal/testing/pki"
	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// TestAdviceForJAASFile follows both lines of the fix for a server's file without a LoginModule.
func TestAdviceForJAASFile(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	for _, version := range []string{"4.4", "3.9"} {
		t.Run(version, func(t *testing.T) {
			kafka, _ := releaseOf(t, kafkajars.Patch(version))
			n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"},
				"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
				"sasl.mechanism.controller.protocol=PLAIN", "listener.name.controller.sasl.enabled.mechanisms=PLAIN")
			byKstorage.format(t, n.write(t, staticVoters(n)), "--kafka-version", kafka.version)
			status := func(env ...string) result {
				return kstorage(t, n.dir(), env, "status", "--config", n.config, "--wait", "--timeout", "2m")
			}
			refusal := status()
			fix := regexp.MustCompile(`the server's (\w+), with (\S+)FILE\n\s*only if it has none, write (.*)`).
				FindStringSubmatch(refusal.stderr)
			if refusal.exit != 1 || fix == nil {
				t.Fatalf("want both ways out: %s", refusal)
			}
			variable, option := fix[1], fix[2]
			line := strings.NewReplacer("NAME", "node", "PASSWORD", "secret").Replace(fix[3])

			file := filepath.Join(n.dir(), "jaas.conf")
			_, module, _ := strings.Cut(line, "=")
			writeFile(t, file, "KafkaServer { "+module+" };")
			withFile := kafka.serverCommand(t, n)
			withFile.Env = append(os.Environ(), "JAVA_TOOL_OPTIONS="+option+"'"+file+"'")
			s := runServer(t, n, withFile)
			s.wait(t, started)
			requireExit0(t, status(variable+"="+option+"jaas.conf"))
			stopServers(t, s)

			n.properties = append(n.properties, line)
			kafka.start(t, n.write(t, staticVoters(n))).wait(t, started)
			requireExit0(t, status())
		})
	}
}

// TestAdviceForCertificates pastes the principals that the warnings print into super.users.
func TestAdviceForCertificates(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	for _, version := range []string{"4.4", "3.9"} {
		t.Run(version, func(t *testing.T) {
			kafka := engineOf(t, kafkajars.Patch(version))
			nodes := certifiedQuorum(t, "Acme, Inc.", "Müller + Söhne")
			users := "super.users=User:admin"
			var servers []*server
			for _, n := range nodes {
				r := kafka.run(t, n, "format", "-t", clusterID)
				printed := regexp.MustCompile(`Add (.*) to super.users`).FindStringSubmatch(r.stderr)
				if r.exit != 0 || printed == nil {
					t.Fatalf("want a warning: %s", r)
				}
				users += ";" + printed[1]
				servers = append(servers, kafka.start(t, n))
			}
			for _, s := range servers {
				s.wait(t, "UNKNOWN_SERVER_ERROR in VOTE")
			}
			killServers(servers...)

			for _, n := range nodes {
				n.properties = append(n.properties, users)
				n.write(t, staticVoters(nodes...))
				if r := kafka.run(t, n, "format", "-t", clusterID, "--ignore-formatted"); r.exit != 0 || r.stderr != "" {
					t.Errorf("want no warning: %s", r)
				}
			}
			startAll(t, kafka, nodes...)
			first := nodes[0]
			requireExit0(t, kstorage(t, first.dir(), nil,
				"status", "--config", first.config, "--voters", "2", "--wait", "--timeout", "3m"))
		})
	}
}

// certifiedQuorum returns a static voter with an authorizer for each common name.
func certifiedQuorum(t *testing.T, names ...string) []*node {
	ca := pki.Root("ca")
	nodes := quorumOf(t, t.TempDir(), len(names), "listener.security.protocol.map=CONTROLLER:SSL",
		"ssl.client.auth=required", "ssl.keystore.type=PEM", "ssl.truststore.type=PEM",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin")
	for i, n := range nodes {
		keys, trusted := filepath.Join(n.dir(), "node.pem"), filepath.Join(n.dir(), "ca.pem")
		writeFile(t, keys, pki.KeyStore(ca.Issue(names[i], pki.Hosts(host))))
		writeFile(t, trusted, pki.PEM(ca))
		n.properties = append(n.properties, "ssl.keystore.location="+keys, "ssl.truststore.location="+trusted)
		n.write(t, staticVoters(nodes...))
	}
	return nodes
}

func requireExit0(t *testing.T, r result) {
	t.Helper()
	if r.exit != 0 {
		t.Fatal(r)
	}
}
