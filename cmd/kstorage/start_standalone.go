package main

import (
	"cmp"
	"fmt"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/hostport"
	"kstorage/internal/base/shell"
	"kstorage/internal/config"
	"kstorage/internal/storage/storedlog"
)

// builtInConfig is for start --standalone without a configuration. It leaves node id 2 and port 9092 to the broker, so
// that config/broker.properties of a Kafka distribution fits.
const builtInConfig = `process.roles=controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
log.dirs=data
`

// useBuiltIn makes builtInConfig the content of in. If an override moves the listener, the bootstrap server follows it.
func (s *session) useBuiltIn(in *config.Input) {
	in.Content = []byte(builtInConfig)
	conf, err := config.Parse(*in, s.Env)
	if err != nil || !conf.IsController {
		return // the caller parses the configuration again, and reports the error
	}
	l := conf.AdvertisedControllerListeners[0]
	address := config.Address{Host: l.Host, Port: uint16(l.Port)}.HostPort()
	in.Content = []byte(strings.Replace(builtInConfig, "servers=localhost:9093", "servers="+address, 1))
}

// nextSteps says what to try with a node that has the built-in configuration.
func (s *session) nextSteps(conf *config.Config) string {
	l := conf.Listeners[0]
	if conf.IsController {
		l = conf.AdvertisedControllerListeners[0]
	}
	address := hostport.Join(cmp.Or(l.Host, "localhost"), l.Port)
	// A first try often runs a program that is not on the PATH.
	status := shell.Program(s.CalledAs, "status", "--bootstrap-controller", address)
	join := shell.Program(s.CalledAs, "format", "--config", "broker.properties", "--cluster-id-from-quorum")
	return fmt.Sprintf(`
The controller is running at %[2]s. Try it from another terminal:
  %[1]v

%[4]s
Copy Kafka's config/broker.properties or our examples/broker.properties here, and run:
  %[5]v
  kafka-server-start.sh broker.properties

Stop the controller with Ctrl-C. To start over, remove the directory %[3]s and the broker's log.dirs.
`, status, address, conf.MetadataLogDir, neededBroker(conf, address), join)
}

// neededBroker says which brokers can join the controller at address. The options do not show that, because the cluster
// may be older than this start.
func neededBroker(conf *config.Config, address string) string {
	stored, err := storedlog.ReadOutline(disk.OS, conf.MetadataLogDir)
	if err != nil {
		return "Topics need a Kafka broker."
	}
	level := stored.Image.MetadataVersion()
	if level.SupportsClusterID() {
		controller := shell.Target{"--bootstrap-controller", address}
		return fmt.Sprintf("Topics need a Kafka broker, which cannot read metadata.version %s. Downgrade first:\n  %v",
			level, controller.Kfeatures("downgrade", "--release-version", level.WithoutClusterID().Release(), "--wait"))
	}
	return fmt.Sprintf("Topics need a broker of Kafka %s or newer.", level.Release())
}
