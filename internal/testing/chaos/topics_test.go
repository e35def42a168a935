//go:build linux

package chaos

import (
	"context"
	"math"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/testing/cluster"
)

// topicBrokers store the topics. They only register and send heartbeats.
var topicBrokers = []int32{101, 102, 103}

const (
	topicPause = 100 * time.Millisecond // between two topics, and between two heartbeats
	liveTopics = 10                     // older topics are deleted
)

// topics is a load that creates, grows, reassigns and deletes topics, while their brokers fall silent in turn.
type topics struct {
	load    *load
	silent  atomic.Int32 // the broker that sends no heartbeats
	ending  atomic.Bool
	ended   chan struct{}
	created []*topic
}

// topic is what the active controller has acknowledged about a topic.
type topic struct {
	name       string
	id         uuid.UUID
	partitions int
	replicas   []int32 // of partition 0; nil if no reassignment was acknowledged
	deleting   bool    // a deletion was sent
	deleted    bool
}

// startTopics adds topics to a running load.
func startTopics(l *load) *topics {
	w := &topics{load: l, ended: make(chan struct{})}
	for _, id := range topicBrokers {
		l.clients.Go(func() { w.runBroker(id) })
	}
	l.clients.Go(func() {
		defer close(w.ended)
		defer w.silent.Store(0)
		k := l.client(-1, nil)
		defer k.close()
		for i := 0; l.ctx.Err() == nil && !(w.ending.Load() && len(w.created) > liveTopics); i++ {
			w.silent.Store(topicBrokers[i/15%len(topicBrokers)]) // for longer than a session
			w.change(k, "topic-"+strconv.Itoa(i))
			sleep(l.ctx, topicPause)
		}
	})
	return w
}

// acknowledged sends q to the active controller once. It returns the response if that reports success, else nil.
func (k *client) acknowledged(q kmsg.Request) kmsg.Response {
	if k.find(k.load.ctx) != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(k.load.ctx, callTimeout)
	defer cancel()
	if r, err := k.connections[k.active].Do(ctx, q); err == nil && errorcode.Of(r) == 0 {
		return r
	}
	return nil
}

func (w *topics) runBroker(id int32) {
	k := w.load.client(-1, nil)
	defer k.close()
	q := registration(id, uuid.New(), w.load.bed.id)
	q.Features = slices.DeleteFunc(q.Features, func(f kmsg.BrokerRegistrationRequestFeature) bool {
		return f.Name == features.ClusterIDName // it marks a kstorage broker, which gets no replicas
	})
	var r *kmsg.BrokerRegistrationResponse
	for ; w.load.ctx.Err() == nil; sleep(w.load.ctx, topicPause) {
		if r == nil {
			r, _ = k.acknowledged(q).(*kmsg.BrokerRegistrationResponse)
		} else if w.silent.Load() != id {
			// It claims to have the whole log. A controller that has loaded a snapshot wants more than the broker's epoch.
			k.acknowledged(&kmsg.BrokerHeartbeatRequest{
				BrokerID: id, BrokerEpoch: r.BrokerEpoch, CurrentMetadataOffset: math.MaxInt32,
			})
		}
	}
}

// change creates a topic, grows it, reassigns it, and deletes an old one. It repeats no request: one without a response
// may still take effect.
func (w *topics) change(k *client, name string) {
	r, ok := k.acknowledged(createTopic(name)).(*kmsg.CreateTopicsResponse)
	if !ok {
		return
	}
	t := &topic{name: name, id: r.Topics[0].TopicID, partitions: int(r.Topics[0].NumPartitions)}
	w.created = append(w.created, t)
	grow := kmsg.NewPtrCreatePartitionsRequest()
	grow.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: name, Count: int32(t.partitions + 1)}}
	if k.acknowledged(grow) != nil {
		t.partitions++
	}
	if k.acknowledged(cluster.Reassignment(name, topicBrokers)) != nil {
		t.replicas = topicBrokers
	}
	if i := len(w.created) - 1 - liveTopics; i >= 0 {
		old, q := w.created[i], kmsg.NewPtrDeleteTopicsRequest()
		q.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: old.id}}
		old.deleting, old.deleted = true, k.acknowledged(q) != nil
	}
}

func createTopic(name string) *kmsg.CreateTopicsRequest {
	q := kmsg.NewPtrCreateTopicsRequest()
	q.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 2, ReplicationFactor: 3}}
	return q
}
