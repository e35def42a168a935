package installed

import (
	"fmt"

	"kstorage/features"
)

// WarningIfUnused returns the warning for a format that writes the files of the newest Kafka although k is installed.
// It returns "" if k is nil, or if k can start from such files.
func (k *Kafka) WarningIfUnused() string {
	const defaults = "but without --auto, format has the defaults of Kafka"
	switch {
	case k == nil:
		return ""
	case k.Release == nil:
		return fmt.Sprintf("%s is of an unsupported release; if that is this node's server, use its own kafka-storage", k.Jar)
	case !k.Release.ReadsZeroCheckpoint():
		return fmt.Sprintf("%s is of Kafka %v, %s %s; if that is this node's server, pass --kafka-version %[2]v",
			k.Jar, k.Release, defaults, features.Baseline.Release())
	}
	return ""
}
