//go:build bench && linux

package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// section is one table of results.
type section struct {
	name     string
	seconds  int // that it takes on two idle cores, roughly
	measure  measurement
	programs []string // that it needs beside kstorage; see sources
}

// A measurement that fails may still return the figures that it has.
type measurement func(*lab) ([]*figure, error)

// published are the sections of docs/benchmarks.md, in its order. They run by default.
var published = []section{
	{"producer", 480, measureProducer, nil},
	{"fencing", 490, measureFencing, nil},
	{"restart", 70, measureRestart, nil},
	{"controller", 200, together(measureStart, measureIdle, measureFailover), []string{"etcd", "etcdput"}},
	{"bootstrap", 90, measureBootstrap, nil},
	{"tools", 160, together(measureTools, measureDescribe, measureDump), []string{"kfeatures"}},
	{"topics", 390, measureTopics, nil},
	{"servers", 340, measureServers, []string{"etcd", "etcdput"}},
	{"commits", 120, measureCommits, []string{"commit", "etcdraft", "hashicorpraft"}},
	{"serving", 520, together(measureSnapshots, measureFetches), nil},
	{"million", 300, measureLargeRestart, nil},
	{"commands", 120, together(measureAuto, measureJoin, measureElect), nil},
	{"sizing", 400, measureSizing, nil},
	{"recover", 60, together(measureRecover, measureRunningRecover), nil},
}

// optional sections run only by name.
var optional = []section{
	{"observers", 240, measureObservers, nil},
	{"replay", 120, measureReplay, nil},
	{"secured", 300, measureSecured, nil},
	{"backup", 60, measureBackup, nil},
	{"logging", 28, measureLogging, nil},
	{"scale", 180, measureScale, nil},
	{"links", 400, measureLinks, nil},
}

// timeout ends a section that hangs. A slow machine can need three times the usual time, and the rest is a margin.
func (s section) timeout() time.Duration {
	return time.Duration(s.seconds)*time.Second*5*time.Duration(*warmUpFactor) + time.Minute
}

func together(parts ...measurement) measurement {
	return func(l *lab) (all []*figure, err error) {
		for _, measure := range parts {
			some, failure := measure(l)
			all, err = append(all, some...), errors.Join(err, failure)
		}
		return all, err
	}
}

func selectSections(names []string) (selected []section, err error) {
	switch {
	case *baselinePath != "" && slices.Equal(names, []string{"serving"}):
		return []section{{"serving", 250, measureSnapshotsOfBaseline, nil}}, nil
	case *baselinePath != "" && !slices.Equal(names, []string{"links"}):
		return []section{{"baseline", 310, measureBaseline, nil}}, nil
	case len(names) == 0:
		return published, nil
	}
	known := map[string]section{}
	for _, s := range slices.Concat(published, optional) {
		known[s.name] = s
	}
	for _, name := range names {
		s, ok := known[name]
		if !ok {
			return nil, fmt.Errorf("unknown section %q: choose from %v", name, slices.Sorted(maps.Keys(known)))
		}
		selected = append(selected, s)
	}
	return selected, nil
}
