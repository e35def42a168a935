package oracle

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// Difference is an error: our controller's decision differs from Kafka's.
type Difference struct {
	Step     Step            // with Kafka's response and records
	request  kmsg.Request    // nil if only time has passed
	before   *metadata.Image // the state before the step
	response kmsg.Response   // of our controller
	ours     [][]byte        // the records that our controller writes
}

// same reports whether both controllers have decided the same.
func (d *Difference) same() bool {
	return d.sameResponse() && sameRecords(d.Step.Records, d.ours)
}

func (d *Difference) sameResponse() bool {
	return d.response == nil || bytes.Equal(d.response.AppendTo(nil), d.Step.Response) || Same(d.response, d.theirs())
}

// theirs returns the response of Kafka's controller, or nil.
func (d *Difference) theirs() kmsg.Response {
	if d.Step.Key < 0 {
		return nil
	}
	r := kmsg.ResponseForKey(d.Step.Key)
	r.SetVersion(d.Step.Version)
	if err := r.ReadFrom(d.Step.Response); err != nil {
		return nil
	}
	return r
}

// arranged sorts records of one kind that follow each other: in Kafka their order is often that of a hash map. It also
// drops duplicates, because in one heartbeat Kafka may change a partition twice in the same way.
func arranged(values [][]byte) [][]byte {
	values = slices.Clone(values)
	const typeAt = 1 // after the version of the frame
	for from := 0; from < len(values); {
		to := from + 1
		for to < len(values) && values[to][typeAt] == values[from][typeAt] {
			to++
		}
		slices.SortFunc(values[from:to], bytes.Compare)
		from = to
	}
	return slices.CompactFunc(values, bytes.Equal)
}

func (d *Difference) Error() string {
	var b strings.Builder
	fmt.Fprintln(&b, d.Step.String())
	if !d.sameResponse() {
		fmt.Fprintf(&b, "  Kafka responds %s\n  we respond     %s\n", Show(d.theirs()), Show(d.response))
	}
	for _, side := range []struct {
		writer      string
		list, other [][]byte
	}{{"Kafka", d.Step.Records, d.ours}, {"we", d.ours, d.Step.Records}} {
		for _, v := range side.list {
			writer := "both"
			if !contains(side.other, v) {
				writer = "only " + side.writer
			} else if side.writer == "we" {
				continue
			}
			fmt.Fprintf(&b, "  %-10s write %s\n", writer, showRecord(v))
			decoded, _ := record.Decode(v)
			if r, ok := decoded.(*record.PartitionChange); ok && writer != "both" {
				if p, ok := d.before.Partition(r.TopicID, r.PartitionID); ok {
					fmt.Fprintf(&b, "%12s before %s\n", "", showRecord(p.AppendRecord(nil, r.TopicID, 2)))
				}
			}
		}
	}
	return b.String()
}

// String shows a step without its response and records.
func (s *Step) String() string {
	if s.Failover {
		return fmt.Sprint(s.Now, " another controller becomes the active one")
	}
	if s.Key < 0 {
		return fmt.Sprint(s.Now)
	}
	q, err := s.Message()
	if err != nil {
		return fmt.Sprint(s.Now, " ", err)
	}
	return fmt.Sprintf("%d %s %d %s", s.Now, kmsg.NameForKey(s.Key), s.Version, Show(q))
}

// arrange sorts the structs in lists, but not the numbers.
func arrange(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for name, field := range v {
			v[name] = arrange(field)
		}
	case []any:
		for i := range v {
			v[i] = arrange(v[i])
		}
		if len(v) > 0 {
			if _, ok := v[0].(map[string]any); ok {
				slices.SortFunc(v, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
			}
		}
	}
	return v
}

func showRecord(value []byte) string {
	r, err := record.Decode(value)
	if err != nil {
		return hex.EncodeToString(value)
	}
	return string(record.AppendJSON(nil, r))
}

var (
	noise = regexp.MustCompile(`"(Version|ThrottleMillis)":\d+,|,"UnknownTags":{}|"Features":\[[^]]*\],`)
	ids   = regexp.MustCompile(`\[(\d+,){15}\d+\]`)
)

// Show shows a message. Ids are written as Kafka writes them.
func Show(message any) string {
	text, err := json.Marshal(message)
	if err != nil {
		return fmt.Sprintf("%+v", message)
	}
	text = noise.ReplaceAll(text, nil)
	return string(ids.ReplaceAllFunc(text, func(list []byte) []byte {
		var id [16]byte
		if err := json.Unmarshal(list, &id); err != nil {
			return list
		}
		return []byte(`"` + kafkaid.String(id) + `"`)
	}))
}
