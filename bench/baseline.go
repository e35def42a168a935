//go:build bench && linux

package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"kstorage/bench/load"
	"kstorage/internal/kraft/wire"
)

var baselinePath = flag.String("baseline", "",
	"compare with this other build of kstorage: links or the snapshots of serving if only that section is named, "+
		"or else commits and topics")

const baseline system = "baseline"

// The speed of a disk drifts within seconds, so both builds run at once and take short turns. Two clusters of one
// build still differ by some percent, so it takes many pairs to detect a smaller difference.
const (
	baselinePairs = 16
	baselineTurn  = 100 * time.Millisecond
	baselineTurns = 40
)

// measureBaseline measures commits and topics of two builds, on several pairs of clusters.
func measureBaseline(l *lab) ([]*figure, error) {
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
		ratio, standardError := pairedRatio(f, sized(baselineTurns, 1))
		log.Printf("%s: %.3f× as fast as the baseline, standard error %.3f", f.name, ratio, standardError)
	}
	return all, nil
}

// pairedRatio returns how many times faster this build is, as the geometric mean over the pairs of clusters. All turns
// of a pair are summed, so that a slowdown in a few turns counts. The latency of a turn is its median.
func pairedRatio(f *figure, turns int) (ratio, standardError float64) {
	var n, sum, squares float64
	for first := 0; first < len(f.samples[ours]); first += turns {
		var own, other float64
		for i := first; i < first+turns; i++ {
			own, other = own+f.samples[ours][i], other+f.samples[baseline][i]
		}
		gain := math.Log(other / own)
		if f.rate {
			gain = -gain
		}
		n, sum, squares = n+1, sum+gain, squares+gain*gain
	}
	ratio = math.Exp(sum / n)
	return ratio, ratio * math.Sqrt((squares-sum*sum/n)/(n-1)/n)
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
		all.add(systems[i], commits.P50, figure{name: "commit latency, 1 client", unit: "ms", rivals: rivals})
	}
	// Topics come last, or the garbage collection of one build would delay the commits of the other.
	for turn := range 2 * sized(baselineTurns, 1) {
		i := turn % 2
		topics, err := load.Run(orderOf(topicClients, baselineTurn), func(ctx context.Context, client int) error {
			return createTopic(ctx, clients[i][client], 1, fmt.Sprint("topic-", created.Add(1)))
		})
		if err != nil {
			return err
		}
		all.add(systems[i], topics.PerSecond,
			figure{name: "CreateTopics, 16 clients", unit: perSecond, rate: true, rivals: rivals})
	}
	return nil
}
