//go:build interop

package interop

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// readLogs deletes a topic through the broker and kills the broker. The logs of the controllers alone must show which
// user deleted the topic, and what the broker's crash caused.
func (c *securedCluster) readLogs(t *testing.T, controllers []*server, broker *server) {
	t.Helper()
	logged := func(pattern string) {
		t.Helper()
		eventually(t, pattern, func() error {
			var all []byte
			for _, s := range controllers {
				log, _ := s.Read()
				all = append(all, log...)
			}
			if !regexp.MustCompile(pattern).Match(all) {
				return fmt.Errorf("not in:\n%s", all)
			}
			return nil
		})
	}
	admin := c.client(t, "cleanup", "client.id=cleanup\nsecurity.protocol=SSL\nssl.keystore.type=PEM\n"+
		"ssl.keystore.location="+filepath.Join(c.dir, "admin.pem"))
	run := func(class, args, want string) {
		t.Helper()
		r := kafkaTool(t, class, append(strings.Fields(args), "--command-config", admin)...)
		if r.exit != 0 || !strings.Contains(r.stdout, want) {
			t.Fatal(r)
		}
	}
	run(topicTool, "--delete --topic orders --bootstrap-server "+broker.node.brokerAddress(), "")
	logged(`msg="Topic deleted" topic=orders .* principal="User:CN=admin" clientAddress=127\S+ clientId=cleanup`)

	killServers(broker)
	standby := c.controllers[c.active(t).id%len(c.controllers)]
	loggers := fmt.Sprintf("--bootstrap-controller %s --entity-type broker-loggers --entity-name %d",
		standby.controllerAddress(), standby.id)
	run(configTool, loggers+" --alter --add-config root=WARN", "Completed")
	run(configTool, loggers+" --describe", "root=WARN")
	logged(`msg="Broker fenced" broker=4 .*reason="session expired`)
}
