package client

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/tools/remote"
)

// votersAt returns the static voters of the model, which have registered these hosts. localhost leads to the voter
// local, if there is one. The newest group.version that a voter supports is its id.
func votersAt(t *testing.T, hosts string, local int) network {
	m := newModel(t)
	m.static = true
	nodes := network{}
	for id := int32(1); id <= 3; id++ {
		respond := func(request kmsg.Request) (kmsg.Response, error) {
			response, err := m.respond(id, request)
			switch r := response.(type) {
			case *kmsg.DescribeClusterResponse:
				r.EndpointType = int8(remote.Controller)
				for i, host := range strings.Fields(hosts) {
					r.Brokers[i].Host = host
				}
			case *kmsg.DescribeConfigsResponse:
				if r.Resources[0].ResourceName != fmt.Sprint(id) {
					r.Resources[0].ErrorCode = kerr.InvalidRequest.Code
				}
			}
			return response, err
		}
		apis := slices.Concat(controllerAPIs, []int16{int16(kmsg.DescribeConfigs)})
		nodes[fmt.Sprintf("c%d:1", id)] = speaks(t, apis, respond, func(r *kmsg.ApiVersionsResponse) {
			r.SupportedFeatures = []kmsg.ApiVersionsResponseSupportedFeature{{Name: "group.version", MaxVersion: int16(id)}}
			r.FinalizedFeatures = []kmsg.ApiVersionsResponseFinalizedFeature{{Name: "group.version", MaxVersionLevel: 1}}
			r.FinalizedFeaturesEpoch = 1
		})
	}
	nodes["localhost:1"] = nodes[fmt.Sprintf("c%d:1", local)]
	return nodes
}

const (
	allEntries     = "c1:1,c2:1,c3:1"
	advertisedLeft = "localhost localhost localhost"
)

func TestWaitAsksEachStaticVoter(t *testing.T) {
	for _, hosts := range []string{advertisedLeft, "c1 c2 localhost", "c1 c1 c1"} {
		for local := range 3 { // 0 is a broker's machine
			for _, bootstrap := range []string{allEntries, "c1:1,c2:1"} {
				synctest.Test(t, func(t *testing.T) {
					nodes := votersAt(t, hosts, local)
					wait := func() error {
						_, err := newModel(t).client(nodes, bootstrap).Features().Wait(t.Context(), groupVersion)
						return err
					}
					name := fmt.Sprintf("%s advertised, on machine %d, with %s", hosts, local, bootstrap)
					err := wait()
					p, _ := errors.AsType[*problem.Problem](err)
					namesEntries := p != nil && strings.HasSuffix(p.Fix, "--bootstrap-controller "+allEntries)
					if bootstrap == allEntries && err != nil {
						t.Errorf("%s: %v", name, err)
					}
					if bootstrap != allEntries && !namesEntries {
						t.Errorf("%s: want the advice to pass all entries: %v", name, err)
					}
					delete(nodes, "c3:1")
					if err := wait(); !errors.As(err, new(behindError)) || !strings.Contains(reasons(err), "node 3 at") {
						t.Errorf("%s: voter 3 is down: %v", name, err)
					}
				})
			}
		}
	}
}

func TestDescribeAsksTheNamedVoter(t *testing.T) {
	for id := int32(1); id <= 3; id++ {
		synctest.Test(t, func(t *testing.T) {
			c := newModel(t).client(votersAt(t, advertisedLeft, 2), allEntries)
			d, err := c.Features().Describe(t.Context(), id)
			if responder := features.RangeOf(d.Ranges, "group.version").Max; err != nil || int32(responder) != id {
				t.Errorf("voter %d has responded for voter %d: %v", responder, id, err)
			}
		})
	}
}

func TestSurveyTakesNoRangesFromAnotherVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newModel(t).client(votersAt(t, advertisedLeft, 2), allEntries)
		v, _, err := UpgradeSurvey("check the nodes").Run(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		for id := int32(1); id <= 3; id++ {
			ranges, isKnown := v.Node(id).Ranges.Get()
			if responder := features.RangeOf(ranges, "group.version").Max; isKnown && int32(responder) != id {
				t.Errorf("voter %d has responded for voter %d", responder, id)
			}
		}
	})
}
