package cli

import (
	"slices"
	"strings"

	"kstorage/internal/base/shell"
)

// Connection returns the options that name the cluster, for a command that the user is to run next. It is known once
// Cluster has returned.
func (s *Session) Connection() shell.Target { return s.connection }

// ConnectionWith is Connection with the addresses of more brokers, if --bootstrap-server has named the cluster.
func (s *Session) ConnectionWith(o *ClusterOptions, brokers []string) shell.Target {
	extended := o.BootstrapServer
	if !slices.Equal(s.connection, arguments(extended, o.CommandConfig)) {
		return s.connection
	}
	for _, address := range brokers {
		if !slices.Contains(strings.Split(extended.Value, ","), address) {
			extended.Value += "," + address
		}
	}
	return arguments(extended, o.CommandConfig)
}

// arguments returns the options that have a value.
func arguments(options ...Text) (target shell.Target) {
	for _, option := range options {
		if option.Value != "" {
			target = append(target, shell.Option("--"+option.Name, option.Value)...)
		}
	}
	return target
}
