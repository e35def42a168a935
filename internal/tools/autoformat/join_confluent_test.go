package autoformat

import (
	"fmt"
	"testing"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

func TestJoinNamesConfluentServer(t *testing.T) {
	image := metadata.NewImage()
	node := newMachine(t, "broker").node()
	matches(t, fmt.Sprint(node.judgeJoin(viewOf(image))), "the first records")
	must(t, image.Replay(&record.FeatureLevel{Name: "confluent.metadata.version", FeatureLevel: 127}, 0))
	matches(t, fmt.Sprint(node.judgeJoin(viewOf(image))), ".*Confluent Server, which is not supported")
}
