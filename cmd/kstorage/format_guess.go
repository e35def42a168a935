package main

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
	"kstorage/internal/tools/installed"
	"kstorage/metaprops"
)

// serverGuess is what format without --auto makes of an installed Kafka that may or may not be the node's server.
type serverGuess struct {
	release *features.Release // for which the files are written; nil if the installed one does not decide them
	jar     string            // names that release
	warning string            // set if the installed release would not start on the node's files
}

// mayGuess reports whether the call lets found decide the files. Kafka needs a cluster id, and a restore needs 4.4.
func (o *formatOptions) mayGuess(found *installed.Kafka) bool {
	return found.NeedsOlderFiles() && o.clusterID.IsSet() && !o.kafkaVersion.IsSet() && !o.restore.IsSet()
}

// guessServer is for a call that does not name the server. found is the installed Kafka, or nil.
func guessServer(o *formatOptions, conf *config.Config, options format.Options, found *installed.Kafka) serverGuess {
	warning := found.WarningIfUnused()
	if warning == "" {
		return serverGuess{}
	}
	dirs := logdir.Load(conf.LogDirs, conf.MetadataLogDir, disk.OS)
	// Any release starts on a new data disk, so the jar's level is kept out of it: the cluster may have left that behind.
	filesDependOnServer := len(dirs.In(metaprops.Formatted)) == 0 || (conf.IsController && !isFormatted(dirs))
	// Only older releases accept these options beside static voters, and a script repeats them before each start.
	optionsDependOnServer := options.StaticVoters &&
		(options.Standalone || options.InitialControllers != nil || options.NoInitialControllers)
	if o.mayGuess(found) && (filesDependOnServer || optionsDependOnServer) {
		if release, _ := found.GuessServer(options); release != nil { // the warning stands for the error
			return serverGuess{release: release, jar: found.Jar}
		}
	}
	files, _ := storedlog.ReadBootstrapFiles(dirs) // the server reports a file that cannot be read
	needsBaseline := files.Zero != nil && len(files.Zero.Features) > 0
	if filesDependOnServer || needsBaseline {
		return serverGuess{warning: warning}
	}
	return serverGuess{}
}

// createsCluster reports whether the plan's levels may become those of a new cluster.
func createsCluster(o format.Options, plan *format.Plan) bool {
	return o.Controller && !o.NoInitialControllers && len(plan.Formatted) == 0
}

// checkMinInSync refuses a guess that would cost a newer server the min.insync.replicas of a dedicated controller. That
// value reaches the brokers only with eligible leader replicas, which a new cluster has from Kafka 4.1 on.
func (g serverGuess) checkMinInSync(conf *config.Config, o format.Options, plan *format.Plan) error {
	const key = "min.insync.replicas"
	isELR := func(l features.Level) bool { return l.Name == metadata.EligibleReplicasFeature }
	guessLacksELR := g.release != nil && plan.DefaultVersion &&
		!slices.ContainsFunc(slices.Concat(plan.Features, o.Features), isELR)
	minimum, known := conf.KnownInt(key).Get()
	if !guessLacksELR || conf.IsBroker || !createsCluster(o, plan) || (known && minimum <= 1) {
		return nil
	}
	return &problem.Problem{
		What: fmt.Sprintf("the server's release is needed: at the levels of Kafka %v, %s of a controller has no effect",
			g.release, key),
		Where: fmt.Sprintf("%s; found %s", conf.Source(key), g.jar),
		Fix: fmt.Sprintf("if the server is Kafka %v, pass --kafka-version %[1]v, and set %s on each broker too\n"+
			"if the server is newer, pass its release with --kafka-version", g.release, key),
	}
}

// notice says for which release the files are. It is "" unless the guess has decided any.
func (g serverGuess) notice(conf *config.Config, o format.Options, plan *format.Plan) string {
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
