//go:build interop

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const typesDir = "testdata/golden/types"

// withComment is a common mistake, and a value of no type but text.
const withComment = "168 # one week"

// nearMisses has, for each of Kafka's types, a value that only just fails to be one.
var nearMisses = map[string]string{
	"BOOLEAN": "no", "SHORT": "32768", "INT": "2147483648", "LONG": "0.5", "DOUBLE": "0,5",
}

const typesHeader = `# Recorded with Apache Kafka %s: make record KAFKA=%[1]s ONLY=types
# Each line has the exit code of kafka-storage format, and the line that was added to %s.
`

// recordWrongTypes gives each setting of each release a value of the wrong type, and records whether the tool formats.
func recordWrongTypes(k *kafka) error {
	var types map[string]string
	if err := k.table("types", &types); err != nil {
		return err
	}
	keys, err := recordedKeys()
	if err != nil {
		return err
	}
	keys = append(keys, slices.Collect(maps.Keys(types))...)
	slices.Sort(keys)
	baseFile := filepath.Join(settingsData, "static.properties")
	base, err := os.ReadFile(baseFile)
	if err != nil {
		return err
	}
	var text strings.Builder
	fmt.Fprintf(&text, typesHeader, k.version, baseFile)
	for _, key := range slices.Compact(keys) {
		values := []string{withComment}
		if miss, ok := nearMisses[types[key]]; ok {
			values = append(values, miss)
		}
		for _, value := range values {
			exit, err := k.formatExit(string(base) + key + "=" + value + "\n")
			if err != nil {
				return err
			}
			fmt.Fprintf(&text, "%d %s=%s\n", exit, key, value)
		}
	}
	return writeFile(filepath.Join(typesDir, k.release+".txt"), []byte(text.String()))
}

// recordedKeys returns the settings of all recorded releases.
func recordedKeys() (keys []string, err error) {
	files, err := filepath.Glob(filepath.Join(settingsData, "releases", "*-values.jsonl"))
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		for _, line := range lines(string(text)) {
			var setting struct{ Key string }
			if err := json.Unmarshal([]byte(line), &setting); err != nil {
				return nil, fmt.Errorf("%s: %w", file, err)
			}
			keys = append(keys, setting.Key)
		}
	}
	return keys, nil
}

// formatExit runs kafka-storage format on empty directories, and returns its exit code.
func (k *kafka) formatExit(properties string) (exit int, err error) {
	const file = "server.properties"
	properties = strings.ReplaceAll(properties, "$WORK", k.work)
	if err := writeFile(filepath.Join(k.work, file), []byte(properties)); err != nil {
		return 0, err
	}
	r, err := k.tools.run(storageTool, "format", "--config", file, "--cluster-id", "Wq9rPWnzQ4uv0sRyMKXc1w")
	return r.Exit, errors.Join(err, emptyDirectory(k.work))
}
