//go:build interop

package pages

import (
	"slices"
	"testing"

	"kstorage/interop/kafkajars"
)

// TestKafkaPages is TestPages for the pages with commands that need Apache Kafka.
func TestKafkaPages(t *testing.T) {
	_, jars, err := kafkajars.Get(root + "interop/pom.xml")
	check(t, err)
	bin := build(t)
	check(t, kafkajars.WriteScripts(bin, jars, root+"interop/java/log4j2.properties"))
	checkPages(t, bin, func(steps []step) []step {
		if !slices.ContainsFunc(steps, needsKafka) {
			return nil
		}
		return steps
	})
}
