package main

import (
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/tools/client"
)

// clusterOptions name a running cluster, by its addresses or by the configuration of one of its nodes.
type clusterOptions struct {
	cli.ClusterOptions
	configOptions

	nodeArguments string // set by namedCluster if it has read a configuration
}

// nodeConfigFlags returns the options that name the cluster by the configuration of a node.
func (s *session) nodeConfigFlags(o *clusterOptions) []urfave.Flag {
	file := s.Text(&o.configFile, urfave.StringFlag{Name: optionConfig, Aliases: []string{"c"}, Category: own,
		Usage: "Connect to the controllers as the node with this configuration `FILE` does, with its TLS and SASL " +
			"settings. --bootstrap-controller overrides the addresses, and --command-config overrides the TLS " +
			"and SASL settings."})
	return s.withSettingFlags(&o.configOptions, file)
}

// clusterFlags returns all of clusterOptions, except for --timeout.
func (s *session) clusterFlags(o *clusterOptions) []urfave.Flag {
	return append(s.ClusterFlags(&o.ClusterOptions), s.nodeConfigFlags(o)...)
}

const bootstrapRequired = "the option --bootstrap-controller or --bootstrap-server is required " +
	"(or KSTORAGE_BOOTSTRAP_CONTROLLER or KSTORAGE_BOOTSTRAP_SERVER)"

// usesNodeConfig reports whether a node's configuration says how to reach the cluster. Variables that name a
// configuration may be set for format or start, so they count only if no addresses are given.
func (o *clusterOptions) usesNodeConfig() bool {
	isTyped := o.configFile.Typed() || o.configFromEnv.Typed() || o.overrides.Typed()
	return o.hasConfig() && (isTyped || !o.HasBootstrap())
}

// requireCluster returns an error unless the options name a cluster in exactly one way.
func (o *clusterOptions) requireCluster() error {
	switch {
	case o.usesNodeConfig() && o.BootstrapServer.Typed():
		e := cli.Usage("the option --bootstrap-server is not allowed with a node's configuration")
		e.Fix = "a node's configuration only says how to reach the controllers; " +
			"for brokers, pass a client's file with --command-config"
		return e
	case o.usesNodeConfig():
		return nil
	case o.overrides.Typed():
		return cli.Usage("the option --override needs --config or --config-from-env")
	case !o.HasBootstrap():
		return cli.Usage(bootstrapRequired + ", or --config with a node's file")
	}
	return nil
}

// namedCluster returns the cluster of options that have passed requireCluster.
func (s *session) namedCluster(o *clusterOptions) (*client.Cluster, error) {
	if !o.usesNodeConfig() {
		return s.Cluster(&o.ClusterOptions, version)
	}
	conf, err := s.nodeConfig(&o.configOptions)
	if err != nil {
		return nil, err
	}
	o.nodeArguments = conf.Arguments
	return s.ClusterOfNode(&o.ClusterOptions, version, conf)
}

// connection returns the options that name the cluster, for a command that the operator is to run next.
func (o *clusterOptions) connection() string {
	return strings.TrimSpace(o.nodeArguments + " " + o.Connection())
}
