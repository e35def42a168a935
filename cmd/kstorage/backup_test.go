package main

import (
	"fmt"
	"regexp"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/tier"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/remote"
)

// This is the quick tier's failover of real processes. Each leader commits one quota.
func TestBackupAfterFailover(t *testing.T) {
	t.Parallel()
	quorum := startThreeVoters(t)
	must(t, quorum.Commit(quotasFor("before")))
	crashLeader(t, quorum)
	must(t, quorum.Commit(quotasFor("after")))
	checkBackupOf(t, quorum, 2, nil)
}

// The leader is killed after the first chunk of its snapshot. The last quota is in the log only.
func TestBackupSurvivesFailover(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	quorum := startThreeVoters(t, "metadata.log.max.record.bytes.between.snapshots=1100000")
	var users []string
	for i := range 40 { // 1.2 MB, and a chunk has 1 MiB
		users = append(users, fmt.Sprintf("%030000d", i))
	}
	must(t, quorum.Commit(quotasFor(users...)))
	for _, n := range quorum {
		must(t, n.Await(regexp.MustCompile("Snapshot written")))
	}
	must(t, quorum.Commit(quotasFor("last")))

	killed := false
	checkBackupOf(t, quorum, len(users)+1, func(part string, done, total int64) {
		if part == remote.SnapshotPart && done < total && !killed {
			crashLeader(t, quorum)
			killed = true
		}
	})
	if !killed {
		t.Error("the backup has fetched no snapshot of several chunks")
	}
}

// startThreeVoters returns a quorum that keeps its leader on a busy machine. A failover after a crash needs no timeout.
func startThreeVoters(t *testing.T, settings ...string) cluster.Quorum {
	t.Helper()
	settings = append(settings, "controller.quorum.fetch.timeout.ms=60000", "controller.quorum.request.timeout.ms=60000")
	quorum := cluster.NewQuorum(t.TempDir(), 3, settings...)
	must(t, quorum.Format(program, "-t", cluster.ID, "-r", "4.4-KIP1262"))
	cluster.KillAfter(t, quorum...)
	for _, n := range quorum {
		must(t, n.Start(program))
	}
	// A voter whose log is still empty would fetch the leader's snapshot, and write none of its own.
	must(t, cluster.AwaitControllers(quorum.Addresses(), 1, 2, 3))
	return quorum
}

func crashLeader(t *testing.T, quorum cluster.Quorum) {
	t.Helper()
	leader, err := quorum.AwaitActive(-1)
	must(t, err)
	must(t, quorum[leader].Crash())
}

// checkBackupOf takes a backup, which must have all voters and this number of quotas.
func checkBackupOf(t *testing.T, quorum cluster.Quorum, quotas int, progress remote.Progress) {
	t.Helper()
	settings := client.DefaultSettings()
	settings.Timeout = cluster.Timeout
	settings.RequestTimeout = cluster.Timeout
	settings.ConnectTimeout = cluster.Timeout
	c := client.NewCluster(client.Options{
		Bootstrap: quorum.Addresses(), Controllers: true, Settings: settings, FullTimeout: true,
		OnWait: func(text string) { t.Log(text) },
	})
	defer c.Close()
	b, err := c.MetadataLog().Backup(t.Context(), progress)
	must(t, err)
	found := len(slices.Collect(b.Image.Quotas()))
	if found != quotas || len(b.Header.Voters) != len(quorum) {
		t.Errorf("the backup has %d of %d quotas, and the header %+v", found, quotas, b.Header)
	}
}

// quotasFor returns a request that sets one quota for each user.
func quotasFor(users ...string) kmsg.Request {
	q := kmsg.NewPtrAlterClientQuotasRequest()
	for _, user := range users {
		q.Entries = append(q.Entries, kmsg.AlterClientQuotasRequestEntry{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &user}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1024}},
		})
	}
	return q
}
