package cli

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/remote"
)

// Names of the two options that have the addresses of a cluster. They exclude each other.
const (
	BootstrapServer     = "bootstrap-server"
	BootstrapController = "bootstrap-controller"
)

const commandConfig = "command-config"

// ClusterOptions name a running cluster, by its addresses or by the configuration of one of its nodes.
type ClusterOptions struct {
	ConfigOptions
	BootstrapServer     Text
	BootstrapController Text
	CommandConfig       Text
	Timeout             Text

	// Waits says that the user has passed --wait. The command then uses its whole timeout, as it does with --timeout.
	Waits bool
	// ForServer says that the verdict is about a server on this machine: see client.ServerRoute.
	ForServer bool
}

// ClusterFlags returns these options, except for --timeout.
func (s *Session) ClusterFlags(o *ClusterOptions) []urfave.Flag {
	flags := []urfave.Flag{
		s.Text(&o.BootstrapServer, urfave.StringFlag{Name: BootstrapServer,
			Usage: Summary("Connect to these brokers.") +
				"Connect to the brokers at these `ADDRESSES`, as host:port,host:port. The command uses the " +
				"first one that responds."}),
		s.Text(&o.BootstrapController, urfave.StringFlag{Name: BootstrapController,
			Usage: Summary("Connect to these controllers.") +
				"Connect to the controllers at these `ADDRESSES`, as host:port,host:port, instead of to " +
				"brokers."}),
		s.CommandConfigFlag(o),
	}
	return append(flags, s.NodeConfigFlags(o)...)
}

// NodeConfigFlags returns the options that name the cluster by the configuration of a node.
func (s *Session) NodeConfigFlags(o *ClusterOptions) []urfave.Flag {
	file := s.Text(&o.ConfigFile, urfave.StringFlag{Name: Config, Aliases: []string{"c"}, Category: Own,
		Usage: Summary("Connect with a node's server.properties.") +
			"Read the addresses of the controllers and the TLS and SASL settings from a node's configuration `FILE`, its " +
			"server.properties. --bootstrap-controller overrides the addresses, and --command-config overrides the TLS and " +
			"SASL settings."})
	return s.withSettingFlags(&o.ConfigOptions, file)
}

// CommandConfigFlag returns the option --command-config.
func (s *Session) CommandConfigFlag(o *ClusterOptions) urfave.Flag {
	return s.Text(&o.CommandConfig, urfave.StringFlag{Name: commandConfig,
		Usage: Summary("A client's file for TLS and SASL.") +
			"The client properties `FILE`, with the settings for TLS, SASL and timeouts."})
}

// TimeoutFlag returns the option --timeout.
func (s *Session) TimeoutFlag(o *ClusterOptions) urfave.Flag {
	return s.Text(&o.Timeout, urfave.StringFlag{Name: "timeout", Category: Own,
		Usage: Summary("Give up after this time. Default: 1m.") +
			"Give up after this `DURATION`, such as 30s. Default: default.api.timeout.ms in the file of " +
			"--command-config, or 1m. Without this option, the command may give up after 5s if all addresses " +
			"refuse or close connections."})
}

// HasBootstrap reports whether the options have the addresses of brokers or of controllers.
func (o *ClusterOptions) HasBootstrap() bool {
	return o.BootstrapServer.Value != "" || o.BootstrapController.Value != ""
}

// usesNodeConfig reports whether a node's configuration says how to reach the cluster. Variables that name a
// configuration may be set for format or start, so they count only if no addresses are given.
func (o *ClusterOptions) usesNodeConfig() bool {
	isTyped := o.ConfigFile.Typed() || o.ConfigFromEnv.Typed() || o.Overrides.Typed()
	return o.HasConfig() && (isTyped || !o.HasBootstrap())
}

// UsesNodeAddresses reports whether the bootstrap addresses are those in a node's configuration.
func (o *ClusterOptions) UsesNodeAddresses() bool {
	return o.usesNodeConfig() && !o.BootstrapController.Typed()
}

// NamesCluster reports whether the options have addresses or a node's configuration.
func (o *ClusterOptions) NamesCluster() bool { return o.HasBootstrap() || o.HasConfig() }

// Check returns an error unless the options name a cluster in exactly one way.
func (o *ClusterOptions) Check() error {
	switch {
	case o.usesNodeConfig() && o.BootstrapServer.Typed():
		e := Usage("the option --bootstrap-server is not allowed with a node's configuration")
		e.Fix = "a node's configuration only says how to reach the controllers; " +
			"for brokers, pass a client's file with --command-config"
		return e
	case o.usesNodeConfig():
		return nil
	case o.Overrides.Typed():
		return Usage("the option --override needs --config or --config-from-env")
	case !o.HasBootstrap(): // kfeatures has printed Kafka's sentence before it gets here
		return Usage("the option --bootstrap-controller or --bootstrap-server is required " +
			"(or KSTORAGE_BOOTSTRAP_CONTROLLER or KSTORAGE_BOOTSTRAP_SERVER), or --config with a node's file")
	}
	return nil
}

// NodeID parses a node id. from names its option.
func (a *Args) NodeID(text, from string) (int32, error) {
	id, err := strconv.ParseInt(text, 10, 32)
	if err != nil || id < 0 {
		return 0, Usage("the value of %s is not a node id, a number from 0 to %d: %s", from, math.MaxInt32, a.Shown(text))
	}
	return int32(id), nil
}

// Cluster returns the cluster that the options name. version is that of the program.
func (s *Session) Cluster(o *ClusterOptions, version string) (*client.Cluster, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	if !o.usesNodeConfig() {
		return s.ClusterAtAddresses(o, version)
	}
	conf, err := s.NodeConfig(&o.ConfigOptions)
	if err != nil {
		return nil, err
	}
	options, err := s.nodeOptions(o, version, conf)
	if err != nil {
		return nil, err
	}
	if o.UsesNodeAddresses() {
		return client.NewClusterOfNode(options, conf), nil
	}
	return client.NewCluster(options), nil
}

// ClusterAtAddresses returns the cluster at the addresses of the options. It ignores a node's configuration.
func (s *Session) ClusterAtAddresses(o *ClusterOptions, version string) (*client.Cluster, error) {
	options := client.Options{Controllers: o.BootstrapController.Value != "", Settings: client.DefaultSettings()}
	addresses := o.BootstrapServer
	if options.Controllers {
		addresses = o.BootstrapController
	}
	if o.ForServer {
		options.Server = &client.ServerRoute{}
	}
	s.connection = arguments(addresses, o.CommandConfig)
	options.BootstrapOption = addresses.From
	var err error
	options.Bootstrap, err = client.ParseBootstrap(addresses.Value, addresses.From)
	if err := errors.Join(err, s.complete(o, version, &options)); err != nil {
		return nil, err
	}
	return client.NewCluster(options), nil
}

// ClusterOfNode returns the cluster that a node is to join, at the addresses where it looks for the leader. Unlike
// Cluster, it does not ask the node itself, which may be a quorum of its own. The caller compares the cluster ids.
func (s *Session) ClusterOfNode(o *ClusterOptions, version string, conf *config.Config) (*client.Cluster, error) {
	options, err := s.nodeOptions(o, version, conf)
	if err != nil {
		return nil, err
	}
	return client.NewCluster(options), nil
}

// nodeOptions returns how a node reaches its controllers. The argument --bootstrap-controller replaces the addresses,
// and --command-config the settings for TLS and SASL.
func (s *Session) nodeOptions(o *ClusterOptions, version string, conf *config.Config) (client.Options, error) {
	options := client.Options{
		Bootstrap:       remote.ControllerAddresses(conf),
		BootstrapConfig: conf,
		Controllers:     true,
		Settings:        client.DefaultSettings(),
	}
	var addressErr, securityErr error
	var addresses Text
	if o.BootstrapController.Typed() {
		addresses = o.BootstrapController
		options.BootstrapConfig = nil
		options.Bootstrap, addressErr = client.ParseBootstrap(addresses.Value, addresses.From)
	} else if len(options.Bootstrap) == 0 {
		addressErr = &problem.Problem{
			What: "the configuration names no controller",
			Fix:  "set controller.quorum.bootstrap.servers, or pass --" + BootstrapController,
		}
	}
	if o.ForServer {
		options.Server = &client.ServerRoute{Config: conf}
	}
	if conf.IsController && len(conf.QuorumVoters) == 0 {
		options.WithoutVoterList = &conf.NodeID
	}
	s.connection = slices.Concat(conf.Arguments, arguments(addresses, o.CommandConfig))
	if !o.CommandConfig.IsSet() {
		options.Settings.Security, securityErr = remote.NodeSecurity(conf)
		s.WarnAll(remote.CertificateWarnings(conf, options.Settings.Security))
	}
	err := errors.Join(addressErr, securityErr, s.complete(o, version, &options))
	return options, err
}

// complete adds what does not depend on the source of the addresses.
func (s *Session) complete(o *ClusterOptions, version string, options *client.Options) error {
	options.Program = s.Program
	options.Version = version
	options.Connection = s.connection
	options.OnWait = s.Note
	options.OnProgress = s.Progress
	options.Dial = s.Dial
	options.FullTimeout = o.Waits
	var settingsErr, timeoutErr, idErr error
	if o.CommandConfig.IsSet() {
		options.Settings, settingsErr = s.readSettings(o.CommandConfig.Value)
	}
	if o.Timeout.Value != "" {
		options.Settings.Timeout, timeoutErr = o.Timeout.Duration()
		options.FullTimeout = true
	}
	options.WaitsAsKafka = s.isKafkaCommand && (s.ForKafka() || options.Settings.HasTimeout)
	options.InstanceID, idErr = kafkaid.New(s.Random)
	return errors.Join(settingsErr, timeoutErr, idErr)
}

// readSettings reads the file of --command-config, and prints its warnings.
func (s *Session) readSettings(path string) (client.Settings, error) {
	settings, unknown, err := client.ReadSettings(path, s.OptionFiles)
	if settings.OfServer && s.Command != "quorum" { // its add-controller takes such a file
		s.Warn(path + " is the configuration of a server. " +
			"Pass it with --config, or give the client a file of its own, with security.protocol and its other settings")
	}
	if len(unknown) > 0 {
		s.Warn(fmt.Sprintf("%s: unknown client settings are ignored: %s", path, strings.Join(unknown, ", ")))
	}
	for _, warning := range problem.All(settings.Warnings) {
		s.Warn(warning.Error())
	}
	return settings, err
}
