package cli

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/tools/client"
)

// Names of the two options that have the addresses of a cluster. They exclude each other.
const (
	BootstrapServer     = "bootstrap-server"
	BootstrapController = "bootstrap-controller"
)

// ClusterOptions say which cluster is meant, and how to reach it.
type ClusterOptions struct {
	BootstrapServer     Text
	BootstrapController Text
	CommandConfig       Text
	Timeout             Text
}

// ClusterFlags returns these options, except for --timeout.
func (s *Session) ClusterFlags(o *ClusterOptions) []cli.Flag {
	return []cli.Flag{
		s.Text(&o.BootstrapServer, cli.StringFlag{Name: BootstrapServer,
			Usage: "Connect to the brokers at these `ADDRESSES`, as host:port,host:port. The command uses the " +
				"first one that responds."}),
		s.Text(&o.BootstrapController, cli.StringFlag{Name: BootstrapController,
			Usage: "Connect to the controllers at these `ADDRESSES`, as host:port,host:port, instead of to " +
				"brokers."}),
		s.CommandConfigFlag(o),
	}
}

// CommandConfigFlag returns the option --command-config.
func (s *Session) CommandConfigFlag(o *ClusterOptions) cli.Flag {
	return s.Text(&o.CommandConfig, cli.StringFlag{Name: "command-config",
		Usage: "The client properties `FILE`, with the settings for TLS, SASL and timeouts."})
}

// TimeoutFlag returns the option --timeout.
func (s *Session) TimeoutFlag(o *ClusterOptions) cli.Flag {
	return s.Text(&o.Timeout, cli.StringFlag{Name: "timeout", Category: Own,
		Usage: "Give up after this `DURATION`, such as 30s. Default: default.api.timeout.ms in the file of " +
			"--command-config, or 1m."})
}

// HasBootstrap reports whether the options have the addresses of brokers or of controllers.
func (o *ClusterOptions) HasBootstrap() bool {
	return o.BootstrapServer.Value != "" || o.BootstrapController.Value != ""
}

// Connection returns the options with which the cluster was named, for a command that the user is to run next.
func (o *ClusterOptions) Connection() string {
	var words []string
	for _, option := range []Text{o.BootstrapServer, o.BootstrapController, o.CommandConfig} {
		if option.Value != "" {
			words = append(words, "--"+option.Name, problem.ShellWord(option.Value))
		}
	}
	return strings.Join(words, " ")
}

// NodeID parses a node id. from names its option.
func NodeID(text, from string) (int32, error) {
	id, err := strconv.ParseInt(text, 10, 32)
	if err != nil || id < 0 {
		return 0, Usage("the value of %s is not a node id, a number from 0 to %d: %q", from, math.MaxInt32, text)
	}
	return int32(id), nil
}

// Cluster returns the cluster that the options name. One of the two lists of addresses must be set. version
// is that of the program.
func (s *Session) Cluster(o *ClusterOptions, version string) (*client.Cluster, error) {
	options := client.Options{Controllers: o.BootstrapController.Value != "", Settings: client.DefaultSettings()}
	addresses := o.BootstrapServer
	if options.Controllers {
		addresses = o.BootstrapController
	}
	var err error
	options.Bootstrap, err = client.ParseBootstrap(addresses.Value, addresses.From)
	if err := errors.Join(err, s.complete(o, version, &options)); err != nil {
		return nil, err
	}
	return client.NewCluster(options), nil
}

// ClusterOfNode returns the cluster of a node, which it reaches as the node reaches its controllers. The argument
// --bootstrap-controller replaces the addresses, and --command-config the settings for TLS and SASL.
func (s *Session) ClusterOfNode(o *ClusterOptions, version string, conf *config.Config) (*client.Cluster, error) {
	options := client.Options{
		Bootstrap:   client.ControllerAddresses(conf),
		Controllers: true,
		Settings:    client.DefaultSettings(),
	}
	var addressErr, securityErr error
	if o.BootstrapController.Typed() {
		options.Bootstrap, addressErr = client.ParseBootstrap(o.BootstrapController.Value, o.BootstrapController.From)
	} else if len(options.Bootstrap) == 0 {
		addressErr = &problem.Problem{
			What: "the configuration names no controller",
			Fix:  "set controller.quorum.bootstrap.servers, or pass --" + BootstrapController,
		}
	}
	if !o.CommandConfig.IsSet() {
		options.Settings.Security, securityErr = client.NodeSecurity(conf)
	}
	if err := errors.Join(addressErr, securityErr, s.complete(o, version, &options)); err != nil {
		return nil, err
	}
	return client.NewCluster(options), nil
}

// complete adds what does not depend on the source of the addresses.
func (s *Session) complete(o *ClusterOptions, version string, options *client.Options) error {
	options.Program = s.Program
	options.Version = version
	options.OnWait = s.Note
	options.Dial = s.Dial
	var settingsErr, timeoutErr, idErr error
	if o.CommandConfig.IsSet() {
		options.Settings, settingsErr = s.readSettings(o.CommandConfig.Value)
	}
	if o.Timeout.Value != "" {
		options.Settings.Timeout, timeoutErr = o.Timeout.Duration()
		options.FullTimeout = true
	}
	options.InstanceID, idErr = kafkaid.New(s.Random)
	return errors.Join(settingsErr, timeoutErr, idErr)
}

// readSettings reads the file of --command-config, and prints its warnings.
func (s *Session) readSettings(path string) (client.Settings, error) {
	settings, unknown, err := client.ReadSettings(path)
	if settings.OfServer && s.Command != "quorum" { // its add-controller takes such a file
		s.Warn(path + " is the configuration of a server. " +
			"A client needs a file of its own, with security.protocol and its other settings")
	}
	if len(unknown) > 0 {
		s.Warn(fmt.Sprintf("%s: unknown client settings are ignored: %s", path, strings.Join(unknown, ", ")))
	}
	for _, warning := range problem.All(settings.Warnings) {
		s.Warn(warning.Error())
	}
	return settings, err
}
