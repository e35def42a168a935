package main

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/testing/cluster"
	"kstorage/internal/tools/client"
)

// The leader is killed after the first chunk of its snapshot. The last quota is in the log only.
func TestBackupSurvivesFailover(t *testing.T) {
	t.Parallel()
	quorum := cluster.NewQuorum(t.TempDir(), 3, "metadata.log.max.record.bytes.between.snapshots=2000000")
	must(t, quorum.Format(program, "-t", cluster.ID, "-r", "4.4-KIP1262"))
	cluster.KillAfter(t, quorum...)
	for _, n := range quorum {
		must(t, n.Start(program))
	}
	const quotas = 100
	must(t, cluster.Ask(quorum.Addresses(), largeQuotas(quotas-1), cluster.Accepted))
	for _, n := range quorum {
		must(t, n.Await(regexp.MustCompile("Snapshot written")))
	}
	must(t, cluster.Ask(quorum.Addresses(), largeQuotas(quotas), cluster.Accepted))

	c := client.NewCluster(client.Options{
		Bootstrap: quorum.Addresses(), Controllers: true, Settings: client.DefaultSettings(), FullTimeout: true,
		OnWait: func(text string) { t.Log(text) },
	})
	defer c.Close()
	killed := false
	b, err := c.Log().Backup(t.Context(), func(part string, done, total int64) {
		if part == "snapshot" && done < total && !killed {
			leader, err := quorum.AwaitActive(-1)
			must(t, err)
			must(t, quorum[leader].Crash())
			killed = true
		}
	})
	must(t, err)
	found := 0
	for range b.Image.Quotas() {
		found++
	}
	if !killed || found != quotas || len(b.Header.Voters) != 3 {
		t.Errorf("killed: %t; the backup has %d quotas and the header %+v", killed, found, b.Header)
	}
}

// largeQuotas sets quotas for users with names of 30 kB.
func largeQuotas(count int) kmsg.Request {
	q := kmsg.NewPtrAlterClientQuotasRequest()
	for i := range count {
		q.Entries = append(q.Entries, kmsg.AlterClientQuotasRequestEntry{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new(fmt.Sprintf("%030000d", i))}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1024}},
		})
	}
	return q
}
