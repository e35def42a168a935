//go:build interop && linux

package drill

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/testing/cluster"
)

// A throttle stands in for large partitions, so that the repairs go on while brokers still copy. An empty broker needs
// about 20 seconds for the first records of the topic, and a move about a minute.
const (
	bytesPerSecond = 32 << 10
	ballastBytes   = 16 << 10
	ballastRecords = 54
	movedRecords   = 150
	movedTopic     = "moved"
)

// submit repeats a request until the cluster accepts it.
func (p *producer) submit(what string, q kmsg.Request) {
	p.await(what, func() bool {
		response, err := p.client.Request(p.Context(), q)
		return err == nil && errorcode.Of(response) == 0
	})
}

func (p *producer) throttle() {
	for _, m := range p.brokers() {
		q := kmsg.NewPtrIncrementalAlterConfigsRequest()
		q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBroker,
			ResourceName: fmt.Sprint(m.id),
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
				{Name: "follower.replication.throttled.rate", Value: new(fmt.Sprint(bytesPerSecond))},
			},
		}}
		p.submit("the copies are throttled", q)
	}
}

// moveReplicas returns the replicas of movedTopic. The broker of the first lost site gives way to a surviving one.
func (d *drill) moveReplicas() (source, target []int32) {
	var struck []*machine
	for _, site := range d.sites {
		struck = append(struck, d.brokers()[site-1])
	}
	order := append(struck, except(d.brokers(), struck)...)
	leaving, staying, coming := int32(order[0].id), int32(order[1].id), int32(order[2].id)
	return []int32{leaving, staying}, []int32{coming, staying}
}

// startMove fills movedTopic, with one record in each batch, and begins its reassignment.
func (p *producer) startMove() {
	source, target := p.moveReplicas()
	p.await("the topic for the move is created", func() bool { return p.createTopic(movedTopic, source) })
	for range movedRecords {
		p.await("a record for the move is written", func() bool {
			record := &kgo.Record{Topic: movedTopic, Value: make([]byte, ballastBytes)}
			return p.client.ProduceSync(p.Context(), record).FirstErr() == nil
		})
	}
	p.submit("the move begins", cluster.Reassignment(movedTopic, target))
	p.await("the new replica copies", func() bool { return p.machine(int(target[0])).batches(movedTopic, 0) != nil })
}

// checkMove requires that the move ends, and that its target has as many records as the best surviving log.
func (p *producer) checkMove(surviving int) {
	_, target := p.moveReplicas()
	p.await("the move reaches its target", func() bool {
		partitions, _ := p.partitions(p.brokers()[0], movedTopic)
		return partitions != nil && slices.Equal(partitions[0].Replicas, target) && len(partitions[0].ISR) == len(target)
	})
	for _, id := range target {
		if stored := len(p.machine(int(id)).batches(movedTopic, 0)); stored < surviving {
			p.Errorf("broker %d has %d of the %d surviving records of the move", id, stored, surviving)
		}
	}
}
