// Command prepare fills the cache with the jars and the class archives that the tests of .ci/run would otherwise wait
// for. It runs in the root of the repository.
package main

import (
	"fmt"
	"os"

	"kstorage/interop/kafkajars"
)

func main() {
	if err := prepare(); err != nil {
		fmt.Fprintln(os.Stderr, "prepare Kafka's jars:", err)
		os.Exit(1)
	}
}

func prepare() error {
	for _, version := range append([]string{kafkajars.OfBitnami}, kafkajars.Patches...) {
		jars, err := kafkajars.Version("interop/pom.xml", version)
		if err != nil {
			return err
		}
		if _, err := kafkajars.NewArchivedJVM(jars, "interop/java/log4j2.properties"); err != nil {
			return err
		}
	}
	for _, pom := range []string{"interop/strimzi/pom.xml", "interop/parts/kafkatests/pom.xml"} {
		if _, err := kafkajars.Pinned(pom); err != nil {
			return err
		}
	}
	return nil
}
