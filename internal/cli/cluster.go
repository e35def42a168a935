package cli

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"kstorage/internal/client"
	"kstorage/internal/config"
	"kstorage/internal/kafkaid"
	"kstorage/internal/problem"
)

// Names of the options that say which cluster is meant and how to reach it.
const (
	BootstrapServer     = "bootstrap-server"
	BootstrapController = "bootstrap-controller"
	CommandConfig       = "command-config"
	timeout             = "timeout"
)

// ClusterFlags returns these options, except for --timeout.
func ClusterFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: BootstrapServer,
			Usage: "The `ADDRESSES` of brokers, as host:port,host:port. The first that responds is used."},
		&cli.StringFlag{Name: BootstrapController,
			Usage: "The `ADDRESSES` of controllers, to ask them instead of brokers."},
		&cli.StringFlag{Name: CommandConfig,
			Usage: "The client properties `FILE`, with the settings for TLS, SASL and timeouts."},
	}
}

// TimeoutFlag returns the option --timeout.
func TimeoutFlag() cli.Flag {
	return &cli.StringFlag{Name: timeout, Category: Own,
		Usage: "Give up after this `DURATION`, such as 30s. Default: default.api.timeout.ms of --command-config, else 1m."}
}

// Connection returns the options with which the cluster was named, for a command that the user is to run next.
func Connection(ctx *cli.Context) string {
	var words []string
	for _, option := range []string{BootstrapServer, BootstrapController, CommandConfig} {
		if value := ctx.String(option); value != "" {
			words = append(words, "--"+option, problem.ShellWord(value))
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
func (s *Session) Cluster(ctx *cli.Context, version string) (*client.Cluster, error) {
	options := client.Options{Controllers: ctx.String(BootstrapController) != "", Settings: client.DefaultSettings()}
	addresses := BootstrapServer
	if options.Controllers {
		addresses = BootstrapController
	}
	var err error
	options.Bootstrap, err = client.ParseBootstrap(ctx.String(addresses), s.From[addresses])
	if err := errors.Join(err, s.complete(ctx, version, &options)); err != nil {
		return nil, err
	}
	return client.NewCluster(options), nil
}

// ClusterOfNode returns the cluster of a node, which it reaches as the node reaches its controllers. The argument
// --bootstrap-controller replaces the addresses, and --command-config the settings for TLS and SASL.
func (s *Session) ClusterOfNode(ctx *cli.Context, version string, conf *config.Config) (*client.Cluster, error) {
	options := client.Options{
		Bootstrap: client.ControllerAddresses(conf), Controllers: true, Settings: client.DefaultSettings(),
	}
	var addressErr, securityErr error
	if s.Typed(BootstrapController) {
		options.Bootstrap, addressErr = client.ParseBootstrap(ctx.String(BootstrapController), s.From[BootstrapController])
	} else if len(options.Bootstrap) == 0 {
		addressErr = &problem.Problem{
			What: "the configuration names no controller",
			Fix:  "set controller.quorum.bootstrap.servers, or pass --" + BootstrapController,
		}
	}
	if !ctx.IsSet(CommandConfig) {
		options.Settings.Security, securityErr = client.NodeSecurity(conf)
	}
	if err := errors.Join(addressErr, securityErr, s.complete(ctx, version, &options)); err != nil {
		return nil, err
	}
	return client.NewCluster(options), nil
}

// complete adds what does not depend on the source of the addresses.
func (s *Session) complete(ctx *cli.Context, version string, options *client.Options) error {
	options.Program = s.Program
	options.Version = version
	options.OnWait = s.Note
	options.Dial = s.Dial
	var settingsErr, timeoutErr, idErr error
	if ctx.IsSet(CommandConfig) {
		options.Settings, settingsErr = s.readSettings(ctx.String(CommandConfig))
	}
	if text := ctx.String(timeout); text != "" {
		duration, err := time.ParseDuration(text)
		if err != nil || duration <= 0 {
			timeoutErr = Usage("the value of %s is not a duration such as 30s or 1m30s: %q", s.From[timeout], text)
		}
		options.Settings.Timeout = duration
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
