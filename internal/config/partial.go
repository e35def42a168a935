package config

import (
	"iter"
	"slices"
)

// identifying are the settings that say which node is meant. Their defaults would describe another one.
var identifying = []string{
	"log.dirs", "log.dir", "metadata.log.dir", "listeners", "listener.security.protocol.map",
	"controller.quorum.voters", "controller.quorum.bootstrap.servers",
}

// withoutInvalid passes the valid settings to the empty loader rest, and returns its configuration. It returns nil if
// an identifying setting is invalid, or if the remaining settings fail the checks.
func (l *loader) withoutInvalid(rest *loader) *Config {
	for _, p := range l.properties {
		switch {
		case !l.failed[p.Key] || p.missing != nil:
			rest.add(p)
			rest.failed[p.Key] = l.failed[p.Key]
		case slices.Contains(identifying, p.Key):
			return nil
		default:
			rest.leftOut = append(rest.leftOut, p.Key)
		}
	}
	c, _ := rest.finish()
	return c
}

// TopicChecks yields the name of each topic setting, and a function that checks the type and range of a value.
func TopicChecks() iter.Seq2[string, func(value string) error] {
	return func(yield func(string, func(string) error) bool) {
		for _, k := range keysOf(OfTopic) {
			check := func(value string) error {
				if _, bad := k.setting().parse(value); bad != nil {
					return invalid("%s", bad.kafka)
				}
				return nil
			}
			if !yield(k.name, check) {
				return
			}
		}
	}
}
