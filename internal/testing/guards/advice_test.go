package guards

import (
	"regexp"
	"slices"
	"strings"

	"kstorage/internal/tools/election"
)

// advice is a printed step that the operator is taking. The step answers for each election until the cluster has
// settled, also for one that the controller makes by itself.
type advice struct {
	text string        // with the warnings of its command
	plan election.Plan // on which it rests; nil for a step of recover
}

var printedCopy = regexp.MustCompile(
	`can delete records of (brokers? \d+(?:,\d+)*)(?:, so first copy \w+ files of ([^.]*))?`)

// beginStep copies the files that a step or its warnings name. The caller ends the step with the returned function.
func (w *world) beginStep(a advice) (end func()) {
	all := slices.Collect(w.committedPartitions())
	for _, warning := range printedCopy.FindAllStringSubmatch(a.text, -1) {
		partitions := w.partitionsIn(warning[2])
		if warning[2] == "" {
			partitions = all
		}
		w.copyLogs(partitions, w.brokersIn(warning[1]))
	}
	if strings.Contains(a.text, election.StartWarning) {
		w.copyLogs(all, w.nodesWhere(func(n *node) bool { return n.broker }))
	}
	outer := w.advice
	w.advice = &a
	return func() { w.advice = outer }
}

func (w *world) copyLogs(partitions []partition, brokers []*node) {
	for _, p := range partitions {
		for _, n := range brokers {
			w.copies[p.name] = append(w.copies[p.name], n.logsOf(p)...)
		}
	}
}

// logsOf returns the logs of a partition on the disks of a node, mounted or not.
func (n *node) logsOf(p partition) (logs []*message) {
	for _, v := range n.survivingVolumes() {
		if r := v.replica(p); r != nil {
			logs = append(logs, r.last)
		}
	}
	return logs
}

// isCopied reports whether the operator has saved a record, and with it all earlier ones.
func (w *world) isCopied(p partition, m *message) bool {
	return slices.ContainsFunc(w.copies[p.name], func(log *message) bool { return m.promisesBeyond(log) == nil })
}

// hasRead reports whether the plan shows the logs of all these brokers.
func (a *advice) hasRead(p partition, brokers ...int32) bool {
	for _, d := range a.plan {
		for _, r := range d.Replicas {
			if d.Topic == p.topic.Name && d.Partition == p.ID && r.Log != nil {
				brokers = slices.DeleteFunc(brokers, func(id int32) bool { return id == r.Broker })
			}
		}
	}
	return len(brokers) == 0
}
