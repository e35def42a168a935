package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"

	"kstorage/format"
	"kstorage/internal/config"
	"kstorage/internal/disk"
	"kstorage/internal/kafkaid"
	"kstorage/internal/logdir"
	"kstorage/internal/node"
	"kstorage/internal/problem"
	"kstorage/metaprops"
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

// formatStandalone formats the node as a new cluster if its directories are empty.
func (s *session) formatStandalone(in config.Input, conf *config.Config, log *slog.Logger) error {
	plan, err := s.planStandalone(in, conf)
	if plan == nil {
		return err
	}
	if _, err := node.CheckSettings(conf, s.LocalHostName); err != nil {
		return err
	}
	if err := plan.Apply(); err != nil {
		return s.explain(err)
	}
	log.Warn("Formatted a new cluster, because the log directories were empty",
		"clusterId", plan.ClusterID, "metadataVersion", plan.MetadataVersion.String())
	for _, w := range plan.Warnings {
		log.Warn(w)
	}
	return nil
}

// planStandalone returns nil if no directory is empty.
func (s *session) planStandalone(in config.Input, conf *config.Config) (*format.Plan, error) {
	dirs := logdir.Load(conf.LogDirs, conf.MetadataLogDir, disk.OS)
	if len(dirs.In(metaprops.Empty)) == 0 {
		return nil, nil
	}
	if err := errors.Join(requireAllEmpty(dirs), s.requireOnlyController(conf)); err != nil {
		return nil, err
	}
	o, err := s.parseOptions(in)
	if err != nil {
		return nil, err
	}
	// The id is always new. With the old id and empty metadata, the brokers would delete their partitions.
	id, err := kafkaid.New(s.Random)
	if err != nil {
		return nil, err
	}
	o.ClusterID, o.Standalone = new(kafkaid.String(id)), !o.StaticVoters
	if o.Server, s.From["kafka-version"], err = s.KafkaBeside(); err != nil {
		return nil, s.explain(err)
	}
	plan, err := format.New(o)
	return plan, s.explain(err)
}

func requireAllEmpty(dirs metaprops.Ensemble) error {
	var empty []string
	for _, d := range dirs.In(metaprops.Empty) {
		empty = append(empty, d.Path)
	}
	if len(empty) == len(dirs.Dirs) {
		return nil
	}
	return &problem.Problem{
		What:  "cannot create a cluster, because only some of the log directories are empty: " + strings.Join(empty, ", "),
		Where: "--standalone",
		Fix: "check that all disks are mounted, then start once without --standalone: " +
			"that adds a new data directory, or says how to replace lost metadata",
	}
}

func (s *session) requireOnlyController(conf *config.Config) error {
	if !conf.IsController {
		return &problem.Problem{What: "You can only use --standalone on a controller.", Verbatim: true,
			Where: conf.Source("process.roles"), Fix: "start a broker without this option"}
	}
	key, others := conf.OtherControllers(s.LocalHostName)
	if len(others) == 0 {
		return nil
	}
	return &problem.Problem{
		What:  "cannot create a cluster, because " + key + " names other controllers: " + strings.Join(others, ", "),
		Where: conf.Source(key),
		Fix: "to join them, start without --standalone\n" +
			"if the address is this node's, write it as in listeners or advertised.listeners\n" +
			"to create a cluster that they join later, run kstorage format --standalone once",
	}
}

// nextSteps says what to try with a node that has the built-in configuration.
func (s *session) nextSteps(conf *config.Config) string {
	l := conf.Listeners[0]
	if conf.IsController {
		l = conf.AdvertisedControllerListeners[0]
	}
	return fmt.Sprintf(`
The controller is running at %[2]s. Try it from another terminal:
  %[1]s status --bootstrap-controller %[2]s

Topics need a Kafka 4.4 broker. Copy Kafka's config/broker.properties or our examples/broker.properties here, then run:
  %[1]s format --config broker.properties --cluster-id-from-quorum
  kafka-server-start.sh broker.properties

Stop the controller with Ctrl-C. To start over, remove the directory %[3]s and the broker's log.dirs.
`, s.CalledAs, net.JoinHostPort(l.Host, strconv.Itoa(l.Port)), conf.MetadataLogDir)
}
