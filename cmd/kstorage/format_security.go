package main

import (
	"kstorage/format"
	"kstorage/internal/config"
	"kstorage/internal/tools/quorumauth"
)

// warnOfQuorumSecurity reports security settings with which the voters would elect no leader.
func (s *session) warnOfQuorumSecurity(conf *config.Config, options format.Options) {
	n := quorumauth.Node{Config: conf, RunsKafka: options.Kafka >= format.KafkaLikely, LocalHostName: s.LocalHostName}
	if list := options.InitialControllers; list != nil {
		voters, _ := format.ParseInitialControllers(*list, conf.ControllerListener()) // the plan refuses a wrong list
		n.InitialControllers = len(voters)
	}
	s.WarnAll(n.Warnings())
}
