package guards

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"kstorage/internal/testing/tier"
)

var (
	firstSeed = flag.Uint64("seed", 0, "the seed of the first case")
	cases     = flag.Uint64("cases", 750, "how many cases to run")
	maxShown  = flag.Int64("failures", 3, "stop after so many failures")
)

func TestSearch(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // the heap is small, and a case takes a third less time
	var next, failures atomic.Int64
	var mu sync.Mutex
	counts := map[string]int{}
	t.Run("workers", func(t *testing.T) {
		for worker := range runtime.GOMAXPROCS(0) {
			t.Run(fmt.Sprint(worker), func(t *testing.T) {
				t.Parallel()
				for failures.Load() < *maxShown {
					i := uint64(next.Add(1) - 1)
					if i >= tier.Count(25, *cases) {
						return
					}
					o := runSeed(t, *firstSeed+i)
					if o.failure != "" {
						failures.Add(1)
					}
					mu.Lock()
					for event, count := range o.counts {
						counts[event] += count
					}
					mu.Unlock()
				}
			})
		}
	})
	for _, event := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%7d %s", counts[event], event)
	}
}

func runSeed(t *testing.T, seed uint64) outcome {
	random := rand.New(rand.NewPCG(seed, 0))
	s := newScenario(random)
	o := run(t, s, random)
	if o.failure != "" {
		t.Errorf("replay: %s\n%s", replayCommand(seed), o.report(s))
	} else if *cases == 1 {
		t.Log(o.report(s))
	}
	return o
}

// replayCommand has the flags that change the meaning of a seed.
func replayCommand(seed uint64) string {
	command := fmt.Sprint("go test ./internal/testing/guards -run 'TestSearch$' -cases=1 -seed=", seed)
	if *onlyRecover {
		command += " -recover"
	}
	if *onlyElect {
		command += " -elect"
	}
	if *onlyProduction {
		command += " -production"
	}
	return command
}

func (o outcome) report(s scenario) string {
	return fmt.Sprintf("failure: %s\n%+v\n%+v\n%s", o.failure, s.shape, s.question, strings.Join(o.trace, "\n"))
}

func run(t *testing.T, s scenario, random *rand.Rand) (o outcome) {
	root := tempDir(t)
	defer os.RemoveAll(root)
	synctest.Test(t, func(*testing.T) { o = runCase(s, random, root) })
	return o
}

// tempDir prefers a file system in memory, where an fsync costs nothing.
func tempDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "guards")
	if err != nil {
		dir, err = os.MkdirTemp("", "guards")
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}
