package client

import (
	"cmp"

	"kstorage/internal/config"
	"kstorage/internal/security"
)

// NodeSecurity returns the TLS and SASL settings with which a command reaches the controllers in the name of a node.
func NodeSecurity(conf *config.Config) (*security.Client, error) {
	listener := conf.ControllerListener()
	get, unresolved := conf.CheckedSecurity(listener)
	c, err := security.ReadClient(conf.Protocols[listener], "sasl.mechanism.controller.protocol", get)
	return c, cmp.Or(unresolved(), conf.Conceal(err))
}
