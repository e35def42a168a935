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
	for _, q := range quorums {
		for _, s := range slices.Repeat([]system{ours, baseline, baseline, ours}, 2) {
			add := func(name, unit string, _, sample float64) {
				all.add(s, sample, figure{
					name: q.name + ": " + name, unit: unit, rate: unit != "ms", rivals: []rival{{baseline, 0}},
				})
			}
			err := l.measureFleet(s, q.controllers, func(f *fleet) error {
				r, err := load.Run(load.Order{Clients: 1, Millis: int(commitTime.Milliseconds())},
					func(ctx context.Context, _ int) error { return f.leader.commit(ctx) })
				if err != nil {
					return err
				}
				add("commit, 1 client, p50", "ms", 0, r.P50)
				add("commit, 1 client, p99", "ms", 0, r.P99)
				return f.measureTopics(warmup, add)
			})
			if err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}
