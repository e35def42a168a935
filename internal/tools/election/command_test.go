package election

import (
	"slices"
	"strings"
	"testing"

	"kstorage/internal/kraft/metadata"
)

// brokersUpTo has the brokers from 1 to last, each on the port of its id. All but the unfenced ones are fenced.
func brokersUpTo(t *testing.T, last int32, unfenced []int32) *metadata.Image {
	t.Helper()
	image := metadata.NewImage()
	for id := int32(1); id <= last; id++ {
		b := metadata.Broker{
			ID:        id,
			Fenced:    !slices.Contains(unfenced, id),
			Endpoints: []metadata.Endpoint{{Name: "B", Host: "b", Port: uint16(id)}},
		}
		if err := image.Replay(b.Record(30), image.Offset+1); err != nil {
			t.Fatal(err)
		}
	}
	return image
}

func TestCommandNamesBrokerThatRuns(t *testing.T) {
	for _, c := range []struct {
		name     string
		brokers  int32
		unfenced []int32
		lost     string
		started  []int32
		want     string
	}{
		{name: "fenced brokers come last", brokers: 4, unfenced: []int32{2, 4}, want: "b:2,b:4,b:1,b:3"},
		{name: "a lost broker is not fenced yet", brokers: 2, unfenced: []int32{1, 2}, lost: "1", want: "b:2"},
		{name: "the survivor is fenced", brokers: 4, unfenced: []int32{2}, started: []int32{4}, want: "b:4,b:2,b:1,b:3"},
		{name: "the survivor is empty", brokers: 4, lost: "1,2,3,4", started: []int32{4}, want: "b:4"},
		{name: "all are empty", brokers: 2, lost: "1,2", want: "b:1,b:2"},
		{name: "a large cluster", brokers: 12, started: []int32{12}, want: "b:12,b:1,b:2,b:3,b:4,b:5,b:6,b:7,b:8,b:9"},
	} {
		lost := mustParse(t, c.lost)
		command := Command(Connection(brokersUpTo(t, c.brokers, c.unfenced), "B", lost, c.started), lost).String()
		if !strings.HasPrefix(command+" ", "kstorage elect --bootstrap-server "+c.want+" ") {
			t.Errorf("%s: got %q, want the addresses %s", c.name, command, c.want)
		}
	}
}
