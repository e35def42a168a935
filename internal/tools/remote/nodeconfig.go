package remote

import (
	"cmp"
	"slices"
	"time"

	"kstorage/internal/base/hostport"
	"kstorage/internal/config"
	"kstorage/internal/security"
)

// ControllerAddresses returns the addresses at which a node looks for its controllers.
func ControllerAddresses(conf *config.Config) []string { return dialable(conf.Controllers()) }

// VoterAddresses returns the addresses in controller.quorum.voters.
func VoterAddresses(conf *config.Config) []string {
	var entries []config.Address
	for _, v := range conf.QuorumVoters {
		entries = append(entries, v.Address)
	}
	return dialable(entries)
}

// dialable returns each address once, as host:port and in order.
func dialable(configured []config.Address) (addresses []string) {
	for _, a := range configured {
		addresses = append(addresses, hostport.Join(cmp.Or(a.Host, "localhost"), a.Port))
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}

// NodeSecurity returns the TLS and SASL settings with which a command reaches the controllers in the name of a node.
func NodeSecurity(conf *config.Config) (*security.Client, error) {
	listener := conf.ControllerListener()
	settings := conf.TrackSecurity(listener)
	c, err := security.ReadCommandClient(conf.Protocols[listener], "sasl.mechanism.controller.protocol", settings.Lookup)
	return c, cmp.Or(settings.Check(), conf.Conceal(err))
}

// CertificateWarnings returns the warnings about the trust store in the result of NodeSecurity, which may be nil.
func CertificateWarnings(conf *config.Config, settings *security.Client) (warnings []string) {
	for _, outdated := range settings.Stores().Outdated(time.Now()) {
		warnings = append(warnings, conf.Conceal(outdated).Error())
	}
	return warnings
}
