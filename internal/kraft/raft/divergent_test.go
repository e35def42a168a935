package raft

import (
	"strings"
	"testing"
)

// onlyLeader returns the only voter as the leader of epoch 4, with a committed log that ends at 11.
func onlyLeader(t *testing.T) *lone {
	l := newLone(t, func(cfg *Config, _ *Recovered) { cfg.StaticVoters = cfg.StaticVoters[:1] })
	l.step(Tick{})
	l.syncAll()
	return l
}

func (l *lone) appendUpTo(end Offset) {
	l.ask(&AppendRequest{Batch{BaseOffset: l.core.log.end, LastOffset: end - 1, Epoch: 4, Bytes: []byte{0}}})
	l.syncAll()
}

func brokerFetch(offset Offset, last Epoch) *FetchRequest {
	return &FetchRequest{
		Replica: testVoter(9).Key, Epoch: 4, FetchOffset: offset, LastFetchedEpoch: last, HighWatermark: NoHighWatermark,
	}
}

func (l *lone) noticed(text string) bool {
	n, _ := effect[Notice](l)
	return strings.Contains(n.Text, text)
}

func TestReplicaBeyondLeadersEndIsRefused(t *testing.T) {
	l := onlyLeader(t)
	for i, end := range []Offset{12, 50, 60} {
		r := l.ask(brokerFetch(50, 4)).(*FetchResponse)
		if r.Code != BrokerNotAvailable || (i == 0 && !l.noticed("another history")) {
			t.Fatalf("the log ends at %d: %+v, %v", l.core.log.end, r, l.effects)
		}
		l.appendUpTo(end)
	}
	if r := l.ask(brokerFetch(50, 4)).(*FetchResponse); r.Code != BrokerNotAvailable {
		t.Errorf("after the log has passed the replica: %+v", r)
	}
}

func TestReplicaKeepsWhatItSawCommitted(t *testing.T) {
	l := onlyLeader(t)
	for hw, truncates := range map[Offset]bool{NoHighWatermark: true, Unknown: true, 10: true, 11: false} {
		q := brokerFetch(50, 2) // epoch 2 ends at 10
		q.HighWatermark = hw
		r := l.ask(q).(*FetchResponse)
		if (r.Diverging != nil) != truncates || (r.Code == NoError) != truncates {
			t.Errorf("high watermark %d: %+v", hw, r)
		}
	}
}

// The forged Fetch names the offset at which the replica will be next.
func TestForgedFetchLocksNoReplicaOut(t *testing.T) {
	for _, waits := range []bool{false, true} {
		l := onlyLeader(t)
		honest := brokerFetch(11, 4)
		honest.MaxWaitMillis, honest.HighWatermark = 500, 11
		if waits && l.ask(honest) != nil {
			t.Fatal("the Fetch does not wait")
		}
		l.ask(brokerFetch(20, 4))
		l.appendUpTo(20)
		if !waits {
			l.ask(honest)
		}
		if r := l.ask(brokerFetch(20, 4)).(*FetchResponse); r.Code != NoError || r.Partition != NoError {
			t.Errorf("its Fetch was waiting: %v: %+v", waits, r)
		}
	}
}

func TestHigherEpochIsReportedIfItPersists(t *testing.T) {
	for last, text := range map[Epoch]string{4: "Restart this leader", 7: "another history"} {
		l := onlyLeader(t)
		q := brokerFetch(5, last)
		q.Epoch = 7
		for second := range 11 {
			r := l.ask(q).(*FetchResponse)
			if r.Partition != UnknownLeaderEpoch || l.noticed(text) != (second == 10) {
				t.Fatalf("after %d s: %+v, %v", second, r, l.effects)
			}
			l.after(1000)
		}
	}
}
