package kafkajars

import (
	"slices"
	"strings"
)

// Patches has the newest patch of each release that package features knows, in ascending order.
var Patches = []string{"3.9.2", "4.0.2", "4.1.2", "4.2.2", "4.3.2", "4.4.0"}

// OfBitnami is the version in Bitnami's image of Kafka 4.0. Later patches refuse that image's format command.
const OfBitnami = "4.0.0"

// Patch returns the version with which the tests run a release, such as 4.0.2 for 4.0.
func Patch(release string) string {
	i := slices.IndexFunc(Patches, func(patch string) bool { return strings.HasPrefix(patch, release+".") })
	if i < 0 {
		panic("kafkajars.Patches lacks Kafka " + release)
	}
	return Patches[i]
}
