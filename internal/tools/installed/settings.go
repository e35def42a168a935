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
