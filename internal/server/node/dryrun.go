package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/server/node/nodedirs"
	"kstorage/internal/server/replica"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

// CheckSettings returns what a start would report about the configuration, including its key and trust stores.
func CheckSettings(c *config.Config, localHostName func() string) (warnings []string, err error) {
	s, err := newSettings(c, localHostName, nil)
	return s.Warnings, err
}

// Check is like CheckSettings, and also checks the log directories and the metadata in them. It takes no lock and
// writes nothing, so Kafka may be running on the directories. All obstacles are joined in the error.
func Check(c *config.Config, localHostName func() string) (warnings []string, err error) {
	s, settingsErr := newSettings(c, localHostName, nil)
	dirs := s.Config
	var logWarnings []string
	var intact *raft.Recovered
	stored, logErr := storedlog.Read(disk.OS, dirs.MetadataDir)
	if errors.Is(logErr, fs.ErrNotExist) {
		logErr = nil
		logWarnings = []string{dirs.MetadataDir + " has no metadata log, so the cluster's metadata was not checked"}
	} else if logErr == nil {
		stored.AdviseDeletion(disk.OS)
		logWarnings, logErr = checkStoredMetadata(stored, &dirs)
		if stored.Image != nil {
			logErr = errors.Join(logErr, checkDynamicTrust(c, acceptedSettings(stored.Image.NodeConfig(c.NodeID, c))))
		}
		if !stored.Corrupt {
			intact = &stored.Recovered
		}
	}
	dirsErr := nodedirs.Check(disk.OS, dirs, intact, slog.New(warningHandler{slog.DiscardHandler, &s.Warnings}))
	firstWarnings, firstErr := checkFirstRecords(disk.OS, &s)
	levelWarnings, levelErr := checkFirstLevel(&s)
	warnings = slices.Concat(s.Warnings, logWarnings, firstWarnings, levelWarnings)
	return warnings, errors.Join(settingsErr, dirsErr, logErr, firstErr, levelErr)
}

// checkFirstLevel is for a controller that has no metadata yet, and was formatted at an unknown level. As the leader it
// would stop. That is certain for the only voter. Any other controller may find a leader, and gets a warning.
func checkFirstLevel(s *settings) (warnings []string, err error) {
	if !s.IsController {
		return nil, nil
	}
	// The other checks report a file that cannot be read, or that has no level.
	bootstrap, _ := storedlog.ReadBootstrapFiles(metaprops.Load(nil, s.MetadataDir, disk.OS))
	version, path := bootstrap.FirstVersion()
	if version == 0 || version.Known() {
		return nil, nil
	}
	files, _ := storedlog.List(disk.OS, disk.Join(s.MetadataDir, checkpoint.MetadataDir))
	if storedlog.HasMetadata(disk.OS, files) {
		return nil, nil
	}
	level := features.Level{Name: features.MetadataVersionName, Level: int16(version)}
	if s.isOnlyVoter(disk.OS, files) {
		return nil, replica.CannotBootstrap(&features.UnknownLevelError{Level: level}, path)
	}
	stops := fmt.Sprintf("node %d stops if it leads a new cluster, because %s has %v", s.NodeID, path, level)
	return append([]string{stops}, metadata.NewerWarnings(version)...), nil
}

func checkStoredMetadata(stored *storedlog.Copy, dirs *nodedirs.Config) (warnings []string, err error) {
	errs := []error{nodedirs.CheckVoters(dirs, stored.Recovered)}
	image := stored.Image
	for _, p := range stored.Problems {
		if stored.Corrupt || stored.ReplayErr != nil {
			errs = append(errs, p)
		} else {
			warnings = append(warnings, p.Error())
		}
	}
	if image != nil {
		replicaWarnings, replicaErr := checkReplicas(image, dirs)
		warnings = append(warnings, replicaWarnings...)
		errs = append(errs, image.CheckVersion(), image.CheckMigration(), replicaErr, checkTopicConfigs(image))
	}
	return warnings, errors.Join(errs...)
}

// checkTopicConfigs reports values that Kafka 3.9 accepted and Kafka 4 refuses. A controller validates the whole
// configuration of a topic at each change, so such a value blocks changes of the other settings.
func checkTopicConfigs(image *metadata.Image) error {
	var errs []error
	for name, check := range config.TopicChecks() {
		for _, topic := range image.Configured(config.OfTopic, name) {
			value, _ := image.Config(config.OfTopic, topic, name)
			if err := check(value); err != nil {
				errs = append(errs, &problem.Problem{
					What:  fmt.Sprintf("topic %s has a setting that Kafka 4.4 and kstorage refuse", topic),
					Where: err.Error(),
					Fix:   "set a valid value before the move, or remove it:\n" + deleteConfigCommand(topic, name).String(),
				})
			}
		}
	}
	return errors.Join(errs...)
}

// warningHandler appends each warning of a logger to a list.
type warningHandler struct {
	slog.Handler
	list *[]string
}

func (warningHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn
}

func (h warningHandler) Handle(_ context.Context, r slog.Record) error {
	words := []string{r.Message}
	for attr := range r.Attrs {
		words = append(words, attr.String())
	}
	*h.list = append(*h.list, strings.Join(words, " "))
	return nil
}

func deleteConfigCommand(topic, name string) shell.Command {
	alter := shell.Program("kafka-configs.sh", "--bootstrap-server", "HOST:PORT", "--alter")
	return alter.WithOption("--topic", topic).WithOption("--delete-config", name)
}
