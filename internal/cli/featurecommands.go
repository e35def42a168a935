package cli

import (
	"errors"
	"fmt"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/features"
)

// Both programs have these commands. explain replaces an error of package features by one that a person can act on.

// VersionMapping returns the command version-mapping. aliases are those of --release-version.
func VersionMapping(s *Session, explain func(error) error, aliases ...string) *urfave.Command {
	var release Text
	return &urfave.Command{
		Name:      "version-mapping",
		Usage:     "Show the feature levels of a release.",
		UsageText: s.Program + " version-mapping [--release-version RELEASE]",
		Flags: []urfave.Flag{
			s.Text(&release, urfave.StringFlag{Name: ReleaseVersion, Aliases: aliases,
				Usage: Summary("The release to look up. Default: the newest.") +
					fmt.Sprintf("The `RELEASE` or metadata.version, %s or newer. Default: %s.",
						features.Minimum, features.LatestKafka)}),
		},
		Description: "Example:\n  " + s.Program + " version-mapping --release-version 4.0",
		Action:      func(*urfave.Context) error { return s.versionMapping(release, explain) },
	}
}

// mappingResult is the JSON document of version-mapping.
type mappingResult struct {
	Document
	Release  string           `json:"release"`
	Features []features.Level `json:"features"`
}

func (s *Session) versionMapping(option Text, explain func(error) error) error {
	release := features.LatestKafka.String()
	if option.IsSet() {
		release = option.Value
	}
	version, err := features.ParseVersion(release, true)
	if err != nil {
		return explain(err)
	}
	mapping := features.Mapping(version)
	var text strings.Builder
	for _, l := range mapping {
		if l.Name == features.MetadataVersionName {
			fmt.Fprintf(&text, "%s=%d (%s)\n", l.Name, l.Level, release)
		} else {
			fmt.Fprintln(&text, l)
		}
	}
	return s.Result(mappingResult{Document: s.Document(), Release: release, Features: mapping}, text.String())
}

// FeatureDependencies returns the command feature-dependencies. aliases are those of --feature.
func FeatureDependencies(s *Session, explain func(error) error, aliases ...string) *urfave.Command {
	var levels List
	return &urfave.Command{
		Name:      "feature-dependencies",
		Usage:     "Show what a feature level requires of other features.",
		UsageText: s.Program + " feature-dependencies --feature FEATURE=LEVEL...",
		Flags: []urfave.Flag{
			s.List(&levels, urfave.StringSliceFlag{Name: Feature, Aliases: aliases, Required: true,
				Usage: Summary("The level to look up.") +
					"The `FEATURE=LEVEL` to look up."}),
		},
		Description: "Example:\n  " + s.Program + " feature-dependencies --feature eligible.leader.replicas.version=1",
		Action:      func(*urfave.Context) error { return s.featureDependencies(levels.Values, explain) },
	}
}

// dependenciesResult is the JSON document of feature-dependencies.
type dependenciesResult struct {
	Document
	Features []dependencies `json:"features"`
}

// dependencies are the levels that one level requires.
type dependencies struct {
	features.Level
	Requires []features.Level `json:"requires"`
}

// featureDependencies prints what it finds. As in Kafka's tools, a mistake in one level does not hide the others.
func (s *Session) featureDependencies(levels []string, explain func(error) error) error {
	var found []dependencies
	var text strings.Builder
	var mistakes []error
	for _, level := range levels {
		d, err := lookUpDependencies(level)
		if err != nil {
			mistakes = append(mistakes, explain(err))
			continue
		}
		found = append(found, d)
		text.WriteString(d.text())
	}
	var err error
	if len(found) > 0 {
		err = s.Result(dependenciesResult{Document: s.Document(), Features: found}, text.String())
	}
	return errors.Join(err, errors.Join(mistakes...))
}

func lookUpDependencies(text string) (dependencies, error) {
	level, err := features.ParseLevel(text)
	if err != nil {
		return dependencies{}, err
	}
	required, err := features.Requirements(level)
	return dependencies{Level: level, Requires: NotNull(required)}, err
}

func (d dependencies) text() string {
	if len(d.Requires) == 0 {
		return fmt.Sprintf("%v has no dependencies.\n", d.Level)
	}
	text := fmt.Sprintf("%v requires:\n", d.Level)
	for _, required := range d.Requires {
		text += fmt.Sprintf("    %v\n", required)
	}
	return text
}
