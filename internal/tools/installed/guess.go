package installed

import (
	"errors"
	"fmt"

	"kstorage/features"
	"kstorage/format"
)

// Guess returns the release of k if nothing shows that it is the server's, or nil. k may be nil.
func (k *Kafka) Guess() *features.Release {
	if k == nil || k.BesideProgram {
		return nil
	}
	return k.Release
}

// GuessServer returns the release that will probably run on the files that o describes, or nil. format uses it with and
// without --auto, unless the server is certain. A wrong guess does little harm, because a newer server starts on these
// files too.
//
// The error says why k is probably left from an earlier installation: its release is not supported, or lacks a level
// that o names.
func (k *Kafka) GuessServer(o format.Options) (*features.Release, error) {
	if k == nil {
		return nil, nil
	}
	o.Server = k.Guess()
	if o.Server == nil {
		return nil, k.Unsupported
	}
	if _, err := format.New(o); lacksLevel(err) {
		return nil, err
	}
	return o.Server, nil
}

func lacksLevel(err error) bool {
	return errors.As(err, new(*features.NewerThanReleaseError)) ||
		errors.As(err, new(*features.UnsupportedFeatureError)) ||
		errors.As(err, new(*features.RequirementError))
}

// NeedsOlderFiles reports whether k is a supported release that cannot start a cluster on the files for
// features.Baseline. k may be nil.
func (k *Kafka) NeedsOlderFiles() bool {
	return k != nil && k.Release != nil && !k.Release.ReadsZeroCheckpoint()
}

// warningIfUnused returns the warning for a format that does not write the files for k. It returns "" if k is nil, or
// if it starts on the files for features.Baseline.
func (k *Kafka) warningIfUnused() string {
	switch {
	case k.NeedsOlderFiles():
		return fmt.Sprintf("%s belongs to Kafka %v, but the node's files are not for that release; if that is this "+
			"node's server, pass --kafka-version %[2]v", k.Jar, k.Release)
	case k != nil && k.Release == nil:
		return fmt.Sprintf("%s belongs to an unsupported release; if that is this node's "+
			"server, use its own kafka-storage", k.Jar)
	}
	return ""
}
