//go:build interop

package interop

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var printedProtection = regexp.MustCompile(`on all controllers, set (\S+)$`)

const (
	authorizerLine = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	noDeletionLine = "delete.topic.enable=false"
	superUsersLine = "super.users=User:admin"
)

// withPlainLogin returns the lines of a node that authenticates as user, and has SASL/PLAIN on two of its listeners.
func withPlainLogin(user string) []string {
	login := fmt.Sprintf(plainJAAS, user)
	return []string{
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
		"sasl.mechanism.controller.protocol=PLAIN",
		"listener.name.controller.sasl.enabled.mechanisms=PLAIN", "listener.name.controller.plain." + login,
		"listener.name.sasl.sasl.enabled.mechanisms=PLAIN", "listener.name.sasl.plain." + login,
	}
}

func writeAdminFile(t *testing.T) string {
	return writeClientFile(t, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", fmt.Sprintf(plainJAAS, "admin"))
}

// TestProtectionOnlyOnBrokers has a line that protects topics only in the broker's file. The test follows the printed
// steps while the broker waits. An anonymous client then tries to delete a topic.
func TestProtectionOnlyOnBrokers(t *testing.T) {
	t.Parallel()
	secured := withPlainLogin("admin")
	for _, c := range []struct {
		name, line, other string
		refusal           *kerr.Error
	}{
		{"authorizer", authorizerLine, noDeletionLine, kerr.TopicAuthorizationFailed},
		{"no deletion", noDeletionLine, authorizerLine, kerr.TopicDeletionDisabled},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			controller := quorumOf(t, dir, 1, secured...)[0]
			byKstorage.format(t, controller, "--standalone")
			leader := startAll(t, ofKafka, controller)[0]
			newBroker := func(id int, line string) *node {
				n := newNode(t, dir, id, "broker", []string{"d1"}, secured...)
				n.properties = append(n.properties, line, superUsersLine)
				return n.write(t, bootstrapServers(controller))
			}

			broker := newBroker(2, c.line)
			s := autoKafka(lab.kafka).start(t, broker)
			if line := s.wait(t, "^Waiting for the controllers|^The node joins"); strings.HasPrefix(line, "Waiting") {
				printed := printedProtection.FindStringSubmatch(s.wait(t, printedProtection.String()))
				controller.properties = append(controller.properties, printed[1])
				if strings.Contains(s.wait(t, "in super.users|then restart"), "super.users") {
					controller.properties = append(controller.properties, superUsersLine)
				}
				stopServers(t, leader)
				startAll(t, ofKafka, controller.write(t, bootstrapServers(controller)))
			}
			s.wait(t, started)
			admin := writeAdminFile(t)
			cluster := &brokerCluster{admin: []string{"--bootstrap-server", broker.saslAddress(), "--command-config", admin}}
			cluster.create(t, "orders", "--partitions 1 --replication-factor 1")
			if err := deleteAnonymously(t, broker, "orders"); err != c.refusal {
				t.Fatalf("the deletion ends with %v, want %v", err, c.refusal)
			}

			key, _, _ := strings.Cut(c.other, "=")
			byKstorage.run(t, newBroker(3, c.other), "format", "--auto").require(t, 0, "WARNING: .* lacks this broker's "+key)
		})
	}
}

// TestBrokerWithFewPermissions has a broker that may neither see the leader's settings nor change the cluster's.
func TestBrokerWithFewPermissions(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	protected := append(withPlainLogin("admin"), authorizerLine, superUsersLine, noDeletionLine)
	controller := quorumOf(t, dir, 1, protected...)[0]
	byKstorage.format(t, controller, "--standalone")
	startAll(t, ofKafka, controller)
	cluster := &brokerCluster{admin: append(controllerAdmin(controller), "--command-config", writeAdminFile(t))}
	const allow = "--add --cluster --allow-principal User:operator --operation "
	cluster.tool(t, aclTool, allow+"ClusterAction")

	settings := append(withPlainLogin("operator"), authorizerLine, noDeletionLine, minISR)
	broker := newNode(t, dir, 2, "broker", []string{"d1"}, settings...).write(t, bootstrapServers(controller))
	s := runServer(t, broker,
		exec.Command(lab.kstorage, "format", "--auto", "-c", broker.config, "-t", clusterID, "--timeout", "4m"))
	s.wait(t, "give its user the ALTER_CONFIGS permission on the cluster")
	s.mayEnd.Store(true)
	cluster.tool(t, aclTool, allow+"AlterConfigs")
	if log := s.endsByItself(t); !strings.Contains(log, "this broker has stored its "+minISR) {
		t.Fatal(log)
	}
	cluster.shows(t, " "+minISR+" ", true, configTool, "--describe --entity-type brokers --entity-default")
}

// deleteAnonymously returns the error in the response. kafka-topics.sh would give up earlier, because it cannot
// describe the topic.
func deleteAnonymously(t *testing.T, broker *node, topic string) error {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.brokerAddress()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.TopicNames = []string{topic}
	q.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: &topic}}
	r, err := q.RequestWith(t.Context(), client.SeedBrokers()[0])
	if err != nil {
		t.Fatal(err)
	}
	return kerr.ErrorForCode(r.Topics[0].ErrorCode)
}
