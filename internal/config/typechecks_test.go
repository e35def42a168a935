package config

import (
	"path/filepath"
	"strings"
	"testing"

	"kstorage/features"
)

// The tests of the command compare the refusals with each release. This one compares what each release accepts.
func TestNoAcceptedValueHasTheWrongType(t *testing.T) {
	type accepted struct {
		Key    string
		Values []string
	}
	for _, server := range features.Releases() {
		recordings, _ := filepath.Glob("testdata/releases/" + server.String() + ".*-values.jsonl")
		if len(recordings) != 1 {
			t.Fatalf("Kafka %v has the recordings %q", server, recordings)
		}
		for _, s := range kafkaCases[accepted](t, strings.TrimPrefix(recordings[0], "testdata/")) {
			for _, value := range s.Values {
				l := newLoader(Input{}, nil)
				p := property{resolved: value}
				p.Key = s.Key
				l.add(p)
				if err := l.CheckTypes(server); err != nil {
					t.Errorf("Kafka %v accepts %s=%s: %v", server, s.Key, value, err)
				}
			}
		}
	}
}

func TestTypeOfAProvidedValue(t *testing.T) {
	for _, key := range []string{"log.retention.hours", "zookeeper.session.timeout.ms"} {
		for _, c := range []struct {
			name, lines string
			isRefused   bool
		}{
			{"only Java has the provider", otherProvider + key + "=${p:path:key}", false},
			{"the file is missing", fileProvider + key + "=${p:$WORK/missing:key}", false},
			{"there is no provider", key + "=${p:path:key}", true},
		} {
			conf, err := kafkaCase{Base: "combined", Lines: c.lines}.loadLeniently(t)
			if err != nil {
				t.Fatal(err)
			}
			if err := conf.CheckTypes(features.OldestRelease()); (err != nil) != c.isRefused {
				t.Errorf("%s, if %s: %v", key, c.name, err)
			}
		}
	}
}
