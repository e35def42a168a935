package storedlog

import (
	"fmt"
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
	dir     string // the log directory
	content logContent
	err     error // why it cannot be read
}

func (l foundLog) path() string { return disk.Join(l.dir, checkpoint.MetadataDir) }

// MisplacedLog reports a metadata log outside the metadata directory, or returns nil. No server starts with one, even
// if it is empty. The usual cause is another first entry in log.dirs.
//
// The result is also nil if the directories do not belong to one node. The caller refuses those, and advice about a log
// could make the node run on another node's.
func MisplacedLog(fsys disk.FS, e metaprops.Ensemble, nodeID int32) *problem.Problem {
	logs := findLogs(fsys, e)
	i := slices.IndexFunc(logs, func(l foundLog) bool { return l.dir != e.MetadataDir })
	if i < 0 || e.Verify(metaprops.Expect{NodeID: nodeID}) != nil {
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
	return p
}

// findLogs returns the log of the metadata directory first. Like Kafka, it does not look into a failed directory.
func findLogs(fsys disk.FS, e metaprops.Ensemble) (logs []foundLog) {
	for _, d := range e.Dirs {
		if d.State == metaprops.Failed || logdir.OnlyStarted(d) { // format clears the latter
			continue
		}
		log := foundLog{dir: d.Path}
		if _, err := fsys.Stat(log.path()); err != nil {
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
	const moveOut = "move the other log out of all log directories: under another name, it stops a broker too"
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
	return "the logs in " + strings.Join(dirs, " and ") + " have records, and the dates of their files prove nothing\n" +
		"set metadata.log.dir to the directory with the newer log, and " + moveOut + "\n" +
		"if the logs have different histories or clusters, keep the one in which dump --state shows your topics\n" +
		"this command reports that, and lists the newer log first:\n" + shell.Kstorage("check", dirs...).String()
}

// fixMovedVoterLog is for the log in dir, whose voters know the node by the id of the directory home. Pasted late, the
// command finds nothing to move. A log that the node has fetched again from other voters must not get that id, because
// it may lack acknowledged records. ifFetched is the fix for such a log.
func fixMovedVoterLog(dir, home string, voters []raft.Voter, ifFetched string) string {
	log := disk.Join(dir, checkpoint.MetadataDir)
	fix := fmt.Sprintf("if the log was moved from %[1]s, which has the voter's directory id, stop the node, "+
		"set metadata.log.dir to %[1]s, and move the log back:\n%[2]v", home, move(log, home))
	if len(voters) == 1 {
		return fix
	}
	return "if the node has fetched this log anew, " + ifFetched + "\n" + fix
}

// move returns the command that moves a file or a directory into dir, and replaces nothing there.
func move(path, dir string) shell.Command {
	return shell.Program("mv", "-n", shell.Path(path), shell.Path(strings.TrimSuffix(dir, "/")+"/"))
}
