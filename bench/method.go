//go:build bench && linux

package main

import (
	"flag"
	"fmt"
	"log"
	"slices"
	"time"

	"kstorage/bench/load"
)

// Every comparison follows these rules:
//
//   - A running server is warmed up by a count of requests. Java compiles a method after a count of calls, so a fixed
//     time would measure the compiler on a slow machine. Starts and tools stay cold, as users have them.
//   - The systems take turns, because the speed of a machine drifts.
//   - A table shows medians. It shows their ratio only if the same system is better in each round.

var warmUpFactor = flag.Int("warmup", 1, "multiply each warm-up by this `factor`, to check that it is long enough")

const (
	warmUpSteps = 20
	rateRounds  = 9
	rateTurn    = time.Second
)

// warmUpCount returns how many requests warm up a system, if Kafka needs forKafka. The others have no code to compile.
func warmUpCount(s system, forKafka int) int {
	count := forKafka * *warmUpFactor
	if s != kafka && s != kafkaNow {
		count = (count + 9) / 10
	}
	return sized(count, min(count, 1))
}

// rounds is how often a system is measured. Systems that take milliseconds are measured more often.
type rounds struct {
	system system
	count  int
}

// measureCold measures starts or tools. The first run of each system does not count, because it reads the files from
// the disk.
func (f *figure) measureCold(all []rounds, once func(system) (time.Duration, error)) error {
	for _, r := range all {
		if _, err := once(r.system); err != nil {
			return err
		}
	}
	most := slices.MaxFunc(all, func(a, b rounds) int { return a.count - b.count }).count
	for i := range sized(most, 1) {
		for _, r := range all {
			if i%(most/r.count) != 0 {
				continue
			}
			took, err := once(r.system)
			if err != nil {
				return err
			}
			f.add(r.system, milliseconds(took))
		}
	}
	return nil
}

// inTurn gives each running cluster so many turns.
func (all contest) inTurn(rounds int, work func(*contestant) error) error {
	for range sized(rounds, 1) {
		if err := all.each(work); err != nil {
			return err
		}
	}
	return nil
}

// warmUp repeats a large operation, such as a fencing, on each cluster.
func (all contest) warmUp(forKafka int, operation func(*contestant) error) error {
	return all.each(func(c *contestant) error {
		for range warmUpCount(c.system, forKafka) {
			if err := operation(c); err != nil {
				return err
			}
		}
		return nil
	})
}

// workload is one row of a table of rates.
type workload struct {
	name    string
	clients int
	warmUp  int // requests; see warmUpCount
	run     func(*contestant, load.Order) (load.Result, error)
}

// compareRates measures the workloads. The first contestant is kstorage.
func (all contest) compareRates(rivals []rival, workloads ...workload) (figures, error) {
	if err := all.each(func(c *contestant) error { return c.warmUpRates(workloads) }); err != nil {
		return nil, err
	}
	var rates figures
	for _, w := range slices.Repeat(workloads, sized(rateRounds, 1)) {
		f := figure{name: w.name, unit: perSecond, rate: true, subject: all[0].system, rivals: rivals}
		err := all.each(func(c *contestant) error {
			r, err := w.run(c, orderOf(w.clients, rateTurn))
			if err == nil {
				rates.add(c.system, r.PerSecond, f)
			}
			return err
		})
		if err != nil {
			return rates, fmt.Errorf("%s: %w", w.name, err)
		}
	}
	return rates, nil
}

// warmUpRates mixes the workloads, because Java discards compiled code when a new workload takes other branches. It
// logs the rates, whose last ones should be steady.
func (c *contestant) warmUpRates(workloads []workload) error {
	var rates figures
	steps := warmUpSteps * *warmUpFactor
	for _, w := range slices.Repeat(workloads, sized(steps, 1)) {
		records := warmUpCount(c.system, w.warmUp) / steps
		r, err := w.run(c, load.Order{Clients: w.clients, Records: records})
		if err != nil {
			return fmt.Errorf("warm up %s: %w", w.name, err)
		}
		rates.add(c.system, r.PerSecond, figure{name: w.name})
	}
	for _, f := range rates {
		log.Printf("%s: %s: rates of the warm-up: %.0f", f.name, c.system, f.samples[c.system])
	}
	return nil
}

func orderOf(clients int, d time.Duration) load.Order {
	return load.Order{Clients: clients, Millis: int(d.Milliseconds())}
}

// isTie reports whether kstorage is better than a rival in some rounds, and worse in others. If one of them has more
// samples, the median of those in a round counts.
func (f *figure) isTie(s system) bool {
	own, other := f.samples[f.own()], f.samples[s]
	rounds := min(len(own), len(other))
	inRound := func(samples []float64, i int) float64 {
		return quantile(samples[i*len(samples)/rounds:(i+1)*len(samples)/rounds], 0.5)
	}
	higher := 0
	for i := range rounds {
		if inRound(own, i) > inRound(other, i) {
			higher++
		}
	}
	return higher > 0 && higher < rounds
}
