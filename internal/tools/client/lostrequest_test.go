package client

import (
	"cmp"
	"errors"
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/netfault"
	"kstorage/internal/testing/tier"
	"kstorage/internal/tools/health"
)

// takesStep reports whether an upgrade through a broker sends kraft.version, if voter 3 advertises a host.
func takesStep(t *testing.T, host string, request health.UpgradeRequest, wrap netfault.Wrap) (sent bool, o Outcome) {
	synctest.Test(t, func(t *testing.T) {
		var updates atomic.Int32
		m := newModel(t)
		nodes := advertisingLast(m, host, &updates)
		cluster := m.client(nodes, "b4:1")
		cluster.options.Dial = wrap(t.Context(), nodes.dial)
		levels := []features.Level{{Name: features.KRaftVersionName, Level: 1}}
		v, err := cluster.Features().ViewBeforeUpgrade(t.Context(), levels, request)
		if err != nil {
			t.Fatal(err)
		}
		o = LevelUpgrade{Levels: levels, Warn: func(string) {}}.Run(t.Context(), cluster, v)
		sent = updates.Load() > 0
	})
	return sent, o
}

func TestOneFaultDoesNotDecideTheStep(t *testing.T) {
	tier.Long(t)
	for _, request := range []health.UpgradeRequest{health.WithRelease, health.ByName} {
		netfault.Sweep(math.MaxInt, func(fault string, wrap netfault.Wrap) {
			sent, outcome := takesStep(t, "localhost", request, wrap)
			if sent || HeldBack(cmp.Or(outcome.Refused...)) == "" {
				t.Errorf("%s: sent is %t, with %+v; want that the quorum stays static", fault, sent, outcome)
			}
		})
	}
	netfault.Sweep(math.MaxInt, func(fault string, wrap netfault.Wrap) {
		if sent, outcome := takesStep(t, "c3", health.WithRelease, wrap); !sent {
			t.Errorf("%s: %+v; want the step of a healthy quorum", fault, outcome)
		}
	})
}

func TestSlowResponsesMakeNoNodeSilent(t *testing.T) {
	for no, cutOff := range map[string][]int32{"": nil, "broker 5 fetches no metadata": {5}} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			m.stale = cutOff
			nodes := m.network()
			for address, node := range nodes {
				nodes[address] = func(frame []byte) []byte {
					wire.Sleep(t.Context(), 2*time.Second)
					return node(frame)
				}
			}
			v, _ := ofBrokers.Ask(t.Context(), m.client(nodes, "c1:1"))
			checkVerdict(t, "each response takes 2s", v, no)
		})
	}
}

func TestRefusedMetadataIsNoEmptyCluster(t *testing.T) {
	for _, code := range []*kerr.Error{kerr.UnknownServerError, kerr.RequestTimedOut} {
		for _, q := range []question{ofPartitions, StopQuestion{NodeID: 4}} {
			synctest.Test(t, func(t *testing.T) {
				m := newModel(t)
				m.isr = []int32{4}
				nodes := m.network()
				nodes["b4:1"] = responding(nodes["b4:1"], &kmsg.MetadataResponse{ErrorCode: code.Code})
				if v, err := q.Ask(t.Context(), m.client(nodes, "b4:1")); v.Good || !errors.Is(err, code) {
					t.Errorf("%+v: got %t and %v, want %s", q, v.Good, err, code.Message)
				}
			})
		}
	}
}
