//go:build bench && linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"time"

	"kstorage/features"
)

var describeRounds = []rounds{{ours, 45}, {kafka, 3}} // they take turns

func measureDescribe(l *lab) ([]*figure, error) {
	f := &figure{name: "`kfeatures describe`", unit: "ms", rivals: []rival{{kafka, 100}}}
	nodes, err := l.newCluster(kafka, 1)
	if err != nil {
		return nil, err
	}
	defer removeAll(nodes)
	if _, err := nodes[0].startUntil(nodes[0].active); err != nil {
		return nil, err
	}
	once := func(s system) (time.Duration, error) {
		command := l.features[s]("--bootstrap-controller", nodes[0].Address, "describe")
		var stderr bytes.Buffer
		command.Stderr = &stderr
		began := time.Now()
		out, err := command.Output()
		took := time.Since(began)
		if err == nil && !strings.Contains(string(out), "Feature: "+features.MetadataVersionName+" ") {
			err = errors.New("metadata.version is missing")
		}
		if err != nil {
			return 0, fmt.Errorf("%q: %w\n%s%s", command.Args, err, out, &stderr)
		}
		return took, nil
	}
	return []*figure{f}, f.measureCold(describeRounds, once)
}
