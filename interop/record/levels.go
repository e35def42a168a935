//go:build interop

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// recordLevels records the testdata of package features.
func recordLevels(k *kafka) error {
	table := struct {
		Kafka           string          `json:"kafka"`
		MetadataVersion json.RawMessage `json:"metadataVersion"`
		Features        json.RawMessage `json:"features"`
	}{Kafka: k.version}
	if err := k.table("features", &table); err != nil {
		return err
	}
	return errors.Join(
		writeJSON("features/testdata/features.json", table),
		updateJSONLines("features/testdata/format.jsonl", k.format),
		updateJSONLines("features/testdata/print.jsonl", k.print),
	)
}

// formatCase has the levels that kafka-storage format chooses for some arguments.
type formatCase struct {
	Name     string   `json:"name"`
	Quorum   string   `json:"quorum"`
	Unstable bool     `json:"unstable,omitempty"`
	Args     []string `json:"args"`
	formatResult
}

type formatResult struct {
	Records string `json:"records,omitempty"`
	KRaft   *int16 `json:"kraft,omitempty"`
	Refused string `json:"refused,omitempty"`
}

func (k *kafka) format(c *formatCase) error {
	properties := "process.roles=controller\nnode.id=1\nlog.dirs=d1\nlisteners=CONTROLLER://localhost:21093\n" +
		"controller.listener.names=CONTROLLER\nunstable.feature.versions.enable=" + fmt.Sprintln(c.Unstable)
	args := []string{"format", "-c", "server.properties", "-t", "XcZZOzUqS4yHOjhMQB6JLQ"}
	if c.Quorum == "static" {
		properties += "controller.quorum.voters=1@localhost:21093\n"
	} else {
		properties += "controller.quorum.bootstrap.servers=localhost:21093\n"
		args = append(args, "--standalone")
	}
	if err := emptyDirectory(k.work); err != nil {
		return err
	}
	if err := writeFile(filepath.Join(k.work, "server.properties"), []byte(properties)); err != nil {
		return err
	}
	r, err := k.tools.run(storageTool, append(args, longOptions(c.Args)...)...)
	if err != nil || r.Exit != 0 {
		refusal, _, _ := strings.Cut(errorMessage(r.Stderr), " Supported ") // each release changes that list
		c.formatResult = formatResult{Refused: refusal}
		return err
	}
	c.formatResult, err = readLevels(k.work + "/d1/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint")
	return err
}

func readLevels(checkpoint string) (formatResult, error) {
	data, err := os.ReadFile(checkpoint)
	if err != nil {
		return formatResult{}, err
	}
	in, err := snapshot.NewReader(bytes.NewReader(data), checkpoint)
	if err != nil {
		return formatResult{}, err
	}
	var levels []string
	for r, err := range in.Records() {
		if err != nil {
			return formatResult{}, err
		}
		if l, ok := r.Record.(*record.FeatureLevel); ok {
			levels = append(levels, fmt.Sprintf("%s=%d", l.Name, l.FeatureLevel))
		}
	}
	return formatResult{Records: strings.Join(levels, " "), KRaft: &in.Header.KRaftVersion}, nil
}

// printCase is a run of version-mapping or feature-dependencies. Its name begins with the tool.
type printCase struct {
	Name   string   `json:"name"`
	Args   []string `json:"args"`
	Exit   int      `json:"exit"`
	Stdout string   `json:"stdout"`
	Stderr string   `json:"stderr"`
}

func (k *kafka) print(c *printCase) error {
	tool := storageTool
	if strings.HasPrefix(c.Name, "features/") {
		tool = featureTool
	}
	r, err := k.tools.run(tool, append([]string{c.Args[0]}, longOptions(c.Args[1:])...)...)
	*c = printCase{c.Name, c.Args, r.Exit, r.Stdout, errorMessage(r.Stderr)}
	return err
}

// longOptions joins each option with its value, which may begin with a dash. kafka-features has no short options.
func longOptions(args []string) []string {
	long := map[string]string{"-r": "--release-version=", "-f": "--feature="}
	var options []string
	for pair := range slices.Chunk(args, 2) {
		options = append(options, long[pair[0]]+pair[1])
	}
	return options
}

var uncaught = regexp.MustCompile(`^Exception in thread "main" [\w.]+: `)

func errorMessage(stderr string) string {
	message, _, _ := strings.Cut(stderr, "\n\tat ")
	return uncaught.ReplaceAllString(strings.TrimSuffix(message, "\n"), "")
}
