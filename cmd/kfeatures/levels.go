package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"kstorage/features"
	"kstorage/internal/cli"
	"kstorage/internal/tools/health"
)

// levels returns the levels that the options ask for: those of --release-version, or else of --metadata and --feature.
func (s *session) levels(o *changeOptions) ([]features.Level, error) {
	namesLevels := o.metadata.IsSet() || o.features.IsSet()
	switch {
	case o.releaseVersion.IsSet() && namesLevels:
		return nil, cli.Usage("the option --release-version is not allowed with --feature or --metadata")
	case o.releaseVersion.IsSet():
		return s.releaseLevels(o.releaseVersion.Value)
	case namesLevels:
		return s.namedLevels(o)
	case s.Command == disable:
		return nil, cli.Usage("nothing to disable: --feature is required")
	case s.Command == upgrade:
		e := cli.Usage("nothing to upgrade: --latest, --release-version or --feature is required")
		e.Fix = fmt.Sprintf("to see what can be upgraded, run: %v", s.Connection().Kfeatures("plan"))
		return nil, e
	}
	return nil, cli.Usage("nothing to %s: --release-version or --feature is required", s.Command)
}

// releaseLevels returns the levels of --release-version.
func (s *session) releaseLevels(release string) ([]features.Level, error) {
	v, err := features.ParseVersion(release, true)
	if err != nil {
		return nil, err
	}
	if s.Command == upgrade {
		return health.ReleaseTarget(v).Levels, nil
	}
	return features.Mapping(v), nil
}

// namedLevels returns the levels of --metadata and --feature.
func (s *session) namedLevels(o *changeOptions) ([]features.Level, error) {
	var levels []features.Level
	if o.metadata.IsSet() {
		if err := s.deprecated(); err != nil {
			return nil, err
		}
		v, err := features.ParseVersion(o.metadata.Value, true)
		if err != nil {
			return nil, err
		}
		levels = append(levels, features.Level{Name: features.MetadataVersionName, Level: int16(v)})
	}
	var errs []error
	for _, arg := range o.features.Values {
		level, err := s.parseFeature(arg)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		levels = append(levels, level)
	}
	errs = append(errs, s.checkLevels(levels))
	return levels, errors.Join(errs...)
}

// parseFeature parses a value of --feature. For disable it is only a name, and the level is 0.
func (s *session) parseFeature(arg string) (features.Level, error) {
	if s.Command == disable {
		return features.Level{Name: arg}, nil
	}
	return features.ParseLevel(arg)
}

// deprecated prints Kafka's notice about --metadata. As in Kafka's tool, it is on stdout and begins with a blank.
func (s *session) deprecated() error {
	const line = " `metadata` flag is deprecated and may be removed in a future release."
	if s.JSON {
		s.Warn(strings.TrimSpace(line))
		return nil
	}
	return s.Result(nil, line+"\n")
}

// checkLevels finds the mistakes in the arguments that show without a cluster.
func (s *session) checkLevels(levels []features.Level) error {
	var errs []error
	seen := map[string]bool{}
	for _, l := range levels {
		switch {
		case l.Name == "":
			errs = append(errs, cli.Usage("the option --feature needs the name of a feature"))
		case seen[l.Name]:
			errs = append(errs, cli.Usage("the feature %s is given twice", l.Name))
		case l.Level < 0:
			errs = append(errs, cli.Usage("%v: a level cannot be negative", l))
		case l.Level == 0 && s.Command == upgrade:
			e := cli.Usage("%v: level 0 turns a feature off, and upgrade only raises levels", l)
			e.Fix = "use downgrade or disable"
			errs = append(errs, e)
		}
		seen[l.Name] = true
	}
	return errors.Join(errs...)
}

func sortLevels(levels []features.Level) {
	slices.SortFunc(levels, func(a, b features.Level) int { return strings.Compare(a.Name, b.Name) })
}
