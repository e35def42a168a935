package main

import (
	"fmt"
	"strconv"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/shell"
	"kstorage/internal/config"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/tools/autoformat"
)

// ignoredInputs returns a warning for each variable, option and value that has no effect on this start. It must be
// called before the start formats the node.
func (s *session) ignoredInputs(o *startOptions, conf *config.Config) []string {
	formatted := logdir.IsFormatted(logdir.Load(conf.LogDirs, conf.MetadataLogDir, disk.OS))
	warnings := s.ignoredClusterID(o, conf)
	if !formatted { // otherwise the variables may have served an earlier format
		warnings = append(warnings, s.ignoredVariables(o)...)
	}
	if s.hasVariable("KSTORAGE_DRY_RUN") && !o.dryRun.On {
		warnings = append(warnings, "KSTORAGE_DRY_RUN has no effect on start; pass --dry-run")
	}
	const tooLate = "%s has no effect, because the node is already formatted; %s"
	if formatted && o.releaseVersion.IsSet() {
		warnings = append(warnings, fmt.Sprintf(tooLate, o.releaseVersion.From,
			"use kfeatures to show or change the feature levels"))
	}
	if formatted && len(o.scram.Values) > 0 {
		warnings = append(warnings, fmt.Sprintf(tooLate, o.scram.From, "use kafka-configs to show or change the users"))
	}
	for _, reason := range conf.UnknownDefaults() {
		warnings = append(warnings, reason+", so the setting has no effect; write its value")
	}
	return warnings
}

// ignoredVariables warns of the variables with which format would write other files than start does.
func (s *session) ignoredVariables(o *startOptions) (warnings []string) {
	formatFirst := "run " + shell.Kstorage("format").String() + " before the first start"
	for _, v := range []struct {
		name, fix string
		overruled bool
	}{
		{"KSTORAGE_RELEASE_VERSION", "pass --release-version with --auto or --standalone", o.releaseVersion.IsSet()},
		{"KSTORAGE_ADD_SCRAM", "pass --add-scram with --auto or --standalone", len(o.scram.Values) > 0},
		{"KSTORAGE_STANDALONE", "pass --standalone", o.mayFormat()},
		{"KSTORAGE_INITIAL_CONTROLLERS", formatFirst, false},
		{"KSTORAGE_NO_INITIAL_CONTROLLERS", formatFirst, false},
		{"KSTORAGE_CLUSTER_ID_FROM_QUORUM", formatFirst, false},
		{"KSTORAGE_FEATURE", formatFirst, false},
		{"KSTORAGE_KAFKA_VERSION", formatFirst, false},
		{"KSTORAGE_RESTORE", formatFirst, false},
	} {
		if s.hasVariable(v.name) && !v.overruled {
			warnings = append(warnings, v.name+" has no effect on start; "+v.fix)
		}
	}
	return warnings
}

// hasVariable reports whether a variable is neither empty nor false.
func (s *session) hasVariable(name string) bool {
	value, _ := s.Env(name)
	if on, err := strconv.ParseBool(value); err == nil {
		return on
	}
	return value != ""
}

// ignoredClusterID returns a warning if a variable has a cluster id that start does not use.
func (s *session) ignoredClusterID(o *startOptions, conf *config.Config) []string {
	var variables []string
	if o.ConfigFromEnv.On {
		variables = append(variables, imageClusterID)
	}
	if o.mayFormat() {
		variables = append(variables, "KSTORAGE_CLUSTER_ID") // it reaches format, but not start
	}
	return autoformat.IgnoredClusterID(conf, s.Env, variables...)
}
