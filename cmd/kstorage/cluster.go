package main

import (
	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/client"
)

// nodeConfigFlag returns the option --config of the commands that can reach a cluster in the name of a node.
func nodeConfigFlag() urfave.Flag {
	return &urfave.StringFlag{Name: "config", Aliases: []string{"c"}, Category: own,
		Usage: "Take the addresses of the controllers, and the settings for TLS and SASL, from a node's configuration " +
			"`FILE`. --bootstrap-controller and --command-config replace their parts."}
}

func hasBootstrap(ctx *urfave.Context) bool {
	return ctx.String(cli.BootstrapController) != "" || ctx.String(cli.BootstrapServer) != ""
}

func requireBootstrap(ctx *urfave.Context) error {
	if !hasBootstrap(ctx) {
		return cli.Usage("the option --bootstrap-controller or --bootstrap-server is required " +
			"(or KSTORAGE_BOOTSTRAP_CONTROLLER or KSTORAGE_BOOTSTRAP_SERVER)")
	}
	return nil
}

// usesNodeConfig reports whether a node's configuration says how to reach the cluster. Variables that name one may be
// set for format or start, so they count only if no addresses are given.
func (s *session) usesNodeConfig(ctx *urfave.Context) bool {
	isTyped := s.Typed("config") || s.Typed("config-from-env") || s.Typed("override")
	isSet := ctx.IsSet("config") || ctx.Bool("config-from-env")
	return isSet && (isTyped || !hasBootstrap(ctx))
}

// requireCluster checks the options of a command with nodeConfigFlag.
func (s *session) requireCluster(ctx *urfave.Context) error {
	switch usesConfig := s.usesNodeConfig(ctx); {
	case usesConfig && s.Typed(cli.BootstrapServer):
		e := cli.Usage("the option --bootstrap-server is not allowed with a node's configuration")
		e.Fix = "that has the settings for the controllers; for brokers, pass a client's file with --command-config"
		return e
	case usesConfig:
		return nil
	case s.Typed("override"):
		return cli.Usage("the option --override needs --config or --config-from-env")
	case !hasBootstrap(ctx):
		return cli.Usage("the option --bootstrap-controller or --bootstrap-server is required " +
			"(or KSTORAGE_BOOTSTRAP_CONTROLLER or KSTORAGE_BOOTSTRAP_SERVER), or --config with a node's file")
	}
	return nil
}

// namedCluster returns the cluster of a command with nodeConfigFlag.
func (s *session) namedCluster(ctx *urfave.Context) (*client.Cluster, error) {
	if !s.usesNodeConfig(ctx) {
		return s.Cluster(ctx, version)
	}
	conf, err := s.config(ctx, "config")
	if err != nil {
		return nil, err
	}
	return s.ClusterOfNode(ctx, version, conf)
}
