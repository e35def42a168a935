//go:build interop

package interop

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
)

// TestBrokerWritesWhatWeCommit: a Kafka broker goes on writing snapshots after requests that Kafka's controller
// handles differently.
func TestBrokerWritesWhatWeCommit(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := newNode(t, dir, 1, "controller", []string{"d1"})
	b := newNode(t, dir, 2, "broker", []string{"d1"}, manySnapshots...)
	byKstorage.format(t, c.write(t, bootstrapServers(c)), "-s", "-r", "3.9")
	byKstorage.format(t, b.write(t, bootstrapServers(c)), "-r", "3.9")
	startKstorage(t, c).wait(t, started)
	startServer(t, b).wait(t, started)
	expect := func(t *testing.T, address string, q kmsg.Request, want int16) {
		t.Helper()
		if got := errorcode.Of(askActive(t, address, q)); got != want {
			t.Fatalf("%T: %s, want %s", q, errorcode.Name(got), errorcode.Name(want))
		}
	}

	t.Run("invalid UTF-8", func(t *testing.T) {
		long := strings.Repeat("\xfc", 11_000)
		expect(t, c.controllerAddress(), quotaChange("client-id="+long, 1), kerr.InvalidRequest.Code)
		expect(t, b.brokerAddress(), quotaChange("client-id=\xfc", 1), kerr.InvalidRequest.Code)
		expect(t, b.brokerAddress(), quotaChange("client-id="+strings.Repeat("ü", 11_000), 1), 0)
		waitSnapshotOfAll(t, b, c)
	})
	t.Run("a removed controller of Kafka 3.9", func(t *testing.T) {
		old := &kmsg.ControllerRegistrationRequest{ControllerID: 3, Features: []kmsg.ControllerRegistrationRequestFeature{
			{Name: "metadata.version", MinSupportedVersion: 1, MaxSupportedVersion: 21},
		}}
		expect(t, c.controllerAddress(), old, 0)
		upgrade := append(toBroker(b).args, "upgrade", "--release-version", "4.4", "--wait")
		if r := kfeatures(t, upgrade...); !strings.Contains(r.stdout, "Controller 3 ") {
			t.Fatal(r)
		}
		expect(t, c.controllerAddress(), &kmsg.UnregisterControllerRequest{ControllerID: 3}, 0)
		waitSnapshotOfAll(t, b, c)
		if r := kfeatures(t, upgrade...); r.exit != 0 {
			t.Fatal(r)
		}
		waitSnapshotOfAll(t, b, c)
	})
}
