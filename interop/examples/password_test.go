//go:build interop && linux

package examples

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"go.yaml.in/yaml/v3"

	"kstorage/internal/testing/cluster"
	"kstorage/interop/examples/recipes"
	"kstorage/interop/sweep"
)

const brokerPassword = "s3same"

var passwordRefusal = regexp.MustCompile(`a reference was not replaced in the password of user "node"`)

// saslListener makes the published port the listener CLIENTS, for which the page defines a user.
var saslListener = map[string]string{
	"KAFKA_LISTENERS":                      "CLIENTS://:9092,CONTROLLER://:9093,PEERS://:9094",
	"KAFKA_ADVERTISED_LISTENERS":           "CLIENTS://localhost:9092,CONTROLLER://localhost:9093,PEERS://localhost:9094",
	"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT,PEERS:PLAINTEXT",
	"KAFKA_INTER_BROKER_LISTENER_NAME":     "PEERS",
	"KAFKA_SASL_ENABLED_MECHANISMS":        "PLAIN",
}

// Kafka must not start if its container lacks the variable of a password, because the text of the reference would log
// in. Each recipe starts the container kafka, in place of an earlier one.
func TestRecipesWithPassword(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	for name, start := range map[string]func(d *docker, hasSecret bool){
		"InKafkasContainer": (*docker).startConvertedWithPassword,
		"InOwnContainer":    (*docker).startOwnContainerWithPassword,
	} {
		t.Run(name, func(t *testing.T) {
			if ranOnEngine(t) {
				return
			}
			d := newDocker(t)
			d.env = append(d.env, "BROKER_PW="+brokerPassword)
			restart := func() { d.output("restart", d.containerOf("kafka")) }

			start(d, false)
			d.awaitRefusals(passwordRefusal, 1, 0)
			restart()
			d.awaitRefusals(passwordRefusal, 2, 0)

			start(d, true)
			client := newTraffic(d.site, "localhost:9092", loginWith(brokerPassword))
			d.awaitStarts(1)
			d.requireQuietGuard(d.log("kafka"))
			client.check("first")
			d.requireRejected("${env:BROKER_PW}")

			checks := strings.Count(d.log("kafka"), guardPasses)
			restart()
			d.awaitStarts(2)
			if strings.Count(d.log("kafka"), guardPasses) == checks {
				t.Error("format --auto has not run after the restart")
			}
			client.check("after a restart")
			d.requireRejected("${env:BROKER_PW}")
		})
	}
}

// passwordSettings returns the variables of the page's example, as a compose file has them, with their listener.
func (d *docker) passwordSettings(hasSecret bool) map[string]string {
	settings := maps.Clone(saslListener)
	d.must(yaml.Unmarshal([]byte(d.blocks("Give Kafka a password")[0]), &settings))
	if !hasSecret {
		delete(settings, "BROKER_PW")
	}
	return settings
}

func (d *docker) startConvertedWithPassword(hasSecret bool) {
	text, err := os.ReadFile("testdata/apache-one-volume.yaml")
	d.must(err)
	d.write("compose.yaml", string(text))
	d.edit("compose.yaml", "CLUSTER_ID:", "# CLUSTER_ID:") // format would warn that it ignores the variable
	d.convert(false)
	service := map[string]any{"environment": d.passwordSettings(hasSecret)}
	override, err := yaml.Marshal(map[string]any{"services": map[string]any{"kafka": service}})
	d.must(err)
	d.write("compose.override.yaml", string(override))
	d.sh("docker compose up -d")
}

// The first container never gets the secret, because it does not need it.
func (d *docker) startOwnContainerWithPassword(hasSecret bool) {
	blocks := d.blocks(recipes.InOwnContainer)
	settings := d.passwordSettings(false)
	options := ""
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		options += fmt.Sprintf("-e '%s=%s' ", name, strings.ReplaceAll(settings[name], "$$", "$"))
	}
	start := strings.Replace(blocks[0], "kstorage format", options+"kstorage format", 1)
	if hasSecret {
		start = strings.Replace(start, "--name kafka", "--name kafka -e BROKER_PW", 1)
	}
	if d.output("ps", "--all", "--quiet") != "" {
		d.sh(blocks[1])
	}
	d.sh(start)
}

func loginWith(password string) kgo.Opt {
	return kgo.SASL(plain.Auth{User: "node", Pass: password}.AsMechanism())
}

// requireRejected checks that Kafka rejects a password of the user node.
func (s *site) requireRejected(password string) {
	s.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers("localhost:9092"), loginWith(password))
	s.must(err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(s.Context(), cluster.Timeout)
	defer cancel()
	if err := client.Ping(ctx); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		s.Fatalf("the password %s is not rejected: %v", password, err)
	}
}
