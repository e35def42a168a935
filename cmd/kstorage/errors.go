package main

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/format"
	"kstorage/internal/disk"
	"kstorage/internal/logdir"
	"kstorage/internal/problem"
	"kstorage/internal/snapshot"
	"kstorage/metaprops"
)

// advice is what a person reads about a broken rule of format, besides the reason.
type advice struct {
	verbatim bool     // the reason is one of Kafka's sentences, which scripts look for
	options  []string // the options that may have caused it
	fix      string
}

const passClusterID = "pass --cluster-id with the id of the cluster; for a new cluster, kstorage random-uuid prints one"

var rules = map[format.Rule]advice{
	format.StaticQuorum: {true, []string{"standalone", "initial-controllers"},
		"remove the option to keep the static voters"},
	format.StandaloneBroker: {true, []string{"standalone"}, "format a broker without this option"},
	format.NoFirstVoters: {true, nil,
		"--standalone starts a new cluster with this controller alone\n" +
			"--initial-controllers starts a new cluster with several controllers\n" +
			"--no-initial-controllers joins an existing cluster"},
	format.BadVoter: {false, []string{"initial-controllers"}, ""},
	format.ScramUnsupported: {true, []string{"add-scram", "release-version", "feature"},
		"choose a newer release, or add the users once the cluster is running"},
	format.BadCredential: {false, []string{"add-scram"},
		"put the value in single quotes: 'SCRAM-SHA-256=[name=alice,password=alice-secret]'"},
	format.ClusterIDRequired: {false, []string{"release-version", "feature"},
		passClusterID + "\nor pass --release-version " + features.KIP1262.String() +
			", with which the cluster chooses an id itself"},
	format.EmptyClusterID: {false, []string{"cluster-id"},
		"pass the id of the cluster, or remove the option and its variable: the node then learns the id from the quorum"},
	format.BadClusterID: {false, []string{"cluster-id"}, "pass exactly the id that the cluster has"},
	format.ClusterIDNotStored: {false, []string{"cluster-id"},
		"remove the option; if the node is not a voter and cannot learn the id, empty its directories first"},
	format.EmptyProperties: {false, nil, logdir.FixEmptyProperties},
	format.OneDirectory:    {false, nil, "remove one of them from the configuration"},
	format.LostProperties:  {false, nil, logdir.FixLostProperties},
	format.LostMetadata: {false, []string{"standalone"},
		"check that the disk is mounted. If it is lost:\n" + logdir.FixLostLog},
	format.DirectoryIDTaken: {false, []string{"initial-controllers"},
		"use another id: each log directory needs its own, and kstorage random-uuid prints one"},
	format.ReplacedMeanwhile:    {false, nil, "run kstorage info to see the current state"},
	format.ServerNeedsClusterID: {false, []string{"kafka-version"}, passClusterID},
	format.NoDirectory:          {false, nil, "set log.dirs"},
	format.NoControllerListener: {false, nil,
		"set the port that other nodes connect to, from 1 to 65535, in listeners or advertised.listeners"},
	format.RestoreJoins: {false, []string{"restore", "no-initial-controllers"},
		"pass --standalone or --initial-controllers; other nodes of the new cluster are formatted without --restore"},
	format.RestoreChanged: {false, []string{"release-version", "feature", "add-scram"},
		"remove the option; once the cluster is running, change levels with kfeatures, and users with kafka-configs"},
	format.RestoreOldServer: {false, []string{"kafka-version"}, "use servers of Kafka 4.4 or newer"},
	format.RestoreFormatted: {false, []string{"restore"},
		"keep these directories, and give the new cluster other ones\n" +
			"if a run with --restore was interrupted, finish it with --ignore-formatted in its place"},
	format.RestoreClusterID: {false, []string{"cluster-id"},
		"pass --cluster-id with a new id, such as kstorage random-uuid prints: with the old one, " +
			"brokers of the old cluster would join and delete their data"},
	format.RestoreMinInSync: {false, []string{"restore"}, ""},
	format.WrongServer:      {false, []string{"kafka-version"}, ""},
	format.BadSnapshot: {false, []string{"restore"},
		"pass a file of kstorage backup, or the newest .checkpoint file of any node of the old cluster"},
}

// explain replaces the errors of other packages by problems that a person can act on.
func (s *session) explain(err error) error {
	return problem.Explain(err, s.explainOne)
}

func (s *session) explainOne(err error) error {
	p := &problem.Problem{What: err.Error()}
	switch e := err.(type) {
	case *problem.Problem:
		return e
	case *format.UnusableError:
		unusable := []error{&problem.Problem{Verbatim: true, What: e.Error()}}
		for _, d := range e.Dirs {
			unusable = append(unusable, s.explainOne(d))
		}
		return errors.Join(unusable...)
	case *format.Refusal:
		a := rules[e.Rule]
		if e.Rule == format.LostMetadata && e.Hint != "" {
			a.fix = "" // the log is not lost: the hint says where it is
		}
		p.Verbatim, p.Where, p.Fix = a.verbatim, s.given(a.options...), join("\n", e.Hint, a.fix)
	case *format.AlreadyFormattedError:
		p.Verbatim = true
		if len(e.Unformatted) > 0 {
			p.Fix = "pass --ignore-formatted to format " + strings.Join(e.Unformatted, ", ")
		}
		var unusable []string
		for _, d := range e.Unusable {
			unusable = append(unusable, d.Error())
		}
		p.Where = strings.Join(unusable, "; ")
	case *format.DirError:
		switch {
		case errors.Is(e, disk.ErrLocked):
			p.Fix = "stop the node that uses this directory, or wait for the other command to end"
		case errors.Is(e, fs.ErrPermission):
			p.Fix = "run the command as the user of the node, and check the owner and the mode of the directory\n" +
				disk.ChownFix(e.Dir)
		}
		if len(e.Done) > 0 {
			p.Where = "formatted before the failure: " + strings.Join(e.Done, ", ")
			p.Fix = "run the same command with --ignore-formatted to format the others"
		}
	case *checkpoint.CorruptError:
		p.What, p.Where = "the file is corrupt: "+e.Reason, fmt.Sprintf("%s, byte %d", e.File, e.Offset)
	case *snapshot.CorruptError:
		return s.explainOne((*checkpoint.CorruptError)(e))
	case *metaprops.ClusterIDError:
		p.Verbatim = true
		p.Fix = "pass the id that is on disk, or none; a node of another cluster needs other directories"
	case *metaprops.NodeIDError:
		p.Verbatim, p.Fix = true, "set node.id to the id on disk; a new node needs empty directories"
	case *metaprops.DirectoryIDError:
		p.Fix = logdir.FixCopiedDirectory
		if e.Reserved {
			p.Fix = logdir.FixReservedID
		}
	case *features.UnknownVersionError:
		p.Verbatim, p.Where = true, s.given("release-version")
	case *features.AmbiguousVersionError:
		p.Verbatim, p.Where = true, s.given("release-version", "feature")
	case *features.UnsupportedFeatureError:
		p.Verbatim, p.Where = true, s.given("feature", "restore")
		if e.Server != nil {
			p.Where = s.given("feature", "kafka-version")
		}
	case *features.KRaftVersionError:
		p.Verbatim, p.Where = true, s.given("feature")
	case *features.UnknownReleaseError:
		p.Where = s.given("kafka-version")
		p.Fix = "pass the server's version, such as 4.0.1, or 8.0.1 for Confluent Platform\n" +
			"for an older server, use the kafka-storage of its release"
		if e.Newer() {
			p.Fix = "pass --kafka-version " + features.LatestKafka.Release() + ": newer servers start from its files"
		}
	case *features.NewerThanReleaseError:
		p.Where = s.given("release-version", "feature", "kafka-version")
		p.Fix = "choose an older level; once all servers are upgraded, raise it with kfeatures upgrade"
	case *features.SyntaxError, *features.UnknownLevelError, *features.UnstableVersionError, *features.RequirementError:
		p.Where = s.given("feature", "restore")
	}
	return p
}

// given names the options that are set, or the variables that set them.
func (s *session) given(options ...string) string {
	var names []string
	for _, option := range options {
		if from := s.From[option]; from != "" {
			names = append(names, from)
		}
	}
	return strings.Join(names, " and ")
}

// join is strings.Join without the empty parts.
func join(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(parts), func(p string) bool { return p == "" }), separator)
}
