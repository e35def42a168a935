//go:build interop

package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
)

// This file runs the recorders that lie beside their recordings, and the tests that can record.

const settingsData = "internal/config/testdata"

// probes are the variables that the cases of config providers read.
var probes = []string{"PROBE_DIR=fromenv", "PROBE_NUM=6", "PROBE_ONE=1", "PROBE_ROLES=broker,controller",
	"PROBE_EMPTY=", "PROBE_SP= 6 ", "PROBE_VAR=${env:PROBE_DIR}", "PROBE_UNI=dé"}

// runSource runs a Java source file in its directory.
func (k *kafka) runSource(dir string, fileAndArgs ...string) error {
	_, err := output(k.java(dir, probes, fileAndArgs...))
	return err
}

// recordSettings records the definitions of the settings, and how Kafka checks and describes them.
func recordSettings(k *kafka) error {
	variables, err := output(k.java(settingsData, nil, "Variables.java"))
	if err == nil {
		err = writeFile(filepath.Join(settingsData, "variables.jsonl"), variables)
	}
	return errors.Join(err,
		k.runSource(settingsData, "Record.java", "values.jsonl", "files.jsonl", "defaults"),
		k.runSource(settingsData, "Dynamic.java"),
		k.runSource("internal/server/apis/testdata", "DescribeConfigs.java"),
	)
}

// recordAcceptedSettings records the values that a release accepts. They replace those of its other patches.
func recordAcceptedSettings(k *kafka) error {
	if err := k.runSource(settingsData, "Releases.java", k.version); err != nil {
		return err
	}
	files, err := filepath.Glob(filepath.Join(settingsData, "releases", k.release+".*"))
	for _, file := range files {
		if isNew, _ := filepath.Match(k.version+"-*", filepath.Base(file)); !isNew {
			err = errors.Join(err, os.Remove(file))
		}
	}
	return err
}

// recordController runs the tests that compare our nodes with Kafka's. They fail while the two differ.
func recordController(k *kafka) error {
	test := func(args ...string) error {
		cmd := exec.Command("go", "test", "-tags", "urfave_cli_no_docs,interop", "-count=1", "-timeout=30m")
		cmd.Args = append(cmd.Args, args...)
		cmd.Env = append(os.Environ(), "INTEROP_KAFKA="+k.version)
		_, err := output(cmd)
		return err
	}
	return errors.Join(
		test("./interop/kafkacontroller", "-run=^Test(Controller|Access|Authorizer)$", "-record"),
		test("./interop", "-run=^Test(ACLsAtBrokers|MetadataOfBrokers)$", "-record-access", "-record-broker"),
	)
}
