package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/tools/election"
	"kstorage/internal/tools/health"
)

// The states of a ZkMigrationStateRecord.
const (
	dualWrite     = 1
	preMigration  = 2
	postMigration = 3
)

func migrating(t *testing.T, state int8, onZooKeeper ...int32) *model {
	m := newModel(t)
	m.migration = []int8{state}
	m.onZooKeeper = onZooKeeper
	return m
}

type question interface {
	Ask(context.Context, *Cluster) (Verdict, error)
}

var (
	ofQuorum     = HealthQuestion{}
	ofBrokers    = HealthQuestion{Requirements: health.Requirements{Brokers: 3}}
	ofPartitions = HealthQuestion{Requirements: health.Requirements{Partitions: true}}
)

func TestVerdictsBeforeTheCopy(t *testing.T) {
	const no = "from ZooKeeper yet (until then, use kafka-topics.sh --bootstrap-server BROKER --describe)"
	for _, test := range []struct {
		question question
		no       string
	}{
		{ofQuorum, ""},
		{ofBrokers, no},
		{ofPartitions, no},
		{StopQuestion{NodeID: 2}, ""},
		{StopQuestion{NodeID: 4}, no},
		{StopQuestion{NodeID: 4, MinISR: 1}, no},
		{StopQuestion{NodeID: 6}, no}, // it is fenced, and does not fetch
		{StopQuestion{NodeID: 7}, no}, // it has not been restarted yet
	} {
		synctest.Test(t, func(t *testing.T) {
			m := migrating(t, preMigration, modelBrokers...)
			m.rolledBack = 6
			v, _ := test.question.Ask(t.Context(), m.client(m.network(), "c1:1"))
			checkVerdict(t, fmt.Sprintf("%+v", test.question), v, test.no)
		})
	}
}

func TestVoterStillNeedsAMajorityBeforeTheCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := migrating(t, preMigration, modelBrokers...)
		nodes := m.network()
		delete(nodes, "c3:1")
		v, _ := StopQuestion{NodeID: 1}.Ask(t.Context(), m.client(nodes, "c1:1"))
		checkVerdict(t, "the leader", v, "which is no majority")
	})
}

func TestElectFailsBeforeTheCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := migrating(t, preMigration, modelBrokers...)
		_, err := m.client(m.network(), "c1:1").Elections().Survey(t.Context(), election.Lost{})
		if err == nil || !strings.Contains(err.Error(), "kafka-topics.sh") {
			t.Error(err)
		}
	})
}

func TestWaitOutlastsTheCopy(t *testing.T) {
	for _, q := range []question{
		HealthQuestion{Requirements: ofPartitions.Requirements, Wait: true},
		StopQuestion{NodeID: 4, Wait: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			copiedAt := time.Now().Add(20 * time.Second)
			before := migrating(t, preMigration, modelBrokers...)
			after := migrating(t, preMigration, modelBrokers...)
			after.migration = append(after.migration, dualWrite)
			nodes := before.network()
			nodes["c1:1"] = until(copiedAt, nodes["c1:1"], after.network()["c1:1"])
			v, err := q.Ask(t.Context(), before.client(nodes, "c1:1"))
			if !v.Good || time.Now().Before(copiedAt) {
				t.Errorf("%+v: %s, %v", q, reasonOf(v), err)
			}
		})
	}
}

// The brokers 4 and 5 use ZooKeeper, and report the feature epoch 0. Broker 6 has moved to KRaft.
func TestVerdictsWhileBothStoresAreWritten(t *testing.T) {
	for _, bootstrap := range []string{"c1:1", "b6:1", "b4:1,b5:1,b6:1"} {
		for _, q := range []question{ofQuorum, ofBrokers, ofPartitions, StopQuestion{NodeID: 4}, StopQuestion{NodeID: 6}} {
			synctest.Test(t, func(t *testing.T) {
				m := migrating(t, dualWrite, 4, 5)
				v, err := q.Ask(t.Context(), m.client(m.network(), bootstrap))
				if !v.Good || len(v.Warnings) > 0 {
					t.Errorf("%+v through %s: %s, %q, %v", q, bootstrap, reasonOf(v), v.Warnings, err)
				}
			})
		}
	}
}

func TestRefusalsWhileBothStoresAreWritten(t *testing.T) {
	for no, change := range map[string]func(*model){
		"would have no leader":         func(m *model) { m.isr = []int32{4} },
		"broker 5 fetches no metadata": func(m *model) { m.stale = []int32{5} },
		"broker 6 is behind": func(m *model) {
			m.stale = []int32{6}
			m.staleFetches = true
		},
		"it runs with ZooKeeper, and does not fetch": func(m *model) { m.rolledBack = 4 },
	} {
		synctest.Test(t, func(t *testing.T) {
			m := migrating(t, dualWrite, 4, 5)
			change(m)
			v, _ := StopQuestion{NodeID: 4}.Ask(t.Context(), m.client(m.network(), "c1:1"))
			checkVerdict(t, no, v, no)
		})
	}
}

func TestStoppedZooKeeperBrokerIsDownAlready(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := migrating(t, dualWrite, 4, 5)
		m.rolledBack = 4
		nodes := m.network()
		delete(nodes, "b4:1")
		v, _ := StopQuestion{NodeID: 4}.Ask(t.Context(), m.client(nodes, "c1:1"))
		checkVerdict(t, "broker 4", v, "")
	})
}

func TestZooKeeperBrokerIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		m := migrating(t, dualWrite, modelBrokers...)
		_, err := HealthQuestion{Wait: true}.Ask(t.Context(), m.client(m.network(), "b4:1,b5:1"))
		p, _ := errors.AsType[*problem.Problem](err)
		if p == nil || !strings.Contains(p.Where, "b4:1: the broker uses ZooKeeper") || time.Since(start) > 0 {
			t.Errorf("%v after %v", err, time.Since(start))
		}
	})
}

// The first broker restarts in KRaft mode, and only it can describe the quorum.
func TestWaitOutlastsTheFirstRestartWithKRaft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := migrating(t, dualWrite, 4, 5)
		nodes := m.network()
		nodes["b6:1"] = until(time.Now().Add(20*time.Second), func([]byte) []byte { return nil }, nodes["b6:1"])
		v, err := HealthQuestion{Wait: true}.Ask(t.Context(), m.client(nodes, "b4:1,b5:1,b6:1"))
		if !v.Good {
			t.Error(err)
		}
	})
}

func TestMigrationBlocksAnUpgrade(t *testing.T) {
	for _, test := range []struct {
		state       int8
		onZooKeeper []int32
		bootstrap   string
		want        bool
	}{
		{preMigration, modelBrokers, "c1:1", true},
		{dualWrite, nil, "c1:1", true},
		{dualWrite, []int32{4}, "b6:1", true},
		{postMigration, nil, "c1:1", false},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := migrating(t, test.state, test.onZooKeeper...)
			c := m.client(m.network(), test.bootstrap)
			plan, _, err := PreviewUpgrade(t.Context(), c, health.ReleaseTarget(features.LatestKafka))
			if err != nil || strings.Contains(fmt.Sprint(plan.Blockers), "migration from ZooKeeper") != test.want {
				t.Errorf("%+v: %+v, %v", test, plan, err)
			}
		})
	}
}

func TestUpdateBeforeTheCopyFailsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		controller := speaks(t, append([]int16{int16(kmsg.UpdateFeatures)}, quorumAPIs...),
			func(kmsg.Request) (kmsg.Response, error) { return clusterOf(1), nil })
		controller = responding(controller, &kmsg.UpdateFeaturesResponse{
			ErrorCode: kerr.NotController.Code, ErrorMessage: new("The controller is in pre-migration mode."),
		})
		k := newTalk(t, network{"c1:1": controller}, "c1:1", true)
		_, err := k.Features().Update(t.Context(), []features.Level{{Name: "metadata.version", Level: 33}}, Upgrade, true)
		p, _ := errors.AsType[*problem.Problem](err)
		if p == nil || p.Fix != fixPreMigration || time.Since(start) > 0 {
			t.Errorf("%v after %v", err, time.Since(start))
		}
	})
}

func TestUnreachableBrokerMayHaveRolledBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := migrating(t, dualWrite, 4, 5)
		m.rolledBack = 4
		nodes := m.network()
		nodes["b4:1"] = func([]byte) []byte { return []byte{} } // it never responds
		v, _ := StopQuestion{NodeID: 4}.Ask(t.Context(), m.client(nodes, "c1:1"))
		if !strings.Contains(strings.Join(v.Warnings, "\n"), "cannot see whether a rollback") {
			t.Errorf("%+v", v)
		}
	})
}
