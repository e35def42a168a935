package oracle

import (
	"bytes"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/controller"
	"kstorage/internal/metadata"
	"kstorage/internal/raft"
	"kstorage/internal/record"
)

// onPurpose has the intended differences that concern a whole request. Each states our exact response and records, so
// that it excuses no other result. purpose_partitions.go has those that concern one partition.
var onPurpose = []struct {
	reason  string
	applies func(*Difference, *Twin) bool
}{
	{"a broker that was told to go does not keep its next incarnation out for a session timeout", (*Difference).restart},
	{"a fenced broker that goes is not fenced again, with the elections that come of it", (*Difference).fencesAgain},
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
	if !ok || !t.leaving[q.BrokerID] ||
		d.theirs().(*kmsg.BrokerRegistrationResponse).ErrorCode != kerr.DuplicateBrokerRegistration.Code {
		return false
	}
	records, response := t.decision(d.before, t.next, q)
	return sameRecords(d.ours, records) && Same(d.answer, response)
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
	return ok && q.WantShutdown && d.sameAnswer() && d.before.Broker(q.BrokerID).Fenced &&
		sameRecords(d.ours, t.directoryRecords(d.before, *q))
}

// losesAfterwards: both begin with the same records. Kafka then decides on the directories as if it had not written
// them, and may leave a leader in a lost directory. We decide on the state after them.
func (d *Difference) losesAfterwards(t *Twin) bool {
	q, ok := d.request.(*kmsg.BrokerHeartbeatRequest)
	if !ok || len(q.OfflineLogDirs) == 0 || !d.sameAnswer() {
		return false
	}
	shared := len(d.Step.Records) - len(t.directoryRecords(d.before, *q))
	if shared < 0 || shared > len(d.ours) {
		return false
	}
	first := d.Step.Records[:shared]
	return sameRecords(d.ours[:shared], first) && sameRecords(d.ours[shared:], t.directoryRecords(d.after(first), *q))
}

// places: only the random choice of replicas differs. The first replica of each new partition is active and leads, and
// the active replicas are in sync. Where Kafka has chosen no active replica and refuses, we succeed. Without any
// active broker, both refuse in other words.
func (d *Difference) places(*Twin) bool {
	theirs, ours := placements(d.theirs()), placements(d.answer)
	if len(theirs) == 0 || len(theirs) != len(ours) ||
		!slices.ContainsFunc(d.before.Brokers(), func(b *metadata.Broker) bool {
			return b.InControlledShutdown && !b.Fenced
		}) {
		return false
	}
	kafka, our := d.after(d.Step.Records), d.after(d.ours)
	anyActive := slices.ContainsFunc(d.before.Brokers(), func(b *metadata.Broker) bool {
		return !b.Fenced && !b.InControlledShutdown && b.TakesReplicas()
	})
	refused := false
	for name, result := range theirs {
		switch {
		case ours[name] == result:
		case !anyActive && strings.Contains(result, `"ErrorCode":38,`): // INVALID_REPLICATION_FACTOR
			if !strings.Contains(ours[name], "All brokers are currently fenced, or have") {
				return false
			}
		case strings.Contains(result, "fenced or in controlled shutdown.") && strings.Contains(ours[name], `"ErrorCode":0,`):
			refused = true
		default:
			return false
		}
	}
	for topic, p := range our.AllPartitions() {
		if _, existed := d.before.Partition(topic, p.ID); existed {
			continue
		}
		named, _ := our.TopicByID(topic)
		named, _ = kafka.TopicByName(named.Name)
		their, _ := kafka.Partition(named.ID, p.ID)
		active := where(p.Replicas, func(id int32) bool { return canLead(our, p, id) })
		if p.ISR != active || !p.PreferredLeads() && p.Replicas != their.Replicas ||
			!refused && p.Replicas.Len() != their.Replicas.Len() {
			return false
		}
	}
	// After a refusal, our topics draw other ids than Kafka's.
	return refused || sameRecords(without(record.Partition, d.Step.Records), without(record.Partition, d.ours)) &&
		len(d.ours) == len(d.Step.Records)
}

// placements returns what a response says of each topic that gets new partitions.
func placements(r kmsg.Response) map[string]string {
	topics := map[string]string{}
	switch r := r.(type) {
	case *kmsg.CreateTopicsResponse:
		for _, t := range r.Topics {
			t.TopicID = uuid.Nil // a topic that is refused draws none
			topics[t.Topic] = Show(t)
		}
	case *kmsg.CreatePartitionsResponse:
		for _, t := range r.Topics {
			topics[t.Topic] = Show(t)
		}
	}
	return topics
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
		d.answer.(*kmsg.UnregisterControllerResponse).ErrorCode == 0 &&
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
func without(m *record.Message, values [][]byte) [][]byte {
	return slices.DeleteFunc(slices.Clone(values), func(v []byte) bool {
		r, err := record.Decode(v)
		return err == nil && r.Message == m
	})
}

func contains(records [][]byte, one []byte) bool {
	return slices.ContainsFunc(records, func(r []byte) bool { return bytes.Equal(r, one) })
}
