//go:build interop

package kafkacontroller

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"kstorage/features"
	"kstorage/internal/testing/oracle"
)

var (
	levelFlag    = flag.String("level", "", "the metadata.version (default: those that the test is for)")
	seedFlag     = flag.Uint64("seed", 1, "the seed of the first cluster; the next one has the next seed")
	clustersFlag = flag.Int("clusters", 1, "how many clusters run at each level")
	requestsFlag = flag.Int("requests", 500, "how many requests each cluster gets")
	recordFlag   = flag.Bool("record", false, "keep what happened in internal/testing/oracle/testdata")
	aboutFlag    = flag.String("about", "", "ask mostly about these: "+strings.Join(oracle.Subjects(), ","))
)

// TestController lets our controller and Apache Kafka's decide about the same requests.
func TestController(t *testing.T) {
	host, err := Start("..")
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if log := host.Close(); log != "" {
			t.Errorf("the JVM says:\n%s", log)
		}
	}()
	levels := []string{"3.3-IV3", "3.6-IV1", "3.7-IV2", "4.0-IV1", "4.3-IV0", "4.4-IV2"}
	levels = slices.Compact(append(levels, features.LatestKafka.String()))
	if *levelFlag != "" {
		levels = []string{*levelFlag}
	}
	for _, name := range levels {
		t.Run(name, func(t *testing.T) {
			level, err := features.ParseVersion(name, false)
			if err != nil {
				t.Fatal(err)
			}
			requests, began, onPurpose := 0, time.Now(), map[string]int{}
			var steps []oracle.Step
			for seed := *seedFlag; seed < *seedFlag+uint64(*clustersFlag); seed++ {
				r := newRun(host, level, seed)
				err := r.do(r.seeds)
				requests += len(r.seeds)
				steps = append(steps, r.steps...)
				for reason, times := range r.twin.Intended {
					onPurpose[reason] += times
				}
				if errors.As(err, new(*oracle.Difference)) {
					t.Fatalf("seed %d: %v\nthe shortest way to it:\n%s", seed, err, r.shorten())
				} else if err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
			t.Logf("%d requests in %v", requests, time.Since(began))
			for reason, times := range onPurpose {
				t.Logf("unlike Kafka %d times: %s", times, reason)
			}
			if *recordFlag {
				if err := oracle.WriteSteps("../../internal/testing/oracle/testdata/"+name+".gz", steps); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// run is the life of a cluster. Each request has a seed of its own. If its lowest bit is set, the request is not sent.
type run struct {
	host    *Host
	cluster *oracle.Cluster
	seeds   []uint64
	steps   []oracle.Step // what has happened
	twin    oracle.Twin
}

const (
	silent     = 1
	leaderLife = 300 // requests until another controller is the active one, on average
)

func newRun(host *Host, level features.MetadataVersion, seed uint64) *run {
	random := rand.New(rand.NewPCG(seed, 0))
	r := &run{host: host, cluster: oracle.NewCluster(level, oracle.SomeSettings(random)...)}
	for range *requestsFlag {
		r.seeds = append(r.seeds, random.Uint64()&^silent)
	}
	return r
}

// do lets both controllers decide, until they differ.
func (r *run) do(seeds []uint64) error {
	r.steps = nil
	do := func(s oracle.Step) error {
		err := r.host.Do(&s)
		r.steps = append(r.steps, s)
		if err != nil {
			return err
		}
		return r.twin.Follow(s)
	}
	now := oracle.Start
	err := do(oracle.Step{Now: now, Key: -1, Cluster: r.cluster})
	traffic := oracle.NewTraffic(strings.Split(*aboutFlag, ",")...)
	for i := 0; err == nil && i < len(seeds) && !r.twin.KafkaMayFail(); i++ {
		at, q := traffic.Next(seeds[i]&^silent, now, r.twin.Image())
		for now < at && err == nil {
			s := r.twin.Pass(now, at)
			now, err = s.Now, do(s)
		}
		if err == nil && seeds[i]&silent == 0 {
			err = do(oracle.Ask(now, traffic.User(), q))
		}
		if err == nil && seeds[i]%leaderLife == 0 {
			err = do(oracle.Step{Now: now, Key: -1, Failover: true})
		}
	}
	return err
}

// shorten leaves out requests, as long as there is a difference afterwards. It returns the last way to one that it
// found in half a minute.
func (r *run) shorten() string {
	seeds, began := r.seeds, time.Now()
	last := r.do(seeds)
	for size := len(seeds) / 2; size > 0; size /= 2 {
		for from := 0; from+size <= len(seeds) && time.Since(began) < 30*time.Second; from += size {
			fewer := slices.Clone(seeds)
			for i := range size {
				fewer[from+i] |= silent
			}
			if err := r.do(fewer); err != nil {
				seeds, last = fewer, err
			}
		}
	}
	r.do(seeds)
	text := ""
	for _, s := range r.steps {
		if s.Key >= 0 || s.Failover {
			text += s.String() + "\n"
		}
	}
	return text + fmt.Sprint(last)
}
