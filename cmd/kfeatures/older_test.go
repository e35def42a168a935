package main

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/testing/nodetest"
	"kstorage/internal/testing/tier"
)

func startOlderBroker(t *testing.T, known map[string][3]int16) string {
	return nodetest.StartFake(t, olderBroker(known)).Address()
}

// olderBroker returns a broker of a static quorum that knows only these features, each with its range and level. As
// with Kafka 3.9 and 4.0, an update of kraft.version succeeds and changes no voter.
func olderBroker(known map[string][3]int16) *nodetest.Fake {
	broker := new(nodetest.Fake)
	broker.Respond = func(q kmsg.Request) kmsg.Response {
		switch q := q.(type) {
		case *kmsg.ApiVersionsRequest:
			r := nodetest.VersionsResponse(false, known)
			r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.DescribeQuorum.Int16(), MaxVersion: 2})
			return r
		case *kmsg.DescribeClusterRequest:
			return nodetest.ClusterResponse(1, map[int32]int32{1: broker.Port()})
		case *kmsg.DescribeQuorumRequest:
			return onlyVoter(uuid.Nil)
		case *kmsg.UpdateFeaturesRequest:
			for _, update := range q.FeatureUpdates {
				if _, isKnown := known[update.Feature]; !isKnown {
					return &kmsg.UpdateFeaturesResponse{ErrorCode: kerr.InvalidUpdateVersion.Code}
				}
				if newest := known[update.Feature][1]; update.MaxVersionLevel > newest {
					text := fmt.Sprintf("Invalid update version %d for feature %s. Local controller 1 only supports versions %d",
						update.MaxVersionLevel, update.Feature, newest)
					return &kmsg.UpdateFeaturesResponse{ErrorCode: kerr.InvalidUpdateVersion.Code, ErrorMessage: &text}
				}
			}
		}
		return q.ResponseKind()
	}
	return broker
}

func TestOlderReleases(t *testing.T) {
	kafka39 := startOlderBroker(t, map[string][3]int16{"metadata.version": {1, 21, 21}, "kraft.version": {0, 1, 0}})
	kafka40 := startOlderBroker(t, map[string][3]int16{"metadata.version": {7, 25, 25}, "kraft.version": {0, 1, 0},
		"group.version": {0, 1, 1}, "transaction.version": {0, 2, 2}, "eligible.leader.replicas.version": {0, 1, 1}})
	tests := []struct {
		address, command string
		exit             int
		has, lacks       string
	}{
		{kafka39, "describe", 0, "SupportedMinVersion: 3.0-IV1 ", "UNKNOWN"},
		{kafka40, "upgrade --release-version 4.0 --wait", 0, "kraft.version was left out", "kraft.version was up"},
		{kafka40, "upgrade --feature kraft.version=1", 1, "The quorum stays static", "kraft.version was"},
		{kafka40, "downgrade --release-version 4.0", 0, "replicas.version was downgraded to 0", "share.version"},
		{kafka40, "downgrade --feature share.version=0", 1, "Could not downgrade share.version", "was downgraded"},
	}
	for _, tt := range tests {
		got := line("--bootstrap-server %s %s", tt.address, tt.command)
		output := got.stdout + got.stderr
		if got.exit != tt.exit || !strings.Contains(output, tt.has) || strings.Contains(output, tt.lacks) {
			t.Errorf("%s: %+v", tt.command, got)
		}
	}
}

func TestNewLeaderThatStaysStaticFails(t *testing.T) {
	tier.Long(t)
	t.Parallel() // it waits for the voters to change
	kafka41 := startOlderBroker(t, map[string][3]int16{"metadata.version": {7, 27, 25}, "kraft.version": {0, 1, 0},
		"group.version": {0, 1, 1}, "transaction.version": {0, 2, 2}, "eligible.leader.replicas.version": {0, 1, 1}})
	got := line("--bootstrap-server %s upgrade --release-version 4.0", kafka41)
	if got.exit != 1 || !strings.Contains(got.stdout, "although its release can do that") {
		t.Errorf("%+v", got)
	}
}

// An older broker registers after the validation. Kafka's leader then changes the voters, and refuses all levels.
func TestRefusalAfterTheVotersHaveChanged(t *testing.T) {
	known := map[string][3]int16{"metadata.version": {7, 33, 25}, "kraft.version": {0, 1, 0}}
	broker := olderBroker(known)
	respond := broker.Respond
	var isDynamic atomic.Bool
	var descriptions atomic.Int32 // since then; the first still has the old voters
	broker.Respond = func(q kmsg.Request) kmsg.Response {
		if update, isUpdate := q.(*kmsg.UpdateFeaturesRequest); isUpdate && !update.ValidateOnly {
			isDynamic.Store(true)
			return &kmsg.UpdateFeaturesResponse{ErrorCode: kerr.InvalidUpdateVersion.Code, ErrorMessage: new("No.")}
		}
		if q.Key() == kmsg.DescribeQuorum.Int16() && isDynamic.Load() && descriptions.Add(1) > 1 {
			return onlyVoter(uuid.UUID{1})
		}
		return respond(q)
	}
	address := nodetest.StartFake(t, broker).Address()
	const command = "--bootstrap-server %s upgrade --feature kraft.version=1 --feature metadata.version=%d"

	got := line(command, address, 1262)
	if got.exit != 1 || strings.Count(got.stdout, "Could not upgrade ") != 2 || isDynamic.Load() {
		t.Fatalf("a refused validation: %+v", got)
	}
	got = line(command, address, 33)
	want := "kraft.version was upgraded to 1.\nCould not upgrade metadata.version to 33. No.\n"
	if got.exit != 1 || got.stdout != want || !strings.Contains(got.stderr, "1 out of 2 operation(s) failed.") {
		t.Errorf("a late refusal: %+v", got)
	}
}

func TestConfluentServer(t *testing.T) {
	address := startOlderBroker(t, map[string][3]int16{"confluent.metadata.version": {1, 127, 127}})
	for command, exit := range map[string]int{
		"upgrade --latest": 0, "plan": 0, "plan --release-version 4.0": 0, "upgrade --release-version 4.0": 1,
		"upgrade --latest --at-least 4.0": 1,
	} {
		got := line("--bootstrap-server %s %s", address, command)
		mentions := strings.Count(got.stdout+got.stderr, "Confluent Server, which is not supported")
		if got.exit != exit || mentions != 1 || strings.Contains(got.stdout, "nothing to upgrade") {
			t.Errorf("%s: %+v", command, got)
		}
	}
}
