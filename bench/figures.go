//go:build bench && linux

package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// system is a system to measure.
type system string

const (
	ours  system = "kstorage"
	kafka system = "Apache Kafka"
)

// figure has the samples of a measurement, of kstorage and of other systems. Less is better, unless it is a rate.
type figure struct {
	name, unit string
	rate       bool
	unlisted   bool    // it only checks a goal, and no table shows it
	limit      float64 // kstorage must stay below it; 0 if there is none
	maxRatio   float64 // no ratio should exceed it; 0 if there is none
	subject    system  // stands for kstorage, if that is not ours
	rivals     []rival
	samples    map[system][]float64
}

const perSecond = "/s"

// rival is a system that kstorage is compared with.
type rival struct {
	system system
	target float64 // kstorage should be at least so many times better; 0 if there is no target
}

func (f *figure) add(s system, sample float64) {
	if f.samples == nil {
		f.samples = make(map[system][]float64)
	}
	f.samples[s] = append(f.samples[s], sample)
}

// figures collects samples in the order in which their figures first get one.
type figures []*figure

// add adds a sample to the figure with the name of f. f describes a new figure.
func (all *figures) add(s system, sample float64, f figure) {
	at := slices.IndexFunc(*all, func(known *figure) bool { return known.name == f.name })
	if at < 0 {
		at = len(*all)
		*all = append(*all, &f)
	}
	(*all)[at].add(s, sample)
}

// own returns the system that the rivals are compared with.
func (f *figure) own() system { return cmp.Or(f.subject, ours) }

func (f *figure) median(s system) float64 { return quantile(f.samples[s], 0.5) }

// ratio returns how many times better kstorage is, or NaN if a system has no samples.
func (f *figure) ratio(s system) float64 {
	if f.rate {
		return f.median(f.own()) / f.median(s)
	}
	return f.median(s) / f.median(f.own())
}

// misses returns the goals that the figure does not reach.
func (f *figure) misses() (goals []string) {
	if f.limit > 0 && f.median(f.own()) >= f.limit {
		goals = append(goals, fmt.Sprintf("below %g %s", f.limit, f.unit))
	}
	for _, r := range f.rivals {
		switch ratio := f.ratio(r.system); {
		case ratio < r.target:
			goals = append(goals, fmt.Sprintf("at least %.3g× for %s", r.target, r.system))
		case f.maxRatio > 0 && ratio > f.maxRatio:
			goals = append(goals, fmt.Sprintf("at most %g× for %s", f.maxRatio, r.system))
		}
	}
	return goals
}

// quantile returns the q-quantile of samples. It interpolates between two samples.
func quantile(samples []float64, q float64) float64 {
	if len(samples) == 0 {
		return math.NaN()
	}
	s := slices.Sorted(slices.Values(samples))
	at := q * float64(len(s)-1)
	i := int(at)
	if i+1 == len(s) {
		return s[i]
	}
	return s[i] + (at-float64(i))*(s[i+1]-s[i])
}
