package replica

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// active is the active controller of one epoch: it writes decisions, and defers their responses until the commit.
type active struct {
	controller *controller.Controller
	writer     writer
	host       MetadataHost
	events     *eventLog

	deferred  []deferred              // ascending by end
	connected func(broker int32) bool // see BrokerCrashed
}

// deferred is a response that is sent when the log below end is committed and loaded.
type deferred struct {
	end      raft.Offset
	request  kmsg.Request
	response kmsg.Response
	send     func(kmsg.Response)
}

func notController(q kmsg.Request) kmsg.Response { return errorcode.Refuse(q, kerr.NotController.Code) }

// decide writes the records for a request, and returns the response that is valid once they are committed.
func (a *active) decide(sender Sender, q kmsg.Request) (response kmsg.Response, err error) {
	if q, ok := q.(*kmsg.UpdateFeaturesRequest); ok {
		return a.updateFeatures(sender, q)
	}
	err = a.write(sender, func(next raft.Offset) (d *controller.Draft) {
		d, response = a.controller.Handle(a.host.Now(), next, q)
		return d
	})
	if response == nil {
		why := "kstorage controllers do not support " + kmsg.NameForKey(q.Key()) + "."
		return errorcode.Response(q, kerr.UnsupportedVersion.Code, why), err
	}
	if e, ok := controller.Refusal(q, response); ok {
		a.events.refused(a.host.Now(), e, sender)
	}
	return response, err
}

// updateFeatures raises kraft.version first, which belongs to the core, and then appends the rest. All checks come
// before both steps, and a crash between the steps leaves a valid state.
func (a *active) updateFeatures(sender Sender, q *kmsg.UpdateFeaturesRequest) (kmsg.Response, error) {
	update := a.controller.UpdateFeatures(q)
	if level := update.KRaftVersion; level > 0 {
		response, err := a.host.Call(
			&raft.UpgradeRequest{Epoch: a.writer.epoch, Version: level, ValidateOnly: q.ValidateOnly})
		if err != nil {
			return nil, err
		}
		switch r := response.(*raft.UpgradeResponse); r.Code {
		case raft.NoError:
		case raft.NotLeaderOrFollower:
			a.writer.deposed = true
		default:
			update.FailKRaftVersion(int16(r.Code), r.Message)
		}
	}
	draft := func(next raft.Offset) *controller.Draft { return a.controller.FeatureDraft(next, &update) }
	return update.Response, a.write(sender, draft)
}

// deadline returns when tick has work.
func (a *active) deadline() raft.Millis {
	if at, ok := a.controller.SuspectDeadline(); ok {
		return min(at, a.controller.Deadline())
	}
	return a.controller.Deadline()
}

// tick runs one periodic task, or else checks the suspect. A broker that waits for the response to a heartbeat is
// alive.
func (a *active) tick() error {
	if a.controller.Deadline() > a.host.Now() {
		return a.checkSuspect()
	}
	for _, d := range a.deferred {
		if q, ok := d.request.(*kmsg.BrokerHeartbeatRequest); ok {
			a.controller.TouchSession(a.host.Now(), q)
		}
	}
	return a.write(nil, func(next raft.Offset) *controller.Draft { return a.controller.Tick(a.host.Now(), next) })
}

func (a *active) writeRecords(records []record.Record) error {
	return a.write(nil, func(next raft.Offset) *controller.Draft { return a.controller.Draft(next, records) })
}

// write appends the draft that decide returns for the log's end, if any. decide is called again when control records
// have moved that end. Nothing is written once the leadership is lost.
func (a *active) write(sender Sender, decide func(next raft.Offset) *controller.Draft) error {
	for !a.writer.deposed {
		d := decide(a.writer.end)
		if d.Len() == 0 {
			return nil
		}
		if complete, err := a.writer.append(d); err != nil {
			return err
		} else if complete {
			a.controller.Appended(d)
			a.events.appended(a.writer.end, d, sender)
			a.writer.addPending(a.controller.Image())
			return nil
		} else if a.writer.sizeBytes > 0 { // deposed after the first batches, which may still be committed
			a.events.appended(neverCommitted, d, sender)
		}
	}
	return nil
}

// respond sends a response as soon as the records that it depends on are committed. The log below loaded is committed.
func (a *active) respond(loaded raft.Offset, q kmsg.Request, response kmsg.Response, send func(kmsg.Response)) {
	switch {
	case a.writer.deposed:
		send(notController(q))
	case loaded >= a.writer.end, a.controller.CanRespond(q, loaded):
		send(response)
	default:
		a.deferred = append(a.deferred, deferred{a.writer.end, q, response, send})
	}
}

// release logs the decisions and sends the responses that depend only on the log below loaded.
func (a *active) release(loaded raft.Offset) {
	a.events.committed(loaded)
	n := 0
	for ; n < len(a.deferred) && a.deferred[n].end <= loaded; n++ {
		a.deferred[n].send(a.deferred[n].response)
	}
	a.deferred = slices.Delete(a.deferred, 0, n)
}
