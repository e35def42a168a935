package guards

import (
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/testing/tier"
)

// Broker 12 follows broker 11 in orders-0. It loses its replica first, so format --auto lets it run empty.
func TestTieredPartitionLosesFollowerFirst(t *testing.T) {
	cluster := shape{voters: 3, brokers: 2, replicas: 2, dataDisks: 1, minISR: 1, minISRFrom: inFiles, tiered: true}
	const orders0 = 1 // its place among a broker's partitions
	follower := accident{kind: replicaRemoved, node: 12, disk: orders0, settles: true}
	replica := accident{kind: replicaRemoved, node: 11, disk: orders0, settles: true}
	disk := accident{kind: diskLost, node: 11, settles: true}
	for _, test := range []struct {
		name      string
		accidents []accident
		want      string
	}{
		{"the leader loses its disk", []accident{follower, disk}, "plan: a tiered partition is named"},
		{"the leader loses its replica", []accident{follower, replica}, "plan: a tiered partition is named"},
		{"the setting is denied", []accident{follower, disk, {kind: refused, node: 11, api: kmsg.DescribeConfigs}},
			"plan: a partition may be tiered"},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := scenario{cluster, test.accidents, question{kind: askBoot}}
			for seed := range tier.Count[uint64](1, 8) {
				o := run(t, s, rand.New(rand.NewPCG(seed, 0)))
				if o.failure != "" || o.counts[test.want] == 0 {
					t.Fatalf("want %q\n%s", test.want, o.report(s))
				}
			}
		})
	}
}
