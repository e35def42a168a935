package main

import (
	urfave "github.com/urfave/cli/v2"

	"kstorage/internal/cli"
	"kstorage/internal/tools/client"
)

// clusterOptions name a running cluster.
type clusterOptions struct {
	cli.ClusterOptions
	connection func() string // set by namedCluster
}

func (s *session) clusterFlags(o *clusterOptions) []urfave.Flag {
	return s.ClusterFlags(&o.ClusterOptions)
}

func (o *clusterOptions) requireCluster() error { return o.Check() }

func (s *session) namedCluster(o *clusterOptions) (*client.Cluster, error) {
	o.connection = s.Connection
	return s.Cluster(&o.ClusterOptions, version)
}
