package monitor

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// left has the metrics of Kafka that a kstorage node leaves out, and why.
var left = map[string]string{
	"kafka_server_raft_metrics_poll_idle_ratio_avg":                      "about a thread of Kafka",
	"kafka_server_raft_metrics_number_unknown_voter_connections":         "about a cache of Kafka",
	"kafka_server_metadataloader_avgidleratio":                           "about a thread of Kafka",
	"kafka_controller_kafkacontroller_eventqueueoperationsstartedcount":  "about a queue of Kafka",
	"kafka_controller_kafkacontroller_eventqueueoperationstimedoutcount": "about a queue of Kafka",
	"kafka_controller_kafkacontroller_timedoutbrokerheartbeatcount":      "about a queue of Kafka",
	"kafka_controller_kafkacontroller_timesincelastheartbeatreceivedms":  "the state of the brokers shows it",
	"kafka_controller_kafkacontroller_ignoredstaticvoters":               "a node stops if settings and log disagree",
	"kafka_server_broker_metadata_metrics_ignored_static_voters":         "as above",
}

// TestNames compares names and labels with those that the JMX exporter gives the metrics of a real node.
func TestNames(t *testing.T) {
	text, err := os.ReadFile("testdata/kafka-4.4.0.jmx")
	if err != nil {
		t.Fatal(err)
	}
	theirs := map[string]string{}
	for line := range strings.Lines(string(text)) {
		if name, label, ok := exported(strings.TrimSpace(line)); ok {
			theirs[name] = label
		}
	}
	ours := map[string]string{}
	for line := range strings.Lines(string(metrics(leading()))) {
		if m := regexp.MustCompile(`^(kafka_\w+)(?:\{(\w+)=)?`).FindStringSubmatch(line); m != nil {
			ours[m[1]] = m[2]
		}
	}
	delete(ours, "kafka_server_raft_metrics_current_state") // of older rules
	for _, name := range slices.Sorted(maps.Keys(ours)) {
		if label, ok := theirs[name]; !ok || label != ours[name] || left[name] != "" {
			t.Errorf("%s{%s}: known to a real node: %v, with the label %q", name, ours[name], ok, label)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(theirs)) {
		if _, ok := ours[name]; !ok && left[name] == "" {
			t.Errorf("%s is missing without a reason", name)
		}
	}
}

var (
	plainBean = regexp.MustCompile(`^(kafka)\.(server):type=([\w-]+) \| ([a-z-]+) = (.*)$`)
	namedBean = regexp.MustCompile(`^(kafka)\.(\w+):type=(\w+),name=(\w+)(?:,(\w+)=\S+)? \| Value = `)
)

// exported returns the name of a metric and of its label by the rules of the exporter. Values that are texts become no
// metric, except for the state of the node.
func exported(line string) (name, label string, ok bool) {
	if m := plainBean.FindStringSubmatch(line); m != nil {
		switch m[4] {
		case "current-state":
			return "kafka_server_raft_metrics_current_state_info", "state", true
		case "current-vote-directory-id":
			return "", "", false
		}
		name = strings.Join(m[1:5], "_")
	} else if m := namedBean.FindStringSubmatch(line); m != nil {
		name, label = strings.Join(m[1:5], "_"), m[5]
	} else {
		return "", "", false
	}
	return strings.ToLower(strings.ReplaceAll(name, "-", "_")), label, true
}
