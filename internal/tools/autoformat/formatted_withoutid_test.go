package autoformat

import (
	"testing"
	"testing/synctest"

	"kstorage/format"
)

// newBrokerWithoutID returns a formatted broker, and starts a leader at this level.
func newBrokerWithoutID(t *testing.T, level string) *machine {
	m := newMachine(t, "broker")
	plan, err := format.New(m.options().Format)
	must(t, err)
	must(t, plan.Apply())
	m.startLeader().image = imageAt(t, level)
	return m
}

// Kafka does not start on such a broker, so neither --auto nor --cluster-id-from-quorum may pass and leave it as it is.
func TestBrokerWithoutID(t *testing.T) {
	const cannotJoin = "error\nbroker 1 has no cluster id"
	const hasData = "error.*cannot get one.*has partitions"
	const lostAddress = "error.*does not count"
	const getsID = `cluster "` + testCluster
	for _, c := range []struct {
		name, level      string
		change           func(*machine)
		auto, fromQuorum string // "": the command is not run
	}{
		{"an unknown server", "4.4", func(*machine) {}, "joined", getsID},
		{"Kafka", "4.4", func(m *machine) { m.server = baselineRelease }, "joined", getsID},
		{"Kafka is too old", "4.4", func(m *machine) { m.server = releaseOf(m.t, "4.0") }, "error.*too new",
			"error.*too new"},
		{"partitions", "4.4", func(m *machine) { m.createPartition("d1/a-0") }, hasData, hasData},
		{"a lost address", "4.4", func(m *machine) { m.set(voterTwice) }, lostAddress, lostAddress},
		{"no controller", "4.4", func(m *machine) { clear(m.peers) }, waitsFor + "a leader", "error\ncannot get"},
		{"another cluster is given", "4.4", func(m *machine) { m.clusterID = new(otherCluster) },
			waitsFor + "a leader of the cluster " + otherCluster, ""},
		{"the disk of another node", "4.4", func(m *machine) { m.set("node.id=3") }, "error\nStored node id 1",
			"error\nStored node id 1"},
		{"kstorage learns the id itself", "4.4", func(m *machine) { m.kstorage = true }, "nothing$", ""},

		{"an unknown server", "4.4-KIP1262", func(*machine) {}, "nothing\nthe broker has no cluster id", `cluster ""`},
		{"Kafka", "4.4-KIP1262", func(m *machine) { m.server = baselineRelease }, cannotJoin, cannotJoin},
		{"a new disk fails", "4.4-KIP1262", func(m *machine) {
			m.set("log.dirs=$/d1,$/d2")
			m.failFormatting("d2")
		}, ioError, ""},
	} {
		runOnFakeTime(t, c.name+" at "+c.level, func(t *testing.T) {
			m := newBrokerWithoutID(t, c.level)
			c.change(m)
			if c.fromQuorum != "" {
				matches(t, m.fromQuorum(), c.fromQuorum)
			}
			m.expect(m.online(), c.auto)
		})
	}
}

func TestBrokerWithoutIDWhoseServerIsLikelyKafka(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newBrokerWithoutID(t, "4.4-KIP1262")
		o := m.online()
		o.Format.Kafka = format.KafkaLikely
		m.expect(o, "error\nbroker 1 has no cluster id")
	})
}
