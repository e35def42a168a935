package election

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/uuid"
	"pgregory.net/rapid"

	"kstorage/internal/base/evidence"
)

// ledBy3 returns a partition of orders that broker 3 has led last.
func ledBy3(id int32, replicas ...Replica) Partition {
	p := lastLedBy(3, replicas...)
	p.TopicID = ordersID
	p.ID = id
	p.LeaderEpoch = 5
	return p
}

// stopOf3 returns the step that stops broker 3 for orders-0, while other partitions are offline too.
func stopOf3(others ...Partition) Step {
	short := ledBy3(0, running(3, 60, 1), down(2), running(1, 100, 1))
	return NewPlan(append(others, short), Lost{}).Steps(Invocation{Outage: &Outage{}})[0]
}

func TestLaterRunComparesStoppedLog(t *testing.T) {
	read := running(3, 80, 1)
	longer := running(2, 100, 1)
	lagging := longer
	lagging.IsPrefix = evidence.Yes()
	recreated := empty(3)
	recreated.InOfflineDirectory = true
	newerEpoch := func(p *Partition) { p.Replicas[2] = running(1, 120, 3) }
	for _, c := range []struct {
		name             string
		stopped, started Replica
		change           func(*Partition)
		want             ReplicaState
	}{
		{"a longer log", read, longer, nil, DeclaredLost},
		{"an equal one", read, running(2, 80, 1), nil, Down},
		{"a shorter one", read, running(2, 79, 1), nil, Down},
		{"a longer one of an older epoch", read, running(2, 100, 0), nil, Down},
		{"a longer one of a newer epoch", read, running(2, 100, 2), nil, Down},
		{"a longer one of an unknown epoch", read, running(2, 100, NoEpoch), nil, Down},
		{"the stopped log has an unknown epoch", running(3, 80, NoEpoch), longer, nil, Down},
		{"the stopped log could not be read", unreadable(3), running(2, 100, 0), nil, Down},
		{"the stopped log is empty", empty(3), longer, nil, DeclaredLost},
		{"its real directory is offline", recreated, longer, nil, Down},
		{"the best log continues the longer one", read, lagging, newerEpoch, DeclaredLost},
		{"the best log may have diverged", read, longer, newerEpoch, Down},
		{"a leader has come and gone", read, longer, func(p *Partition) { p.LeaderEpoch += 2 }, Down},
		{"the topic was created again", read, longer, func(p *Partition) { p.TopicID[15]++ }, Down},
		{"another partition", read, longer, func(p *Partition) { p.ID++ }, Down},
		{"another broker", read, longer, func(p *Partition) { p.Replicas[0] = down(4) }, Down},
		{"the broker is starting", read, longer, func(p *Partition) { p.Replicas[0] = starting(3) }, Starting},
	} {
		list := printed(printedLost, stopOf3(ledBy3(1, c.stopped, down(2), empty(1))).Command)
		later := ledBy3(1, down(3), c.started, empty(1))
		if c.change != nil {
			c.change(&later)
		}
		if got := decide(later, mustParse(t, list)).Replicas[0].State; got != c.want {
			t.Errorf("%s: the replica is %s, not %s", c.name, got, c.want)
		}
	}
}

// A broker that has started again must show its own log, so the next command no longer carries its reading.
func TestReadingEndsWhenBrokerStarts(t *testing.T) {
	lost := mustParse(t, printed(printedLost, stopOf3(ledBy3(1, running(3, 80, 1), down(2))).Command))
	for _, c := range []struct {
		name    string
		replica Replica
		want    int
	}{
		{"down", down(3), 1},
		{"starting", starting(3), 0},
		{"running", running(3, 80, 1), 0},
		{"with a failed directory", Replica{Broker: 3, Failed: true}, 0},
	} {
		plan := NewPlan([]Partition{ledBy3(1, c.replica, running(2, 100, 1))}, lost)
		if kept := lost.readings.current(plan); len(kept) != c.want {
			t.Errorf("%s: %d readings are kept, not %d", c.name, len(kept), c.want)
		}
	}
}

// epochsCluster responds to LookAtEpochs with a partition or an error.
type epochsCluster struct {
	racingCluster
	later Partition
	err   error
}

func (c *epochsCluster) LookAtEpochs(context.Context, []Key) (map[Key]Partition, error) {
	return map[Key]Partition{c.later.Key(): c.later}, c.err
}

func TestEpochOfOnlyRunningLog(t *testing.T) {
	lost := mustParse(t, printed(printedLost, stopOf3(ledBy3(1, running(3, 80, 1), down(2))).Command))
	for _, c := range []struct {
		later   Replica
		err     error
		action  Action
		warning string
	}{
		{running(2, 100, 1), nil, Elect, `^$`},
		{running(2, 101, 1), nil, StartBroker, `^cannot read the leader epochs of orders-1, .* has changed meanwhile$`},
		{unreadable(2), nil, StartBroker, `: access denied$`},
		{running(2, 100, 1), errors.New("timeout"), StartBroker, `: timeout$`},
		{running(2, 100, 1), errors.Join(errors.New("refused"), errors.New("reset")), StartBroker, `: refused; reset$`},
	} {
		cluster := &epochsCluster{later: ledBy3(1, down(3), c.later), err: c.err}
		cluster.partition = ledBy3(1, down(3), running(2, 100, NoEpoch))
		result, err := Run(t.Context(), cluster, lost, "", nil)
		if err != nil || result.Plan[0].Action != c.action {
			t.Errorf("%+v: %+v, %v", c, result.Plan, err)
		}
		requireMatch(t, strings.Join(result.Warnings, "\n"), c.warning)
	}
}

// A leader has come and gone between the two looks, so a log of the same length may have other records.
func TestEpochOfALaterOutageIsNotTaken(t *testing.T) {
	lost := mustParse(t, printed(printedLost, stopOf3(ledBy3(1, running(3, 80, 1), down(2))).Command))
	cluster := &epochsCluster{later: ledBy3(1, down(3), running(2, 100, 1))}
	cluster.later.LeaderEpoch += 2
	cluster.partition = ledBy3(1, down(3), running(2, 100, NoEpoch))
	if result, err := Run(t.Context(), cluster, lost, "", nil); err != nil || result.Plan[0].Action != StartBroker {
		t.Errorf("%+v, %v, want %s", result.Plan, err, StartBroker)
	}
}

// Broker 3 must stop, because its log is behind one that has expired.
func TestEpochIsReadBeforeAStopUnlessThatIsUrgent(t *testing.T) {
	ahead := expired
	ahead.Broker = 1
	for want, eligible := range map[int32]Replica{1: down(2), NoEpoch: starting(2)} {
		cluster := &epochsCluster{later: ledBy3(0, running(3, 80, 1))}
		cluster.partition = ledBy3(0, running(3, 80, NoEpoch), eligible, ahead)
		result, err := Run(t.Context(), cluster, Lost{}, "", nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := result.Plan[0].Replicas[0].Log.LastEpoch; got != want {
			t.Errorf("urgent: %t, got the epoch %d, want %d", result.Plan.IsUrgent(), got, want)
		}
	}
}

func TestStartOfLastLeaderPromisesNoComparison(t *testing.T) {
	eligible := ledBy3(0, down(3), running(1, 60, 1), down(2))
	crashed := ledBy3(0, down(3), running(1, 60, 1), running(2, 60, 1))
	crashed.ELR = crashed.ELR.Without(2)
	alone := crashed
	alone.Replicas = []Replica{down(3)}
	for _, c := range []struct {
		partition Partition
		warns     bool
	}{{crashed, true}, {eligible, false}, {alone, false}} {
		steps := stepsOf(t, []Partition{c.partition}, "")
		warns := strings.Contains(steps, "For partitions that broker 3 led last, Kafka may elect it at once, before")
		if !strings.HasPrefix(steps, "Start broker 3 ") || warns != c.warns {
			t.Error(steps)
		}
	}
}

func TestCommandWithReadingsIsOneArgument(t *testing.T) {
	for _, c := range []struct {
		topics, partitions int
		fits               bool
	}{{1, 10_000, true}, {500, 20, true}, {10_000, 1, false}} {
		var partitions []Partition
		for topic := range c.topics {
			for id := range c.partitions {
				p := ledBy3(int32(id), running(3, 30_000_000_000, 4), down(2), running(1, 60, 4))
				p.Topic = fmt.Sprintf("%0249d", topic)
				p.TopicID = uuid.NewSHA1(ordersID, []byte(p.Topic))
				partitions = append(partitions, p)
			}
		}
		step := stopOf3(partitions...)
		words, err := exec.CommandContext(t.Context(), "sh", "-c", "env echo "+step.Command).Output()
		if err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		omitted := len(partitions) - len(mustParse(t, printed(printedLost, string(words))).readings)
		admits := strings.Contains(step.Text, fmt.Sprintf("no room for the end offsets of %d logs", omitted))
		if (omitted == 0) != c.fits || admits == c.fits {
			t.Errorf("%+v: %d readings are missing: %s", c, omitted, step.Text)
		}
	}
}

func TestReadingsSurviveOnlyAWholePaste(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		number := func(name string) int32 { return rapid.Int32Range(0, math.MaxInt32-1).Draw(t, name) }
		all := readings{}
		for range rapid.IntRange(1, 8).Draw(t, "count") {
			key := readingKey{number("broker"), rapid.Uint64().Draw(t, "topic"), number("id"), number("leader epoch")}
			all[key] = reading{rapid.Int64Min(0).Draw(t, "end"), number("epoch") - 1}
		}
		text := Lost{readings: all}.String()
		if lost, err := ParseLost("2," + text + ",3:orders:0"); err != nil || !maps.Equal(lost.readings, all) {
			t.Fatalf("%s gives %v, %v", text, lost.readings, err)
		}
		at := rapid.IntRange(1, len(text)-1).Draw(t, "slip")
		for _, slip := range []string{text[:at], text[:at] + text[at+1:]} {
			if _, err := ParseLost(slip); err == nil {
				t.Fatalf("%s passes for %s", slip, text)
			}
		}
	})
}

func TestReadingsOfOneTopicKeepTheirBrokers(t *testing.T) {
	want := readings{{broker: 2, topic: 7}: {endOffset: 80}, {broker: 3, topic: 7}: {endOffset: 60}}
	if got := mustParse(t, Lost{readings: want}.String()).readings; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// Each of these would make a log seem shorter than any other.
func TestInvalidReadingWithValidChecksum(t *testing.T) {
	for name, body := range map[string][]byte{
		"no end offset":         appendVarints(nil, 1, 5, 2),
		"a negative end offset": appendVarints(nil, 1, 5, 2, math.MaxUint64),
	} {
		checksum := binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(body))
		_, err := ParseLost(readingsPrefix + base64.RawURLEncoding.EncodeToString(append(checksum, body...)))
		if !errors.Is(err, errCorruptReadings) {
			t.Errorf("%s: %v, want %v", name, err, errCorruptReadings)
		}
	}
}
