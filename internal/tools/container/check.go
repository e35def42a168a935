package container

import (
	"io/fs"

	"kstorage/internal/config"
)

// CheckVolumes judges the result of FindPassedOver. Kafka's tool formats regardless, so the check refuses only with
// --auto, and only if the mistake is certain. Otherwise it warns.
func CheckVolumes(root fs.FS, workingDir string, conf *config.Config, auto bool) (warnings []string, err error) {
	unused := FindPassedOver(root, workingDir, conf)
	switch {
	case unused == nil:
		return nil, nil
	case unused.Certain && auto:
		return nil, &unused.Problem
	}
	return []string{unused.Warning()}, nil
}
