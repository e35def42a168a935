package nodedirs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

// contents is what a log directory holds beside its meta.properties.
type contents struct {
	data         string // the path of a node's data file, or of an unexpected subdirectory; "" for none
	topics       string // the path of a partition of a topic, "" for none
	metadata     string // its directory of the metadata log, "" for none
	hasLog       bool   // that directory is not empty
	hasLostFound bool
}

// checkDistinct refuses two paths that lead to one directory. Unlike Kafka, where the second meta.properties replaces
// the first.
func (st *Storage) checkDistinct() error {
	var infos []fs.FileInfo
	for i, d := range st.dirs {
		info, _ := st.fs.Stat(d.Path) // read reports a failure
		for j, other := range infos {
			if os.SameFile(info, other) {
				return &problem.Problem{
					What:  fmt.Sprintf("%s and %s are the same directory", st.dirs[j].Path, st.dirs[i].Path),
					Where: st.config.File,
					Fix:   "remove one of them from the log directories",
				}
			}
		}
		infos = append(infos, info)
	}
	return nil
}

// checkContents reads the contents of the log directories, and refuses a misplaced log, topics and subdirectories.
func (st *Storage) checkContents() error {
	var lost []string
	var errs []error
	for _, d := range st.dirs {
		if d.offline != nil || d.Missing {
			continue
		}
		if err := st.readContents(d); err != nil {
			errs = append(errs, st.fail(d, "read", d.Path, err))
			continue
		}
		if d.contents.hasLostFound {
			lost = append(lost, d.Path)
		}
		c := &d.contents
		switch {
		case d.State != metaprops.Formatted: // chooseMissing reports its contents
		case c.topics != "":
			errs = append(errs, &problem.Problem{
				What:  "a log directory has a partition of a topic, but a kstorage node cannot store topics",
				Where: c.topics,
				Fix:   "run Apache Kafka on these directories, or give this node its own directories",
			})
		case c.data != "":
			errs = append(errs, &problem.Problem{
				What:  "a log directory has a subdirectory that is not a partition",
				Where: c.data,
				Fix:   logdir.FixSubdirectory(st.fs, d.Path),
			})
		}
	}
	if p := storedlog.MisplacedLog(st.fs, st.usable(), st.config.NodeID); p != nil {
		p.Where = st.config.File
		errs = append(errs, p)
	}
	if len(lost) > 0 {
		st.log.Info("Ignoring lost+found; a Kafka broker refuses to start with it", "dirs", strings.Join(lost, ", "))
	}
	return errors.Join(errs...)
}

// usable returns the directories that are not offline.
func (st *Storage) usable() metaprops.Ensemble {
	return st.ensembleOf(slices.DeleteFunc(slices.Clone(st.dirs), func(d *logDir) bool { return d.offline != nil }))
}

// dataFile matches the files that only a node writes to a log directory or a partition.
var dataFile = regexp.MustCompile(`^\d{20}[-.]|-checkpoint$`)

func (st *Storage) readContents(d *logDir) error {
	entries, err := st.fs.ReadDir(d.Path)
	if err != nil {
		return err
	}
	c := &d.contents
	for _, entry := range entries {
		name, path := entry.Name(), disk.Join(d.Path, entry.Name())
		isDir := entry.IsDir()
		if entry.Type()&fs.ModeSymlink != 0 {
			info, err := st.fs.Stat(path)
			isDir = err == nil && info.IsDir()
		}
		switch {
		case name == checkpoint.MetadataDir && isDir:
			c.metadata = path
			log, err := st.fs.ReadDir(path)
			if err != nil {
				return err
			}
			c.hasLog = len(log) > 0
		case name == "lost+found" && isDir:
			c.hasLostFound = true
		case logdir.IsPartition(st.fs, d.Path, entry):
			c.topics = path
		case isDir, d.State == metaprops.Empty && dataFile.MatchString(name):
			c.data = path
		}
	}
	return nil
}

// chooseMissing returns the directories that get their first meta.properties.
func (st *Storage) chooseMissing() ([]*logDir, error) {
	empty := st.online(metaprops.Empty)
	if len(st.online(metaprops.Formatted)) == 0 {
		return empty, st.checkFirstStart(empty)
	}
	var errs []error
	for _, d := range empty {
		if d.isMetadata && st.config.IsController {
			errs = append(errs, st.lostMetadata(d))
			continue
		}
		errs = append(errs, st.lostProperties(d))
	}
	return empty, errors.Join(errs...)
}

// fixLostProperties returns the fix for a directory that has data, but no meta.properties.
func (st *Storage) fixLostProperties(d *logDir) string {
	return storedlog.FixLostProperties(st.fs, st.ensembleOf(st.dirs), d.Path, st.config.NodeID)
}

// checkFirstStart refuses a node without a formatted directory if the node may have run before.
func (st *Storage) checkFirstStart(empty []*logDir) error {
	var failed, paths []string
	causes := []error{metaprops.ErrNotFormatted}
	for _, d := range st.dirs {
		if d.offline != nil {
			failed, causes = append(failed, d.offline.Error()), append(causes, d.offline)
		}
		paths = append(paths, d.Path)
	}
	if len(failed) > 0 {
		// An offline directory may be formatted. Without its ids, the node would start as a new one.
		return &problem.Problem{
			Verbatim: true,
			What:     metaprops.ErrNotFormatted.Error(),
			Where:    strings.Join(failed, "; "),
			Fix:      "repair these directories: the first start of a node needs all its log directories",
			Err:      errors.Join(causes...),
		}
	}
	if metadata := st.metadata(); st.config.IsController && metadata.contents.hasLog {
		return &problem.Problem{
			Verbatim: true, Err: metaprops.ErrNotFormatted, Where: strings.Join(paths, ", "),
			What: fmt.Sprintf("%s But %s exists: this controller was formatted before, or its format was interrupted.",
				metaprops.ErrNotFormatted, metadata.contents.metadata),
			Fix: st.fixLogWithoutProperties(metadata),
		}
	}
	var errs []error
	for _, d := range empty {
		errs = append(errs, st.lostProperties(d))
	}
	return errors.Join(errs...)
}

// fixLogWithoutProperties begins with the likelier cause. format writes no segment, so a node that has one has run.
func (st *Storage) fixLogWithoutProperties(metadata *logDir) string {
	files, _ := storedlog.List(st.fs, metadata.contents.metadata) // without the list, both causes remain
	if len(files.Segments) > 0 {
		return st.fixLostProperties(metadata)
	}
	return fmt.Sprintf("if %v was interrupted, run it again\n%s", shell.Kstorage("format"), st.fixLostProperties(metadata))
}

// lostProperties refuses a directory that has data, but no meta.properties.
func (st *Storage) lostProperties(d *logDir) error {
	c := &d.contents
	where := cmp.Or(c.topics, c.data)
	if c.hasLog {
		where = cmp.Or(c.topics, c.metadata)
	}
	if where == "" {
		return nil
	}
	return &problem.Problem{
		Verbatim: true,
		What:     fmt.Sprintf("No `meta.properties` found in %s, and the directory is not empty", d.Path),
		Where:    where,
		Fix:      st.fixLostProperties(d),
	}
}

// lostMetadata refuses to start a controller without its metadata directory: a voter without its log can undo commits.
func (st *Storage) lostMetadata(d *logDir) error {
	others := st.online(metaprops.Formatted)
	e := &problem.Problem{
		Verbatim: true,
		What: fmt.Sprintf("No `meta.properties` found in %s, the metadata directory of this controller, "+
			"but its other directories are formatted", d.Path),
		Where: others[0].Path + " is formatted",
		Fix:   "check that the disk is mounted. If it is lost:\n" + logdir.FixLostLog,
	}
	if d.contents.hasLog {
		e.Where = d.contents.metadata
		e.Fix = st.fixLostProperties(d)
	}
	return e
}
