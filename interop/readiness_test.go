//go:build interop

package interop

import (
	"net/http"
	"os/exec"
	"strconv"
	"testing"

	harness "kstorage/internal/testing/cluster"
)

// TestReadyWhenCaughtUp starts controllers that fetch one batch at a time. Rolling restarts are paced by the log line
// or by /readyz, so neither may come before the node has applied all that was committed at its start.
func TestReadyWhenCaughtUp(t *testing.T) {
	t.Parallel()
	nodes := quorumOf(t, t.TempDir(), 3, "controller.quorum.fetch.max.bytes=1")
	leader := nodes[0]
	byKstorage.format(t, leader, "-s")
	startAll(t, ofKstorage, leader)
	for i := range 500 {
		mustAccept(t, leader, quotaChange("client-id=a", float64(i+1)))
	}
	last := waitQuorum(t, "a leader", nodes[:1], anyLeader).highWatermark - 1

	for i, signal := range []string{started, "/readyz"} {
		n, status := nodes[i+1].write(t, bootstrapServers(leader)), harness.FreshAddress()
		byKstorage.format(t, n, "-N")
		s := runServer(t, n, exec.Command(lab.kstorage, "start", "-c", n.config, "--metrics-listen", status))
		if signal == started {
			s.wait(t, started)
		} else {
			waitPage(t, status+signal)
		}
		metric := fields(waitPage(t, status+"/metrics"), "kafka_controller_kafkacontroller_lastappliedrecordoffset")
		if len(metric) != 2 {
			t.Fatalf("the metric of the applied offset is %q", metric)
		}
		if applied, err := strconv.ParseInt(metric[1], 10, 64); err != nil || applied < last {
			t.Errorf("%q at offset %s of %d", signal, metric[1], last)
		}
	}
}

// waitPage waits until an HTTP GET succeeds, and returns the body.
func waitPage(t *testing.T, location string) (page string) {
	t.Helper()
	err := harness.Get("http://"+location, func(code int, body []byte) bool {
		page = string(body)
		return code == http.StatusOK
	})
	if err != nil {
		t.Fatal(err)
	}
	return page
}
