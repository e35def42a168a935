//go:build interop

package main

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// message is the definition of a record or a request, as Kafka's jars have it.
type message struct {
	APIKey                          int16
	Name                            string
	Listeners                       []string
	ValidVersions, FlexibleVersions versions
	LatestVersionUnstable           bool
	Fields, CommonStructs           []field
}

type field struct {
	Name, Type                                 string
	Versions, NullableVersions, TaggedVersions versions
	Tag                                        json.Number
	Default                                    any
	Fields                                     []field
}

// versions is a range, such as 1, 1-3, 1+ or none. The zero value is empty.
type versions struct{ first, end int }

func (v *versions) UnmarshalText(text []byte) (err error) {
	if string(text) == "none" {
		return nil
	}
	closed := strings.Replace(string(text), "+", fmt.Sprint("-", math.MaxInt16), 1)
	bounds := strings.Split(closed, "-")
	v.first, err = strconv.Atoi(bounds[0])
	if err != nil {
		return err
	}
	last, err := strconv.Atoi(bounds[len(bounds)-1])
	v.end = last + 1
	return err
}

func (v versions) has(version int) bool { return v.first <= version && version < v.end }

// members returns the fields of a struct or of an array's structs, which the message may define in another place.
func (m message) members(f field) []field {
	for _, common := range m.CommonStructs {
		if common.Name == strings.TrimPrefix(f.Type, "[]") {
			return common.Fields
		}
	}
	return f.Fields
}

var stringOrComment = regexp.MustCompile(`("(?:[^"\\]|\\.)*")|//.*`)

// messages reads the definitions in one of the jars whose names match a pattern.
func (k *kafka) messages(artifact string, patterns ...string) ([]message, error) {
	jar, err := zip.OpenReader(filepath.Join(k.jars, artifact+"-"+k.version+".jar"))
	if err != nil {
		return nil, err
	}
	defer jar.Close()
	var all []message
	for _, pattern := range patterns {
		names, _ := fs.Glob(jar, "common/*/"+pattern+".json") // the patterns are constants
		if len(names) == 0 {
			return nil, fmt.Errorf("%s has no %s.json", artifact, pattern)
		}
		for _, name := range names {
			text, err := fs.ReadFile(jar, name)
			if err != nil {
				return nil, err
			}
			var m message
			if err := json.Unmarshal(stringOrComment.ReplaceAll(text, []byte("$1")), &m); err != nil {
				return nil, fmt.Errorf("%s of %s: %w", name, artifact, err)
			}
			all = append(all, m)
		}
	}
	return all, nil
}

// records returns the metadata records, and the control records of KRaft.
func (k *kafka) records() (metadata, control []message, err error) {
	metadata, err = k.messages("kafka-metadata", "*Record")
	if err != nil {
		return nil, nil, err
	}
	control, err = k.messages("kafka-clients", "LeaderChangeMessage", "*Record")
	return metadata, control, err
}
