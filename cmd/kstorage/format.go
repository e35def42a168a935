package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	urfave "github.com/urfave/cli/v2"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/format"
	"kstorage/internal/autoformat"
	"kstorage/internal/cli"
	"kstorage/internal/config"
	"kstorage/internal/disk"
	"kstorage/internal/errorcode"
	"kstorage/internal/problem"
)

func (s *session) formatCommand() *urfave.Command {
	clusterID := &urfave.StringFlag{Name: "cluster-id", Aliases: []string{"t"},
		Usage: "The cluster `ID`. Without it, the cluster chooses one itself, at a level that Kafka nodes cannot join."}
	optionalID := `Otherwise, format the first controllers of a new cluster alike, all with the same --cluster-id or
all without one. Without one, the first leader chooses the id and all nodes learn it. That needs
metadata.version ` + features.KIP1262.String() + `, which Apache Kafka cannot read. To let Kafka nodes join later, run
kfeatures downgrade --release-version 4.4 --wait.

`
	if s.ForKafka() {
		optionalID = ""
		clusterID.Usage = "The cluster `ID`. Required, unless --auto or --cluster-id-from-quorum is given."
	}
	return &urfave.Command{
		Name:  "format",
		Usage: "Format the log directories of a node.",
		UsageText: `kstorage format --auto FILE [OPTIONS]
kstorage format --config FILE [OPTIONS]
kstorage format --config FILE --cluster-id-from-quorum [OPTIONS]
kstorage format --config FILE --standalone [OPTIONS]
kstorage format --config FILE --initial-controllers LIST [OPTIONS]
kstorage format --config FILE --no-initial-controllers [OPTIONS]`,
		Flags: []urfave.Flag{
			configFlag(),
			clusterID,
			&urfave.BoolFlag{Name: "ignore-formatted", Aliases: []string{"g"},
				Usage: "Skip directories that are formatted already, instead of failing."},
			&urfave.BoolFlag{Name: "standalone", Aliases: []string{"s"},
				Usage: "Start a new cluster with this node as its only controller."},
			&urfave.StringFlag{Name: "initial-controllers", Aliases: []string{"I"},
				Usage: "Start a new cluster with the controllers in this `LIST`, as id@host:port:directory-id,... " +
					"Format each of them with the same list."},
			&urfave.BoolFlag{Name: "no-initial-controllers", Aliases: []string{"N"},
				Usage: "Prepare a controller that joins an existing cluster."},
			&urfave.StringFlag{Name: "release-version", Aliases: []string{"r"},
				Usage: fmt.Sprintf("Give the new cluster the feature levels of this `RELEASE` or metadata.version, %s or newer. "+
					"Default: %s with a cluster id, %s without.",
					features.Minimum, features.DefaultVersion(true, false), features.DefaultVersion(false, false))},
			&urfave.StringSliceFlag{Name: "feature", Aliases: []string{"f"},
				Usage: "Use `FEATURE=LEVEL` instead of the level that the release has."},
			&urfave.StringSliceFlag{Name: "add-scram", Aliases: []string{"S"},
				Usage: "Add a user to the new cluster by a SCRAM `CREDENTIAL`, such as " +
					"'SCRAM-SHA-256=[name=alice,password=alice-secret]'. " +
					"In place of the password it can have salt=\"BASE64\" and saltedpassword=\"BASE64\"."},
			&urfave.BoolFlag{Name: "auto", Category: own,
				Usage: "Do what this node needs, on any node and before every start: nothing if it is formatted, join the " +
					"cluster if that has a leader, or bootstrap one if all controllers in the configuration are empty. " +
					"With a cluster id, it only joins."},
			&urfave.BoolFlag{Name: fromQuorum, Category: own,
				Usage: "Ask the controllers in the configuration for the cluster id, with its TLS and SASL settings. " +
					"For brokers, and for controllers that join an existing cluster."},
			&urfave.StringFlag{Name: "timeout", Category: own,
				Usage: "With --auto or --cluster-id-from-quorum, wait for the controllers up to this `DURATION`. Default: 1m."},
			&urfave.BoolFlag{Name: "accept-lost-replicas", Category: own,
				Usage: "With --auto, do not wait for other leaders of the partitions that this broker has lost. " +
					"If it becomes their leader, the other replicas delete their records."},
			&urfave.StringFlag{Name: "restore", Category: own,
				Usage: "Start the new cluster with the topics, configurations, ACLs, users, quotas and delegation tokens in this " +
					"`SNAPSHOT` of another one, a backup or a .checkpoint file; - reads stdin. " +
					"Format each of the first controllers with it."},
			&urfave.StringFlag{Name: "kafka-version", Category: own,
				Usage: "Write files for a server of this `VERSION` of Apache Kafka, such as 4.0.1, or of Confluent Platform, " +
					"such as 8.0.1. The oldest is Kafka 3.9. Default with --auto: the installed one."},
			&urfave.StringFlag{Name: writeConfig, Category: own,
				Usage: "After formatting, or if there is nothing to format, write the settings of --config, --config-from-env " +
					"and --override to this `FILE` for Kafka. Only its owner can read it."},
			&urfave.BoolFlag{Name: "dry-run", Category: own,
				Usage: "Check everything and print what would be done, but change nothing."},
		},
		Description: `With --auto, every node runs the same line before every start. It joins or bootstraps the
cluster, with files for the release of Kafka that it finds on the machine.

` + optionalID +
			`Without --auto, the files are for Apache Kafka 4.4 or newer, whatever the metadata.version. For an older
server, pass --kafka-version and a cluster id. The default is then the newest metadata.version of that
release. If kstorage is in the bin directory of a Kafka distribution, the files are for its release.

Example:
  kstorage format --auto server.properties && kafka-server-start.sh server.properties
  kstorage format --config server.properties --cluster-id "$(kstorage random-uuid)" --standalone
  kstorage format -c server.properties -t "$(kstorage random-uuid)" -s --kafka-version 4.0.1`,
		Action: s.format,
	}
}

func (s *session) format(ctx *urfave.Context) error {
	if s.ForKafka() && !ctx.IsSet("cluster-id") && !ctx.Bool(fromQuorum) && !ctx.Bool("auto") {
		return cli.Usage("the option --cluster-id/-t (or KSTORAGE_CLUSTER_ID, or --%s) is required", fromQuorum)
	}
	in, err := s.configInput(ctx, "config")
	if err != nil {
		return err
	}
	conf, err := s.parseConfig(in)
	if err != nil {
		return err
	}
	options, err := s.formatOptions(ctx, in)
	if err != nil {
		return err
	}
	if err := s.checkVolumes(ctx, conf); err != nil {
		return err
	}
	s.warnUnshared(ctx, conf)
	saveConfig, err := s.configWriter(ctx, in, conf)
	if err != nil {
		return err
	}
	if ctx.Bool("auto") {
		return s.formatAuto(ctx, conf, options, saveConfig)
	}
	unusedRelease := ""
	if ctx.Bool(fromQuorum) { // the cluster's level decides the files
		options, err = s.completeFromQuorum(ctx, conf, options)
		if err != nil {
			return err
		}
	} else {
		unusedRelease = olderKafka(s.findKafka(ctx), options)
		options.UnknownServer = unusedRelease != ""
	}
	plan, err := format.New(options)
	if unusable := (*format.UnusableError)(nil); errors.As(err, &unusable) && !s.JSON {
		// Kafka's tool reports this one failure on stdout.
		return errors.Join(s.Result(nil, skippedText(unusable.Dirs)), s.explain(err))
	}
	if err != nil {
		return s.explain(err)
	}
	for _, w := range plan.Warnings {
		s.Warn(w)
	}
	if unusedRelease != "" && len(plan.Format) > 0 {
		s.Warn(unusedRelease)
	}
	dryRun := ctx.Bool("dry-run")
	if !dryRun {
		err := plan.Apply()
		for _, path := range plan.Removed {
			s.Note(fmt.Sprintf("Removed %s: %s.", path, whyRemoved(path)))
		}
		if err != nil {
			return s.explain(err)
		}
	}
	if err := saveConfig(); err != nil {
		return err
	}
	source := ""
	notice := versionNotice(plan, options)
	if options.ClusterID != nil && !s.Typed("cluster-id") && len(plan.Format) > 0 {
		source = fmt.Sprintf("Using the cluster id %s from %s.", plan.ClusterID, options.ClusterIDFrom)
	}
	return s.printFormatted(plan, join("\n", source, notice), s.formatResult(plan, notice, dryRun))
}

// printFormatted prints the result of a plan, after the notes.
func (s *session) printFormatted(plan *format.Plan, notes string, document formatDocument) error {
	for _, d := range plan.Format {
		if path, err := filepath.Abs(d.Path); err == nil && !filepath.IsAbs(d.Path) {
			s.Note(fmt.Sprintf("%s is relative to the current directory: %s. "+
				"A node that is started in another directory does not find it.", d.Path, path))
		}
	}
	if notes != "" {
		s.Note(notes)
	}
	err := s.Result(document, formatText(plan, document.DryRun))
	if err != nil && !document.DryRun && len(plan.Format) > 0 {
		var paths []string
		for _, d := range plan.Format {
			paths = append(paths, d.Path)
		}
		return &problem.Problem{
			What:  "cannot print the result: " + disk.Reason(err),
			Where: "formatted: " + strings.Join(paths, ", "),
			Fix:   "nothing to do: the directories are formatted",
		}
	}
	return err
}

// formatOptions combines the node's configuration with the options of format or start. It omits the warnings, which
// parseConfig prints.
func (s *session) formatOptions(ctx *urfave.Context, in config.Input) (format.Options, error) {
	o, err := format.ParseOptions(format.Input(in))
	if err != nil {
		return o, err
	}
	o.Warnings = nil
	o.Random = s.Random
	o.Now = s.Now
	o.LocalHostName = s.LocalHostName
	if ctx.Command.Name == "format" { // start has some of these names, with other meanings
		o.ClusterID, o.ClusterIDFrom = ifSet(ctx, "cluster-id"), s.From["cluster-id"]
		o.InitialControllers = ifSet(ctx, "initial-controllers")
		o.NoInitialControllers = ctx.Bool("no-initial-controllers")
		o.IgnoreFormatted = ctx.Bool("ignore-formatted")
		o.Standalone = ctx.Bool("standalone")
		o.Restore = ctx.String("restore")
		if o.Restore == "-" {
			o.RestoreFrom = os.Stdin
		}
	}
	err = s.readChoices(ctx, &o)
	return o, s.explain(err)
}

// ifSet returns the value of an option, or nil.
func ifSet(ctx *urfave.Context, option string) *string {
	if !ctx.IsSet(option) {
		return nil
	}
	return new(ctx.String(option))
}

// readChoices reads the options that describe a new cluster and its servers.
func (s *session) readChoices(ctx *urfave.Context, o *format.Options) (err error) {
	for _, arg := range ctx.StringSlice("add-scram") {
		o.Scram = append(o.Scram, format.NewScramArgument(arg))
	}
	o.Server, err = s.readServer(ctx)
	if err != nil {
		return err
	}
	release, levels := s.chosenVersion(ctx)
	if release != nil {
		o.Release, err = features.ParseVersion(*release, o.Unstable)
		if err != nil {
			return err
		}
	}
	o.Features, err = features.ParseLevels(levels)
	return err
}

// chosenVersion returns --release-version (nil: not given) and --feature. If a variable and an option both set
// metadata.version, the option wins.
func (s *session) chosenVersion(ctx *urfave.Context) (release *string, levels []string) {
	isVersion := func(level string) bool {
		name, _, _ := strings.Cut(level, "=")
		return strings.TrimSpace(name) == features.MetadataVersionName
	}
	release, levels = ifSet(ctx, "release-version"), ctx.StringSlice("feature")
	releaseFromEnv := release != nil && !s.Typed("release-version")
	levelsFromEnv := len(levels) > 0 && !s.Typed("feature")
	switch {
	case releaseFromEnv && !levelsFromEnv && slices.ContainsFunc(levels, isVersion):
		return nil, levels
	case levelsFromEnv && !releaseFromEnv && release != nil:
		return release, slices.DeleteFunc(slices.Clone(levels), isVersion)
	}
	return release, levels
}

// whyRemoved says why format has removed a file.
func whyRemoved(path string) string {
	if filepath.Base(path) == checkpoint.BootstrapName {
		return "the zero checkpoint replaces it"
	}
	return "a server before 4.4 would start from it"
}

// versionNotice says which servers can read the files. It is "" if the user has chosen a version, or if the node joins
// a cluster, which has its own metadata.version.
func versionNotice(p *format.Plan, o format.Options) string {
	switch {
	case !p.DefaultVersion || len(p.Format) == 0:
		return ""
	case o.Server == nil && p.MetadataVersion.SupportsClusterID():
		return "Without a cluster id, the cluster chooses one itself. Kafka nodes can join it only after " +
			"kfeatures downgrade --release-version 4.4 --wait."
	case len(p.Features) == 0 || o.NoInitialControllers:
		return ""
	case o.Server != nil:
		return fmt.Sprintf("The files are for Apache Kafka %v.", o.Server)
	}
	return fmt.Sprintf("The files are for Apache Kafka %s and newer. For an older server, pass --kafka-version.",
		features.LatestKafka.Release())
}

// formatText is the result as Kafka's tool prints it. Scripts read its lines.
func formatText(p *format.Plan, dryRun bool) string {
	var b strings.Builder
	b.WriteString(skippedText(p.Skipped))
	for _, dir := range p.Identified {
		verb := "Gave"
		if dryRun {
			verb = "Would give"
		}
		fmt.Fprintf(&b, "%s %s the cluster id %s.\n", verb, dir, p.ClusterID)
	}
	if len(p.Format) == 0 && len(p.Rewritten) == 0 {
		b.WriteString("All of the log directories are already formatted.\n")
		return b.String()
	}
	var records []string
	for _, f := range p.Features {
		records = append(records, f.String())
	}
	if p.ClusterIDProposal != "" {
		records = append(records, "cluster.id="+p.ClusterIDProposal)
	}
	for _, u := range p.Users {
		records = append(records, fmt.Sprintf("%s=[name=%s,iterations=%d]", u.Mechanism, u.Name, u.Iterations))
	}
	if r := p.Restored; r != nil {
		records = append(records, fmt.Sprintf("topics=%d, partitions=%d, configurations=%d, ACLs=%d, users=%d, quotas=%d, "+
			"delegation tokens=%d", r.Topics, r.Partitions, r.Configs, r.ACLs, r.Users, r.Quotas, r.Tokens))
	}
	if len(records) == 0 {
		records = []string{"none, the controllers have it"}
	}
	fmt.Fprintf(&b, "Bootstrap metadata: %s\n", strings.Join(records, ", "))
	formatting, rewriting := "Formatting", "Rewriting"
	if dryRun {
		formatting, rewriting = "Would format", "Would rewrite"
	}
	for _, dir := range p.Rewritten {
		fmt.Fprintf(&b, "%s the bootstrap metadata in %s with metadata.version %s.\n", rewriting, dir, p.MetadataVersion)
	}
	for _, d := range p.Format {
		fmt.Fprintf(&b, "%s %s %s with metadata.version %s.\n", formatting, d.Kind, d.Path, p.MetadataVersion)
	}
	return b.String()
}

func skippedText(dirs []*format.DirError) string {
	var b strings.Builder
	for _, d := range dirs {
		fmt.Fprintf(&b, "I/O error trying to read log directory %s. Ignoring...\n", d.Dir)
	}
	return b.String()
}

// formatDocument is the JSON document of format.
type formatDocument struct {
	cli.Document
	DryRun            bool               `json:"dryRun"`
	Auto              autoformat.Outcome `json:"auto,omitempty"`
	NodeID            int32              `json:"nodeId"`
	ClusterID         *string            `json:"clusterId"`
	ClusterIDProposal *string            `json:"clusterIdProposal"`
	MetadataVersion   *string            `json:"metadataVersion"`
	Notice            string             `json:"notice,omitempty"`
	KRaftVersion      int16              `json:"kraftVersion"`
	Features          []features.Level   `json:"features"`
	Users             []user             `json:"users"`
	Restored          *format.Restored   `json:"restored,omitempty"`
	Voters            []voter            `json:"voters"`
	Formatted         []formatDirectory  `json:"formatted"`
	AlreadyFormatted  []string           `json:"alreadyFormatted"`
	Identified        []string           `json:"identified"`          // directories that got the cluster id
	Rewritten         []string           `json:"rewritten,omitempty"` // directories that got other bootstrap metadata
	Skipped           []string           `json:"skipped"`
}

type user struct {
	Name       string `json:"name"`
	Mechanism  string `json:"mechanism"`
	Iterations int32  `json:"iterations"`
}

type formatDirectory struct {
	Path                string `json:"path"`
	Kind                string `json:"kind"`
	DirectoryID         string `json:"directoryId"`
	RemovesOldBootstrap bool   `json:"removesBootstrapCheckpoint"`
	WritesBootstrap     bool   `json:"writesBootstrapCheckpoint"`
}

func (s *session) formatResult(p *format.Plan, notice string, dryRun bool) formatDocument {
	r := formatDocument{
		Document: s.Document(), DryRun: dryRun, NodeID: p.NodeID,
		ClusterID: errorcode.NullIfEmpty(p.ClusterID), ClusterIDProposal: errorcode.NullIfEmpty(p.ClusterIDProposal),
		Notice: notice, KRaftVersion: p.KRaftVersion, Features: append([]features.Level{}, p.Features...),
		Users: []user{}, Restored: p.Restored, Voters: voters(p.Voters), Formatted: []formatDirectory{},
		AlreadyFormatted: append([]string{}, p.Formatted...), Identified: append([]string{}, p.Identified...),
		Rewritten: p.Rewritten, Skipped: []string{},
	}
	if len(p.Format) > 0 || len(p.Rewritten) > 0 {
		r.MetadataVersion = new(p.MetadataVersion.String())
	}
	for _, u := range p.Users {
		r.Users = append(r.Users, user(u))
	}
	for _, d := range p.Format {
		r.Formatted = append(r.Formatted, formatDirectory{
			d.Path, d.Kind, d.DirectoryID.String(), d.RemovesOldBootstrap, d.WritesBootstrap,
		})
	}
	for _, d := range p.Skipped {
		r.Skipped = append(r.Skipped, d.Dir)
	}
	return r
}
