package installed

import (
	"kstorage/features"
	"kstorage/internal/config"
)

// HasOtherSettings reports whether the server is known to be of a release whose rules package config lacks: one before
// that of features.Baseline, or an unknown one. kafkaVersion is the value of --kafka-version, or "". found may be nil.
func HasOtherSettings(kafkaVersion string, found *Kafka) bool {
	if kafkaVersion != "" && !hasKnownRules(ReleaseOfSettings(kafkaVersion, nil)) {
		return true
	}
	return found != nil && found.BesideProgram && !hasKnownRules(ReleaseOfSettings("", found))
}

// hasKnownRules does not compare with the newest release, so that a new release loosens no check of the one before.
func hasKnownRules(server *features.Release) bool {
	return server != nil && server.DefaultVersion(false).Includes(features.Baseline)
}

// ReleaseOfSettings returns the release that kafkaVersion names, or else that of found. It returns nil if that is no
// known release, or if both are missing.
func ReleaseOfSettings(kafkaVersion string, found *Kafka) *features.Release {
	if kafkaVersion != "" {
		server, _ := features.ParseRelease(kafkaVersion)
		return server
	}
	if found == nil || found.Newer != "" {
		return nil
	}
	return found.Release
}

// CheckTypes reports the values with which the server of ReleaseOfSettings does not start. A guess may be left from an
// earlier installation, so beside it a value passes if the newest release accepts it. The guess still decides the
// files, because an old server cannot start on newer ones.
func CheckTypes(conf *config.Config, kafkaVersion string, found *Kafka) error {
	server := ReleaseOfSettings(kafkaVersion, found)
	switch {
	case server == nil:
		return nil
	case kafkaVersion == "" && found.Guess() != nil:
		return conf.CheckTypes(server, features.NewestRelease())
	}
	return conf.CheckTypes(server)
}
