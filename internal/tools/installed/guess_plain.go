package installed

import (
	"fmt"
	"slices"

	"kstorage/features"
	"kstorage/format"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

// PlainGuess is what format without --auto makes of an installed Kafka that may or may not be the node's server. The
// zero value stands for a call that needs no guess.
type PlainGuess struct {
	release         *features.Release // for which the files are written; nil if the installed one does not decide them
	jar             string            // names that release
	unusedWarning   string            // set if the installed release would not start on the node's files
	protocolWarning string            // of withoutOldProtocol
}

// GuessForPlain completes the options of a call that does not name the server. mayDecide says that the call lets k
// decide the files. k may be nil.
func (k *Kafka) GuessForPlain(conf *config.Config, o format.Options, mayDecide bool) (format.Options, PlainGuess) {
	g := k.guessFromDirectories(conf, o, mayDecide)
	o.Server = g.release
	o.UnknownServer = g.release == nil && k.warningIfUnused() != ""
	o, g.protocolWarning = withoutOldProtocol(o, conf)
	return o, g
}

func (k *Kafka) guessFromDirectories(conf *config.Config, options format.Options, mayDecide bool) PlainGuess {
	warning := k.warningIfUnused()
	if warning == "" {
		return PlainGuess{}
	}
	dirs := logdir.Load(conf.LogDirs, conf.MetadataLogDir, disk.OS)
	// Any release starts on a new data disk, so the jar's level is kept out of it: the cluster may have left that behind.
	filesDependOnServer := len(dirs.In(metaprops.Formatted)) == 0 || (conf.IsController && !logdir.IsFormatted(dirs))
	// Only older releases accept these options beside static voters, and a script repeats them before each start.
	optionsDependOnServer := options.StaticVoters &&
		(options.Standalone || options.InitialControllers != nil || options.NoInitialControllers)
	if mayDecide && (filesDependOnServer || optionsDependOnServer) {
		if release, _ := k.GuessServer(options); release != nil { // the warning stands for the error
			return PlainGuess{release: release, jar: k.Jar}
		}
	}
	files, _ := storedlog.ReadBootstrapFiles(dirs) // the server reports a file that cannot be read
	needsBaseline := files.Zero != nil && len(files.Zero.Features) > 0
	if filesDependOnServer || needsBaseline {
		return PlainGuess{unusedWarning: warning}
	}
	return PlainGuess{}
}

// createsCluster reports whether the plan's levels may become those of a new cluster.
func createsCluster(o format.Options, plan *format.Plan) bool {
	return o.Controller && !o.NoInitialControllers && len(plan.Formatted) == 0
}

// CheckMinInSync refuses a guess that would cost a newer server the min.insync.replicas of a dedicated controller. That
// value reaches the brokers only with eligible leader replicas, which a new cluster has from Kafka 4.1 on.
func (g PlainGuess) CheckMinInSync(conf *config.Config, o format.Options, plan *format.Plan) error {
	const key = "min.insync.replicas"
	isELR := func(l features.Level) bool { return l.Name == metadata.EligibleReplicasFeature }
	guessLacksELR := g.release != nil && plan.DefaultVersion &&
		!slices.ContainsFunc(slices.Concat(plan.Features, o.Features), isELR)
	minimum, known := conf.KnownInt(key).Get()
	if !guessLacksELR || conf.IsBroker || !createsCluster(o, plan) || (known && minimum <= 1) {
		return nil
	}
	return &problem.Problem{
		What: fmt.Sprintf("format must know the server's release: with the feature levels of Kafka %v, this controller's "+
			"%s would have no effect",
			g.release, key),
		Where: fmt.Sprintf("%s; found %s", conf.Source(key), g.jar),
		Fix: fmt.Sprintf("if the server is Kafka %v, pass --kafka-version %[1]v, and set %s on each broker too\n"+
			"if the server is newer, pass its release with --kafka-version", g.release, key),
	}
}

// Warnings returns what the operator must know of the guess before the plan is applied.
func (g PlainGuess) Warnings(o format.Options, plan *format.Plan) (texts []string) {
	if g.unusedWarning != "" {
		texts = append(texts, g.unusedWarning)
	}
	if g.protocolWarning != "" && createsCluster(o, plan) {
		texts = append(texts, g.protocolWarning)
	}
	return texts
}

// Notice says for which release the files are. It is "" unless the guess has decided any.
func (g PlainGuess) Notice(conf *config.Config, o format.Options, plan *format.Plan) string {
	if g.release == nil || len(plan.Format) == 0 {
		return ""
	}
	text := fmt.Sprintf("The files are for Apache Kafka %v, found in %s.", g.release, g.jar)
	switch {
	case !createsCluster(o, plan):
		return text + " The cluster keeps its own feature levels."
	case plan.DefaultVersion:
		upgrade := conf.Arguments.Kfeatures("upgrade", "--latest").AfterStart()
		return fmt.Sprintf("%s If the server is newer, raise the levels after its start: %v", text, upgrade)
	}
	return text
}
