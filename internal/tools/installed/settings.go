package installed

import "kstorage/features"

// HasOtherSettings reports whether the server is known to be of another release than the newest known one, by whose
// rules package config judges a file. kafkaVersion is the value of --kafka-version, or "". found may be nil.
func HasOtherSettings(kafkaVersion string, found *Kafka) bool {
	if kafkaVersion != "" {
		server, _ := features.ParseRelease(kafkaVersion) // an unknown release is another one
		if server != features.NewestRelease() {
			return true
		}
	}
	return found != nil && found.BesideProgram && (found.Newer || found.Release != features.NewestRelease())
}

// ReleaseOfSettings returns the release that kafkaVersion names, or else that of found. It returns nil if that is no
// known release, or if both are missing.
func ReleaseOfSettings(kafkaVersion string, found *Kafka) *features.Release {
	if kafkaVersion != "" {
		server, _ := features.ParseRelease(kafkaVersion)
		return server
	}
	if found == nil || found.Newer {
		return nil
	}
	return found.Release
}
