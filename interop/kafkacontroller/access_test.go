//go:build interop

package kafkacontroller

import (
	"slices"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/record"
	"kstorage/internal/testing/oracle"
)

const (
	brokerID    = 7
	brokerEpoch = 9 // the offset of its registration
)

// accessCluster returns the records of a cluster with a broker, two topics and the users.
func accessCluster(t *testing.T, host *Host, c *oracle.Cluster) [][]byte {
	broker := kmsg.NewPtrBrokerRegistrationRequest()
	broker.BrokerID, broker.ClusterID, broker.PreviousBrokerEpoch = brokerID, oracle.ClusterID, -1
	broker.IncarnationID, broker.LogDirs = uuid.UUID{1}, [][16]byte{{0: 2, 15: 2}}
	broker.Listeners = []kmsg.BrokerRegistrationRequestListener{{Name: "PLAINTEXT", Host: "localhost", Port: 9092}}
	for _, f := range features.Claims(false) {
		if f.Name != features.ClusterIDName {
			broker.Features = append(broker.Features, kmsg.BrokerRegistrationRequestFeature{
				Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max,
			})
		}
	}
	beat := kmsg.NewPtrBrokerHeartbeatRequest()
	beat.BrokerID, beat.BrokerEpoch, beat.CurrentMetadataOffset = brokerID, brokerEpoch, 1000
	broker.Version = 4
	var records [][]byte
	do := func(s oracle.Step) {
		if err := host.Do(&s); err != nil {
			t.Fatal(err)
		}
		for _, r := range s.Records {
			if d, err := record.Decode(r); err != nil {
				t.Fatal(err)
			} else if !record.Is[*record.BeginTransaction](d) && !record.Is[*record.EndTransaction](d) {
				records = append(records, r)
			}
		}
	}
	do(oracle.Step{Now: oracle.Start, Key: -1, Cluster: c})
	for _, q := range []kmsg.Request{
		broker, beat, oracle.CreateTopics("mine", "other"), oracle.GrantACLs(),
	} {
		do(oracle.Ask(oracle.Start, oracle.SuperUser, q))
	}
	return records
}

// TestAccess asks Kafka's controller in the name of several users.
func TestAccess(t *testing.T) {
	host, err := Start("..")
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	level, err := features.ParseVersion("4.4-IV2", false)
	if err != nil {
		t.Fatal(err)
	}
	c := oracle.NewCluster(level)
	c.Bootstrap = accessCluster(t, host, c)
	m := &oracle.Matrix{Properties: c.Properties, Records: c.Bootstrap}
	start := oracle.Step{Now: oracle.Start, Key: -1, Cluster: c}
	changed := true
	asked := oracle.Asked{Broker: brokerID, Epoch: brokerEpoch}
	for _, v := range c.Bootstrap {
		decoded, _ := record.Decode(v)
		if r, ok := decoded.(*record.Topic); ok {
			if asked.Mine == uuid.Nil {
				asked.Mine = r.TopicID
			} else {
				asked.Other = r.TopicID
			}
		}
	}
	users := oracle.Users
	if !*recordFlag {
		users = users[:4] // the others are in the recording
	}
	for _, q := range slices.Concat(asked.Questions(), asked.Envelopes()) {
		question := oracle.Question{Step: oracle.Ask(oracle.Start, oracle.SuperUser, q)}
		for _, user := range users {
			if changed {
				if err := host.Do(&start); err != nil {
					t.Fatal(err)
				}
			}
			s := question.Step
			s.User = user
			if err := host.Do(&s); err != nil {
				t.Fatalf("%s: %s: %v", user, &s, err)
			}
			changed = len(s.Records) > 0
			m.Add(&question, user, s.Response, s.Records)
		}
		m.Questions = append(m.Questions, question)
	}
	if *recordFlag {
		err := m.Write("../../internal/server/apis/testdata/access-controller.txt", "The responses of a Kafka "+
			host.version+" controller to each user. TestAccess in interop/kafkacontroller makes this file, with -record.")
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := m.Compare(); err != nil {
		t.Error(err)
	}
}
