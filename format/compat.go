package format

import (
	"kstorage/internal/base/disk"
	"kstorage/internal/config"
	"kstorage/internal/storage/logdir"
)

// The commands do not use the names in this file. Programs that import the package do.

// Hazards describes what prevents the start of a Kafka broker in log directories that can be formatted, such as
// lost+found. Plan.Warnings includes them for a broker.
func Hazards(logDirs []string) []string { return logdir.Hazards(disk.OS, logDirs) }

// LocalHostName returns what Java calls the canonical name of this host. It is the default of Options.LocalHostName.
func LocalHostName() string { return config.LocalHostName() }
