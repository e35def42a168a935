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
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/cli"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"
)

// explain replaces the errors of other packages by problems that a person can act on.
func (s *session) explain(err error) error {
	return problem.Explain(err, s.explainOne)
}

func (s *session) explainOne(err error) error {
	p := &problem.Problem{What: err.Error(), Fix: s.FixLevel(err, nil)}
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
		if a.hintReplacesFix && e.Hint != "" {
			a.fix = ""
		}
		p.Verbatim = a.verbatim
		p.Where = s.given(a.options...)
		p.Fix = join("\n", e.Hint, a.fix)
	case *format.AlreadyFormattedError:
		p.Err = e
		p.Verbatim = true
		if len(e.Unformatted) > 0 {
			p.Fix = "pass --ignore-formatted to format " + strings.Join(e.Unformatted, ", ")
		}
		p.Fix = join("\n", e.Hint, p.Fix)
		var unusable []string
		for _, d := range e.Unusable {
			unusable = append(unusable, d.Error())
		}
		p.Where = strings.Join(unusable, "; ")
	case *format.DirError:
		p.Err = e
		switch {
		case errors.Is(e, disk.ErrLocked):
			p.Fix = "stop the node that uses this directory, or wait for the other command to end"
		case errors.Is(e, fs.ErrPermission):
			p.Fix = logdir.FixPermission(disk.OS, e.Dir) + "\nif this user owns the directory already, check its mode"
		}
		if len(e.Done) > 0 {
			p.Where = "formatted before the failure: " + strings.Join(e.Done, ", ")
			p.Fix = "run the same command with --ignore-formatted to format the others"
		}
		if disk.LacksSync(e) { // another run would fail too
			p.Fix = disk.FixNoSync
		}
	case *checkpoint.CorruptError:
		p.What = "the file is corrupt: " + e.Reason
		p.Where = fmt.Sprintf("%s, byte %d", e.File, e.Offset)
	case *snapshot.CorruptError:
		return s.explainOne((*checkpoint.CorruptError)(e))
	case *metaprops.ClusterIDError:
		p.Verbatim = true
		p.Fix = s.fixClusterID(e) + "\n" + logdir.KeepClusterID
	case *metaprops.NodeIDError:
		p.Verbatim = true
		p.Fix = "set node.id to the id on disk; a new node needs empty directories"
	case *metaprops.DirectoryIDError:
		p.Fix = logdir.FixDirectoryID(e)
	case *features.UnknownVersionError:
		return s.unknownRelease(e, nil)
	case *features.AmbiguousVersionError:
		p.Verbatim = true
		p.Where = s.given(cli.ReleaseVersion, cli.Feature)
	case *features.UnsupportedFeatureError:
		p.Verbatim = true
		p.Where = s.given(cli.Feature, optionRestore)
		if e.Server != nil {
			p.Where = s.given(cli.Feature, cli.KafkaVersion)
		}
	case *features.KRaftVersionError:
		p.Verbatim = true
		p.Where = s.given(cli.Feature)
	case *features.UnknownReleaseError:
		p.Where = s.given(cli.KafkaVersion)
		p.Fix = "pass the server's version, such as 4.0.1, or 8.0.1 for Confluent Platform\n" +
			"for an older server, use the kafka-storage of its release"
		if e.Newer() {
			p.Fix = "upgrade kstorage, or pass --kafka-version " + features.LatestKafka.Release() +
				": newer servers start from its files"
		}
	case *features.NewerThanReleaseError:
		p.Where = s.given(cli.ReleaseVersion, cli.Feature, cli.KafkaVersion)
		p.Fix = "choose an older level; once all servers are upgraded, raise it with " +
			shell.NameOf("kfeatures") + " upgrade"
	case *features.SyntaxError, *features.UnknownLevelError, *features.UnstableVersionError,
		*features.UnstableLevelError, *features.RequirementError:
		p.Where = s.given(cli.Feature, optionRestore)
	}
	if s.isWrongCall(err) {
		p.Err = problem.ErrWrongCall
	}
	return p
}

// isWrongCall reports whether an error of package format or features is about the options, and not about the node's
// files or the machine.
func (s *session) isWrongCall(err error) bool {
	switch e := err.(type) {
	case *format.Refusal:
		if e.Rule == format.EmptyClusterID { // a meta.properties can break this rule too
			return s.given(cli.ClusterID) != ""
		}
		return rules[e.Rule].isWrongCall
	case *features.AmbiguousVersionError, *features.KRaftVersionError, *features.UnknownReleaseError,
		*features.NewerThanReleaseError, *features.UnsupportedFeatureError, *features.SyntaxError,
		*features.UnknownLevelError, *features.UnstableVersionError, *features.UnstableLevelError,
		*features.RequirementError:
		return s.given(optionRestore) == "" // otherwise the levels are those of the backup
	}
	return false
}

// unknownRelease explains an error of features.ParseVersion. server is the node's release, or nil.
func (s *session) unknownRelease(err error, server *features.Release) error {
	if unknown, ok := errors.AsType[*features.UnknownVersionError](err); ok {
		unknown.Server = server
	}
	return &problem.Problem{Verbatim: true, What: err.Error(), Where: s.given(cli.ReleaseVersion),
		Fix: s.FixLevel(err, server), Err: problem.ErrWrongCall}
}

// fixClusterID begins with the commonest cause: Kafka's quickstart draws another id each time that it runs.
func (s *session) fixClusterID(e *metaprops.ClusterIDError) string {
	if e.From != s.given(cli.ClusterID) {
		return "check that this node has the right disks, and lists the controllers of its own cluster; to move it to " +
			"another cluster, give it other directories"
	}
	return "to keep this node's cluster, start the node: it needs no second format. In a script, pass the id that is " +
		"on disk, and --ignore-formatted\n" +
		"to use this node in a new cluster or in another one, give it other directories"
}

// given names those of the options that are set, or the variables that set them. It looks them up by name, because
// the same error can come from several commands.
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
	isEmpty := func(part string) bool { return part == "" }
	return strings.Join(slices.DeleteFunc(slices.Clone(parts), isEmpty), separator)
}
