package config

import (
	"errors"
	"fmt"
	"maps"
	"math"

	"kstorage/internal/base/javatext"
	"kstorage/internal/base/problem"
)

const (
	maxConnectionsKey = "max.connections"
	creationRateKey   = "max.connection.creation.rate"
	perIPKey          = "max.connections.per.ip"
	overridesKey      = "max.connections.per.ip.overrides"
)

// ConnectionLimits are the valid dynamic limits for the connections of a node. The zero value has none.
type ConnectionLimits struct {
	Total     ConnectionQuota            // of all listeners together
	Listeners map[string]ConnectionQuota // by the name of the listener
	PerIP     *int                       // max.connections.per.ip; nil: not set
	Overrides map[string]int             // max.connections.per.ip.overrides, by host
}

// ConnectionQuota is max.connections and max.connection.creation.rate. 0 means that the limit is not set.
type ConnectionQuota struct{ Connections, PerSecond int }

// ConnectionLimits returns the node's dynamic limits. The active controller stores any value, so a limit can be
// invalid. It then keeps its value of previous, and invalid has a *problem.Problem for it.
func (n Node) ConnectionLimits(previous ConnectionLimits) (limits ConnectionLimits, invalid error) {
	r := limitReader{settings: map[string]string{}}
	maps.Copy(r.settings, n.All)
	maps.Copy(r.settings, n.Own)
	limits.Total = r.quota("", previous.Total)
	limits.Listeners = map[string]ConnectionQuota{}
	for _, l := range n.File.Listeners {
		limits.Listeners[l.Name] = r.quota(listenerPrefix(l.Name), previous.Listeners[l.Name])
	}
	// The overrides are the exceptions of the limit for each address, so neither applies without the other.
	var ok bool
	limits.PerIP, limits.Overrides, ok = r.perIP()
	if !ok {
		limits.PerIP, limits.Overrides = previous.PerIP, previous.Overrides
	}
	return limits, errors.Join(r.problems...)
}

// limitReader parses the dynamic limits, and collects their problems.
type limitReader struct {
	settings map[string]string
	problems []error
}

func (r *limitReader) fail(key, what, fix string) {
	r.problems = append(r.problems, &problem.Problem{What: key + " " + what, Fix: fix + ", or delete the setting"})
}

// number returns a limit, or 0 if it is not set.
func (r *limitReader) number(key string, least int64) (value int, ok bool) {
	text, isSet := r.settings[key]
	if !isSet {
		return 0, true
	}
	parsed, err := javatext.ParseInt(javatext.Trim(text), 32)
	if err != nil || parsed < least {
		r.fail(key, fmt.Sprintf("is %.40q", text), fmt.Sprintf("set a number from %d to %d", least, math.MaxInt32))
		return 0, false
	}
	return int(parsed), true
}

func (r *limitReader) quota(prefix string, previous ConnectionQuota) ConnectionQuota {
	quota := previous
	if value, ok := r.number(prefix+maxConnectionsKey, 1); ok {
		quota.Connections = value
	}
	if value, ok := r.number(prefix+creationRateKey, 1); ok {
		quota.PerSecond = value
	}
	return quota
}

func (r *limitReader) perIP() (limit *int, overrides map[string]int, ok bool) {
	overrides, err := parseOverrides(r.settings[overridesKey])
	if err != nil {
		r.fail(overridesKey, err.Error(), "write HOST:COUNT,HOST:COUNT with host names or single IP addresses")
		return nil, nil, false
	}
	if _, isSet := r.settings[perIPKey]; !isSet {
		return nil, overrides, true
	}
	value, ok := r.number(perIPKey, 0)
	if ok && value == 0 && len(overrides) == 0 {
		r.fail(perIPKey, "is 0, which would refuse every client", "list the allowed hosts in "+overridesKey)
		return nil, nil, false
	}
	return &value, overrides, ok
}

// parseOverrides returns the limits in a value of max.connections.per.ip.overrides by host.
func parseOverrides(text string) (map[string]int, error) {
	pairs, err := parsePairs(text)
	if err != nil {
		return nil, errors.New("has an entry without a colon")
	}
	limits := map[string]int{}
	for _, p := range pairs {
		limit, err := javatext.ParseInt(p.value, 32)
		if err != nil || !IsHost(p.name) {
			return nil, fmt.Errorf("has the entry %.300q", p.name+":"+p.value)
		}
		limits[p.name] = int(limit)
	}
	return limits, nil
}
