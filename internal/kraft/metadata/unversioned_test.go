package metadata

import (
	"fmt"
	"strings"
	"testing"

	"kstorage/internal/kraft/record"
)

func TestCheckVersionNamesTheServer(t *testing.T) {
	image := NewImage()
	for _, step := range []struct {
		record record.Record
		want   string
	}{
		{&record.Topic{Name: "orders", TopicID: [16]byte{7}}, "Kafka 3.2 or older"},
		{&record.FeatureLevel{Name: "confluent.metadata.version", FeatureLevel: 127}, "Confluent Server"},
		{&record.FeatureLevel{Name: "metadata.version", FeatureLevel: 25}, "<nil>"},
	} {
		if err := image.Replay(step.record, 0); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(image.CheckVersion()); !strings.Contains(got, step.want) {
			t.Errorf("after %+v: %s", step.record, got)
		}
	}
}
