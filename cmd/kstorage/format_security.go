package main

import (
	"kstorage/format"
	"kstorage/internal/config"
	"kstorage/internal/tools/installed"
	"kstorage/internal/tools/quorumauth"
)

// warnOfQuorumSecurity reports security settings with which the voters would elect no leader.
func (s *session) warnOfQuorumSecurity(
	o *formatOptions, conf *config.Config, options format.Options, found *installed.Kafka,
) {
	usesFound := (o.usesAnyJar && found != nil) || o.mayGuess(found)
	formatsForFound := usesFound && !choosesClusterIDLevel(options)
	runsKafka := options.Kafka >= format.KafkaLikely || formatsForFound
	n := quorumauth.Node{Config: conf, RunsKafka: runsKafka, LocalHostName: s.LocalHostName}
	if list := options.InitialControllers; list != nil {
		voters, _ := format.ParseInitialControllers(*list, conf.ControllerListener()) // the plan refuses a wrong list
		n.InitialControllers = len(voters)
	}
	s.WarnAll(n.Warnings())
}
