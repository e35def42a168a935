package apis_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/apis"
	"kstorage/internal/testing/oracle"
)

// TestBrokerMetadata: a broker without topics describes those of its cluster as a Kafka 4.4.0 broker did.
// TestMetadataOfBrokers in interop makes the recording, with -record-broker.
func TestBrokerMetadata(t *testing.T) {
	steps, err := oracle.ReadSteps("testdata/broker.gz")
	if err != nil {
		t.Fatal(err)
	}
	image := metadata.NewImage()
	for i, value := range steps[0].Records {
		r, err := record.Decode(value)
		if err == nil {
			err = image.Replay(r, image.Offset+1)
		}
		if err != nil {
			t.Fatalf("record %d: %v", i, err)
		}
	}
	b := &apis.Broker{
		Config:  &config.Config{},
		Cluster: func() apis.Cluster { return apis.Cluster{ID: "Wq9rPWnzQ4uv0sRyMKXc1w", Image: image} },
	}
	for _, s := range steps[1:] {
		q, err := s.Message()
		if err != nil {
			t.Fatal(err)
		}
		got := b.Handle(t.Context(), &wire.Request{Listener: "PLAINTEXT", Body: q}).AppendTo(nil)
		var both [2]kmsg.Response
		for i, body := range [][]byte{got, s.Response} {
			both[i] = q.ResponseKind()
			if err := both[i].ReadFrom(body); err != nil {
				t.Fatal(err)
			}
		}
		if !oracle.Same(both[0], both[1]) {
			t.Errorf("%s\ngot  %s\nwant %s", &s, oracle.Show(both[0]), oracle.Show(both[1]))
		}
	}
}

// TestAnnouncedAPIs has what a controller of Apache Kafka 4.4.0 announces, beside ApiVersions 0-5.
func TestAnnouncedAPIs(t *testing.T) {
	const controller = "1 4-18, 17 0-1, 19 2-7, 20 1-6, 29 1-3, 30 1-3, 31 1-3, 32 1-4, 33 0-2, 36 0-2, 37 0-3, 38 1-3, " +
		"39 1-2, 40 1-2, 41 1-3, 43 0-2, 44 0-1, 45 0-1, 46 0-0, 49 0-1, 50 0-0, 51 0-0, 52 0-2, 53 0-1, 54 0-1, 55 0-2, " +
		"56 2-3, 57 0-2, 58 0-0, 59 0-1, 60 0-2, 62 0-4, 63 0-2, 64 0-0, 67 0-0, 70 0-0, 73 0-0, 80 0-1, 81 0-0, 82 0-0, " +
		"94 0-0"
	list := slices.Clone(wire.ControllerAPIs)
	slices.SortFunc(list, func(a, b wire.API) int { return int(a.Key - b.Key) })
	var announced []string
	for _, a := range list {
		announced = append(announced, fmt.Sprintf("%d %d-%d", a.Key, a.Min, a.Max))
	}
	if got := strings.Join(announced, ", "); got != controller {
		t.Errorf("controllers announce\n%s\nwant\n%s", got, controller)
	}
}
