package client

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/wire"
)

// quorumAPIs are the APIs of a controller that these tests need.
var quorumAPIs = []int16{int16(kmsg.ApiVersions), int16(kmsg.DescribeQuorum), int16(kmsg.DescribeCluster),
	int16(kmsg.AddRaftVoter), int16(kmsg.RemoveRaftVoter)}

// brokerAPIs are those of a broker. It differs from a controller by Metadata.
var brokerAPIs = append(slices.Clone(quorumAPIs), int16(kmsg.Metadata))

// clusterOf returns the response of a controller for which leader, at address c<leader>:1, is the active controller;
// -1: none.
func clusterOf(leader int32) *kmsg.DescribeClusterResponse {
	r := kmsg.NewPtrDescribeClusterResponse()
	r.ClusterID, r.ControllerID = "Wq9rPWnzQ4uv0sRyMKXc1w", leader
	for id := int32(1); id <= 2; id++ {
		r.Brokers = append(r.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: id,
			Host: []string{"", "c1", "c2"}[id], Port: 1})
	}
	return r
}

func quorumOf(leader int32, code int16) *kmsg.DescribeQuorumResponse {
	r := kmsg.NewPtrDescribeQuorumResponse()
	voter := kmsg.DescribeQuorumResponseTopicPartitionReplicaState{ReplicaID: leader, LogEndOffset: 5,
		LastFetchTimestamp: 1, LastCaughtUpTimestamp: 1}
	r.Topics = []kmsg.DescribeQuorumResponseTopic{{Topic: "__cluster_metadata",
		Partitions: []kmsg.DescribeQuorumResponseTopicPartition{{
			ErrorCode: code, LeaderID: leader, CurrentVoters: []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{voter},
		}}}}
	return r
}

// talk is a client of a cluster in memory, with the messages for the user.
type talk struct {
	*Cluster
	waits []string
}

func newTalk(t *testing.T, n network, bootstrap string, controllers bool) *talk {
	list, err := ParseBootstrap(bootstrap, "--bootstrap")
	if err != nil {
		t.Fatal(err)
	}
	k := &talk{}
	k.Cluster = NewCluster(Options{Bootstrap: list, Controllers: controllers, Settings: DefaultSettings(), Dial: n.dial,
		OnWait: func(text string) { k.waits = append(k.waits, text) }})
	t.Cleanup(k.Close)
	return k
}

// within changes the timeout.
func (k *talk) within(d time.Duration) {
	k.options.Settings.Timeout = d
	k.deadline = time.Now().Add(d)
}

// The client waits until the cluster is ready.
func TestNotReady(t *testing.T) {
	for reason, test := range map[string]struct {
		first func(q kmsg.Request) (kmsg.Response, error) // how c1 responds the first time; nil: as later
		wait  string
	}{
		"no leader at first": {func(kmsg.Request) (kmsg.Response, error) { return clusterOf(-1), nil },
			"c1:1 knows no active controller"},
		"a leader that has not registered": {func(kmsg.Request) (kmsg.Response, error) { return clusterOf(7), nil },
			"c1:1 does not know the address of the active controller, node 7"},
		"a leader that is gone": {func(kmsg.Request) (kmsg.Response, error) { return clusterOf(2), nil },
			"c2:1: connection refused"},
		"no longer the leader": {func(q kmsg.Request) (kmsg.Response, error) {
			if _, ok := q.(*kmsg.DescribeQuorumRequest); ok {
				return quorumOf(1, kerr.NotLeaderForPartition.Code), nil
			}
			return clusterOf(1), nil
		}, "node 1 at c1:1 responded with NOT_LEADER_FOR_PARTITION: The node does not lead the metadata quorum."},
		"a connection that breaks": {func(q kmsg.Request) (kmsg.Response, error) {
			if _, ok := q.(*kmsg.DescribeQuorumRequest); ok {
				return nil, errClosed
			}
			return clusterOf(1), nil
		}, "node 1 at c1:1: the connection was closed without a response"},
		"a response that does not come": {func(q kmsg.Request) (kmsg.Response, error) {
			if _, ok := q.(*kmsg.DescribeQuorumRequest); ok {
				return nil, errSilent
			}
			return clusterOf(1), nil
		}, "waiting for c1:1 to respond, up to 28s more"},
	} {
		t.Run(reason, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				n := network{"c1:1": speaks(t, quorumAPIs, func(q kmsg.Request) (kmsg.Response, error) {
					if time.Since(start) < 3*time.Second {
						return test.first(q)
					}
					if _, ok := q.(*kmsg.DescribeClusterRequest); ok {
						return clusterOf(1), nil
					}
					return quorumOf(1, 0), nil
				})}
				k := newTalk(t, n, "c1:1", true)
				q, err := k.Quorum().Describe(t.Context())
				if err != nil || q.LeaderID != 1 || q.ClusterID != "Wq9rPWnzQ4uv0sRyMKXc1w" {
					t.Fatal(q, err)
				}
				if !slices.ContainsFunc(k.waits, func(s string) bool { return strings.Contains(s, test.wait) }) {
					t.Errorf("reported %q, expected %q", k.waits, test.wait)
				}
			})
		})
	}
}

// A bootstrap address that hangs leaves time for the next one.
func TestBootstrapAddressHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent := speaks(t, quorumAPIs, func(kmsg.Request) (kmsg.Response, error) { return nil, errSilent })
		n := network{"a:1": silent, "c1:1": speaks(t, quorumAPIs, func(q kmsg.Request) (kmsg.Response, error) {
			if _, ok := q.(*kmsg.DescribeClusterRequest); ok {
				return clusterOf(1), nil
			}
			return quorumOf(1, 0), nil
		})}
		k := newTalk(t, n, "a:1,c1:1", true)
		k.within(8 * time.Second)
		if q, err := k.Quorum().Describe(t.Context()); err != nil || q.LeaderID != 1 {
			t.Error(q, err)
		}
	})
}

// The client tries the bootstrap addresses in order, and for some seconds if nothing listens at any of them.
func TestBootstrapAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		k := newTalk(t, network{}, "a:1,b:2", true)
		_, err := k.Quorum().Describe(t.Context())
		joined, ok := err.(interface{ Unwrap() []error })
		if !ok || len(joined.Unwrap()) != 2 || !errors.Is(err, ErrNoNode) {
			t.Fatalf("%#v", err)
		}
		for i, e := range joined.Unwrap() {
			if want := []string{"a:1", "b:2"}[i]; !strings.Contains(e.Error(), want) {
				t.Errorf("error %q should name %s", e, want)
			}
		}
		if took := time.Since(start); took < startupTime/2 || took > startupTime {
			t.Errorf("it took %v", took)
		}
		if !slices.Equal(k.waits, []string{"waiting up to 3s more: a:1: connection refused; b:2: connection refused"}) {
			t.Errorf("reported %q", k.waits)
		}
		k = newTalk(t, network{"b:2": speaks(t, brokerAPIs, func(q kmsg.Request) (kmsg.Response, error) {
			if q.Key() == int16(kmsg.DescribeCluster) {
				return clusterOf(-1), nil
			}
			return quorumOf(1, 0), nil
		})}, "a:1,b:2", false)
		if q, err := k.Quorum().Describe(t.Context()); err != nil || q.LeaderID != 1 {
			t.Fatal(q, err)
		}
	})
}

// The client waits for a cluster that is just starting, within --timeout. It reports other errors at once.
func TestClusterComesUp(t *testing.T) {
	unsupported := kmsg.NewPtrDescribeClusterResponse()
	unsupported.ErrorCode = kerr.UnsupportedVersion.Code
	refused := &net.OpError{Op: "dial", Net: "tcp", Addr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1},
		Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	for reason, test := range map[string]struct {
		bootstrap string
		timeout   time.Duration
		dial      error         // at c1 in the beginning; nil: it listens
		response  kmsg.Response // of c1 to DescribeCluster in the beginning
		comesUp   time.Duration // when c1 responds as it should
		where     string        // "": it works out
		fix       string
	}{
		"nothing listens yet": {"c1:1", time.Minute, refused, nil, 2 * time.Second, "", ""},
		"nothing listens": {"c1:1", time.Minute, refused, nil, time.Hour, "c1:1: connection refused",
			"check that the node is running"},
		"nothing listens, and time is up": {"c1:1", 300 * time.Millisecond, refused, nil, 2 * time.Second,
			"c1:1: connection refused", "check that the node is running"},
		"no metadata.version known yet": {"c1:1", time.Minute, nil, unsupported, 2 * time.Second, "", ""},
		"no metadata.version known": {"c1:1", time.Minute, nil, unsupported, time.Hour,
			"c1:1 responded with UNSUPPORTED_VERSION", "has no leader yet"},
		"no metadata.version, but another": {"c1:1,c2:1", time.Minute, nil, unsupported, time.Hour, "", ""},
		"no such name": {"c1:1", time.Minute,
			&net.OpError{Op: "dial", Err: &net.DNSError{Err: "no such host", Name: "c1", IsNotFound: true}}, nil, time.Second,
			"c1:1: no such host", "name"},
	} {
		t.Run(reason, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				n := network{}
				for _, address := range []string{"c1:1", "c2:1"} {
					n[address] = speaks(t, quorumAPIs, func(q kmsg.Request) (kmsg.Response, error) {
						switch {
						case q.Key() != int16(kmsg.DescribeCluster):
							return quorumOf(2, 0), nil
						case address == "c1:1" && time.Since(start) < test.comesUp:
							return test.response, nil
						}
						return clusterOf(2), nil
					})
				}
				k := newTalk(t, n, test.bootstrap, true)
				k.within(test.timeout)
				k.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
					if address == "c1:1" && test.dial != nil && time.Since(start) < test.comesUp {
						return nil, test.dial
					}
					return n.dial(ctx, address)
				}
				_, err := k.Quorum().Describe(t.Context())
				if test.where == "" {
					if err != nil {
						t.Error(err)
					}
					return
				}
				var e *problem.Problem
				if !errors.As(err, &e) || !strings.HasPrefix(e.Where, test.where) || !strings.Contains(e.Fix, test.fix) {
					t.Errorf("%#v", err)
				}
				if took := time.Since(start); took > startupTime {
					t.Errorf("it took %v", took)
				}
				for _, wait := range k.waits {
					if strings.Count(wait, "refused") > 1 {
						t.Errorf("reported %q", wait)
					}
				}
			})
		})
	}
}

func TestTimeIsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		k := newTalk(t, network{"c1:1": speaks(t, quorumAPIs,
			func(kmsg.Request) (kmsg.Response, error) { return clusterOf(-1), nil })}, "c1:1", true)
		err := k.Voters().sendRemoval(t.Context(), 3, uuid.Nil)
		var e *problem.Problem
		if !errors.As(err, &e) || e.What != "cannot remove controller 3 within 1m0s" ||
			!strings.Contains(e.Where, "c1:1 knows no active controller") {
			t.Errorf("%#v", err)
		}
		if took := time.Since(start); took < 59*time.Second || took > time.Minute || len(k.waits) != 1 {
			t.Errorf("after %v, reported %q", time.Since(start), k.waits)
		}
		// A node that accepts the connection but does not respond.
		k = newTalk(t, network{"c1:1": func([]byte) []byte { return silence }}, "c1:1", true)
		_, err = k.Quorum().Describe(t.Context())
		if !errors.As(err, &e) || !errors.Is(err, context.DeadlineExceeded) || len(k.waits) != 1 ||
			!strings.Contains(e.Fix, "TLS") {
			t.Errorf("%#v, reported %q", err, k.waits)
		}
	})
}

// Without a leader, DescribeQuorum fails after startupTime, and names the controllers that are down.
func TestNoLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		k := newTalk(t, network{"c1:1": speaks(t, quorumAPIs,
			func(kmsg.Request) (kmsg.Response, error) { return clusterOf(-1), nil })}, "c1:1", true)
		_, err := k.Quorum().Describe(t.Context())
		var e *problem.Problem
		if !errors.As(err, &e) || e.What != "cannot describe the quorum: it has no leader" ||
			e.Where != "node 2 at c2:1: connection refused" || !strings.Contains(e.Fix, "kstorage check") {
			t.Errorf("%#v", err)
		}
		if took := time.Since(start); took > startupTime {
			t.Errorf("it took %v", took)
		}
	})
}

// The caller's context ends everything.
func TestCanceled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		k := newTalk(t, network{"c1:1": func([]byte) []byte { return silence }}, "c1:1", true)
		if _, err := k.Quorum().Describe(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
	})
}

// A change whose response is lost is not repeated: it may have been made, and the error says so. A change that was
// not sent, or that reached the wrong leader, is repeated.
func TestChangesAreMadeOnce(t *testing.T) {
	id, err := kafkaid.Parse("0uxowEDmQBWimN46s2tlBA")
	if err != nil {
		t.Fatal(err)
	}
	for reason, test := range map[string]struct {
		respond func() (kmsg.Response, error)
		sent    int
		fix     string // "": it works out
	}{
		"done": {func() (kmsg.Response, error) {
			return kmsg.NewPtrRemoveRaftVoterResponse(), nil
		}, 1, ""},
		"the connection breaks": {func() (kmsg.Response, error) { return nil, errClosed }, 1, "may have been made"},
		"no response":           {func() (kmsg.Response, error) { return nil, errSilent }, 1, "may have been made"},
		"the server has no time": {func() (kmsg.Response, error) { return removed(kerr.RequestTimedOut), nil }, 1,
			"run the command again"},
		"no such voter": {func() (kmsg.Response, error) { return removed(kerr.VoterNotFound), nil }, 1,
			"describe --status"},
		"static voters": {func() (kmsg.Response, error) { return removed(kerr.UnsupportedVersion), nil }, 1,
			"--feature kraft.version=1"},
		"the user may not": {func() (kmsg.Response, error) {
			return removed(kerr.ClusterAuthorizationFailed), nil
		}, 1, "ALTER"},
		"another leader for ever": {func() (kmsg.Response, error) {
			return removed(kerr.NotLeaderForPartition), nil
		}, -1, "--timeout"},
	} {
		t.Run(reason, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var sent atomic.Int32
				k := newTalk(t, network{"c1:1": speaks(t, quorumAPIs, func(q kmsg.Request) (kmsg.Response, error) {
					if q.Key() == int16(kmsg.DescribeCluster) {
						return clusterOf(1), nil
					}
					sent.Add(1)
					return test.respond()
				})}, "c1:1", true)
				err := k.Voters().sendRemoval(t.Context(), 2, id)
				times := int(sent.Load())
				if (test.sent >= 0 && times != test.sent) || (test.sent < 0 && times < 50) {
					t.Errorf("sent %d times", times)
				}
				if test.fix == "" && err == nil {
					return
				}
				var e *problem.Problem
				if !errors.As(err, &e) || !strings.Contains(e.Fix, test.fix) {
					t.Errorf("%#v should say %q", err, test.fix)
				}
			})
		})
	}
}

// A broker holds a forwarded change while the quorum has no leader, so its silence is no sign that it hangs.
func TestChangeWithoutResponse(t *testing.T) {
	for _, test := range []struct {
		apis        []int16
		controllers bool
		fix         string
	}{
		{quorumAPIs, true, "check the log of the node"},
		{brokerAPIs, false, fixAskController},
	} {
		synctest.Test(t, func(t *testing.T) {
			k := newTalk(t, network{"c1:1": speaks(t, test.apis, func(q kmsg.Request) (kmsg.Response, error) {
				if q.Key() == int16(kmsg.DescribeCluster) {
					return clusterOf(1), nil
				}
				return nil, errSilent
			})}, "c1:1", test.controllers)
			err := k.Voters().sendRemoval(t.Context(), 2, uuid.UUID{2})
			p, isProblem := errors.AsType[*problem.Problem](err)
			if !isProblem || !strings.HasPrefix(p.Fix, test.fix) || !strings.Contains(p.Fix, "may have been made") {
				t.Errorf("%#v should say %q", err, test.fix)
			}
		})
	}
}

// The error does not say that an update may have been made if no node ever got it.
func TestUpdateThatWasNotSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTalk(t, network{"c1:1": speaks(t, quorumAPIs,
			func(kmsg.Request) (kmsg.Response, error) { return clusterOf(2), nil })}, "c1:1", true)
		_, err := k.Features().Update(t.Context(), []features.Level{{Name: "group.version", Level: 1}}, Upgrade, false)
		var e *problem.Problem
		if !errors.As(err, &e) || !strings.Contains(e.Where, "c2:1: connection refused") ||
			strings.Contains(e.Fix, "may have been made") {
			t.Errorf("%#v", err)
		}
	})
}

func removed(code *kerr.Error) *kmsg.RemoveRaftVoterResponse {
	r := kmsg.NewPtrRemoveRaftVoterResponse()
	r.ErrorCode = code.Code
	return r
}

// A broker of an older release forwards only DescribeQuorum.
func TestBrokerThatDoesNotPassOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTalk(t, network{"b:1": speaks(t, append(quorumAPIs[:3:3], int16(kmsg.Metadata)),
			func(kmsg.Request) (kmsg.Response, error) { return clusterOf(-1), nil })}, "b:1", false)
		var e *problem.Problem
		if err := k.Voters().sendAddition(t.Context(), Controller{NodeID: 2}); !errors.As(err, &e) ||
			!strings.Contains(e.Fix, "--bootstrap-controller") {
			t.Errorf("%#v", err)
		}
	})
}

// The request has the cluster id of the directory, so that a controller does not join another cluster.
func TestAddControllerNamesCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTalk(t, network{"c1:1": speaks(t, quorumAPIs, func(q kmsg.Request) (kmsg.Response, error) {
			if q.Key() == int16(kmsg.DescribeCluster) {
				return clusterOf(1), nil
			}
			if add := q.(*kmsg.AddRaftVoterRequest); add.ClusterID == nil || *add.ClusterID != "other" || !add.AckWhenCommitted {
				t.Errorf("%+v", add)
			}
			r := kmsg.NewPtrAddRaftVoterResponse()
			r.ErrorCode = kerr.InconsistentClusterID.Code
			return r, nil
		})}, "c1:1", true)
		var e *problem.Problem
		if err := k.Voters().sendAddition(t.Context(), Controller{NodeID: 2, ClusterID: "other"}); !errors.As(err, &e) ||
			!errors.Is(err, kerr.InconsistentClusterID) || e.Fix == "" {
			t.Errorf("%#v", err)
		}
	})
}

// The version of a build can have characters that a node refuses in requests, such as the + of 1.2.0+5.
func TestVersionOfBuild(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		serve := speaks(t, brokerAPIs, func(kmsg.Request) (kmsg.Response, error) { return clusterOf(1), nil })
		sent := ""
		k := newTalk(t, network{"b:1": func(frame []byte) []byte {
			header, body, err := wire.DecodeRequestHeader(frame)
			if err == nil && header.Key == int16(kmsg.ApiVersions) {
				q := kmsg.NewPtrApiVersionsRequest()
				q.SetVersion(header.Version)
				err = q.ReadFrom(body)
				sent = q.ClientSoftwareVersion
			}
			if err != nil {
				t.Error(err)
			}
			return serve(frame)
		}}, "b:1", false)
		for version, want := range map[string]string{
			"1.2.0+5": "1.2.0-5", "v0.0.0-20260102030405-0123456789ab+dirty": "v0.0.0-20260102030405-0123456789ab-dirty",
			"(1.2)": "1.2", "": "unknown",
		} {
			k.options.Version = version
			if _, err := k.Features().Describe(t.Context(), AnyNode); err != nil || sent != want {
				t.Errorf("sent %q for %q: %v", sent, version, err)
			}
		}
	})
}
