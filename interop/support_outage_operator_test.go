//go:build interop

package interop

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
)

var (
	printedFirstStep = regexp.MustCompile(`(?m)^ ?1\. (.*)\n(?: {6}(.*)\n)?`)
	printedBrokers   = regexp.MustCompile(`brokers? (\d+(?:,\d+)*)`)
	printedRisk      = regexp.MustCompile(`can delete records of .*`)
)

// plan waits until the output of a command matches.
func (o *brokerOutage) plan(command, pattern string) string {
	o.t.Helper()
	return planUntil(o.t, command, regexp.MustCompile(pattern))
}

// follow runs elect and takes its first step, until each partition has a leader. It returns the last output.
func (o *brokerOutage) follow(command string) string {
	o.t.Helper()
	const maxRuns = 10
	for range maxRuns {
		r := paste(o.t, command)
		o.t.Log(r)
		if r.exit == 0 {
			return r.stdout
		}
		step := printedFirstStep.FindStringSubmatch(r.stdout)
		if step == nil {
			o.t.Fatal("elect has failed without a step")
		}
		o.takeStep(step[1])
		command = cmp.Or(step[2], command)
	}
	o.t.Fatal("the steps lead in a circle")
	return ""
}

func (o *brokerOutage) takeStep(text string) {
	for _, id := range brokersIn(printedRisk.FindString(text)) {
		o.copies[id] = o.t.TempDir()
		o.shell(id, "cp -a orders-* '"+o.copies[id]+"'")
	}
	verb, _, _ := strings.Cut(text, " ")
	switch verb {
	case "Elect":
	case "Start":
		o.start(brokersIn(text)...)
	case "Stop":
		for _, id := range brokersIn(text) {
			o.stop(id)
		}
	case "Wait":
		for id, release := range o.loading {
			release()
			o.cluster.servers[id].wait(o.t, started)
		}
	default:
		o.t.Fatalf("the operator does not understand this step: %s", text)
	}
}

// brokersIn returns the first list of brokers in a text.
func brokersIn(text string) (ids []int) {
	match := printedBrokers.FindStringSubmatch(text)
	if match == nil {
		return nil
	}
	for word := range strings.SplitSeq(match[1], ",") {
		id, _ := strconv.Atoi(word)
		ids = append(ids, id)
	}
	return ids
}
