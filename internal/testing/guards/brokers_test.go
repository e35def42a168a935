package guards

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// handle lets the active controller decide a request.
func (w *world) handle(l *leadership, q kmsg.Request) kmsg.Response {
	draft, response := l.controller.Handle(w.now(), l.node.log().end(), q)
	w.appendDraft(l, draft)
	return response
}

func (w *world) appendRecords(l *leadership, records ...record.Record) {
	w.appendDraft(l, l.controller.Draft(l.node.log().end(), records))
}

// serveNodes is what the active controller does in one tick.
func (w *world) serveNodes(l *leadership) {
	for l.controller.Deadline() <= w.now() { // at its exact time, because a late controller extends the sessions
		w.appendDraft(l, l.controller.Tick(l.controller.Deadline(), l.node.log().end()))
	}
	for _, n := range w.nodesWhere(func(n *node) bool { return n.leader == l && !n.extra }) {
		if n.controller {
			w.registerController(l, n)
			w.autoJoin(l, n)
		}
		if n.broker && !n.onlyController {
			w.runBroker(l, n)
		}
	}
}

// supported returns the feature ranges of a Kafka node.
func (s shape) supported() []features.Range {
	return []features.Range{
		{Name: features.MetadataVersionName, Min: int16(features.Minimum), Max: int16(s.metadataVersion())},
		{Name: features.KRaftVersionName, Max: 1},
		{Name: metadata.EligibleReplicasFeature, Max: 1},
		{Name: futureFeature, Max: 1},
	}
}

func (w *world) registerController(l *leadership, n *node) {
	if r := l.controller.Image().Controller(n.id); r != nil && r.IncarnationID == n.incarnation {
		return
	}
	q := kmsg.NewPtrControllerRegistrationRequest()
	q.ControllerID = n.id
	q.IncarnationID = n.incarnation
	q.Listeners = []kmsg.ControllerRegistrationRequestListener{{Name: "CONTROLLER", Host: n.host, Port: controllerPort}}
	for _, r := range w.supported() {
		q.Features = append(q.Features,
			kmsg.ControllerRegistrationRequestFeature{Name: r.Name, MinSupportedVersion: r.Min, MaxSupportedVersion: r.Max})
	}
	w.handle(l, q)
}

func (w *world) runBroker(l *leadership, n *node) {
	if n.brokerEpoch == noBrokerEpoch {
		w.registerBroker(l, n)
		return
	}
	if !n.serves && !n.isCurrent() { // it has not caught up
		return
	}
	w.updateReplicas(l, n)
	response := w.handle(l, w.heartbeat(n)).(*kmsg.BrokerHeartbeatResponse)
	if response.ErrorCode != 0 { // a recovery has lost its registration
		n.brokerEpoch = noBrokerEpoch
		return
	}
	n.serves = n.serves || !response.IsFenced
}

func (w *world) registerBroker(l *leadership, n *node) {
	q := kmsg.NewPtrBrokerRegistrationRequest()
	q.Version = 4
	q.BrokerID = n.id
	q.ClusterID = n.clusterID()
	q.IncarnationID = n.incarnation
	q.Listeners = []kmsg.BrokerRegistrationRequestListener{{Name: "PLAINTEXT", Host: n.host, Port: brokerPort}}
	for _, r := range w.supported() {
		q.Features = append(q.Features,
			kmsg.BrokerRegistrationRequestFeature{Name: r.Name, MinSupportedVersion: r.Min, MaxSupportedVersion: r.Max})
	}
	q.PreviousBrokerEpoch = n.volumes[n.logDirs[0]].cleanEpoch
	for _, dir := range n.logDirs {
		q.LogDirs = append(q.LogDirs, n.volumes[dir].directoryID)
		q.PreviousBrokerEpoch = min(q.PreviousBrokerEpoch, n.volumes[dir].cleanEpoch)
	}
	if response := w.handle(l, q).(*kmsg.BrokerRegistrationResponse); response.ErrorCode == 0 {
		n.brokerEpoch = response.BrokerEpoch
	}
}

func (w *world) heartbeat(n *node) *kmsg.BrokerHeartbeatRequest {
	q := kmsg.NewPtrBrokerHeartbeatRequest()
	q.Version = 1
	q.BrokerID = n.id
	q.BrokerEpoch = n.brokerEpoch
	q.WantFence = n.loadsLogs
	q.CurrentMetadataOffset = int64(n.log().end()) - 1
	return q
}

// shutDown is the controlled shutdown of a broker. It ends after two heartbeats, with or without permission.
func (w *world) shutDown(l *leadership, n *node) {
	for range 2 {
		if l.ended {
			return
		}
		q := w.heartbeat(n)
		q.WantShutdown = true
		w.handle(l, q)
		w.fetch()
		for _, other := range w.nodesWhere(func(o *node) bool { return o != n && o.serves && o.leader == l }) {
			w.handle(l, w.heartbeat(other))
		}
	}
}

// changeMetadata commits a record, so that the nodes which do not get it fall behind.
func (w *world) changeMetadata() {
	for _, l := range w.leaderships() {
		value := fmt.Sprint(1_000_000 + w.now())
		change := &record.Config{ResourceType: config.OfTopic, ResourceName: "events", Name: "retention.ms", Value: &value}
		w.appendRecords(l, change)
	}
	w.fetch()
}
