package main

import (
	"kstorage/internal/config"
	"kstorage/internal/tools/installed"
)

// formatConfig reads the node's configuration by the rules of its server, and prints the warnings. found is the
// installed Kafka, or nil.
func (s *session) formatConfig(o *formatOptions, found *installed.Kafka) (config.Input, *config.Config, error) {
	// --auto runs before every start, so it must pass what any older or newer server accepts.
	o.Lenient = o.auto.On || o.mayGuess(found) || installed.HasOtherSettings(o.kafkaVersion.Value, found)
	in, err := s.ConfigInput(&o.ConfigOptions)
	if err != nil {
		return in, nil, err
	}
	conf, err := config.Parse(in, s.Env)
	if err != nil {
		return in, nil, err
	}
	if !o.Lenient {
		s.WarnAll(conf.Warnings)
		return in, conf, nil
	}
	if !o.auto.On {
		if err := installed.CheckTypes(conf, o.kafkaVersion.Value, found); err != nil {
			return in, nil, err
		}
	}
	s.WarnAll(conf.Warnings)
	s.WarnAll(conf.FormerTypeWarnings(installed.ReleaseOfSettings(o.kafkaVersion.Value, found)))
	return in, conf, nil
}
