//go:build bench && linux

package main

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/bench/load"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
)

// measureLogging measures how much of the rate of CreateTopics a line for each topic costs. One controller runs
// alternately at the log levels INFO and WARN. The noise is a few percent, so a figure can be negative.
func measureLogging(l *lab) ([]*figure, error) {
	var all []*figure
	for _, clients := range []int{1, topicClients} {
		cost := &figure{name: fmt.Sprintf("CreateTopics, %d at a time: rate lost to logging", clients), unit: "%", limit: 10}
		if err := l.measureFleet(ours, 1, func(f *fleet) error { return f.measureLogging(clients, cost) }); err != nil {
			return nil, err
		}
		all = append(all, cost)
	}
	return all, nil
}

// measureLogging switches the level of one controller between short runs, so that both levels see the same machine and
// the same number of topics.
func (f *fleet) measureLogging(count int, cost *figure) error {
	clients := make([]*wire.Client, count)
	for i := range clients {
		clients[i] = f.newClient()
		defer clients[i].Close()
	}
	var created atomic.Int64
	create := func(ctx context.Context, client int) error {
		return createTopic(ctx, clients[client], 1, fmt.Sprint("topic-", created.Add(1)))
	}
	for range sized(60, 1) {
		rates := map[string]float64{}
		for _, level := range []string{"INFO", "WARN", "WARN", "INFO"} {
			if err := f.setLogLevel(level); err != nil {
				return err
			}
			r, err := load.Run(load.Order{Clients: count, Millis: 50}, create)
			if err != nil {
				return err
			}
			rates[level] += r.PerSecond
		}
		cost.add(ours, 100*(1-rates["INFO"]/rates["WARN"]))
	}
	return nil
}

func (f *fleet) setLogLevel(level string) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: fmt.Sprint(f.leader.ID),
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "root", Value: &level}},
	}}
	r, err := f.client.Do(ctx, q)
	if err != nil {
		return err
	}
	return failed(r, errorcode.Of(r))
}
