//go:build interop

package interop

import (
	"flag"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/record"
	"kstorage/internal/testing/oracle"
)

var recordAccess = flag.Bool("record-access", false,
	"record a broker's responses to each user in internal/server/apis/testdata/access-broker.txt")

// TestACLsAtBrokers sends requests to a Kafka broker as users with different ACLs.
func TestACLsAtBrokers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	certificates(t, dir, "authority")
	certificates(t, dir, "node", "node", host)
	n := newNode(t, dir, 1, "broker,controller", []string{"d1"}, "auto.create.topics.enable=false",
		"transaction.state.log.min.isr=1",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:admin;User:node",
		"listener.security.protocol.map=PLAINTEXT:SSL,SASL:PLAINTEXT,CONTROLLER:SSL",
		"ssl.keystore.type=PEM", "ssl.keystore.location="+filepath.Join(dir, "node.pem"),
		"ssl.truststore.type=PEM", "ssl.truststore.location="+filepath.Join(dir, "authority.pem"),
		"ssl.client.auth=requested", "ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/")
	byKstorage.format(t, n.write(t, staticVoters(n)), "-r", "4.4-IV2")
	startServer(t, n).wait(t, started)

	users := oracle.Users
	if !*recordAccess {
		users = users[:4] // the others are in the recording
	}
	callers := map[string]*caller{}
	for _, user := range users {
		if user != oracle.Anonymous {
			certificates(t, dir, "user", user)
		}
		callers[user] = call(t, dir, n.brokerAddress(), user)
	}
	admin := callers[oracle.SuperUser]
	created := admin.ask(t, oracle.CreateTopics("mine", "other")).(*kmsg.CreateTopicsResponse).Topics
	asked := oracle.Asked{Broker: 1, Mine: created[0].TopicID, Other: created[1].TopicID}
	if created[0].Topic == "other" {
		asked.Mine, asked.Other = asked.Other, asked.Mine
	}
	grant := oracle.GrantACLs()
	admin.ask(t, grant)

	questions := asked.BrokerQuestions()
	eventually(t, "all ACLs, coordinators and producer ids", func() error {
		given := kmsg.NewPtrDescribeACLsRequest()
		given.Version = 3
		given.ResourceType, given.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
		given.Operation, given.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
		acls := 0
		for _, r := range admin.ask(t, given).(*kmsg.DescribeACLsResponse).Resources {
			acls += len(r.ACLs)
		}
		if acls != len(grant.Creations) {
			return fmt.Errorf("%d of %d ACLs", acls, len(grant.Creations))
		}
		for _, q := range questions {
			code := int16(0)
			switch q := q.(type) {
			case *kmsg.FindCoordinatorRequest:
				r := admin.ask(t, q).(*kmsg.FindCoordinatorResponse)
				code = r.ErrorCode
				for _, c := range r.Coordinators {
					code = max(code, c.ErrorCode)
				}
			case *kmsg.InitProducerIDRequest:
				code = admin.ask(t, q).(*kmsg.InitProducerIDResponse).ErrorCode
			}
			if code != 0 {
				return fmt.Errorf("%T: error %d", q, code)
			}
		}
		return nil
	})
	m := &oracle.Matrix{Properties: []string{"process.roles=broker", "node.id=1",
		"controller.listener.names=CONTROLLER", "listeners=PLAINTEXT://localhost:9092",
		"controller.quorum.bootstrap.servers=localhost:9093"}}
	for _, v := range committed(t, n) {
		if r, err := record.Decode(v); err != nil {
			t.Fatal(err)
		} else if !record.Is[*record.BeginTransaction](r) && !record.Is[*record.EndTransaction](r) &&
			!record.Is[*record.NoOp](r) {
			m.Records = append(m.Records, v)
		}
	}
	for _, q := range questions {
		question := oracle.Question{Step: oracle.Ask(0, oracle.SuperUser, q)}
		for _, user := range users {
			var response []byte
			if r := callers[user].ask(t, q); r != nil {
				response = r.AppendTo(nil)
			} else {
				callers[user] = call(t, dir, n.brokerAddress(), user)
			}
			m.Add(&question, user, response, nil)
		}
		m.Questions = append(m.Questions, question)
	}
	if *recordAccess {
		err := m.Write("../internal/server/apis/testdata/access-broker.txt",
			"The responses of a Kafka "+lab.kafka.version+" broker to each user. "+
				"TestACLsAtBrokers in interop makes this file, with -record-access.")
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := m.CompareBroker(); err != nil {
		t.Error(err)
	}
}
