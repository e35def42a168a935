package main

import (
	"kstorage/format"
	"kstorage/internal/config"
	"kstorage/internal/tools/installed"
	"kstorage/internal/tools/output"
	"kstorage/internal/tools/quorumauth"
)

// checkPasswordsForKafka checks the PLAIN users in the file of --write-config, when that file is written and when
// --auto reads it. An operator's own file is not checked, because an init container may lack its secrets on purpose.
func (o *formatOptions) checkPasswordsForKafka(in config.Input, conf *config.Config) error {
	switch {
	case o.writeConfig.IsSet():
		return output.CheckPasswordsToWrite(conf)
	case o.auto.On && in.IsMerged():
		return output.CheckWrittenPasswords(conf)
	}
	return nil
}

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
