package main

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/google/uuid"
	urfave "github.com/urfave/cli/v2"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/base/nullable"
	"kstorage/internal/base/problem"
	"kstorage/internal/cli"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/tools/installed"
	"kstorage/metaprops"
)

// kafkaVersionVariable sets --kafka-version of format.
const kafkaVersionVariable = "KSTORAGE_KAFKA_VERSION"

func (s *session) infoCommand() *urfave.Command {
	o := new(cli.ConfigOptions)
	return &urfave.Command{
		Name:      "info",
		Usage:     "Show how the log directories of a node are formatted.",
		UsageText: "kstorage info " + s.fileUsage(),
		Flags:     s.ConfigFlags(o),
		Description: `The exit code is 0 if all directories are formatted, and belong to this node and to
one cluster. Otherwise it is 1. A controller that was started without being formatted counts as unformatted
until it has joined a quorum.

Example:
  kstorage info --config server.properties`,
		Action: func(*urfave.Context) error { return s.info(o) },
	}
}

// infoResult is the JSON document of info.
type infoResult struct {
	cli.Document
	NodeID         int32           `json:"nodeId"`
	Directories    []infoDirectory `json:"directories"`
	Problems       []string        `json:"problems"`
	ZeroCheckpoint *zeroCheckpoint `json:"zeroCheckpoint"`
	OldBootstrap   *oldBootstrap   `json:"bootstrapCheckpoint"` // only if the zero checkpoint has no metadata
}

type infoDirectory struct {
	Path        string  `json:"path"`
	State       string  `json:"state"`
	Metadata    bool    `json:"metadataDirectory"`
	Version     *int8   `json:"metaPropertiesVersion"`
	NodeID      *int32  `json:"nodeId"`
	ClusterID   *string `json:"clusterId"`
	DirectoryID *string `json:"directoryId"`
	Reason      string  `json:"reason,omitempty"`
}

func (s *session) info(o *cli.ConfigOptions) error {
	// Some entrypoints delete the metadata log if info fails, so it passes each file that their format passes.
	kafkaVersion, _ := s.Env(kafkaVersionVariable)
	found := s.findKafka(installed.Beside, o.ConfigFile)
	o.Lenient = installed.HasOtherSettings(kafkaVersion, found)
	conf, err := s.Config(o)
	if broker, ok := errors.AsType[*config.ZooKeeperBroker](err); ok { // a migration needs its cluster id
		ensemble := metaprops.Load(broker.LogDirs, broker.MetadataLogDir, disk.OS)
		node := infoNode{id: broker.BrokerID, logDirs: broker.LogDirs, isBroker: true}
		return s.printInfo(node, ensemble, ensemble.ZooKeeperReport(broker.BrokerID))
	}
	if err != nil {
		return err
	}
	s.WarnAll(conf.FormerTypeWarnings(installed.ReleaseOfSettings(kafkaVersion, found)))
	ensemble := metaprops.Load(conf.LogDirs, conf.MetadataLogDir, disk.OS)
	if conf.IsController { // a broker that was only started has the same files as one that was formatted before
		ensemble = logdir.Load(conf.LogDirs, conf.MetadataLogDir, disk.OS)
	}
	node := infoNode{id: conf.NodeID, logDirs: conf.LogDirs, isBroker: conf.IsBroker, isController: conf.IsController}
	return s.printInfo(node, ensemble, ensemble.Report(conf.NodeID))
}

// infoNode is what info needs of a configuration.
type infoNode struct {
	id           int32
	logDirs      []string
	isBroker     bool
	isController bool
}

func (s *session) printInfo(node infoNode, ensemble metaprops.Ensemble, report metaprops.Report) error {
	if report.Unreadable != nil {
		return s.explain(report.Unreadable)
	}
	s.WarnAll(report.Warnings)
	if node.isBroker {
		s.WarnAll(logdir.Hazards(disk.OS, node.logDirs))
	}
	s.WarnAll(logdir.BootstrapWarnings(disk.OS, ensemble.MetadataDir))
	var bootstrap storedlog.BootstrapFiles
	var unreadable error
	if node.isController { // a broker does not bootstrap from these files
		bootstrap, unreadable = storedlog.ReadBootstrapFiles(ensemble)
	}
	// Only its owner may read the zero checkpoint. Kafka's tool does not open these files, and scripts take exit code 1
	// for a node that is not formatted.
	if errors.Is(unreadable, fs.ErrPermission) {
		s.Warn(unreadable.Error() + "; the bootstrap metadata was not checked")
		unreadable = nil
	}
	if failed, ok := errors.AsType[*checkpoint.CorruptError](unreadable); ok {
		if newer := storedlog.NewerBootstrap(disk.OS, failed.File); newer != nil {
			s.Warn(newer.Warning())
			unreadable = nil
		}
	}
	firstVersion, _ := bootstrap.FirstVersion()
	s.WarnAll(metadata.NewerWarnings(firstVersion))
	result := infoResult{
		Document:       s.Document(),
		NodeID:         node.id,
		Directories:    infoDirectories(ensemble),
		Problems:       cli.NotNull(report.Problems),
		ZeroCheckpoint: zeroCheckpointDocument(bootstrap.Zero),
		OldBootstrap:   oldBootstrapDocument(bootstrap.Old),
	}
	if unreadable != nil && s.JSON {
		result.Problems = append(result.Problems, unreadable.Error())
	}
	report.Metadata = s.Field(report.Metadata)
	if err := s.Result(result, infoText(report, ensemble, bootstrap)); err != nil {
		return err
	}
	s.noteMissing(ensemble)
	switch {
	case unreadable != nil && !s.JSON:
		// The error goes to stderr, because stdout has the report of Kafka's tool, which does not read these files.
		return s.explain(unreadable)
	case unreadable != nil || len(report.Problems) > 0:
		return cli.ErrReported
	}
	return nil
}

// noteMissing says where the command has looked for each missing directory whose path is relative.
func (s *session) noteMissing(ensemble metaprops.Ensemble) {
	for _, d := range ensemble.Dirs {
		if looked := s.LookedFor(d.Path); d.Missing && looked != "" {
			s.Note("A log directory is missing: " + looked)
		}
	}
}

// infoText has the lines of Kafka's tool, which scripts read, and then what is particular to this project's files.
func infoText(report metaprops.Report, ensemble metaprops.Ensemble, bootstrap storedlog.BootstrapFiles) string {
	var b strings.Builder
	section := func(one, many string, lines []string) {
		if len(lines) == 0 {
			return
		}
		fmt.Fprintln(&b, problem.ForCount(lines, one, many))
		for _, line := range lines {
			fmt.Fprintf(&b, "  %s\n", line)
		}
		b.WriteByte('\n')
	}
	section("Found log directory:", "Found log directories:", report.Found)
	if report.Metadata != "" {
		fmt.Fprintf(&b, "Found metadata: %s\n\n", report.Metadata)
	}
	section("Found problem:", "Found problems:", report.Problems)
	if slices.ContainsFunc(ensemble.Dirs, logdir.OnlyStarted) {
		b.WriteString("This node was started without being formatted, and has not joined a quorum. " +
			"Format it, or let it join an existing quorum.\n")
	}
	for _, d := range ensemble.In(metaprops.Formatted) {
		if d.Properties.Version == metaprops.V2 && d.Properties.ClusterID == "" {
			fmt.Fprintf(&b, "%s has no cluster id yet. The node learns it from the quorum.\n", d.Path)
		}
	}
	b.WriteString(proposalText(ensemble, bootstrap))
	return b.String()
}

// proposalText is the line about the cluster id that the zero checkpoint proposes, or "".
func proposalText(ensemble metaprops.Ensemble, bootstrap storedlog.BootstrapFiles) string {
	if id, _ := ensemble.ClusterID(); id != "" {
		return "" // a node that knows its cluster ignores the proposal
	}
	if bootstrap.Zero == nil || bootstrap.Zero.ClusterID == "" {
		return ""
	}
	meaning := "It takes effect only if this node becomes the first leader of a new cluster."
	if bootstrap.LogHasRecords {
		meaning = "It no longer matters: the metadata log has records, and the id committed there applies."
	}
	return fmt.Sprintf("The zero checkpoint proposes the cluster id %s. %s\n", bootstrap.Zero.ClusterID, meaning)
}

func infoDirectories(e metaprops.Ensemble) []infoDirectory {
	states := map[metaprops.State]string{
		metaprops.Formatted: "formatted",
		metaprops.Empty:     "not formatted",
		metaprops.Failed:    "failed",
	}
	out := []infoDirectory{}
	for _, d := range e.Dirs {
		i := infoDirectory{Path: d.Path, State: states[d.State], Metadata: d.Path == e.MetadataDir}
		switch {
		case d.State == metaprops.Formatted || logdir.OnlyStarted(d):
			i.Version = new(int8(d.Properties.Version))
			if d.Properties.NodeID != metaprops.NoNode {
				i.NodeID = &d.Properties.NodeID
			}
			i.ClusterID = nullable.NullIfEmpty(d.Properties.ClusterID)
			i.DirectoryID = nullable.NullIfEmpty(kafkaid.Optional(uuid.UUID(d.Properties.DirectoryID)))
		case d.State == metaprops.Failed:
			i.Reason = d.Err.Error()
		case d.Missing:
			i.State = "missing"
		}
		out = append(out, i)
	}
	return out
}
