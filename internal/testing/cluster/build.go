package cluster

import "kstorage/internal/testing/programs"

// BuildPlain is programs.BuildStatic for kstorage.
func BuildPlain(dir string) (string, error) { return programs.BuildStatic(dir, "kstorage") }
