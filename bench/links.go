//go:build bench && linux

package main

import (
	"errors"
	"fmt"
	"strings"
)

const (
	linkBrokers = 500

	// maxTimeOverBaseline is the highest allowed ratio of our time to that of the baseline.
	maxTimeOverBaseline = 1.1
	// maxExtraTimeouts is how many more requests may time out than with the baseline. Timeouts hardly add to the time
	// while other brokers fill the link.
	maxExtraTimeouts = 20
)

// linkLoads are links on which responses that are too large arrive after the brokers' timeout.
var linkLoads = []servingLoad{
	{name: "60 brokers at 100 Mbit/s", brokers: 60, gigabits: 0.1},
	{name: "200 brokers at 400 Mbit/s", brokers: 200, gigabits: 0.4},
	{name: "500 brokers at 1 Gbit/s", brokers: linkBrokers, gigabits: 1},
	{name: "60 at 100 Mbit/s, 440 on a fast link", brokers: linkBrokers, gigabits: 0.1, fastBrokers: 440},
	{name: "50 at 1 Gbit/s, 450 join them", brokers: linkBrokers, gigabits: 1, lateBrokers: 450},
	{
		name: "10 at 100 Mbit/s, 50 join them, 440 on a fast link", brokers: linkBrokers, gigabits: 0.1,
		fastBrokers: 440, lateBrokers: 50,
	},
}

// measureLinks lets brokers with TLS download a snapshot over slow and mixed links. It fails if a broker does not
// finish, or if the brokers fare much worse than with the baseline.
func measureLinks(l *lab) ([]*figure, error) {
	if err := l.makeCertificates(); err != nil {
		return nil, err
	}
	systems := []system{ours}
	if *baselinePath != "" {
		systems = append(systems, baseline)
	}
	configure := func(n *node) error { return errors.Join(l.encrypt(n), n.snapshotOften()) }
	all, err := startContest(l.servingCluster(configure), systems...)
	if err != nil {
		return nil, err
	}
	defer all.close()
	snapshots, err := l.prepareSnapshots(all, sized(linkBrokers, 10))
	if err != nil {
		return nil, err
	}
	var costs figures
	for _, sl := range sized(linkLoads, []servingLoad{{name: "quick", brokers: 10, gigabits: 1}}) {
		sl.prepare = func(s *serving) { s.needSnapshot(snapshots[s.system].id) }
		if err := sl.compare(all, longLoadRounds, &costs); err != nil {
			return costs, err
		}
	}
	return costs, compareWithBaseline(costs)
}

// compareWithBaseline makes the baseline the rival of all figures, and returns an error for each that is much worse.
func compareWithBaseline(costs figures) (err error) {
	for _, f := range costs {
		f.rivals = []rival{{baseline, 0}}
		own, other := f.median(ours), f.median(baseline) // NaN without a baseline
		isSlower := strings.HasSuffix(f.name, ": time") && own > other*maxTimeOverBaseline
		timesOutMore := strings.HasSuffix(f.name, ": timeouts") && own > other+maxExtraTimeouts
		if isSlower || timesOutMore {
			err = errors.Join(err, fmt.Errorf("%s: %s, but %s with the baseline", f.name, rounded(own), rounded(other)))
		}
	}
	return err
}
