package client

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/tools/health"
)

// A leader appends a change and loses the leadership. Whether it was made decides the result, not the last response.
func TestChangeIsJudgedByVoterSet(t *testing.T) {
	const notLeader, duplicate = 6, 126
	for name, test := range map[string]struct {
		codes                    []int16 // of the responses; -1: it is lost
		before, after, committed bool
		ok                       bool
	}{
		"the successor commits it":      {codes: []int16{notLeader, duplicate}, after: true, committed: true, ok: true},
		"a broker has repeated it":      {codes: []int16{duplicate}, after: true, committed: true, ok: true},
		"the response is lost":          {codes: []int16{-1}, after: true, committed: true, ok: true},
		"it is never committed":         {codes: []int16{-1}, after: true},
		"the successor has dropped it":  {codes: []int16{notLeader, kerr.RequestTimedOut.Code}, committed: true},
		"it was a voter from the start": {codes: []int16{notLeader, duplicate}, before: true, after: true, committed: true},
	} {
		for _, add := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				made, sent := test.before, 0
				k := newTalk(t, network{"c1:1": speaks(t, quorumAPIs, func(q kmsg.Request) (kmsg.Response, error) {
					switch kmsg.Key(q.Key()) {
					case kmsg.DescribeCluster:
						return clusterOf(1), nil
					case kmsg.DescribeQuorum:
						r := quorumOf(1, 0)
						p := &r.Topics[0].Partitions[0]
						if test.committed {
							p.HighWatermark = 5
						}
						if made == add {
							p.CurrentVoters = append(p.CurrentVoters, kmsg.DescribeQuorumResponseTopicPartitionReplicaState{
								ReplicaID: 2, ReplicaDirectoryID: uuid.UUID{2}})
						}
						return r, nil
					}
					code := test.codes[sent]
					made = test.after
					sent++
					if code < 0 {
						return nil, errClosed
					}
					if add {
						return &kmsg.AddRaftVoterResponse{ErrorCode: code}, nil
					}
					return &kmsg.RemoveRaftVoterResponse{ErrorCode: code}, nil
				})}, "c1:1", true)
				var err error
				if add {
					err = k.Voters().Add(t.Context(), Controller{NodeID: 2, DirectoryID: uuid.UUID{2}})
				} else {
					err = k.Voters().Remove(t.Context(), 2, uuid.UUID{2})
				}
				if (err == nil) != test.ok {
					t.Errorf("%s, add %t: %v", name, add, err)
				}
			})
		}
	}
}

// The first description has the change below offset 5. A new leader may have appended it again, at a later offset.
func TestCommitIsJudgedByTheLogOfTheCurrentLeader(t *testing.T) {
	for laterEpoch, want := range map[int32]bool{0: true, 1: false} {
		synctest.Test(t, func(t *testing.T) {
			later := quorumOf(1, 0)
			p := &later.Topics[0].Partitions[0]
			p.LeaderEpoch = laterEpoch
			p.HighWatermark = 5
			p.CurrentVoters[0].LogEndOffset = 9
			next := quorumOf(1, 0)
			k := newTalk(t, network{"c1:1": speaks(t, quorumAPIs, func(q kmsg.Request) (kmsg.Response, error) {
				if q.Key() == int16(kmsg.DescribeCluster) {
					return clusterOf(1), nil
				}
				r := next
				next = later
				return r, nil
			})}, "c1:1", true)
			if got := k.Voters().isCommitted(t.Context(), lacksVoter(2, uuid.UUID{2})); got != want {
				t.Errorf("in epoch %d, committed is %t, want %t", laterEpoch, got, want)
			}
		})
	}
}

func TestRepeatedUnregistrationIsNoRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		codes := []*kerr.Error{kerr.NotController, kerr.ControllerIDNotRegistered, kerr.ControllerIDNotRegistered}
		apis := append(quorumAPIs[:3:3], int16(kmsg.UnregisterController))
		m := newTalk(t, network{"c1:1": speaks(t, apis, func(q kmsg.Request) (r kmsg.Response, _ error) {
			if q.Key() == int16(kmsg.DescribeCluster) {
				return clusterOf(1), nil
			}
			r, codes = &kmsg.UnregisterControllerResponse{ErrorCode: codes[0].Code}, codes[1:]
			return r, nil
		})}, "c1:1", true)
		first := m.Registrations().UnregisterController(t.Context(), 2)
		second := m.Registrations().UnregisterController(t.Context(), 2)
		if first != nil || !errors.Is(second, kerr.ControllerIDNotRegistered) {
			t.Errorf("first %v, second %v", first, second)
		}
	})
}

// If the release of the leader was not seen, the voters show that it has only pretended.
func TestQuorumThatStaysStatic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		apis := append(quorumAPIs[:3:3], int16(kmsg.UpdateFeatures))
		k := newTalk(t, network{"c1:1": speaks(t, apis, func(q kmsg.Request) (kmsg.Response, error) {
			switch kmsg.Key(q.Key()) {
			case kmsg.DescribeCluster:
				return clusterOf(1), nil
			case kmsg.DescribeQuorum:
				return quorumOf(1, 0), nil
			}
			return q.ResponseKind(), nil
		})}, "c1:1", true)
		levels := []features.Level{{Name: "group.version", Level: 1}, {Name: features.KRaftVersionName, Level: 1}}
		outcome := LevelUpgrade{Levels: levels, Warn: func(string) {}}.Run(t.Context(), k.Cluster, &health.View{})
		refused, err := outcome.Refused, outcome.Err
		if err != nil || refused[0] != nil {
			t.Fatal(refused, err)
		}
		if HeldBack(refused[1]) == "" || !strings.Contains(refused[1].Error(), "Kafka 4.1") {
			t.Error(refused[1])
		}
	})
}
