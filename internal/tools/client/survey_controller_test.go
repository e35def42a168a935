package client

import (
	"testing"

	"kstorage/internal/base/evidence"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/tools/health"
)

// A topic may have the name of a broker, so only the resource type keeps their minimums apart.
func TestImageGivesEachMinimumToItsResource(t *testing.T) {
	minimum := func(kind int8, resource, value string) record.Record {
		return &record.Config{ResourceType: kind, ResourceName: resource, Name: minISRKey, Value: &value}
	}
	image := metadata.NewImage()
	for _, r := range []record.Record{
		&record.RegisterBroker{BrokerID: 4},
		&record.RegisterBroker{BrokerID: 5},
		minimum(config.OfServer, "", "2"),
		minimum(config.OfServer, "4", "3"),
		minimum(config.OfTopic, "4", "4"),
		minimum(config.OfTopic, "5", "5"),
	} {
		if err := image.Replay(r, image.Offset+1); err != nil {
			t.Fatal(err)
		}
	}
	s := surveyor{cluster: &Cluster{}, view: &health.View{Nodes: map[int32]*health.Node{}}}
	s.addImage(Node{cluster: clusterOf(1)}, image)
	for name, test := range map[string]struct {
		got  evidence.Value[int]
		want int
	}{
		"the cluster": {s.view.DefaultMinISR, 2},
		"broker 4":    {s.view.Node(4).DynamicMinISR, 3},
		"broker 5":    {s.view.Node(5).DynamicMinISR, health.NotSet},
	} {
		if test.got != evidence.Of(test.want) {
			t.Errorf("%s has %v, want %d", name, test.got, test.want)
		}
	}
}
