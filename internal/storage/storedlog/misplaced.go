package storedlog

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/raftlog"
	"kstorage/metaprops"
)

// logContent ranks the metadata logs of a node by what their removal would lose.
type logContent int

const (
	noFiles        logContent = iota
	noRecords                 // such as a zero checkpoint alone
	mayHaveRecords            // it has some, or cannot be read
)

// foundLog is an entry of a log directory that has the name of the metadata log.
type foundLog struct {
	dir         string // the log directory
	isFormatted bool   // that directory has a meta.properties
	content     logContent
	err         error // why it cannot be read
}

func (l foundLog) path() string { return disk.Join(l.dir, checkpoint.MetadataDir) }

// MisplacedLog reports a metadata log outside the metadata directory, or returns nil. No server starts with one, even
// if it is empty. The usual cause is another first entry in log.dirs.
//
// The result is also nil unless the directories are known to be the node's. The caller refuses them otherwise, and
// advice about a log could make the node run on the wrong one.
func MisplacedLog(fsys disk.FS, e metaprops.Ensemble, nodeID int32) *problem.Problem {
	logs := findLogs(fsys, e)
	i := slices.IndexFunc(logs, func(l foundLog) bool { return l.dir != e.MetadataDir })
	if i < 0 || !belongToNode(fsys, e, nodeID) {
		return nil
	}
	subject := "the metadata log"
	if len(logs) > 1 {
		subject = "a second metadata log"
	}
	p := &problem.Problem{
		What: fmt.Sprintf("%s is in %s, but the metadata directory is %s", subject, logs[i].path(), e.MetadataDir),
		Fix:  fixLogs(logs, e.MetadataDir),
	}
	if len(logs) == 1 {
		files, _ := List(fsys, logs[0].path()) // without the voters, the log stays where it is
		voters := NewestVoters(fsys, files)
		home, isKnown := directoryWithID(e.Dirs, VoterDirectoryID(voters, nodeID))
		if isKnown && home.Path != logs[0].dir {
			p.Fix = fixMovedVoterLog(logs[0].dir, home.Path, voters, p.Fix)
		}
	}
	if !logs[i].isFormatted && logs[i].content == mayHaveRecords {
		p.Fix = fmt.Sprintf("if %s is a copy from another node, move it out of all log directories. Otherwise:\n%s",
			logs[i].path(), p.Fix)
	}
	return p
}

// belongToNode reports whether the metadata directory can be read, and no file names another node or cluster.
func belongToNode(fsys disk.FS, e metaprops.Ensemble, nodeID int32) bool {
	isMetadataDir := func(d metaprops.Dir) bool { return d.Path == e.MetadataDir }
	if slices.ContainsFunc(e.In(metaprops.Failed), isMetadataDir) {
		return false
	}
	for _, d := range e.In(metaprops.Empty) {
		marker, err := logdir.ReadMarker(fsys, d.Path)
		hasRecords, _ := raftlog.HasRecords(fsys, disk.Join(d.Path, checkpoint.MetadataDir))
		if err == nil && marker.NodeID != nodeID && hasRecords {
			return false
		}
	}
	return e.Verify(metaprops.Expect{NodeID: nodeID}) == nil
}

// findLogs returns the log of the metadata directory first. Like Kafka, it does not look into a failed directory.
func findLogs(fsys disk.FS, e metaprops.Ensemble) (logs []foundLog) {
	for _, d := range e.Dirs {
		if d.State == metaprops.Failed || logdir.OnlyStarted(d) { // format clears the latter
			continue
		}
		log := foundLog{dir: d.Path, isFormatted: d.State == metaprops.Formatted}
		_, err := fsys.Stat(log.path())
		mayHideOwnLog := d.Path == e.MetadataDir && !errors.Is(err, fs.ErrNotExist)
		if err != nil && !mayHideOwnLog {
			continue
		}
		log.content, log.err = readLogContent(fsys, log.path())
		if d.Path == e.MetadataDir {
			logs = slices.Insert(logs, 0, log)
		} else {
			logs = append(logs, log)
		}
	}
	return logs
}

func readLogContent(fsys disk.FS, path string) (logContent, error) {
	entries, err := fsys.ReadDir(path)
	if err == nil && len(entries) == 0 {
		return noFiles, nil
	}
	hasRecords, err := raftlog.HasRecords(fsys, path)
	if hasRecords || err != nil {
		return mayHaveRecords, err
	}
	return noRecords, nil
}

// fixLogs says which log to keep. It never advises removing records.
func fixLogs(logs []foundLog, metadataDir string) string {
	most := noRecords // a log without files is never worth a change of the settings
	for _, l := range logs {
		most = max(most, l.content)
	}
	best := slices.DeleteFunc(slices.Clone(logs), func(l foundLog) bool { return l.content < most })
	if len(best) > 1 {
		return fixEqualLogs(best)
	}
	var steps []string
	keptDir := metadataDir
	if len(best) == 1 && best[0].dir != metadataDir {
		keptDir = best[0].dir
		steps = append(steps, "set metadata.log.dir to "+keptDir)
	}
	for _, l := range logs {
		if l.dir != keptDir {
			steps = append(steps, "remove "+l.path()+", which has no records")
		}
	}
	return strings.Join(steps, ", and ")
}

// fixEqualLogs is for logs between which only the operator can choose.
func fixEqualLogs(logs []foundLog) string {
	const moveOut = "move the other log out of all log directories: do not just rename it, " +
		"because a broker would then fail to start"
	var dirs []string
	for _, l := range logs {
		if l.err != nil {
			return fmt.Sprintf("cannot read %s: %s\nset metadata.log.dir to the directory of the log that the node has "+
				"used last, and %s", l.path(), disk.Reason(l.err), moveOut)
		}
		dirs = append(dirs, shell.Path(l.dir))
	}
	if logs[0].content == noRecords {
		return "no log has records: set metadata.log.dir to the directory that was formatted first, and " + moveOut
	}
	return "the logs in " + strings.Join(dirs, " and ") + " have records, " +
		"and the dates of their files do not show which is newer\n" +
		"set metadata.log.dir to the directory with the newer log, and " + moveOut + "\n" +
		"if the logs have different histories or clusters, keep the one in which dump --state shows your topics\n" +
		"this command shows whether they do, and lists the newer log first:\n" + shell.Kstorage("check", dirs...).String()
}

// fixMovedVoterLog is for the log in dir, whose voters know the node by the id of the directory home. A log that the
// node has fetched again from other voters must not get that id, because it may lack acknowledged records. ifFetched is
// the fix for such a log.
//
// Only a sole voter gets a command. Beside other voters the node can run, and a late paste would move its live log.
func fixMovedVoterLog(dir, home string, voters []raft.Voter, ifFetched string) string {
	fix := fmt.Sprintf("if the log was moved from %[1]s, which has the voter's directory id, stop the node, "+
		"set metadata.log.dir to %[1]s, and move the log back", home)
	if len(voters) == 1 {
		return fmt.Sprintf("%s:\n%v", fix, move(disk.Join(dir, checkpoint.MetadataDir), home))
	}
	return fix + "\nif the node has fetched this log anew, " + ifFetched
}

// move returns the command that moves a file or a directory into dir, and replaces nothing there.
func move(path, dir string) shell.Command {
	return shell.Program("mv", "-n", shell.Path(path), shell.Path(strings.TrimSuffix(dir, "/")+"/"))
}
