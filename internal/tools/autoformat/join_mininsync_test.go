package autoformat

import (
	"context"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

var (
	firstTopic  = &record.Topic{Name: "a", TopicID: uuid.UUID{1}}
	otherBroker = &record.RegisterBroker{Version: 3, BrokerID: 7, Fenced: true}
)

const storedNote = `\nnote: [^\n]* this broker has stored its min.insync.replicas=3 \(F line 7\) ` +
	`[^\n]*overrides server.properties[^\n]*$`

// The broker's file has min.insync.replicas=3, and the cluster has 1.
func TestFirstBrokerStoresItsMinInSync(t *testing.T) {
	const (
		stores = "passes" + storedNote
		waits  = waitsFor + "the cluster to get min.insync.replicas=3.*after their first start" +
			".*raise the cluster's value: kafka-configs.sh --bootstrap-controller n2:9093 --alter "
		warns = "passes\nmin.insync.replicas=3 .* has no effect.*after their first start" +
			".*only while no partition is offline: kafka-configs.sh [^\n]*$"
		alter = kmsg.IncrementalAlterConfigs
	)
	// The request of another broker arrives right after the first one of this broker.
	overwriteWith := func(value string) func(*machine, *settingsLeader) {
		return func(_ *machine, l *settingsLeader) {
			l.after = once(alter, func() bool {
				l.append(minInSyncRecord(value))
				return true
			})
		}
	}
	for _, c := range []struct {
		name                    string
		change                  func(*machine, *settingsLeader)
		want, stored, validated string
	}{
		{"a new cluster", func(*machine, *settingsLeader) {}, stores, "3", ""},
		{"a dry run", func(m *machine, _ *settingsLeader) { m.dryRun = true },
			"passes\nnote: .* would store [^\n]*$", "", "3"},
		{"a combined node", func(m *machine, _ *settingsLeader) {
			m.set("process.roles=broker,controller", "listeners=PLAINTEXT://n1:9092,C://n1:9093")
		}, "passes.*" + storedNote, "3", ""},
		{"a controller", func(m *machine, l *settingsLeader) {
			m.set("process.roles=controller", "listeners=C://n1:9093")
			l.voters = dynamicVoters(2, 3)
		}, "passes$", "", ""},
		{"the same value", func(_ *machine, l *settingsLeader) { l.append(minInSyncRecord("3")) }, "passes$", "", ""},
		{"a higher value", func(_ *machine, l *settingsLeader) { l.append(minInSyncRecord("4")) }, "passes$", "", ""},
		{"a Kafka broker has registered", func(_ *machine, l *settingsLeader) { l.append(otherBroker) }, waits, "", ""},
		{"a kstorage broker has registered", func(_ *machine, l *settingsLeader) {
			announced := []record.FeatureRange{{Name: features.ClusterIDName}}
			l.append(&record.RegisterBroker{Version: 3, BrokerID: 7, Features: announced})
		}, stores, "3", ""},
		{"a topic", func(_ *machine, l *settingsLeader) { l.append(firstTopic) }, warns, "", ""},
		{"a record of a newer Kafka", func(_ *machine, l *settingsLeader) { l.last = newerChange },
			"passes\nmin.insync.replicas=3 .* has no effect", "", ""},
		{"the feature is off", func(_ *machine, l *settingsLeader) {
			l.append(&record.FeatureLevel{Name: metadata.EligibleReplicasFeature})
		}, waits, "", ""},
		{"no permission", func(_ *machine, l *settingsLeader) { l.denied = []kmsg.Key{alter} },
			waits + ".*ALTER_CONFIGS.*pass --timeout$", "", ""},
		{"the permission arrives during the wait", func(_ *machine, l *settingsLeader) {
			l.denied = []kmsg.Key{alter}
			l.after = once(alter, func() bool {
				l.denied = nil
				return true
			})
		}, stores, "3", ""},
		{"a lost request", func(_ *machine, l *settingsLeader) { l.before = once(alter, drop) }, stores, "3", ""},
		{"a lost response", func(_ *machine, l *settingsLeader) { l.after = once(alter, drop) },
			"passes\nnote: .* has asked the leader to store [^\n]*$", "3", ""},
		{"all requests are lost", func(_ *machine, l *settingsLeader) {
			l.before = func(q kmsg.Request) bool { return q.Key() != alter.Int16() }
		}, waits + ".*\nnote: .* has asked the leader to store ", "", ""},
		{"a lower value arrives later", overwriteWith("2"), stores, "3,3", ""},
		{"a higher value arrives later", overwriteWith("4"), stores, "3", ""},
		{"the leader lacks a protection", func(m *machine, _ *settingsLeader) { m.set("delete.topic.enable=false") },
			waitsFor + "the controllers to get ", "", ""},
	} {
		for way, join := range waysToJoin {
			runOnFakeTime(t, c.name+"/"+way, func(t *testing.T) {
				m := newMachine(t, "broker", "min.insync.replicas=3")
				l := m.startSettingsLeader()
				c.change(m, l)
				matches(t, join(m), c.want)
				l.expectStored(t, c.stored, c.validated)
			})
		}
	}
}

func TestBrokerThatIsNotTheFirstToJoinStoresNothing(t *testing.T) {
	// The record arrives after the broker has read the log for its other guards.
	meanwhile := func(r record.Record) func(*machine, *settingsLeader) {
		return func(_ *machine, l *settingsLeader) {
			l.after = once(kmsg.DescribeQuorum, func() bool {
				l.append(r)
				return true
			})
		}
	}
	for _, c := range []struct {
		name   string
		change func(*machine, *settingsLeader)
		want   string
	}{
		{"another node has its id", func(_ *machine, l *settingsLeader) { l.fetching = []raft.NodeID{1, 2} },
			waitsFor + "the other node 1 to stop"},
		{"it would vote without its log", func(m *machine, l *settingsLeader) {
			m.set("process.roles=broker,controller", "listeners=PLAINTEXT://n1:9092,C://n1:9093", staticVoters)
			l.voters = nil
			l.fetching = []raft.NodeID{2}
		}, waitsFor + "voter 3 to catch up"},
		{"its server is too old", func(m *machine, _ *settingsLeader) { m.server = releaseOf(m.t, "4.0") }, "error.*4\\.0"},
		{"its server is kstorage", func(m *machine, _ *settingsLeader) { m.kstorage = true }, "passes\n.* has no effect"},
		{"a higher value arrives", meanwhile(minInSyncRecord("4")), "passes$"},
		{"a broker registers", meanwhile(otherBroker), waitsFor + "the cluster to get "},
		{"a topic is created", meanwhile(firstTopic), "passes\n.* has no effect"},
	} {
		runOnFakeTime(t, c.name, func(t *testing.T) {
			m := newMachine(t, "broker", "min.insync.replicas=3")
			l := m.startSettingsLeader()
			c.change(m, l)
			matches(t, waysToJoin["auto"](m), c.want)
			l.expectStored(t, "", "")
		})
	}
}

func TestFailedFormattingNamesTheStoredMinInSync(t *testing.T) {
	runOnFakeTime(t, "auto", func(t *testing.T) {
		m := newMachine(t, "broker", "min.insync.replicas=3")
		m.startSettingsLeader()
		m.failFormatting("d1")
		matches(t, waysToJoin["auto"](m), ioError+".*"+storedNote)
	})
}

// The broker's file has min.insync.replicas=2, and no controller runs.
func TestFormattedBrokerNamesAnOverriddenMinInSync(t *testing.T) {
	const (
		silent = "nothing$"
		warns  = `nothing\nwhen this broker last ran, the cluster had min.insync.replicas=1 [^\n]*` +
			`overrides the 2 \(F line 9\)[^\n]* docs/configuration.md#mininsyncreplicas\. To keep [^\n]*$`
	)
	replay := func(r record.Record) func(*usedBroker) { return func(b *usedBroker) { b.replay(r) } }
	appendValue := func(value string) func(*usedBroker) {
		return func(b *usedBroker) { b.appendToLog(record.Entry{Value: snapshot.Encode(minInSyncRecord(value))}) }
	}
	for _, c := range []struct {
		name, roles string
		change      func(*usedBroker)
		want        string
	}{
		{"a broker", "broker", func(*usedBroker) {}, warns},
		{"a combined node", "broker,controller", func(*usedBroker) {}, warns},
		{"a dry run", "broker", func(b *usedBroker) { b.dryRun = true }, warns},
		{"a value with blanks", "broker", replay(minInSyncRecord(" 1 ")), warns},
		{"a higher value of a topic", "broker", replay(&record.Config{
			ResourceType: config.OfTopic, ResourceName: "a", Name: minInSyncKey, Value: new("2"),
		}), warns},
		{"the cluster's value was raised", "broker", appendValue("2"), silent},
		{"the cluster's value is higher", "broker", appendValue("3"), silent},
		{"the line was removed", "broker", func(b *usedBroker) { b.settings = b.settings[:len(b.settings)-1] }, silent},
		{"the cluster's value was deleted", "broker",
			replay(&record.Config{ResourceType: config.OfServer, Name: minInSyncKey}), silent},
		{"the feature is off", "broker", replay(&record.FeatureLevel{Name: metadata.EligibleReplicasFeature}), silent},
		{"a kstorage broker with a new disk", "broker", func(b *usedBroker) {
			b.kstorage = true
			b.set("log.dirs=$/d1,$/d2,$/d3")
		}, silent},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newUsedBroker(t, c.roles)
			b.replay(&record.FeatureLevel{Name: metadata.EligibleReplicasFeature, FeatureLevel: 1})
			b.replay(minInSyncRecord("1"))
			b.set("min.insync.replicas=2")
			c.change(b)
			o := b.options()
			o.Dial = func(_ context.Context, address string) (net.Conn, error) {
				t.Errorf("the broker has connected to %s", address)
				return nil, syscall.ECONNREFUSED
			}
			got := textOf(Run(t.Context(), o))
			matches(t, got, c.want)
			if strings.Contains(got, "kafka-configs") {
				t.Errorf("a command from an outdated log could lower the value:\n%s", got)
			}
		})
	}
}
