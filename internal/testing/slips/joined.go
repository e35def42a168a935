package slips

import (
	"slices"
	"strings"
	"testing"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/config"
	"kstorage/internal/testing/tier"
)

const (
	withTLS  = "listener.security.protocol.map=CONTROLLER:SSL\n"
	withSASL = "listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT\n"
	withFile = "config.providers=f\nconfig.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider"
)

// nodeEnds has the last lines of a node's file, one for each kind of refusal and warning.
var nodeEnds = []string{
	"node.id=1", "process.roles=controller", "log.dirs=data", "log.dirs=~/data", "metadata.log.dir=data",
	"listeners=CONTROLLER://127.0.0.1:1", "advertised.listeners=CONTROLLER://127.0.0.1:1",
	"controller.listener.names=CONTROLLER", "listener.security.protocol.map=CONTROLLER:PLAINTEXT",
	"controller.quorum.bootstrap.servers=127.0.0.1:1", "controller.quorum.voters=1@127.0.0.1:1",
	"min.insync.replicas=1", "delete.topic.enable=true", "compression.type=lz4", "log.cleaner.min.cleanable.ratio=0.5",
	"broker.rack=a", "max.connections.per.ip.overrides=a:1", "early.start.listeners=CONTROLLER",
	"inter.broker.protocol.version=3.9", "authorizer.class.name=a.B", "principal.builder.class=a.B",
	"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:a",
	withTLS + "ssl.truststore.location=a", withTLS + "ssl.truststore.type=PEM", withTLS + "ssl.cipher.suites=a",
	withTLS + "listener.name.controller.ssl.client.auth=none", withTLS + "ssl.enabled.protocols=TLSv1.3",
	withSASL + "sasl.mechanism.controller.protocol=PLAIN", withSASL + "sasl.enabled.mechanisms=PLAIN",
	withFile + "\nnode.id=${f:a:b}", withFile + "\nconfig.providers.f.param.allowed.paths=/",
	"node.id=${f:a:b}\n" + withFile,
}

// clientEnds is like nodeEnds, for the file of a client.
var clientEnds = []string{
	"security.protocol=SASL_PLAINTEXT", "request.timeout.ms=1", "client.id=a", "bootstrap.servers=a:1",
	"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN", "security.protocol=SSL\nssl.truststore.location=a",
	"security.protocol=SSL\nssl.keystore.type=PEM", "security.protocol=SSL\nssl.enabled.protocols=TLSv1.3",
	"client.id=${f:a:b}\n" + withFile,
}

// TestJoinedPasswords checks that no command prints a password whose line has become part of the value before it, and
// that a command which shows the value names the missing line break.
func (p Program) TestJoinedPasswords(t *testing.T) {
	const clientFile = "client.properties"
	p.eachCommand(t, func(t *testing.T, c command) {
		c.checkJoined(t, NodeFile, node, nodeEnds)
		writeFile(t, NodeFile, node)
		if slices.ContainsFunc(c.options, func(f urfave.Flag) bool { return f.Names()[0] == "command-config" }) {
			c.words = append([]string{"--bootstrap-controller=127.0.0.1:1", "--command-config=" + clientFile}, c.words...)
			c.checkJoined(t, clientFile, "", clientEnds)
		}
	})
}

func (c command) checkJoined(t *testing.T, file, start string, ends []string) {
	passwords := config.PasswordSettings()
	joints := []string{"", "\\\n", " \\\r\n  "}
	formats := [][]string{nil, {"--json"}}
	for i, end := range ends {
		// The passwords take turns. In the quick tier, so do the joints and the formats.
		for k := range tier.Count(1, len(joints)*len(formats)) {
			turn := i + k
			text := start + end + joints[turn%len(joints)] + passwords[turn%len(passwords)] + "=" + secret + "\n"
			writeFile(t, file, text)
			output := c.call(slices.Concat(formats[turn%len(formats)], c.words))
			if strings.Contains(strings.ToLower(output), secret) {
				t.Errorf("%q prints the secret:\n%s", text, output)
			} else if strings.Contains(output, "(hidden)") && !strings.Contains(output, "a line break is missing") {
				t.Errorf("%q gets no advice:\n%s", text, output)
			}
		}
	}
}
