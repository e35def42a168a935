//go:build bench && linux

package main

import (
	"context"
	"flag"
	"os/exec"
	"slices"

	"kstorage/bench/load"
)

var baselinePath = flag.String("baseline", "", "compare with this other build of kstorage, and measure nothing else")

const baseline system = "baseline"

// measureBaseline measures commits and topics of two builds. Their order cancels a steady drift of the machine's speed.
func measureBaseline(l *lab) ([]*figure, error) {
	l.commands[baseline] = func(config string) *exec.Cmd { return exec.Command(*baselinePath, "start", "-c", config) }
	var all figures
	for _, s := range slices.Repeat([]system{ours, baseline, baseline, ours}, sized(4, 1)) {
		add := func(name string, sample float64) {
			all.add(s, sample, figure{name: name, unit: perSecond, rate: true, rivals: []rival{{baseline, 0}}})
		}
		err := l.measureFleet(s, quorumSize, func(f *fleet) error {
			r, err := load.Run(orderOf(1, commitTime), func(ctx context.Context, _ int) error { return f.leader.commit(ctx) })
			if err != nil {
				return err
			}
			add("commits, 1 client", r.PerSecond)
			return f.measureTopics(warmup, add)
		})
		if err != nil {
			return all, err
		}
	}
	return all, nil
}
