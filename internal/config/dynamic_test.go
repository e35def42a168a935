package config

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

var kinds = map[string]kind{
	"BOOLEAN": booleanKind, "STRING": stringKind, "INT": intKind, "SHORT": shortKind, "LONG": longKind,
	"DOUBLE": doubleKind, "LIST": listKind, "CLASS": classKind, "PASSWORD": passwordKind,
}

var resources = map[string]int8{"TOPIC": OfTopic, "GROUP": OfGroup, "CLIENT_METRICS": OfClientMetrics}

// TestKeysOfKafka has the tables of dynamic configurations say the same as Kafka's. See testdata/Dynamic.java.
func TestKeysOfKafka(t *testing.T) {
	type recorded struct {
		Type, Name, Kind, Valid, Changeable string
		Default, Server                     *string
		Internal                            bool
	}
	tables := map[string][]key{}
	for name, resource := range resources {
		tables[name] = keysOf(resource)
	}
	valid := strings.NewReplacer("[partitionId]:[brokerId],[partitionId]:[brokerId],...", "replicas",
		"[latest, earliest, by_duration:PnDTnHnMn.nS]", "offset")
	var internals []string
	for _, want := range kafkaCases[recorded](t, "keys.jsonl") {
		if want.Internal {
			internals = append(internals, want.Name)
		}
		if want.Type == "BROKER" {
			changes := "no"
			if slices.Contains(changeable[:], want.Name) {
				changes = "cluster-wide"
			} else if slices.Contains(changeablePerNode[:], want.Name) {
				changes = "per-broker"
			}
			if s, ok := settingOf(want.Name); !ok || s.kind != kinds[want.Kind] || changes != want.Changeable {
				t.Errorf("%s: changes: %s, want %+v", want.Name, changes, want)
			}
			continue
		}
		// The rows are in the order of Kafka's.
		got := tables[want.Type][0]
		tables[want.Type] = tables[want.Type][1:]
		wanted := key{want.Name, kinds[want.Kind], null, valid.Replace(want.Valid), ""}
		if want.Default != nil {
			wanted.fallback = *want.Default
		}
		if want.Server != nil {
			wanted.server = *want.Server
		}
		if wanted.valid == "null" {
			wanted.valid = ""
		}
		if got != wanted {
			t.Errorf("%s %s: %+v, want %+v", want.Type, want.Name, got, wanted)
		}
	}
	for kind, rest := range tables {
		if len(rest) > 0 {
			t.Errorf("%s: Kafka does not have %v", kind, rest)
		}
	}
	slices.Sort(internals)
	if !slices.Equal(internals, internal[:]) {
		t.Errorf("internal: %q, want %q", internal, internals)
	}
}

// TestChecksOfKafka checks whole configurations, as Kafka's controllers do.
func TestChecksOfKafka(t *testing.T) {
	type check struct {
		Type                       string
		Given, Had, File, All, Own map[string]string
		Refused                    string
	}
	for _, c := range kafkaCases[check](t, "checks.jsonl") {
		lines := "process.roles=controller\nnode.id=1\ncontroller.quorum.bootstrap.servers=h:1\nlisteners=C://h:1\n" +
			"controller.listener.names=C\nlistener.security.protocol.map=C:PLAINTEXT\n"
		for name, value := range c.File {
			lines += name + "=" + value + "\n"
		}
		file, err := parse("server.properties", []byte(lines), nil)
		if err != nil {
			t.Fatal(err)
		}
		err = Node{File: file, Own: c.Own, All: c.All}.Running().Check(resources[c.Type], c.Had, c.Given)
		var got InvalidError
		if bad, ok := errors.AsType[*InvalidError](err); ok {
			got = *bad
		}
		exception, message, _ := strings.Cut(c.Refused, ": ")
		if want := (InvalidError{message, exception == "InvalidRequestException"}); got != want {
			t.Errorf("%+v\n got %+v\nwant %+v", c, got, want)
		}
	}
}

// TestInherited compares the settings that are called inherited with those that topics and groups inherit.
func TestInherited(t *testing.T) {
	want := []string{"default.replication.factor", "num.partitions", "remote.log.storage.system.enable"}
	for _, k := range slices.Concat(topicKeys[:], groupKeys[:]) {
		if k.server != "" {
			want = append(want, namesOf(k.server)...)
		}
	}
	for _, name := range groupLimits {
		for _, which := range []string{"min", "max"} {
			if s, ok := limitOf(name, which); ok {
				want = append(want, s.name)
			}
		}
	}
	var got []string
	for _, s := range settings {
		if s.use == inherited {
			got = append(got, s.name)
		}
	}
	slices.Sort(want)
	if !slices.Equal(got, slices.Compact(want)) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
