package placement

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"kstorage/internal/testing/oracle/javarandom"
)

// TestKafka compares Place with what Record.java recorded.
func TestKafka(t *testing.T) {
	b, err := os.ReadFile("testdata/placements-4.4.0.tsv")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(b)) {
		cells := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		random := javarandom.New(int64(number(t, cells[0])))
		cluster := NewCluster(parseBrokers(t, cells[1]))
		for i, want := range cells[4:] {
			lists, err := cluster.Place(number(t, cells[2]), number(t, cells[3]), random)
			got := text(lists)
			if err != nil {
				got = err.Error()
			}
			if got != want {
				t.Errorf("%s, topic %d:\n got %s\nwant %s", strings.Join(cells[:4], "\t"), i, got, want)
			}
		}
	}
}

func number(t *testing.T, s string) int {
	t.Helper()
	n, err := strconv.Atoi(s)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// parseBrokers parses a list like "1a 2a! 3": broker 2 is fenced, 3 has no rack.
func parseBrokers(t *testing.T, list string) []Broker {
	t.Helper()
	var brokers []Broker
	for _, s := range strings.Fields(list) {
		s, fenced := strings.CutSuffix(s, "!")
		id := strings.TrimRight(s, "abcd")
		brokers = append(brokers, Broker{ID: int32(number(t, id)), Rack: s[len(id):], Fenced: fenced})
	}
	return brokers
}

func text(lists [][]int32) string {
	return strings.NewReplacer("[[", "", "]]", "", "] [", " ", " ", ",").Replace(fmt.Sprint(lists))
}

// TestSpread checks what operators count on, whatever the random numbers and the names of the racks.
func TestSpread(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		racks := rapid.SampledFrom([][]string{{""}, {"", "north", "south", "east"}}).Draw(t, "racks")
		brokers := rapid.SliceOfNDistinct(rapid.Custom(func(t *rapid.T) Broker {
			return Broker{
				ID:     rapid.Int32Range(0, 99).Draw(t, "id"),
				Rack:   rapid.SampledFrom(racks).Draw(t, "rack"),
				Fenced: rapid.IntRange(0, 3).Draw(t, "fenced") == 0,
			}
		}), 1, 12, func(b Broker) int32 { return b.ID }).Draw(t, "brokers")
		brokers[0].Fenced = false
		replicas := rapid.IntRange(1, len(brokers)).Draw(t, "replicas")
		live := 0
		leads := map[int32]int{}
		for _, b := range brokers {
			if !b.Fenced {
				live++
				leads[b.ID] = 0
			}
		}
		const rounds = 3
		lists, err := NewCluster(brokers).Place(rounds*live, replicas, javarandom.New(rapid.Int64().Draw(t, "seed")))
		if err != nil {
			t.Fatal(err)
		}
		for i, list := range lists {
			if _, ok := leads[list[0]]; !ok {
				t.Errorf("a fenced broker leads %v", list)
			}
			leads[list[0]]++
			checkList(t, brokers, list, replicas)
			if i < live {
				checkFenced(t, brokers, list)
			}
		}
		for id, n := range leads {
			if len(racks) == 1 && n != rounds {
				t.Errorf("broker %d leads %d of %d partitions: %v", id, n, len(lists), lists)
			}
		}
	})
}

func checkList(t *rapid.T, brokers []Broker, list []int32, replicas int) {
	t.Helper()
	if len(list) != replicas {
		t.Errorf("%v has not %d brokers", list, replicas)
	}
	for i, b := range list {
		if slices.Contains(list[:i], b) {
			t.Errorf("%v has a broker twice", list)
		}
	}
	used, unused := map[string]int{}, map[string]int{}
	for _, b := range brokers {
		if slices.Contains(list, b.ID) {
			used[b.Rack]++
		} else {
			unused[b.Rack]++
		}
	}
	for rack := range unused {
		for other, n := range used {
			if n > used[rack]+1 {
				t.Errorf("%v has %d brokers in rack %q, and %d in rack %q", list, n, other, used[rack], rack)
			}
		}
	}
}

// checkFenced checks that a fenced broker has a replica only if all live ones of its rack have one too.
func checkFenced(t *rapid.T, brokers []Broker, list []int32) {
	t.Helper()
	for _, b := range brokers {
		for _, other := range brokers {
			if b.Rack == other.Rack && b.Fenced && !other.Fenced &&
				slices.Contains(list, b.ID) && !slices.Contains(list, other.ID) {
				t.Errorf("%v has the fenced broker %d, and not %d of the same rack", list, b.ID, other.ID)
			}
		}
	}
}

func BenchmarkPlace(b *testing.B) {
	brokers := []Broker{{ID: 1, Rack: "a"}, {ID: 2, Rack: "b"}, {ID: 3, Rack: "c"}}
	for _, partitions := range []int{1, 10_000} {
		b.Run(strconv.Itoa(partitions), func(b *testing.B) {
			b.ReportAllocs()
			random := javarandom.New(1)
			for b.Loop() {
				if _, err := NewCluster(brokers).Place(partitions, 3, random); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
