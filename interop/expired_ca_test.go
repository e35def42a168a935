//go:build interop

package interop

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/textfile"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/pki"
	"kstorage/internal/tools/client"
)

// TestExpiredCA runs a Kafka broker on a kstorage controller, with mutual TLS and a CA that has expired. It also
// reaches the broker under a name that Java refuses as a server name.
func TestExpiredCA(t *testing.T) {
	t.Parallel()
	c := newSecuredCluster(t, 1, 1)
	ca := pki.Root("old", pki.Expired)
	writeFile(t, filepath.Join(c.dir, "authority.pem"), pki.PEM(ca))
	for _, name := range []string{"node1", "node4", "admin"} {
		writeFile(t, filepath.Join(c.dir, name+".pem"), pki.KeyStore(ca.Issue(name, pki.Hosts(host, "kafka_1"))))
	}
	byKstorage.format(t, c.controllers[0], "--standalone")
	byKstorage.format(t, c.brokers[0])
	for _, s := range []*server{startKstorage(t, c.controllers[0]), startServer(t, c.brokers[0])} {
		s.wait(t, started)
	}
	broker := c.brokers[0].brokerAddress()
	admin := c.client(t, "admin",
		"security.protocol=SSL\nssl.keystore.type=PEM\nssl.keystore.location="+filepath.Join(c.dir, "admin.pem"))
	r := kfeatures(t, "--bootstrap-server", broker, "--command-config", admin, "describe")
	if !strings.Contains(r.stdout, "metadata.version") || strings.Count(r.stderr, "CN=old has expired at ") != 1 {
		t.Error(r)
	}
	r = kstorage(t, c.dir, nil, "status", "--config", c.controllers[0].config)
	if strings.Count(r.stderr, "CN=old has expired at ") != 1 {
		t.Error(r)
	}

	for _, option := range []string{"--auto", "--cluster-id-from-quorum"} {
		r = kstorage(t, c.dir, nil, "format", "--config", c.brokers[0].config, option,
			"--override", "node.id=9", "--override", "log.dirs="+t.TempDir())
		if r.exit != 0 || strings.Count(r.stderr, "CN=old has expired at ") != 1 {
			t.Error(r)
		}
	}

	settings, _, err := client.ReadSettings(admin, textfile.ReadRaw)
	if err != nil {
		t.Fatal(err)
	}
	dial := func(ctx context.Context, _ string) (net.Conn, error) { return wire.Dial(ctx, broker) }
	for name, want := range map[string]string{"kafka_1": "<nil>", "kafka_2": "not kafka_2"} {
		named := wire.NewClient(name+":9104", wire.Self{}, wire.Secure(settings.Security, wire.Self{}, dial))
		_, err := named.Version(t.Context(), int16(kmsg.ApiVersions))
		named.Close()
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
