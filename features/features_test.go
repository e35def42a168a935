package features

import (
	"bufio"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// capabilities has what depends on the level in Kafka. Packages metadata and controller have those without a function.
var capabilities = map[string]func(MetadataVersion) bool{
	"isScramSupported":                     MetadataVersion.SupportsScram,
	"isControllerRegistrationSupported":    MetadataVersion.SupportsControllerRegistration,
	"isControllerUnregistrationSupported":  MetadataVersion.SupportsControllerUnregistration,
	"isCordonedLogDirsSupported":           MetadataVersion.SupportsCordonedDirectories,
	"isCidrAclSupported":                   nil,
	"isDelegationTokenSupported":           nil,
	"isDirectoryAssignmentSupported":       nil,
	"isElrSupported":                       nil,
	"isLeaderEpochBumpRequiredOnIsrShrink": nil,
	"isMetadataTransactionSupported":       nil,
	"isMigrationSupported":                 nil,
}

// The registry is the one of Apache Kafka (testdata/features.json, read from its classes) and our own levels.
func TestRegistryOfKafka(t *testing.T) {
	var facts struct {
		MetadataVersion struct {
			Feature                                  string
			Minimum, LatestProduction, LatestTesting MetadataVersion
			Levels                                   []struct {
				Level                           MetadataVersion
				Name, Release                   string
				IsProduction, DidMetadataChange bool
			}
			ShortNameResolvesTo map[string]string
			BooleanCapabilities map[string][]struct {
				FromLevel MetadataVersion
				Value     bool
			}
		}
		Features []struct {
			Name                            string
			Production                      bool
			LatestProduction, LatestTesting int16
			Levels                          []struct {
				Level                         int16
				BootstrapMetadataVersionLevel MetadataVersion
				Dependencies                  map[string]int16
			}
		}
	}
	text, err := os.ReadFile("testdata/features.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &facts); err != nil {
		t.Fatal(err)
	}

	kafka := facts.MetadataVersion
	if kafka.Feature != MetadataVersionName || kafka.Minimum != Minimum || kafka.LatestProduction != LatestKafka ||
		kafka.LatestTesting != latestKafkaUnstable {
		t.Errorf("the recorded Kafka has %s %d to %d, unstable to %d: change version.go, or run make record",
			kafka.Feature, kafka.Minimum, kafka.LatestProduction, kafka.LatestTesting)
	}
	all := Versions()
	if len(all) != len(kafka.Levels)+len(ownLevels()) {
		t.Fatalf("there are %d levels, want the recorded Kafka's %d and %v", len(all), len(kafka.Levels), ownLevels())
	}
	for i, l := range kafka.Levels {
		v := all[i]
		if v != l.Level || v.String() != l.Name || v.Release() != l.Release || v.Production() != l.IsProduction ||
			v.DidMetadataChange() != l.DidMetadataChange {
			t.Errorf("level %d is %v of %s, production %v, change %v; Kafka has %+v",
				v, v, v.Release(), v.Production(), v.DidMetadataChange(), l)
		}
	}
	for name, steps := range kafka.BooleanCapabilities {
		has, known := capabilities[name]
		if !known {
			t.Errorf("Kafka's %s depends on the level: implement it, and add it to capabilities", name)
		}
		for _, v := range all {
			want := false
			for _, step := range steps {
				if v.Includes(step.FromLevel) {
					want = step.Value
				}
			}
			if has != nil && has(v) != want {
				t.Errorf("%s of %v is %v", name, v, has(v))
			}
		}
	}
	for release, name := range kafka.ShortNameResolvesTo {
		refused := strings.HasPrefix(name, "(error)") // 4.5: its levels are all unstable
		if v, err := ParseVersion(release, false); (err != nil) != refused || (!refused && v.String() != name) {
			t.Errorf("ParseVersion(%s) = %v, %v; want %s", release, v, err, name)
		}
	}

	var names []string
	for _, k := range facts.Features {
		f, ok := Lookup(k.Name)
		if ok != k.Production {
			t.Errorf("%s: known %v, in production %v", k.Name, ok, k.Production)
		}
		if !ok {
			continue
		}
		names = append(names, k.Name)
		if f.highestLevel(false) != k.LatestProduction || f.highestLevel(true) != k.LatestTesting ||
			f.LatestLevel() != k.LatestTesting {
			t.Errorf("%s: latest level %d, Kafka has %+v", k.Name, f.LatestLevel(), k)
		}
		for i, l := range k.Levels {
			if since := f.levels[i].since; l.Level != int16(i) || l.BootstrapMetadataVersionLevel != since {
				t.Errorf("%s %d: since %v, Kafka has %+v", k.Name, i, since, l)
			}
			requires := make(map[string]int16)
			for _, r := range f.levels[i].requires {
				requires[r.Name] = r.Level
			}
			if !maps.Equal(requires, l.Dependencies) {
				t.Errorf("%s %d: requires %v, Kafka has %v", k.Name, i, requires, l.Dependencies)
			}
		}
	}
	var have []string
	for _, f := range All() {
		have = append(have, f.Name())
	}
	if !slices.Equal(have, names) {
		t.Errorf("features are %v, Kafka has %v", have, names)
	}
}

func TestOwnLevel(t *testing.T) {
	next := KIP1262 + MetadataVersion(len(ownLevels()))
	for _, v := range append(Versions(), 0, -1, Minimum-1, latestKafkaUnstable+1, KIP1262-1, next, 32767) {
		own := v >= 1262 && v < next
		if v.SupportsClusterID() != own {
			t.Errorf("SupportsClusterID of %v is %v", v, v.SupportsClusterID())
		}
		if v.SupportsZeroCheckpoint() != ((v >= 31 && v <= latestKafkaUnstable) || own) {
			t.Errorf("SupportsZeroCheckpoint of %v is %v", v, v.SupportsZeroCheckpoint())
		}
		if own && (v.String() != v.Release()+"-KIP1262" || !v.Production() || !v.DidMetadataChange()) {
			t.Errorf("level %d is %[1]v, production %v, change %v", v, v.Production(), v.DidMetadataChange())
		}
		if v.Known() != ((v >= 7 && v <= latestKafkaUnstable) || own) {
			t.Errorf("Known of level %d is %v", v, v.Known())
		}
	}
	if text := KIP1262.String(); text != "4.4-KIP1262" {
		t.Errorf("String of level 1262 is %q", text)
	}
	if text := MetadataVersion(999).String(); text != "level 999" {
		t.Errorf("String of level 999 is %q", text)
	}
}

// recordedRelease returns the release that has made the files in testdata.
func recordedRelease(t *testing.T) *Release {
	text, err := os.ReadFile("testdata/features.json")
	if err != nil {
		t.Fatal(err)
	}
	var facts struct{ Kafka string }
	if err := json.Unmarshal(text, &facts); err != nil {
		t.Fatal(err)
	}
	release, err := ParseRelease(facts.Kafka)
	if err != nil {
		t.Fatal(err)
	}
	return release
}

// jsonLines decodes a file of JSON documents, one a line.
func jsonLines[T any](t *testing.T, path string) []T {
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var all []T
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		var one T
		if err := json.Unmarshal(lines.Bytes(), &one); err != nil {
			t.Fatal(err)
		}
		all = append(all, one)
	}
	if err := lines.Err(); err != nil || len(all) == 0 {
		t.Fatalf("%s: %d lines, %v", path, len(all), err)
	}
	return all
}

func TestRequirementsOfAnUnknownFeature(t *testing.T) {
	if _, err := Requirements(Level{"future.version", 0}); !errors.As(err, new(*UnsupportedFeatureError)) {
		t.Errorf("got %v", err)
	}
}
