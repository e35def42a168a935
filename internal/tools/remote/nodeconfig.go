package remote

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"kstorage/internal/base/hostport"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/kraft/raft"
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
	c.Suspect(conf.IsPlaceholder)
	return c, cmp.Or(settings.Check(), conf.Conceal(err))
}

// CertificateWarnings returns the warnings about the trust store in the result of NodeSecurity, which may be nil.
func CertificateWarnings(conf *config.Config, settings *security.Client) (warnings []string) {
	for _, outdated := range settings.Stores().Outdated(time.Now()) {
		warnings = append(warnings, conf.Conceal(outdated).Error())
	}
	return warnings
}

// VoterEndpoints returns the endpoints that a controller advertises. One without a host gets localHostName.
func VoterEndpoints(conf *config.Config, localHostName func() string) (endpoints []raft.Endpoint, err error) {
	for _, l := range conf.AdvertisedControllerListeners {
		if l.Port < 1 || l.Port > math.MaxUint16 {
			return nil, &problem.Problem{
				What: fmt.Sprintf("other nodes cannot connect to port %d of the controller listener %s", l.Port, l.Name),
				Fix:  "set a port from 1 to 65535 in advertised.listeners",
			}
		}
		e := raft.Endpoint{Listener: l.Name, Host: l.Host, Port: uint16(l.Port)}
		if e.Host == "" {
			e.Host = localHostName()
		}
		endpoints = append(endpoints, e)
	}
	return endpoints, nil
}
