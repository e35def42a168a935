package controller

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

func feature(name string, level int64) record.Record { return featureLevel(name, int16(level)) }

func scramUser(name string) *record.UserScramCredential {
	return &record.UserScramCredential{Name: name}
}

// short shows records in few words.
func short(records []record.Record) string {
	var words []string
	for _, r := range records {
		w := strings.TrimSuffix(r.Message().Name, "Record")
		switch r := r.(type) {
		case *record.FeatureLevel:
			w = r.Name + "=" + fmt.Sprintf("%02d", r.FeatureLevel)
		case *record.ClusterID:
			w = "id:" + r.ClusterID
		case *record.Config:
			w = r.ResourceName + r.Name + "=" + *cmp.Or(r.Value, new(""))
		case *record.BeginTransaction:
			w = "begin:" + *r.Name
		case *record.AbortTransaction:
			w = "abort:" + *r.Reason
		}
		words = append(words, w)
	}
	return strings.Join(words, " ")
}

func TestChooseBootstrap(t *testing.T) {
	const unformatted = "metadata.version=1262 eligible.leader.replicas.version=01 group.version=01 share.version=02 " +
		"streams.version=01 transaction.version=02"
	list := func(records ...record.Record) []record.Record { return records }
	v33, v1262 := feature("metadata.version", 33), feature("metadata.version", 1262)
	for _, test := range []struct {
		reason    string
		zero, old []record.Record
		hasID     bool
		want      string
	}{
		{"neither file, node with an id", nil, nil, true, "metadata.version=33"},
		{"neither file, node without an id", nil, nil, false, unformatted},
		{
			"zero checkpoint", list(v33, feature("group.version", 1)), nil, true,
			"metadata.version=33 group.version=01",
		},
		{"both: the zero checkpoint wins", list(v33), list(v1262), true, "metadata.version=33"},
		{"a zero checkpoint of 4.0 has control records only", list(), list(v1262), true, "metadata.version=1262"},
		{"no metadata records at all", list(), nil, false, unformatted},
		{
			"bootstrap.checkpoint alone", nil, list(v33, scramUser("a")), true,
			"metadata.version=33 UserScramCredential",
		},
	} {
		t.Run(test.reason, func(t *testing.T) {
			if got := short(ChooseBootstrap(test.zero, test.old, test.hasID)); got != test.want {
				t.Errorf("got %s\nwant %s", got, test.want)
			}
		})
	}
}

func imageOf(t testing.TB, records ...record.Record) *metadata.Image {
	t.Helper()
	image := metadata.NewImage()
	for i, r := range records {
		if err := image.Replay(r, raft.Offset(i)); err != nil {
			t.Fatal(err)
		}
	}
	return image
}

func TestActivate(t *testing.T) {
	const random = "AAAAAAAAQACAAAAAAAAAAA" // of zeros
	for _, test := range []struct {
		reason string
		log    []record.Record
		open   bool
		ownID  string
		boot   []record.Record
		want   []string
	}{
		{"the log has a level", []record.Record{feature("metadata.version", 33)}, false, "own", nil, nil},
		{
			"the leader before has left a transaction", []record.Record{feature("metadata.version", 33)},
			true, "own", nil,
			[]string{"abort:Controller failover"},
		},
		{
			"a bootstrap that another leader began", nil, true, "own",
			[]record.Record{feature("metadata.version", 33)},
			[]string{"abort:Controller failover", "begin:Bootstrap records metadata.version=33 EndTransaction"},
		},
		{
			"no transactions yet", nil, false, "own",
			[]record.Record{feature("metadata.version", 12)},
			[]string{"metadata.version=12"},
		},
		{
			"eligible leader replicas need a minimum", nil, false, "own",
			[]record.Record{feature("metadata.version", 33), feature(metadata.EligibleReplicasFeature, 1), scramUser("a")},
			[]string{"begin:Bootstrap records metadata.version=33 eligible.leader.replicas.version=01 " +
				"UserScramCredential min.insync.replicas=2 EndTransaction"},
		},
		{
			"a level without cluster ids ignores a proposal", nil, false, "own",
			[]record.Record{feature("metadata.version", 34), clusterID("x")},
			[]string{"begin:Bootstrap records metadata.version=34 EndTransaction"},
		},
		{
			"own id before the proposal, behind the last feature", nil, false, "own",
			[]record.Record{
				feature("metadata.version", 1262), clusterID("x"), feature("group.version", 1), scramUser("a"),
			},
			[]string{"begin:Bootstrap records metadata.version=1262 group.version=01 id:own UserScramCredential EndTransaction"},
		},
		{
			"no own id: the proposal", nil, false, "",
			[]record.Record{feature("metadata.version", 1262), clusterID("x")},
			[]string{"begin:Bootstrap records metadata.version=1262 id:x EndTransaction"},
		},
		{
			"no id at all: a random one", nil, false, "", []record.Record{feature("metadata.version", 1262)},
			[]string{"begin:Bootstrap records metadata.version=1262 id:" + random + " EndTransaction"},
		},
	} {
		t.Run(test.reason, func(t *testing.T) {
			cfg := Config{ClusterID: test.ownID, Random: bytes.NewReader(make([]byte, 16))}
			cfg.Settings = serverProperties(t, "min.insync.replicas=2")
			c := New(cfg, imageOf(t, test.log...), 0, test.open)
			appends, err := c.Activate(test.boot)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, records := range appends {
				got = append(got, short(records))
				c.Appended(c.Draft(c.Image().Offset+1, records))
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("got  %q\nwant %q", got, test.want)
			}
			if err := c.Image().Check(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestActivateWithoutRandom(t *testing.T) {
	c := New(Config{Random: bytes.NewReader(nil)}, metadata.NewImage(), 0, false)
	if _, err := c.Activate([]record.Record{feature("metadata.version", 1262)}); err == nil {
		t.Error("Activate succeeds although Random fails")
	}
}

// TestActivateWithoutLevel: the level of an old bootstrap.checkpoint only matters to an empty log.
func TestActivateWithoutLevel(t *testing.T) {
	for _, bootstrap := range [][]record.Record{
		{scramUser("a")}, {feature("metadata.version", 99)}, {feature("metadata.version", 4)},
	} {
		_, err := New(Config{}, metadata.NewImage(), 0, false).Activate(bootstrap)
		if _, ok := errors.AsType[*features.UnknownLevelError](err); !ok {
			t.Errorf("%s: %v", short(bootstrap), err)
		}
		begun := imageOf(t, feature("metadata.version", 33))
		if appends, err := New(Config{}, begun, 0, false).Activate(bootstrap); err != nil || len(appends) > 0 {
			t.Errorf("%s, in a log that has a level: %v, %v", short(bootstrap), appends, err)
		}
	}
}

// TestBootstrapBatches: what is no transaction must be one batch. A transaction may be several, but it is one draft, so
// that no reader sees half of it.
func TestBootstrapBatches(t *testing.T) {
	for level, atomic := range map[int64]bool{12: true, 13: false, 33: false} {
		c := New(Config{}, metadata.NewImage(), 0, false)
		appends, err := c.Activate([]record.Record{feature("metadata.version", level), scramUser("a")})
		if err != nil || len(appends) != 1 {
			t.Fatalf("%d appends, %v", len(appends), err)
		}
		if got := c.Draft(0, appends[0]).Atomic; got != atomic {
			t.Errorf("metadata.version %d: one batch: %v, want %v", level, got, atomic)
		}
	}
}

// TestActivateAsKafka writes the records with which the recorded logs begin.
func TestActivateAsKafka(t *testing.T) {
	files, err := filepath.Glob("testdata/*.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			var zero, want []record.Record
			for _, r := range readExchanges(t, file)[0].records(t) {
				if record.Is[*record.RegisterController](r) {
					continue
				}
				want = append(want, r)
				if record.Is[*record.FeatureLevel](r) {
					zero = append(zero, r)
				}
			}
			b := ChooseBootstrap(zero, nil, true)
			appends, err := New(Config{ClusterID: "x"}, metadata.NewImage(), 0, false).Activate(b)
			if err != nil {
				t.Fatal(err)
			}
			if len(appends) != 1 || !slices.Equal(texts(appends[0]), texts(want)) {
				t.Errorf("%d appends, the first %q\nwant %q", len(appends), texts(appends[0]), texts(want))
			}
		})
	}
}

// TestRestoredPartitions: the first replica of a restored partition leads as soon as its broker is unfenced, whichever
// broker registers first.
func TestRestoredPartitions(t *testing.T) {
	topic := uuid.UUID{1}
	r := &record.Topic{Name: "t", TopicID: topic}
	for _, levels := range [][]record.Record{withELR, withoutELR} {
		old := imageOf(t, append(slices.Clone(levels), r)...)
		p := metadata.Partition{Leader: 2, Replicas: metadata.BrokersOf(1, 2), ISR: metadata.BrokersOf(2),
			Directories: metadata.DirectoriesOf(make([]uuid.UUID, 2)...)}
		if err := old.SetPartition(topic, p); err != nil {
			t.Fatal(err)
		}
		restored, _ := old.ForNewCluster("").Partition(topic, 0)
		partition, err := record.Decode(restored.AppendRecord(nil, topic, 2))
		if err != nil {
			t.Fatal(err)
		}

		w := newWorld(t)
		w.c.cfg.Settings = serverProperties(t)
		batches, err := w.c.Activate(append(slices.Clone(levels), r, partition))
		if err != nil || len(batches) != 1 {
			t.Fatal(batches, err)
		}
		w.append(batches[0])
		for _, broker := range []struct{ id, leader int32 }{{2, noLeader}, {1, 1}} {
			q := registration(broker.id, 1)
			q.Features = append(q.Features,
				kmsg.BrokerRegistrationRequestFeature{Name: metadata.EligibleReplicasFeature, MaxSupportedVersion: 1})
			w.beat(heartbeat(broker.id, w.handle(q).(*kmsg.BrokerRegistrationResponse).BrokerEpoch))
			if p, _ := w.c.Image().Partition(topic, 0); p.Leader != broker.leader {
				t.Errorf("%s: broker %d is here, and broker %d leads", short(levels), broker.id, p.Leader)
			}
		}
	}
}
