package age

import (
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/testing/tier"
)

const (
	weeks       = 53
	daysPerWeek = 7
	day         = 24 * time.Hour
)

// yearTolerance is the noise of three controllers together.
var yearTolerance = Usage{HeapBytes: 128 << 10, Goroutines: 8, Descriptors: 8, DiskBytes: 48 << 10}

// TestYear runs three controllers for a year, with the default settings for snapshots and retention. They must not
// grow, and their uptime in milliseconds passes 2^31 and 2^32.
//
// Nodes have timers of less than a second, so even on fake time a whole year would take hours. Each day therefore has
// one round of changes, and then the clocks skip to the next day. A round of the History is a week.
func TestYear(t *testing.T) {
	tier.Long(t)
	fillListCache()
	for _, test := range []struct {
		name               string
		settings           []string
		minEpoch, maxEpoch int32
	}{
		// The skipped time exceeds the fetch timeout.
		{"many leaders", nil, weeks, 10 * weeks * daysPerWeek},
		// An election discards the state of the leader, and with it the leaks in that state.
		{"one leader", []string{"controller.quorum.fetch.timeout.ms=300000000"}, 1, 5},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startFakeCluster(t, test.settings)
				report, leaks := c.runYear().Slopes(yearTolerance)
				t.Log("\n" + report)
				if len(leaks) > 0 {
					t.Errorf("the controllers leak %s", strings.Join(leaks, ", "))
				}
				quorum := c.describeQuorum()
				t.Logf("offset %d, epoch %d", quorum.HighWatermark, quorum.LeaderEpoch)
				if quorum.LeaderEpoch < test.minEpoch || quorum.LeaderEpoch > test.maxEpoch {
					t.Errorf("the last epoch is %d, want %d to %d", quorum.LeaderEpoch, test.minEpoch, test.maxEpoch)
				}
				c.checkMetadata()
				c.stop()
				if open := c.machine.descriptors(); open != 0 {
					t.Errorf("%d descriptors are open after the controllers have stopped", open)
				}
			})
		})
	}
}

// fillListCache fills the cache of replica lists that package metadata has for the whole process. Its size is fixed,
// but the topics of the test would need all year to fill it.
func fillListCache() {
	for id := range int32(20_000) {
		metadata.BrokersOf(id, id+1)
	}
}

func (c *fakeCluster) runYear() History {
	history := make(History, weeks) // it must not grow the heap itself
	for week := range history {
		for weekday := range daysPerWeek {
			c.machine.skip(day)
			time.Sleep(time.Second) // the timers of the nodes notice the new day
			c.runDay(week*daysPerWeek + weekday)
		}
		c.visit(week)
		c.scrape()
		history[week] = c.usage()
	}
	return history
}

func (c *fakeCluster) runDay(round int) {
	c.replaceBroker()
	for _, q := range Changes(round) {
		c.ask(q)
	}
}

// checkMetadata checks that the year has left only what the last rounds have created.
func (c *fakeCluster) checkMetadata() {
	acls := c.ask(&kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}).(*kmsg.DescribeACLsResponse)
	if len(acls.Resources) != Lifetime {
		c.t.Errorf("%d topics have ACLs, want %d", len(acls.Resources), Lifetime)
	}
	for i, page := range c.scrape() {
		topics, err := metric(page, "kafka_controller_kafkacontroller_globaltopiccount")
		if err != nil || topics != Lifetime {
			c.t.Errorf("controller %d has %d topics, want %d; error %v", i+1, topics, Lifetime, err)
		}
	}
}

// usage measures the whole process, in which only the controllers run.
func (c *fakeCluster) usage() Usage {
	synctest.Wait()
	runtime.GC()
	runtime.GC() // a sync.Pool keeps its items for two collections
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	u := Usage{
		HeapBytes:   int64(memory.HeapAlloc),
		Goroutines:  int64(runtime.NumGoroutine()),
		Descriptors: c.machine.descriptors(),
	}
	files, err := Files(c.dir)
	c.must(err)
	for _, f := range files {
		u.DiskBytes += DiskBytes(f)
	}
	return u
}
