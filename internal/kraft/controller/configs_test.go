package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// serverProperties returns the configuration of a controller with other settings.
func serverProperties(t testing.TB, settings ...string) *config.Config {
	c, err := config.Load("../../config/testdata/controller.properties", nil, settings...)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func configOf(kind int8, resource, name, value string) record.Record {
	return configResource{kind, resource}.record(setting{name, &value})
}

// operations parses SET name=value, DELETE name, APPEND name=entries and SUBTRACT name=entries, joined by "; ".
func operations(text string) []kmsg.IncrementalAlterConfigsRequestResourceConfig {
	var list []kmsg.IncrementalAlterConfigsRequestResourceConfig
	for part := range strings.SplitSeq(text, "; ") {
		op, setting, _ := strings.Cut(part, " ")
		name, value, ok := strings.Cut(setting, "=")
		c := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name}
		if err := c.Op.UnmarshalText([]byte(op)); err != nil {
			panic(err)
		}
		if ok {
			c.Value = &value
		}
		list = append(list, c)
	}
	return list
}

// settingsOf shows records about configurations.
func settingsOf(records []record.Record) string {
	var list []string
	for _, r := range records {
		if r, ok := r.(*record.ClearELR); ok {
			list = append(list, "no ELR "+r.TopicName)
			continue
		}
		switch r := r.(*record.Config); {
		case r.Value == nil:
			list = append(list, "-"+r.Name)
		default:
			list = append(list, r.Name+"="+*r.Value)
		}
	}
	return strings.Join(list, "; ")
}

// TestIncrementalAlterConfigs has what Apache Kafka 4.4.0 does, in one cluster: each row goes on from those before it.
func TestIncrementalAlterConfigs(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 33), feature(metadata.EligibleReplicasFeature, 1))
	of3x := configOf(config.OfTopic, "t1", "message.format.version", "3.0-IV1")
	w.append(append(topicOf(1, 2, 3), (&metadata.Broker{ID: 1}).Record(33), of3x))
	for _, test := range []struct {
		kind          kmsg.ConfigResourceType
		name          string
		ops           string
		want, refused string
	}{
		{2, "t1", "SET cleanup.policy=compact, delete; SET retention.ms=5",
			"cleanup.policy=compact, delete; retention.ms=5", ""},
		{2, "t1", "SET retention.ms=5", "", ""},
		{2, "t1", "SET message.format.version=3.1", "", "40 Unknown topic config name: message.format.version"},
		{2, "t1", "SET segment.ms; SET retention.ms", "-retention.ms", ""},
		{2, "t1", "APPEND cleanup.policy=delete,delete,", "cleanup.policy=compact, delete,delete", ""},
		{2, "t1", "SUBTRACT cleanup.policy=delete,x", "cleanup.policy=compact, delete", ""},
		{2, "t1", "SUBTRACT cleanup.policy=compact", "cleanup.policy= delete", ""},
		{2, "t1", "DELETE cleanup.policy; APPEND leader.replication.throttled.replicas=0:1",
			"-cleanup.policy; leader.replication.throttled.replicas=0:1", ""},
		{2, "t1", "APPEND cleanup.policy=", "", "40 Configuration 'cleanup.policy' values must not be empty."},
		{2, "t1", "SET segment.ms=1; SUBTRACT retention.ms=1", "",
			"40 Can't SUBTRACT to key retention.ms because its type is not LIST."},
		{2, "t1", "SET min.insync.replicas=2", "min.insync.replicas=2; no ELR t1", ""},
		{2, "t1", "SET segment.ms=7; SET retention.ms=x", "",
			"40 Invalid value x for configuration retention.ms: Not a number of type LONG"},
		{2, "t1", "SET segment.ms=" + strings.Repeat("é", 16383), "",
			"40 Invalid value " + strings.Repeat("é", 16376)}, // as much as a response can have
		{2, "", "SET segment.ms=1", "", "42 Default topic resources are not allowed."},
		{2, ".", "SET segment.ms=1", "", "17 Topic name is invalid: '.' is not allowed"},
		{2, "t2", "SET segment.ms=1", "", "3 The topic 't2' does not exist."},
		{2, "t2", "SET segment.ms=0", "", "40 Invalid value 0 for configuration segment.ms: Value must be at least 1"},

		{4, "", "SET nonsense=1; SET min.insync.replicas=2; DELETE x", "nonsense=1; min.insync.replicas=2; -x; no ELR ", ""},
		{4, "", "SET nonsense=1", "nonsense=1", ""},
		{4, "", "APPEND listeners=a", "listeners=PLAINTEXT://:9092,a", ""},
		{4, "", "DELETE min.insync.replicas", "",
			"40 Cluster-level min.insync.replicas cannot be removed while ELR is enabled."},
		{4, "1", "SET min.insync.replicas=1", "",
			"40 Broker-level min.insync.replicas cannot be altered while ELR is enabled."},
		{4, "1", "SET log.roll.ms=1", "log.roll.ms=1", ""},
		{4, "7", "SET log.roll.ms=1", "", "102 No node with id 7 found."},
		{4, "-7", "SET log.roll.ms=1", "", "42 Invalid negative broker ID."},
		{4, "x", "SET log.roll.ms=1", "", "42 Unable to parse broker name as a base 10 number."},
		{4, "", "APPEND listeners=" + strings.Repeat("é", 16384), "",
			"40 The configuration value cannot be added because it exceeds the maximum value size of 32767 bytes."},

		{16, "", "SET interval.ms=100", "", "42 Subscription name can't be empty"},
		{16, "m", "SET interval.ms=1", "",
			"42 Invalid value 1 for interval.ms, interval must be between 100 and 3600000 (1 hour)"},
		{16, "m", "SET interval.ms=100", "interval.ms=100", ""},
		{32, "", "SET share.isolation.level=x", "", "42 Default group resources are not allowed."},
		{32, "g", "APPEND streams.rack.aware.assignment.tags=a", "",
			"40 Can't APPEND to key streams.rack.aware.assignment.tags because its type is not LIST."},

		// These make a controller of Kafka resign.
		{2, "t1", "APPEND cleanup.policy", "", "42 Null value not supported for : cleanup.policy"},
	} {
		q := kmsg.NewPtrIncrementalAlterConfigsRequest()
		q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{
			{ResourceType: test.kind, ResourceName: test.name, Configs: operations(test.ops)},
		}
		q.ValidateOnly = true
		if d, _ := w.c.Handle(w.now, w.end, q); d != nil {
			t.Errorf("%s: records, though the request is only to be validated", test.ops)
		}
		q.ValidateOnly = false
		d, resp := w.c.Handle(w.now, w.end, q)
		refused := ""
		if r := resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[0]; r.ErrorCode != 0 {
			refused = fmt.Sprint(r.ErrorCode, " ", text(r.ErrorMessage))
		}
		if got := settingsOf(recordsOf(d)); got != test.want || refused != test.refused {
			t.Errorf("%d %s: %.99s\n got %q %s\nwant %q %s",
				test.kind, test.name, test.ops, got, refused, test.want, test.refused)
		}
		w.appended(d)
	}
}

// TestAlterConfigs: what a request does not name goes, unless its resource is refused. All records are one batch.
func TestAlterConfigs(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 33))
	w.append(slices.Concat(topicOf(1, 2, 3), topicOf(2, 3)))
	q := kmsg.NewPtrAlterConfigsRequest()
	alter := func(settings ...string) string {
		q.Resources = nil
		for i, s := range settings {
			name, value, _ := strings.Cut(s, "=")
			q.Resources = append(q.Resources, kmsg.AlterConfigsRequestResource{
				ResourceType: 2, ResourceName: fmt.Sprint("t", i+1), Configs: []kmsg.AlterConfigsRequestResourceConfig{
					{Name: name, Value: &value}, {Name: "flush.ms"},
				},
			})
		}
		d, resp := w.c.Handle(w.now, w.end, q)
		if d != nil && !d.Atomic {
			t.Error("not one batch")
		}
		w.appended(d)
		codes := ""
		for _, r := range resp.(*kmsg.AlterConfigsResponse).Resources {
			codes += fmt.Sprint(r.ErrorCode, " ")
		}
		return codes + settingsOf(recordsOf(d))
	}
	for _, test := range []struct{ got, want string }{
		{alter("segment.ms=1", "segment.ms=2"), "0 0 segment.ms=1; segment.ms=2"},
		{alter("retention.ms=1", "retention.ms=x"), "0 40 retention.ms=1; -segment.ms"},
		{alter("retention.ms=1"), "0 "},
	} {
		if test.got != test.want {
			t.Errorf("got %q, want %q", test.got, test.want)
		}
	}
}

func TestTooManyConfigs(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 33))
	q := kmsg.NewPtrAlterConfigsRequest()
	q.Resources = []kmsg.AlterConfigsRequestResource{{ResourceType: 4}}
	for i := range maxItems + 1 {
		value := "1"
		q.Resources[0].Configs = append(q.Resources[0].Configs,
			kmsg.AlterConfigsRequestResourceConfig{Name: fmt.Sprint(i), Value: &value})
	}
	d, resp := w.c.Handle(w.now, w.end, q)
	if r := resp.(*kmsg.AlterConfigsResponse).Resources[0]; d != nil || r.ErrorCode != 44 {
		t.Errorf("%d records, %v", d.Len(), r)
	}
	q.Resources[0].Configs = q.Resources[0].Configs[1:]
	if d, _ := w.c.Handle(w.now, w.end, q); d.Len() != maxItems {
		t.Errorf("%d records", d.Len())
	}
}

func TestNewTopicConfigs(t *testing.T) {
	w := newWorld(t, feature("metadata.version", 33), feature(metadata.EligibleReplicasFeature, 1))
	w.c.cfg.Settings = serverProperties(t, "log.retention.hours=1")
	given := func(text string) []kmsg.CreateTopicsRequestTopicConfig {
		var list []kmsg.CreateTopicsRequestTopicConfig
		for _, op := range operations(text) {
			list = append(list, kmsg.CreateTopicsRequestTopicConfig{Name: op.Name, Value: op.Value})
		}
		return list
	}
	for _, test := range []struct{ given, want, refused string }{
		{"SET segment.ms=1; SET min.insync.replicas= 2 ", "min.insync.replicas= 2 ; segment.ms=1; no ELR new", ""},
		{"SET segment.ms=1; SET segment.ms=2", "segment.ms=2", ""},
		{"SET segment.ms; SET flush.ms=1; SET x", "", "Null value not supported for topic configs: segment.ms,x"},
		{"SET x=1", "", "Unknown topic config name: x"},
	} {
		records, p := w.c.draft(w.end).newTopicConfigs("new", given(test.given))
		if got := settingsOf(records); got != test.want || p.message != test.refused {
			t.Errorf("%s: %q %s, want %q %s", test.given, got, p.message, test.want, test.refused)
		}
	}

	values := map[string]string{}
	for _, s := range w.c.draft(w.end).createdConfigs(given("SET segment.ms= 1 ")) {
		values[s.Name] = fmt.Sprint(text(s.Value), " ", s.Source)
	}
	want := map[string]string{"segment.ms": " 1  1", "retention.ms": "3600000 4", "flush.ms": "9223372036854775807 5"}
	for name, value := range want {
		if values[name] != value {
			t.Errorf("%s is %q, want %q", name, values[name], value)
		}
	}
	if len(values) != 37 {
		t.Errorf("%d configurations", len(values))
	}
}
