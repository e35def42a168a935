package kafkajars

import (
	"os"
	"strings"
	"testing"

	"kstorage/features"
)

func TestEachReleaseHasAPatch(t *testing.T) {
	releases := features.Releases()
	if len(releases) != len(Patches) {
		t.Fatalf("Patches has %v, but the releases are %v", Patches, releases)
	}
	for i, r := range releases {
		if !strings.HasPrefix(Patches[i], r.String()+".") {
			t.Errorf("Patches has %s in the place of Kafka %v", Patches[i], r)
		}
	}
}

func TestMavenFetchesTheNewestPatch(t *testing.T) {
	t.Setenv("INTEROP_KAFKA", "")
	want := Patches[len(Patches)-1]
	if got, err := versionOf("../pom.xml"); err != nil || got != want {
		t.Errorf("interop/pom.xml has Kafka %s, want %s; %v", got, want, err)
	}
	pom, err := os.ReadFile("../parts/kafkatests/pom.xml")
	if err != nil || !strings.Contains(string(pom), "<kafka.release>"+want+"</kafka.release>") {
		t.Errorf("kafka.release in interop/parts/kafkatests/pom.xml is not %s; %v", want, err)
	}
}
