package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// kafkaClaims is what a node of Apache Kafka registers with, whose newest level is max.
func kafkaClaims(max int16) []features.Range {
	list := []features.Range{{Name: features.MetadataVersionName, Min: int16(features.Minimum), Max: max}}
	for _, f := range features.All() {
		list = append(list, features.Range{Name: f.Name(), Max: f.LatestLevel()})
	}
	return list
}

func controllerOf(id int32, ranges []features.Range) record.Record {
	return (&metadata.Controller{ID: id, Features: ranges}).Record()
}

func update(level int16, kind int8, name string) kmsg.UpdateFeaturesRequestFeatureUpdate {
	f := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	f.Feature, f.MaxVersionLevel, f.UpgradeType = name, level, kind
	return f
}

func updates(list ...kmsg.UpdateFeaturesRequestFeatureUpdate) *kmsg.UpdateFeaturesRequest {
	q := kmsg.NewPtrUpdateFeaturesRequest()
	q.Version = 2
	q.FeatureUpdates = list
	return q
}

// TestUpdateToUnstable asks for each level, with and without unstable.feature.versions.enable. A level that is not for
// production needs that setting. Kafka 4.4.0 refuses it with the same code (testdata/features/4.4.jsonl) and accepts it
// with the setting (unstable-4.4.jsonl).
func TestUpdateToUnstable(t *testing.T) {
	for _, v := range features.Versions() {
		refusal := fmt.Sprintf("Invalid update version %d for feature metadata.version. "+
			"Local controller 100 only supports versions 7-%d", v, features.LatestKafka)
		for _, unstable := range []bool{false, true} {
			for _, validate := range []bool{false, true} {
				for kind := upgrade; kind <= unsafeDowngrade; kind++ {
					w := newWorld(t, feature(features.MetadataVersionName, int64(v))) // the step itself is no hindrance
					w.c.cfg.Supported = features.Claims(unstable)
					q := updates(update(int16(v), kind, features.MetadataVersionName))
					q.ValidateOnly = validate
					u := w.c.UpdateFeatures(q)
					if good := v.Production() || unstable; u.failed() == good {
						t.Errorf("%v, unstable %v, validate %v, type %d: %s", v, unstable, validate, kind, *u.Response.ErrorMessage)
					} else if !good && (u.Response.ErrorCode != kerr.InvalidUpdateVersion.Code || len(u.Records) > 0 ||
						!strings.HasSuffix(*u.Response.ErrorMessage, refusal)) {
						t.Errorf("%v: %d %s, records %v", v, u.Response.ErrorCode, *u.Response.ErrorMessage, u.Records)
					}
				}
			}
		}
	}
}

// TestUpdateToClusterID is the step to the level that commits the cluster's id (KIP-1262), which Kafka doesn't have.
func TestUpdateToClusterID(t *testing.T) {
	const (
		newest = int16(features.KIP1262)
		before = int16(features.BaseOfKIP1262) - 1
	)
	level := func(n int16) record.Record { return feature(features.MetadataVersionName, int64(n)) }
	all, old := features.Claims(true), kafkaClaims(33)
	outOfRange := fmt.Sprintf("Local controller 100 only supports versions 7-%d",
		features.NewestRelease().DefaultVersion(true))
	for _, test := range []struct {
		reason string
		log    []record.Record
		voters []int32
		static []int32
		noID   bool
		level  int16
		kind   int8
		other  kmsg.UpdateFeaturesRequestFeatureUpdate
		want   string // records
		err    string // the end of the message
	}{
		{
			reason: "a lone voter",
			log:    []record.Record{level(33)}, voters: []int32{100}, level: newest, kind: upgrade,
			want: "metadata.version=1262 id:the id",
		},
		{
			reason: "from a level that it does not include",
			log:    []record.Record{level(34)}, voters: []int32{100}, level: newest, kind: upgrade,
			err: "metadata.version=34 (4.5-IV0) and metadata.version=1262 (4.4-KIP1262) do not include each other.",
		},
		{
			reason: "to a level that does not include it",
			log:    []record.Record{level(newest), clusterID("the id")}, voters: []int32{100}, level: 34, kind: safeDowngrade,
			err: "metadata.version=1262 (4.4-KIP1262) and metadata.version=34 (4.5-IV0) do not include each other.",
		},
		{
			reason: "from the lowest level, where controllers don't register",
			log:    []record.Record{level(7)}, voters: []int32{100}, level: newest, kind: upgrade,
			want: "metadata.version=1262 id:the id",
		},
		{
			reason: "all voters are registered",
			log:    []record.Record{level(33), controllerOf(101, all), controllerOf(102, all)}, voters: []int32{100, 101, 102},
			level: newest, kind: upgrade,
			want: "metadata.version=1262 id:the id",
		},
		{
			reason: "another feature behind it",
			log:    []record.Record{level(33)}, voters: []int32{100}, level: newest, kind: upgrade,
			other: update(1, upgrade, "group.version"),
			want:  "metadata.version=1262 id:the id group.version=01",
		},
		{
			reason: "the same level again",
			log:    []record.Record{level(newest), clusterID("of the log")}, voters: []int32{100}, level: newest, kind: upgrade,
			want: "metadata.version=1262",
		},
		{
			reason: "the same level again, while a voter is not registered",
			log:    []record.Record{level(newest), clusterID("of the log")}, voters: []int32{100, 101}, level: newest,
			kind: upgrade,
			want: "metadata.version=1262",
		},
		{
			reason: "the leader has not registered anew since its own upgrade",
			log:    []record.Record{level(33), controllerOf(100, old)}, voters: []int32{100}, level: newest, kind: upgrade,
			want: "metadata.version=1262 id:the id",
		},
		{
			reason: "the same level again, at a node that has no id of its own",
			log:    []record.Record{level(newest), clusterID("of the log")}, noID: true, voters: []int32{100}, level: newest,
			kind: safeDowngrade,
			want: "metadata.version=1262",
		},
		{
			reason: "a level of Apache Kafka needs no id",
			log:    []record.Record{level(33)}, noID: true, voters: []int32{100, 101}, level: 34, kind: upgrade,
			want: "metadata.version=34",
		},

		{
			reason: "a leader without an id",
			log:    []record.Record{level(33)}, noID: true, voters: []int32{100}, level: newest, kind: upgrade,
			err: "This controller does not know the id of the cluster, which has to be committed with it.",
		},
		{
			reason: "a dynamic voter is not registered",
			log:    []record.Record{level(33), controllerOf(101, all)}, voters: []int32{100, 101, 102}, level: newest,
			kind: upgrade,
			err:  "controller 102 has not registered, and may not support this feature",
		},
		{
			reason: "a static voter is not registered",
			log:    []record.Record{level(33), controllerOf(101, all)}, voters: []int32{100, 101, 102},
			static: []int32{100, 101, 102}, level: newest, kind: upgrade,
			err: "controller 102 has not registered, and may not support this feature",
		},
		{
			reason: "two voters, where controllers don't register",
			log:    []record.Record{level(14)}, voters: []int32{100, 101}, level: newest, kind: upgrade,
			err: "controller 101 has not registered, and may not support this feature",
		},
		{
			reason: "a voter is too old",
			log:    []record.Record{level(33), controllerOf(101, all), controllerOf(102, old)}, voters: []int32{100, 101, 102},
			level: newest, kind: upgrade,
			err: "Controller 102 only supports versions 7-33",
		},
		{
			reason: "a controller that is no voter is too old",
			log:    []record.Record{level(33), controllerOf(103, old)}, voters: []int32{100}, level: newest, kind: upgrade,
			err: "Controller 103 only supports versions 7-33",
		},
		{
			reason: "a broker is too old",
			log:    []record.Record{level(33), (&metadata.Broker{ID: 1, Features: old}).Record(33)}, voters: []int32{100},
			level: newest, kind: upgrade,
			err: "Broker 1 only supports versions 7-33",
		},
		{
			reason: "the feature that nodes claim, instead of the level",
			log:    []record.Record{level(33)}, voters: []int32{100}, level: 33, kind: upgrade,
			other: update(1, upgrade, features.ClusterIDName),
			err:   "upgrade with --release-version 4.4-KIP1262.",
		},
		{
			reason: "another feature is refused",
			log:    []record.Record{level(33)}, voters: []int32{100}, level: newest, kind: upgrade,
			other: update(9, upgrade, "group.version"),
			err:   "Local controller 100 only supports versions 0-1",
		},
		{
			reason: "there is no newer one",
			log:    []record.Record{level(33)}, voters: []int32{100}, level: int16(slices.Max(features.Versions())) + 1,
			kind: upgrade,
			err:  outOfRange,
		},

		{
			reason: "below 4.4-IV2, safely",
			log:    []record.Record{level(newest), clusterID("the id")},
			voters: []int32{100}, level: before, kind: safeDowngrade,
			err: "Unsupported metadata.version downgrade from 1262 to 32. " +
				"Refusing to perform the requested downgrade because it might delete metadata information.",
		},
		{
			reason: "below 4.4-IV2, unsafely",
			log:    []record.Record{level(newest), clusterID("the id")},
			voters: []int32{100}, level: before, kind: unsafeDowngrade,
			err: "Unsupported metadata.version downgrade from 1262 to 32. " +
				"Unsafe metadata downgrade is not supported in this version.",
		},
		{
			reason: "disabled",
			log:    []record.Record{level(newest), clusterID("the id")}, voters: []int32{100}, level: 0, kind: unsafeDowngrade,
			err: outOfRange,
		},
	} {
		t.Run(test.reason, func(t *testing.T) {
			w := newWorld(t, test.log...)
			w.c.cfg.Supported, w.c.cfg.StaticVoters = all, test.static
			w.c.SetQuorum(1, test.voters)
			if test.noID {
				w.c.cfg.ClusterID = ""
			}
			list := []kmsg.UpdateFeaturesRequestFeatureUpdate{update(test.level, test.kind, features.MetadataVersionName)}
			if test.other.Feature != "" {
				list = append(list, test.other)
			}
			q := updates(list...)
			q.ValidateOnly = true
			dry := w.c.UpdateFeatures(q)
			q.ValidateOnly = false
			u := w.c.UpdateFeatures(q)
			if dry.Records != nil || dry.failed() != u.failed() {
				t.Errorf("validated only: %+v", dry)
			}
			if got := short(u.Records); got != test.want {
				t.Errorf("records %q, want %q", got, test.want)
			}
			if u.failed() != (test.err != "") || (u.failed() && !strings.HasSuffix(*u.Response.ErrorMessage, test.err)) {
				t.Errorf("error %d %s, want %q", u.Response.ErrorCode, text(u.Response.ErrorMessage), test.err)
			}
			w.append(u.Records)
			if err := w.c.Image().Check(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestUpgradeWithReplicasOfUnregisteredBrokers(t *testing.T) {
	w := newTopicsWorld(t)
	w.c.cfg.Supported = features.Claims(false)
	topic := w.createTopics(newTopic("t", 1, 1))[0]
	for _, b := range w.c.Image().Brokers() {
		w.handle(&kmsg.UnregisterBrokerRequest{BrokerID: b.ID})
	}
	q := updates(update(int16(features.KIP1262), upgrade, features.MetadataVersionName))
	if got := text(w.c.UpdateFeatures(q).Response.ErrorMessage); !strings.Contains(got, "has replicas of 1 partition") {
		t.Errorf("with the topic: %s", got)
	}
	w.handle(&kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: topic.TopicID}}})
	if u := w.c.UpdateFeatures(q); u.failed() {
		t.Errorf("without the topic: %s", *u.Response.ErrorMessage)
	}
}

func text(s *string) string {
	if s == nil {
		return "null"
	}
	return *s
}

// TestRaisingEligibleReplicas checks that the values of min.insync.replicas are removed before the level that forbids
// them.
func TestRaisingEligibleReplicas(t *testing.T) {
	set := func(resource string) record.Record {
		return configOf(config.OfServer, resource, minInSyncReplicas, "2")
	}
	w := newWorld(t, feature(features.MetadataVersionName, 33), set("1"), set("2"))
	w.c.cfg.Supported = features.Claims(false)
	u := w.c.UpdateFeatures(updates(update(1, upgrade, metadata.EligibleReplicasFeature)))
	const want = "min.insync.replicas=1 1min.insync.replicas= 2min.insync.replicas= eligible.leader.replicas.version=01"
	if got := short(u.Records); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// TestKRaftVersionUpdate: the consensus layer goes first, and what it says against it refuses all.
func TestKRaftVersionUpdate(t *testing.T) {
	w := newWorld(t, feature(features.MetadataVersionName, 33))
	w.c.cfg.Supported = features.Claims(false)
	q := updates(update(1, upgrade, features.KRaftVersionName), update(1, upgrade, "group.version"))
	q.Version = 1
	u := w.c.UpdateFeatures(q)
	if u.failed() || u.KRaftVersion != 1 || short(u.Records) != "NoOp group.version=01" || len(u.Response.Results) != 2 {
		t.Fatalf("%+v", u)
	}
	u.FailKRaftVersion(kerr.InvalidUpdateVersion.Code, "of this.")
	const want = "The update failed for all features since the following feature had an error: " +
		"Invalid upgrade of kraft.version to KRAFT_VERSION_1 because of this."
	if !u.failed() || u.KRaftVersion != 0 || u.Records != nil || u.Response.Results != nil ||
		text(u.Response.ErrorMessage) != want {
		t.Errorf("%+v: %s", u, text(u.Response.ErrorMessage))
	}
}

// TestUpdates: whatever is asked for, the image is one that may be published, a refused request writes nothing, one
// that is validated only neither, and what it says is what happens.
func TestUpdates(t *testing.T) {
	names := []string{features.MetadataVersionName, features.KRaftVersionName, "no.such.version"}
	for _, f := range features.All() {
		names = append(names, f.Name())
	}
	rapid.Check(t, func(t *rapid.T) {
		level := rapid.Int16Range(7, 34).Draw(t, "level")
		image := metadata.NewImage()
		if err := image.Replay(feature(features.MetadataVersionName, int64(level)), 0); err != nil {
			t.Fatal(err)
		}
		cfg := Config{NodeID: 100, Supported: features.Claims(true)}
		cfg.ClusterID = rapid.SampledFrom([]string{"", "the id"}).Draw(t, "cluster id")
		c := New(cfg, image, 0, false)
		c.SetQuorum(0, rapid.SampledFrom([][]int32{{100}, {100, 101}}).Draw(t, "voters"))
		for range rapid.IntRange(1, 20).Draw(t, "requests") {
			if rapid.IntRange(0, 4).Draw(t, "a registration") == 0 {
				if c.Image().MetadataVersion().SupportsControllerRegistration() {
					claims := rapid.SampledFrom([][]features.Range{kafkaClaims(33), features.Claims(true)}).Draw(t, "claims")
					r := controllerOf(101, claims)
					appendAll(c, []record.Record{r})
				}
			}
			q := kmsg.NewPtrUpdateFeaturesRequest()
			q.Version = rapid.Int16Range(0, 2).Draw(t, "version")
			for range rapid.IntRange(0, 3).Draw(t, "updates") {
				f := update(
					rapid.Int16Range(-1, 3).Draw(t, "to"), rapid.Int8Range(0, 4).Draw(t, "kind"),
					rapid.SampledFrom(names).Draw(t, "feature"),
				)
				if f.Feature == features.MetadataVersionName {
					f.MaxVersionLevel = rapid.OneOf(rapid.Int16Range(5, 36), rapid.Just(int16(features.KIP1262))).Draw(t, "to level")
				}
				q.FeatureUpdates = append(q.FeatureUpdates, f)
			}
			q.ValidateOnly = true
			dry := c.UpdateFeatures(q)
			q.ValidateOnly = false
			u := c.UpdateFeatures(q)
			if dry.failed() != u.failed() || dry.Records != nil || (u.failed() && (u.Records != nil || u.KRaftVersion != 0)) {
				t.Fatalf("%+v\nvalidated only %+v", u, dry)
			}
			if u.KRaftVersion > 0 {
				c.SetQuorum(u.KRaftVersion, c.voters)
			}
			appendAll(c, u.Records)
			if err := c.Image().Check(); err != nil {
				t.Fatal(err)
			}
			for name, level := range last(q) {
				if got := c.Image().FeatureLevel(name); !u.failed() && name != features.KRaftVersionName && got != level {
					t.Fatalf("%s is at %d, not at %d", name, got, level)
				}
			}
		}
	})
}

// last has the level of each feature that counts.
func last(q *kmsg.UpdateFeaturesRequest) map[string]int16 {
	levels := map[string]int16{}
	for _, f := range q.FeatureUpdates {
		levels[f.Feature] = f.MaxVersionLevel
	}
	return levels
}

func appendAll(c *Controller, records []record.Record) {
	c.Appended(c.Draft(c.Image().Offset+1, records))
}

func (u *FeatureUpdate) failed() bool { return u.Response.ErrorCode != 0 }
