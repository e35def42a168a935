//go:build bench && linux

package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math"
	"os/exec"
	"slices"
	"sync/atomic"
	"time"

	"kstorage/bench/load"
	"kstorage/internal/wire"
)

var baselinePath = flag.String("baseline", "", "compare with this other build of kstorage, and measure nothing else")

const baseline system = "baseline"

// The speed of a disk drifts within seconds, so both builds run at once and take short turns. Two clusters of one
// build still differ by some percent, so it takes many pairs to see less.
const (
	baselinePairs = 16
	baselineTurn  = 100 * time.Millisecond
	baselineTurns = 40
)

// measureBaseline measures commits and topics of two builds, on several pairs of clusters.
func measureBaseline(l *lab) ([]*figure, error) {
	l.commands[baseline] = func(config string) *exec.Cmd { return exec.Command(*baselinePath, "start", "-c", config) }
	var all figures
	for _, pair := range slices.Repeat([][2]system{{ours, baseline}, {baseline, ours}}, sized(baselinePairs/2, 1)) {
		err := l.measureFleet(pair[0], quorumSize, func(first *fleet) error {
			return l.measureFleet(pair[1], quorumSize, func(second *fleet) error {
				return alternateBuilds(&all, pair, [2]*fleet{first, second})
			})
		})
		if err != nil {
			return all, err
		}
	}
	for _, f := range all {
		mean, standardError := pairedRatio(f, sized(baselineTurns, 1))
		log.Printf("%s: turn by turn %.3f×, standard error %.3f", f.name, mean, standardError)
	}
	return all, nil
}

// pairedRatio returns how many times better this build is. Each pair of clusters counts as one measurement: the median
// ratio of its adjacent turns.
func pairedRatio(f *figure, turns int) (mean, standardError float64) {
	var ratios []float64
	for i, own := range f.samples[ours] {
		ratio := f.samples[baseline][i] / own
		if f.rate {
			ratio = 1 / ratio
		}
		ratios = append(ratios, ratio)
	}
	var n, sum, squares float64
	for pair := range slices.Chunk(ratios, turns) {
		median := quantile(pair, 0.5)
		n, sum, squares = n+1, sum+median, squares+median*median
	}
	return sum / n, math.Sqrt((squares - sum*sum/n) / (n - 1) / n)
}

func alternateBuilds(all *figures, systems [2]system, fleets [2]*fleet) error {
	var clients [2][topicClients]*wire.Client
	for i, f := range fleets {
		for j := range topicClients {
			clients[i][j] = f.newClient()
			defer clients[i][j].Close()
		}
	}
	var created atomic.Int64
	rivals := []rival{{baseline, 0}}
	for turn := range 2 * sized(baselineTurns, 1) {
		i := turn % 2
		commits, err := load.Run(orderOf(1, baselineTurn), func(ctx context.Context, _ int) error {
			return fleets[i].leader.commit(ctx)
		})
		if err != nil {
			return err
		}
		topics, err := load.Run(orderOf(topicClients, baselineTurn), func(ctx context.Context, client int) error {
			return createTopics(ctx, clients[i][client], 1, fmt.Sprint("topic-", created.Add(1)))
		})
		if err != nil {
			return err
		}
		all.add(systems[i], commits.P50, figure{name: "commit latency, 1 client", unit: "ms", rivals: rivals})
		all.add(systems[i], topics.PerSecond,
			figure{name: "CreateTopics, 16 clients", unit: perSecond, rate: true, rivals: rivals})
	}
	return nil
}
