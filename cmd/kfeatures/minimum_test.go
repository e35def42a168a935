package main

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/testing/nodetest"
	"kstorage/internal/testing/tier"
	"kstorage/internal/tools/remote"
)

const (
	enableELR  = "upgrade --feature eligible.leader.replicas.version=1"
	elrEnabled = "eligible.leader.replicas.version was upgraded to 1."
	elrLeftOut = "eligible.leader.replicas.version was left out."
	guideLine  = "upgrade --release-version 4.4"
)

// frontedQuorum is a real quorum, whose files lack min.insync.replicas. The client reaches only the brokers 4
// and 5. They stand in for Kafka's, because a kstorage broker stores no topics, and Kafka's cannot run on fake time.
type frontedQuorum struct {
	*realQuorum
	front   nodetest.Network
	brokers map[int32]*nodetest.Fake

	mu    sync.Mutex
	files map[int32]string // the min.insync.replicas of each broker; "": it is down
	// intercept may handle a request instead of the broker. forward is what the broker would do.
	intercept func(r kmsg.Request, forward func() kmsg.Response) kmsg.Response
}

func withBrokers(t *testing.T, first, second string, test func(q *frontedQuorum)) {
	withBrokersAt(t, "3.9", first, second, test)
}

func withBrokersAt(t *testing.T, release, first, second string, test func(q *frontedQuorum)) {
	tier.Long(t)
	withRealQuorum(t, 3, func(t *testing.T, voters *realQuorum) {
		version, err := features.ParseVersion(release, false)
		must(t, err)
		voters.formatDynamic(version)
		for _, v := range voters.voters {
			v.configure("metadata.max.idle.interval.ms=0") // each fsync takes real time
		}
		voters.startAll()
		q := &frontedQuorum{realQuorum: voters, files: map[int32]string{4: first, 5: second}}
		q.brokers = map[int32]*nodetest.Fake{}
		for _, id := range []int32{4, 5} {
			respond := func(r kmsg.Request) kmsg.Response { return q.serve(id, r) }
			q.brokers[id] = q.front.StartFake(t, &nodetest.Fake{Respond: respond})
		}
		test(q)
	})
}

func (q *frontedQuorum) run(command string) outcome {
	return callThrough(q.t, q.front.Dial, program, "", "--bootstrap-server "+q.brokers[4].Address()+" "+command)
}

func (q *frontedQuorum) file(id int32) string {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.files[id]
}

func (q *frontedQuorum) setFile(id int32, value string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.files[id] = value
}

func (q *frontedQuorum) setIntercept(f func(kmsg.Request, func() kmsg.Response) kmsg.Response) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.intercept = f
}

// atFirstStore handles the first request that would really store a value.
func (q *frontedQuorum) atFirstStore(handle func(forward func() kmsg.Response) kmsg.Response) {
	q.setIntercept(func(r kmsg.Request, forward func() kmsg.Response) kmsg.Response {
		if !isStore(r) {
			return forward()
		}
		q.setIntercept(nil)
		return handle(forward)
	})
}

func isStore(r kmsg.Request) bool {
	alter, isAlter := r.(*kmsg.IncrementalAlterConfigsRequest)
	return isAlter && !alter.ValidateOnly
}

// withLeader calls use with the active controller, and returns that voter, or nil.
func (q *frontedQuorum) withLeader(use func(context.Context, *remote.Client)) *realVoter {
	ctx, cancel := context.WithTimeout(q.t.Context(), 10*time.Second)
	defer cancel()
	for _, v := range q.voters {
		client := remote.NewClient(v.address, remote.Options{Dial: q.network.Dial})
		defer client.Close()
		if _, err := client.DescribeQuorum(ctx); err == nil {
			use(ctx, client)
			return v
		}
	}
	return nil
}

// ask returns the leader's response, or nil.
func (q *frontedQuorum) ask(r kmsg.Request) (response kmsg.Response) {
	q.withLeader(func(ctx context.Context, leader *remote.Client) { response, _ = leader.Do(ctx, r) })
	return response
}

// clusterValue returns the cluster's min.insync.replicas, or "".
func (q *frontedQuorum) clusterValue() string {
	r := remote.NodeSettings(0, "min.insync.replicas")
	r.Resources[0].ResourceName = ""
	response, _ := q.ask(r).(*kmsg.DescribeConfigsResponse)
	if response == nil || len(response.Resources[0].Configs) == 0 {
		return ""
	}
	return *response.Resources[0].Configs[0].Value
}

func (q *frontedQuorum) setClusterValue(value int) {
	q.withLeader(func(ctx context.Context, leader *remote.Client) {
		if err := leader.SetMinISR(ctx, value, false); err != nil {
			q.t.Error(err)
		}
	})
}

// requireState checks the cluster's value, and whether the feature is enabled.
func (q *frontedQuorum) requireState(value string, isEnabled bool) {
	q.t.Helper()
	time.Sleep(time.Second)
	described := q.run("describe")
	described.require(q.t, 0, "eligible.leader.replicas.version")
	hasELR := regexp.MustCompile(`eligible.* FinalizedVersionLevel: 1`).MatchString(described.stdout)
	if got := q.clusterValue(); got != value || hasELR != isEnabled {
		q.t.Fatalf("the cluster has the value %q, and the feature: %t; want %q and %t", got, hasELR, value, isEnabled)
	}
}

func (q *frontedQuorum) serve(id int32, r kmsg.Request) kmsg.Response {
	q.mu.Lock()
	intercept := q.intercept
	q.mu.Unlock()
	forward := func() kmsg.Response { return q.respond(id, r) }
	switch {
	case q.file(id) == "":
		return nil
	case intercept != nil:
		return intercept(r, forward)
	}
	return forward()
}

func (q *frontedQuorum) respond(id int32, r kmsg.Request) kmsg.Response {
	switch r := r.(type) {
	case *kmsg.ApiVersionsRequest:
		return q.versions(r)
	case *kmsg.DescribeClusterRequest:
		return nodetest.ClusterResponse(4, map[int32]int32{4: q.brokers[4].Port(), 5: q.brokers[5].Port()})
	case *kmsg.DescribeConfigsRequest:
		if r.Resources[0].ResourceName != "" {
			return q.settings(id)
		}
	}
	version := r.GetVersion()
	response := q.ask(r)
	r.SetVersion(version)
	if quorum, isQuorum := response.(*kmsg.DescribeQuorumResponse); isQuorum {
		q.addObservers(&quorum.Topics[0].Partitions[0])
	}
	return response
}

func (q *frontedQuorum) versions(r *kmsg.ApiVersionsRequest) kmsg.Response {
	ofLeader, _ := q.ask(new(*r)).(*kmsg.ApiVersionsResponse)
	if ofLeader == nil {
		return nil
	}
	ofLeader.ApiKeys = append(ofLeader.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.Produce.Int16()},
		kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.Metadata.Int16()})
	isOwn := func(f kmsg.ApiVersionsResponseSupportedFeature) bool { return f.Name == features.ClusterIDName }
	ofLeader.SupportedFeatures = slices.DeleteFunc(ofLeader.SupportedFeatures, isOwn)
	ofLeader.FinalizedFeaturesEpoch = 1 << 40 // a broker reports the offset that it has applied
	return ofLeader
}

func (q *frontedQuorum) addObservers(p *kmsg.DescribeQuorumResponseTopicPartition) {
	now := time.Now().UnixMilli()
	for _, id := range []int32{4, 5} {
		if q.file(id) != "" {
			p.Observers = append(p.Observers, kmsg.DescribeQuorumResponseTopicPartitionReplicaState{
				ReplicaID: id, LogEndOffset: p.HighWatermark, LastFetchTimestamp: now, LastCaughtUpTimestamp: now,
			})
		}
	}
}

func (q *frontedQuorum) settings(id int32) kmsg.Response {
	type synonym = kmsg.DescribeConfigsResponseResourceConfigConfigSynonym
	shared := q.clusterValue()
	setting := kmsg.DescribeConfigsResponseResourceConfig{
		Name: "min.insync.replicas", Value: new(cmp.Or(shared, q.file(id))), Source: kmsg.ConfigSourceStaticBrokerConfig,
		ConfigSynonyms: []synonym{{Value: new(q.file(id)), Source: kmsg.ConfigSourceStaticBrokerConfig}},
	}
	if shared != "" {
		setting.Source = kmsg.ConfigSourceDynamicDefaultBrokerConfig
	}
	return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{
		{Configs: []kmsg.DescribeConfigsResponseResourceConfig{setting}},
	}}
}

func TestUpgradeStoresTheBrokersMinimum(t *testing.T) {
	values := map[string]string{guideLine: "2", "upgrade --latest": "3", "upgrade --latest --wait": "1"}
	for command, value := range values {
		withBrokers(t, value, value, func(q *frontedQuorum) {
			says := "min.insync.replicas=" + value
			for _, preview := range []string{"plan", "plan --release-version 4.4 --json", guideLine + " --dry-run"} {
				q.run(preview).require(q.t, 0, says+" would be stored")
			}
			q.requireState("", false)
			q.run(command).require(q.t, 0, says+" is now stored", elrEnabled)
			q.requireState(value, true)
		})
	}
}

func TestTwoMinimumsAreKept(t *testing.T) {
	withBrokers(t, "2", "3", func(q *frontedQuorum) {
		const wayOut = "range from 2 to 3\n  choose the value N, and run:\n    kafka-configs.sh "
		const notYet = "that works only after the upgrade"
		for _, preview := range []string{"plan", "plan --release-version 4.4", "upgrade --latest --dry-run"} {
			if got := q.run(preview); strings.Count(got.stderr, notYet) != 1 {
				q.t.Errorf("%s: %+v", preview, got)
			}
		}
		q.run(guideLine).require(q.t, 0, elrLeftOut, wayOut)
		if got := q.run("plan --release-version 4.4"); strings.Contains(got.stderr, notYet) {
			q.t.Errorf("the way out works now: %+v", got)
		}
		q.run(enableELR).require(q.t, 1, "range from 2 to 3.\n", "fix:   choose the value N, and run:\n")
		q.requireState("", false)

		q.setClusterValue(3)
		q.run(enableELR).require(q.t, 0, elrEnabled)
		q.requireState("3", true)
	})
}

func TestStoppedBrokerKeepsItsMinimum(t *testing.T) {
	withBrokers(t, "1", "", func(q *frontedQuorum) {
		q.run("upgrade --latest").require(q.t, 0, elrLeftOut)
		refused := q.run(enableELR)
		q.requireState("", false)
		refused.require(q.t, 1, "once broker 5 is up, run:")

		q.setFile(5, "1")
		const stillOff = "\nStill off: eligible.leader.replicas.version. "
		q.run("upgrade --latest").require(q.t, 0, "There is nothing to upgrade", stillOff)
		q.run("plan").require(q.t, 0, stillOff, "first stores the brokers' min.insync.replicas=1")
		q.run(enableELR).require(q.t, 0, elrEnabled)
		q.requireState("1", true)
	})
}

func TestRefusedUpgradeStoresNothing(t *testing.T) {
	withBrokers(t, "2", "2", func(q *frontedQuorum) {
		q.run(enableELR).require(q.t, 1) // it needs a higher metadata.version
		q.register(7, "4.0")
		q.run(guideLine).require(q.t, 1, "Controller 7")
		q.requireState("", false)
	})
}

func TestLoweredMinimumStays(t *testing.T) {
	withBrokers(t, "2", "2", func(q *frontedQuorum) {
		q.setClusterValue(1)
		q.run(guideLine).require(q.t, 0, elrEnabled)
		q.requireState("1", true)
	})
}

func TestRefusedStoreLeavesTheFeatureOut(t *testing.T) {
	for code, says := range map[*kerr.Error]string{
		kerr.ClusterAuthorizationFailed: "a user with the ALTER_CONFIGS permission",
		kerr.PolicyViolation:            "which the cluster refuses",
	} {
		for _, alsoValidation := range []bool{true, false} {
			withBrokers(t, "2", "2", func(q *frontedQuorum) {
				q.setIntercept(func(r kmsg.Request, forward func() kmsg.Response) kmsg.Response {
					if isStore(r) || (alsoValidation && r.Key() == kmsg.IncrementalAlterConfigs.Int16()) {
						return errorcode.Refuse(r, code.Code)
					}
					return forward()
				})
				if alsoValidation {
					q.run("plan").require(q.t, 0, says, "eligible.leader.replicas.version would be left out")
				}
				q.run(guideLine).require(q.t, 0, "metadata.version was upgraded", elrLeftOut, says)
				q.run(enableELR).require(q.t, 1, says)
				q.requireState("", false)
			})
		}
	}
}

func TestUnreadableMinimumIsNotUnset(t *testing.T) {
	withBrokers(t, "2", "2", func(q *frontedQuorum) {
		q.setIntercept(func(r kmsg.Request, forward func() kmsg.Response) kmsg.Response {
			if r.Key() == kmsg.DescribeConfigs.Int16() {
				return errorcode.Refuse(r, kerr.ClusterAuthorizationFailed.Code)
			}
			return forward()
		})
		q.run(guideLine).require(q.t, 0, elrLeftOut)
		refused := q.run(enableELR)
		q.requireState("", false)
		refused.require(q.t, 1, "a user with the DESCRIBE_CONFIGS and ALTER_CONFIGS permissions")
	})
}

func TestLeaderDiesAfterTheStore(t *testing.T) {
	for _, losesResponse := range []bool{false, true} {
		withBrokers(t, "2", "2", func(q *frontedQuorum) {
			q.atFirstStore(func(forward func() kmsg.Response) kmsg.Response {
				response := forward()
				q.withLeader(func(context.Context, *remote.Client) {}).stop()
				if losesResponse {
					return nil
				}
				return response
			})
			q.run(guideLine).require(q.t, 0, elrEnabled)
			q.requireState("2", true)
		})
	}
}

func TestNoLevelRisesWhileTheStoreGetsNoResponse(t *testing.T) {
	withBrokers(t, "2", "2", func(q *frontedQuorum) {
		q.setIntercept(func(r kmsg.Request, forward func() kmsg.Response) kmsg.Response {
			if isStore(r) {
				return nil
			}
			return forward()
		})
		q.run("upgrade --latest").require(q.t, 1, "cannot store the brokers' min.insync.replicas", "repeat the upgrade")
		q.run("describe").require(q.t, 0, "FinalizedVersionLevel: 3.9-IV0")
		q.setIntercept(nil)
		q.run("upgrade --latest").require(q.t, 0, elrEnabled)
		q.requireState("2", true)
	})
}

func TestRetryKeepsTheValueOfAnOperator(t *testing.T) {
	withBrokers(t, "2", "2", func(q *frontedQuorum) {
		q.atFirstStore(func(func() kmsg.Response) kmsg.Response {
			q.setClusterValue(3)
			return nil
		})
		q.run(guideLine).require(q.t, 0, elrLeftOut, "default has just been set to min.insync.replicas=3")
		q.requireState("3", false)
	})
}

func TestWaitKeepsTheValueOfAnOperator(t *testing.T) {
	for _, command := range []string{guideLine, "upgrade --latest --at-least 4.4"} {
		withBrokers(t, "2", "2", func(q *frontedQuorum) {
			standby := q.voters[2]
			if q.withLeader(func(context.Context, *remote.Client) {}) == standby {
				standby = q.voters[1]
			}
			standby.stop()
			q.register(int32(standby.id), "4.0")
			defer time.AfterFunc(25*time.Second, func() {
				q.setClusterValue(1)
				standby.start(disk.OS)
			}).Stop()
			q.run(command+" --timeout 2m").require(q.t, 0, elrEnabled)
			q.requireState("1", true)
		})
	}
}

// The first view has a broker of 3.9, so it leaves the feature to the leader. But that broker is just being replaced.
func TestBrokerThatGainsTheFeatureKeepsItsMinimum(t *testing.T) {
	withBrokers(t, "2", "2", func(q *frontedQuorum) {
		q.setIntercept(func(r kmsg.Request, forward func() kmsg.Response) kmsg.Response {
			response := forward()
			if versions, isVersions := response.(*kmsg.ApiVersionsResponse); isVersions {
				isELR := func(f kmsg.ApiVersionsResponseSupportedFeature) bool { return strings.HasPrefix(f.Name, "eligible") }
				versions.SupportedFeatures = slices.DeleteFunc(versions.SupportedFeatures, isELR)
			}
			if update, isUpdate := r.(*kmsg.UpdateFeaturesRequest); isUpdate && len(update.FeatureUpdates) > 1 {
				q.setIntercept(nil)
			}
			return response
		})
		q.run(guideLine).require(q.t, 0, elrEnabled)
		q.requireState("2", true)
	})
}

func TestBrokerThatIsBehindHidesNoValue(t *testing.T) {
	withBrokers(t, "2", "2", func(q *frontedQuorum) {
		var outdated sync.Map // the first response for each resource
		q.setIntercept(func(r kmsg.Request, forward func() kmsg.Response) kmsg.Response {
			response := forward()
			switch r := r.(type) {
			case *kmsg.DescribeConfigsRequest:
				first, _ := outdated.LoadOrStore(r.Resources[0].ResourceName, response)
				return new(*first.(*kmsg.DescribeConfigsResponse))
			case *kmsg.ApiVersionsRequest:
				response.(*kmsg.ApiVersionsResponse).FinalizedFeaturesEpoch = 0
			}
			return response
		})
		outdated.Store("", &kmsg.DescribeConfigsResponse{Resources: make([]kmsg.DescribeConfigsResponseResource, 1)})
		q.run("plan").require(q.t, 0, "would be stored")
		q.setClusterValue(3)
		q.run(guideLine).require(q.t, 1, "is behind in the metadata log")
		q.requireState("3", false)
	})
}
