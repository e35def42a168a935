package oracle

import (
	"bytes"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// intended has the intended differences that concern a whole request. Each states our exact response and records, so
// that it excuses no other result. purpose_partitions.go has those that concern one partition.
var intended = []struct {
	reason  string
	applies func(*Difference, *Twin) bool
}{
	{"a broker that may shut down does not keep its next incarnation out for a session timeout", (*Difference).restart},
	{"a fenced broker that shuts down is not fenced again, and causes no elections", (*Difference).fencesAgain},
	{"a lost directory is handled after what the same heartbeat has changed", (*Difference).losesAfterwards},
	{"a broker that began to shut down under another controller counts as fenced", (*Difference).places},
	{"a controller can be unregistered below 4.4-IV2", (*Difference).tombstone},
}

// decision returns what a new controller of ours decides. It knows no session of a fenced broker. An excuse uses it for
// a request on which the other steps show that it agrees with Kafka's.
func (t *Twin) decision(image *metadata.Image, next raft.Offset, q kmsg.Request) ([][]byte, kmsg.Response) {
	draft, response := controller.New(t.cfg, image.Clone(), t.now, false).Handle(t.now, next, q)
	return values(draft), received(response)
}

func sameRecords(a, b [][]byte) bool { return slices.EqualFunc(arranged(a), arranged(b), bytes.Equal) }

// restart: we decide as if the session had expired.
func (d *Difference) restart(t *Twin) bool {
	q, ok := d.request.(*kmsg.BrokerRegistrationRequest)
	if !ok || !t.mayShutDown[q.BrokerID] ||
		d.theirs().(*kmsg.BrokerRegistrationResponse).ErrorCode != kerr.DuplicateBrokerRegistration.Code {
		return false
	}
	records, response := t.decision(d.before, t.next, q)
	return sameRecords(d.ours, records) && Same(d.response, response)
}

// directoryRecords returns the records for only the lost and cordoned directories of a heartbeat.
func (t *Twin) directoryRecords(image *metadata.Image, heartbeat kmsg.BrokerHeartbeatRequest) [][]byte {
	heartbeat.WantShutdown, heartbeat.WantFence = false, image.Broker(heartbeat.BrokerID).Fenced
	records, _ := t.decision(image, t.next, &heartbeat)
	return records
}

// fencesAgain: we write only what the heartbeat says about directories.
func (d *Difference) fencesAgain(t *Twin) bool {
	q, ok := d.request.(*kmsg.BrokerHeartbeatRequest)
	return ok && q.WantShutdown && d.sameResponse() && d.before.Broker(q.BrokerID).Fenced &&
		sameRecords(d.ours, t.directoryRecords(d.before, *q))
}

// losesAfterwards: both begin with the same records, apart from the intended differences in a partition. Kafka then
// decides on the directories as if it had not written them, and may leave a leader in a lost directory. We decide on
// the state after them.
func (d *Difference) losesAfterwards(t *Twin) bool {
	q, ok := d.request.(*kmsg.BrokerHeartbeatRequest)
	if !ok || len(q.OfflineLogDirs) == 0 || !d.sameResponse() {
		return false
	}
	shared := len(d.Step.Records) - len(t.directoryRecords(d.before, *q))
	if shared < 0 {
		return false
	}
	first := *d
	first.Step.Records = d.Step.Records[:shared]
	for end := range len(d.ours) + 1 {
		first.ours = d.ours[:end]
		beginsAlike := first.same() || first.partitionReasons(t) != nil
		if beginsAlike && sameRecords(d.ours[end:], t.directoryRecords(d.after(first.ours), *q)) {
			return true
		}
	}
	return false
}

// places: we decide exactly as if those brokers were fenced, with the same random numbers.
func (d *Difference) places(t *Twin) bool {
	if key := kmsg.Key(d.Step.Key); key != kmsg.CreateTopics && key != kmsg.CreatePartitions {
		return false
	}
	var changes []record.Record
	fenced := false
	for _, b := range d.before.Brokers() {
		if b.InControlledShutdown && !b.Fenced {
			r := &record.BrokerRegistrationChange{Version: 1, BrokerID: b.ID, BrokerEpoch: b.Epoch}
			if t.shuttingDown[b.ID] {
				r.InControlledShutdown = record.BeginControlledShutdown
			} else {
				r.Fenced = record.Fence
				fenced = true
			}
			changes = append(changes, r)
		}
	}
	if !fenced {
		return false
	}
	defer func(c *controller.Controller) { t.c = c }(t.c)
	t.c = controller.New(t.cfg, d.before.Clone(), t.now, false)
	t.c.Appended(t.c.Draft(t.next, changes))
	response := t.ask(d)
	return response != nil && sameRecords(d.ours, values(t.draft)) && Same(d.response, response)
}

// tombstone: we succeed, and write a registration with our ranges and without endpoints.
func (d *Difference) tombstone(t *Twin) bool {
	q, ok := d.request.(*kmsg.UnregisterControllerRequest)
	if !ok || d.before.Controller(q.ControllerID) == nil {
		return false
	}
	want := metadata.Controller{ID: q.ControllerID, IncarnationID: metadata.TombstoneID, Features: t.cfg.Supported}
	value, err := want.Record().AppendValue(nil)
	return err == nil && sameRecords(d.ours, [][]byte{value}) &&
		d.response.(*kmsg.UnregisterControllerResponse).ErrorCode == 0 &&
		d.theirs().(*kmsg.UnregisterControllerResponse).ErrorCode == kerr.UnsupportedVersion.Code
}

// after returns the image that records lead to. Both controllers have applied them before, so they are valid.
func (d *Difference) after(values [][]byte) *metadata.Image {
	image := d.before.Clone()
	for _, v := range values {
		r, err := record.Decode(v)
		if err == nil {
			err = image.Replay(r, image.Offset+1)
		}
		if err != nil {
			panic(err)
		}
	}
	return image
}

// without returns the records that are not of one type.
func without[T record.Record](values [][]byte) [][]byte {
	return slices.DeleteFunc(slices.Clone(values), func(v []byte) bool {
		r, err := record.Decode(v)
		return err == nil && record.Is[T](r)
	})
}

func contains(records [][]byte, one []byte) bool {
	return slices.ContainsFunc(records, func(r []byte) bool { return bytes.Equal(r, one) })
}
