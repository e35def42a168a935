package monitor

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// allMetrics returns the exposition of a node that has every metric.
func allMetrics() string {
	s := leading()
	s.Process.VirtualBytes = 1
	return string(metrics(s))
}

const referenceHead = `# Metrics

<!-- Written by go test ./internal/server/monitor -update -->

A node that runs with --metrics-listen serves these metrics at /metrics. [Monitoring](monitoring.md) shows how to scrape
them. The metrics that begin with kafka_ also exist in Kafka, and have the names that Prometheus's JMX exporter gives
them there. A node serves only the metrics of its own roles.

| name | type | labels | meaning |
| --- | --- | --- | --- |
`

func TestReference(t *testing.T) {
	var rows []string
	family := regexp.MustCompile(`# HELP (\w+) (.*)\n# TYPE \w+ (\w+)\n(\w.*)?`)
	for _, m := range family.FindAllStringSubmatch(allMetrics(), -1) {
		var labels []string
		for _, label := range labelPart.FindAllStringSubmatch(m[4], -1) {
			labels = append(labels, label[1])
		}
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s | %s |\n", m[1], m[3], strings.Join(labels, ", "), m[2]))
	}
	slices.Sort(rows)
	golden(t, "../../../../docs/metrics.md", []byte(referenceHead+strings.Join(rows, "")))
}

func TestAlertsUseKnownMetrics(t *testing.T) {
	rules, err := os.ReadFile("../../../examples/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	known := allMetrics()
	for _, name := range regexp.MustCompile(`\b(kafka|kstorage)_[\w?]+`).FindAllString(string(rules), -1) {
		if !regexp.MustCompile(`\n` + name + `[ {]`).MatchString(known) {
			t.Errorf("there is no metric %s", name)
		}
	}
}

func TestAlertsFire(t *testing.T) {
	if _, err := exec.LookPath("promtool"); err != nil {
		if os.Getenv("CI") == "true" {
			t.Fatal(err) // .ci/run provides it
		}
		t.Skip("needs promtool, which comes with Prometheus")
	}
	if out, err := exec.Command("promtool", "test", "rules", "testdata/alerts_test.yml").CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
