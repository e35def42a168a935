package remote

import (
	"errors"
	"math"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// epochStart is a line of Kafka's leader-epoch-checkpoint.
type epochStart struct {
	epoch  int32
	offset int64
}

// checkEpoch responds to a Fetch at the end of a log as Kafka does. TestElect in interop runs the real broker.
func checkEpoch(starts []epochStart, end int64, asked int32) kmsg.FetchResponseTopicPartition {
	r := kmsg.NewFetchResponseTopicPartition()
	if len(starts) == 0 || asked > starts[len(starts)-1].epoch {
		r.ErrorCode = kerr.OffsetOutOfRange.Code
		return r
	}
	found := epochStart{epoch: asked, offset: end}
	for _, s := range starts {
		if s.epoch > asked {
			found.offset = s.offset
			break
		}
		found.epoch = s.epoch
	}
	if found.epoch < asked || found.offset < end {
		r.DivergingEpoch.Epoch = found.epoch
		r.DivergingEpoch.EndOffset = found.offset
	}
	return r
}

func TestEpochSearch(t *testing.T) {
	const end = 10
	for _, c := range []struct {
		name   string
		starts []epochStart
		want   LastEpoch
	}{
		{"the first epoch", []epochStart{{0, 0}}, LastEpoch{Epoch: 0}},
		{"several epochs", []epochStart{{2, 0}, {7, 4}, {1_000_003, 9}}, LastEpoch{Epoch: 1_000_003}},
		{"a later epoch without records", []epochStart{{3, 0}, {40, end}}, LastEpoch{Epoch: 3}},
		{"the highest epoch", []epochStart{{3, 0}, {math.MaxInt32, 5}}, LastEpoch{Epoch: math.MaxInt32}},
		{"no epochs", nil, LastEpoch{Err: errNoEpochs}},
	} {
		s := &epochSearch{LogEnd: LogEnd{Offset: end}, high: math.MaxInt32}
		for requests := 0; s.result == nil && requests < 33; requests++ {
			s.narrow(checkEpoch(c.starts, end, s.guess()))
		}
		if s.result == nil || *s.result != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, s.result, c.want)
		}
	}
}

func TestEpochSearchWithoutPermission(t *testing.T) {
	s := &epochSearch{high: math.MaxInt32}
	s.narrow(kmsg.FetchResponseTopicPartition{ErrorCode: kerr.TopicAuthorizationFailed.Code})
	if !errors.Is(s.result.Err, kerr.TopicAuthorizationFailed) {
		t.Errorf("%+v", s.result)
	}
}

func TestOlderLogIsPrefix(t *testing.T) {
	older := OlderLog{EndOffset: 100, LastEpoch: 3}
	for _, c := range []struct {
		name   string
		starts []epochStart
		want   bool
	}{
		{"it lags within its epoch", []epochStart{{3, 0}, {5, 120}}, true},
		{"it has all of its epoch", []epochStart{{3, 0}, {5, 100}}, true},
		{"it has one record more", []epochStart{{3, 0}, {5, 99}}, false},
		{"the broker has missed its epoch", []epochStart{{2, 0}, {5, 120}}, false},
		{"the broker has begun empty", []epochStart{{5, 0}}, false},
		{"the broker knows no epochs", nil, false},
	} {
		response := checkEpoch(c.starts, 150, older.LastEpoch)
		if got := older.isPrefix(&response); got.IsYes() != c.want {
			t.Errorf("%s: got %v", c.name, got)
		}
	}
}
