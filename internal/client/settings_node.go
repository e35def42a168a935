package client

import (
	"cmp"

	"kstorage/internal/config"
	"kstorage/internal/security"
)

// NodeSecurity returns the TLS and SASL settings with which a command reaches the controllers in the name of a node.
func NodeSecurity(conf *config.Config) (*security.Client, error) {
	listener := conf.ControllerListener()
	settings := conf.TrackSecurity(listener)
	c, err := security.ReadCommandClient(conf.Protocols[listener], "sasl.mechanism.controller.protocol", settings.Lookup)
	return c, cmp.Or(settings.Check(), conf.Conceal(err))
}
