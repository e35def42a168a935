package storedlog

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/raftlog"
	"kstorage/metaprops"
)

// Copy is one node's copy of the metadata log.
type Copy struct {
	Path        string `json:"path"` // of the log directory
	NodeID      int32  `json:"nodeId"`
	Role        string `json:"role"` // controller, broker, or "" if the metadata does not know the node
	ClusterID   string `json:"clusterId"`
	DirectoryID string `json:"directoryId"`

	Epoch        int32   `json:"epoch"` // of the last record
	EndOffset    int64   `json:"endOffset"`
	Snapshot     int64   `json:"snapshotEndOffset"` // of the newest one; 0: there is none
	HighestEpoch int32   `json:"highestEpoch"`      // in any file of the node
	Voters       []Voter `json:"voters"`
	Marks        []Mark  `json:"marks"`
	LastMillis   int64   `json:"lastMillis"` // when the last record was written, since the Unix epoch
	Unfinished   bool    `json:"unfinished"` // the log ends in an open transaction, which Image leaves out
	Corrupt      bool    `json:"damaged"`    // the node cannot start, and the log may have had more records
	Strays       int     `json:"strays"`     // directories of partitions that the cluster does not know
	Backup       bool    `json:"backup"`     // it has snapshots only, so it is not the directory of a node
	// Problems are those of this copy alone.
	Problems []*problem.Problem `json:"problems"`

	// These are zero in a Copy that was decoded from JSON.
	Image     *metadata.Image `json:"-"` // nil if ReplayErr is set; also if Corrupt is set, except after Salvage
	ReplayErr error           `json:"-"` // the first record that is unknown, or contradicts earlier ones
	Dynamic   bool            `json:"-"` // the voters are in the metadata log
	Recovered raft.Recovered  `json:"-"` // what a starting node would find in the log, unless Resumed is set
	Resumed   bool            `json:"-"` // Salvage has used records after the snapshot that a start would not reach
	IdleFrom  int64           `json:"-"` // from this offset on, the log has only no-ops and control records

	corruptions map[*problem.Problem]*raftlog.CorruptError // the cause of each problem that is a corrupt file
}

// KeptPrefix begins the name of the directory, in that of the metadata log, to which a recovery links the old files.
// The epoch of the recovery follows. Kafka ignores the directory.
const KeptPrefix = "before-recovery-"

// EpochJump is how much the epoch of a recovered cluster is above all that were seen before. The leaders of the old
// quorum would need a million elections to get there.
const EpochJump = 1_000_000

// RecoveredBetween reports whether a recovery separates two epochs.
func RecoveredBetween(earlier, later int32) bool { return int64(later)-int64(earlier) > EpochJump/2 }

// Voter is a voter of the quorum.
type Voter struct {
	NodeID      int32    `json:"nodeId"`
	DirectoryID string   `json:"directoryId"`
	Addresses   []string `json:"addresses"`
}

// VoterOf converts a voter of the consensus core.
func VoterOf(v raft.Voter) Voter {
	out := Voter{NodeID: int32(v.Key.NodeID), DirectoryID: kafkaid.Optional(v.Key.DirectoryID), Addresses: []string{}}
	for _, e := range v.Endpoints {
		out.Addresses = append(out.Addresses, e.Address())
	}
	return out
}

// Mark is the checksum of a batch. Two copies of one log have the same checksum at the same offset and epoch.
type Mark struct {
	Offset int64  `json:"offset"` // the last one of a batch
	Epoch  int32  `json:"epoch"`
	CRC    uint32 `json:"crc"`
}

// markEvery is the distance between marks, in offsets. The first batch of each epoch also has a mark.
const markEvery = 4096

// Read reads the copy in a log directory, or in the directory of its metadata log. An error means that there is no
// readable copy. Corruption is no error: see Copy.Problems. A corrupt copy has no image, because the caller would take
// the records that are left for the node's whole state.
func Read(fsys disk.FS, path string) (*Copy, error) {
	c, err := readCopy(fsys, path, (*Copy).open, nil)
	if err == nil && c.Corrupt {
		c.Image = nil
	}
	return c, err
}

// Salvage is Read for a caller that wants what is left of a corrupt log. The image then lacks an unknown number of
// records, perhaps all. If the newest snapshot covers the corruption, the image has the records after that snapshot.
func Salvage(fsys disk.FS, path string, progress Progress) (*Copy, error) {
	return readCopy(fsys, path, (*Copy).openAndResume, progress)
}

// opener opens the log of a copy, and adds its corruptions to the copy.
type opener func(*Copy, disk.FS, Progress) (*raftlog.Log, raft.Recovered, error)

func readCopy(fsys disk.FS, path string, open opener, progress Progress) (*Copy, error) {
	defer progress.Show("")
	path = filepath.Clean(path)
	if filepath.Base(path) == checkpoint.MetadataDir {
		path = filepath.Dir(path)
	}
	if _, err := fsys.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil, &problem.Problem{
			What: path + " does not exist",
			Fix:  "correct the path; if the path is right, check that its disk is mounted",
			Err:  err,
		}
	}
	if _, err := fsys.Stat(filepath.Join(path, checkpoint.MetadataDir)); errors.Is(err, fs.ErrNotExist) {
		return nil, &problem.Problem{
			What:  path + " has no metadata log",
			Where: filepath.Join(path, checkpoint.MetadataDir) + ": " + disk.Reason(err),
			Fix:   fixNoLog(fsys, path),
			Err:   err,
		}
	}
	c, err := readStable(fsys, path, open, progress)
	if err != nil {
		return nil, unreadableLog(path, err)
	}
	return c, nil
}

func unreadableLog(path string, err error) error {
	p := &problem.Problem{
		What: "cannot read the metadata log in " + path, Where: err.Error(), Err: err,
		Fix: "copy the directory again, or use that of another node",
	}
	switch failed, hasPath := errors.AsType[*fs.PathError](err); {
	case hasPath && errors.Is(err, fs.ErrPermission):
		p.Where = failed.Path + ": " + disk.Reason(err)
		p.Fix = "run the command as the owner of the files, or as root"
	case errors.Is(err, errNewerKafka):
		p.Fix = metadata.FixNewer + "; the log is intact, so keep it"
	}
	return p
}

func fixNoLog(fsys disk.FS, path string) string {
	const passOther = "pass the directory of metadata.log.dir, or the first of log.dirs; "
	switch ReadMigration(fsys, metaprops.Load(nil, path, fsys)).Stage {
	case NeverMigrated:
		return "this broker was never migrated, so ZooKeeper has its metadata: see docs/migration.md"
	case LogMissing:
		return passOther + "after a rollback of the migration, ZooKeeper has the metadata"
	}
	return passOther + "a node that has never run has no log\n" +
		"if this is that directory, and its node has run, the log is lost: see docs/replace-a-disk.md"
}

func readStable(fsys disk.FS, path string, open opener, progress Progress) (c *Copy, err error) {
	untilStable(func() error {
		c, err = read(fsys, path, open, progress)
		if err != nil {
			return err
		}
		return problem.Join(c.Problems)
	})
	return c, err
}

// untilStable repeats a failed read until it fails twice in the same way. A running node changes its files during a
// read, which can look like corruption.
func untilStable(read func() error) {
	const attempts = 10
	before := ""
	for range attempts {
		failure := read()
		if failure == nil || failure.Error() == before {
			return
		}
		before = failure.Error()
		time.Sleep(time.Second)
	}
}

func read(fsys disk.FS, path string, open opener, progress Progress) (*Copy, error) {
	c := &Copy{Path: path, NodeID: int32(raft.None), Marks: []Mark{}, Problems: []*problem.Problem{}}
	d := metaprops.Load([]string{path}, path, fsys).Dirs[0]
	if d.State == metaprops.Formatted {
		c.ClusterID = d.Properties.ClusterID
		c.NodeID = d.Properties.NodeID // NoNode equals raft.None
		c.DirectoryID = kafkaid.Optional(uuid.UUID(d.Properties.DirectoryID))
	} else {
		c.problem("there is no usable meta.properties", d.File(),
			"copy the node's meta.properties there: it identifies the log")
	}
	entries, err := fsys.ReadDir(path)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), "-stray") {
			c.Strays++
		}
	}
	files, err := fsys.ReadDir(filepath.Join(path, checkpoint.MetadataDir))
	if err != nil {
		return nil, err
	}
	log, recovered, err := open(c, fsys, progress)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	c.Recovered = recovered
	c.EndOffset = int64(recovered.LogEnd)
	c.HighestEpoch = int32(recovered.QuorumState.Epoch)
	for _, e := range recovered.EpochStarts {
		c.HighestEpoch = max(c.HighestEpoch, int32(e.Epoch))
	}
	if err := c.replay(fsys, log, recovered, progress); err != nil {
		return nil, err
	}
	// A node that has run has a segment. One that was just recovered may have none.
	c.Backup = c.Snapshot > 0 && !slices.ContainsFunc(files, func(e fs.DirEntry) bool {
		return strings.HasSuffix(e.Name(), ".log") || strings.HasPrefix(e.Name(), KeptPrefix)
	})
	c.setVoters(recovered)
	c.setRole()
	if d.State == metaprops.Formatted {
		c.checkDirectoryID(d)
	}
	return c, nil
}

// open opens the log. It adds a problem for each corruption, and retries without the corrupt part.
func (c *Copy) open(fsys disk.FS, progress Progress) (*raftlog.Log, raft.Recovered, error) {
	dir := filepath.Join(c.Path, checkpoint.MetadataDir)
	view := readOnlyFS{FS: fsys, ends: map[string]int64{}}
	reason := ""
	for {
		log, recovered, err := raftlog.Open(meterOpening(view, dir, progress), dir, raftlog.Config{})
		corruption, ok := errors.AsType[*raftlog.CorruptError](err)
		if !ok {
			return log, recovered, err
		}
		if !c.Corrupt {
			if err := checkRelease(fsys, dir); err != nil {
				return nil, recovered, err
			}
		}
		if view.hides(corruption.File) {
			return nil, recovered, err
		}
		if corruption.Reason != reason { // each segment may lack the same snapshot
			c.addCorruption(corruption)
		}
		c.Corrupt = true
		reason = corruption.Reason
		if err := view.hide(corruption); err != nil {
			return nil, recovered, err
		}
	}
}

// openAndResume is open, but it also uses the intact batches after the newest snapshot if a corruption hides them.
func (c *Copy) openAndResume(fsys disk.FS, progress Progress) (*raftlog.Log, raft.Recovered, error) {
	log, recovered, err := c.open(fsys, progress)
	if err != nil {
		return nil, recovered, err
	}
	view, err := resumeAfterSnapshot(fsys, filepath.Join(c.Path, checkpoint.MetadataDir), recovered)
	if view == nil && err == nil {
		return log, recovered, nil
	}
	log.Close()
	if err != nil {
		return nil, recovered, err
	}
	c.Resumed = true
	rest := Copy{Path: c.Path} // its problems are dropped: they would name a segment that exists only in the view
	return rest.open(view, progress)
}

func (c *Copy) addCorruption(corruption *raftlog.CorruptError) {
	p := CorruptLog(corruption, logdir.FixLostLog)
	c.Problems = append(c.Problems, p)
	if c.corruptions == nil {
		c.corruptions = map[*problem.Problem]*raftlog.CorruptError{}
	}
	c.corruptions[p] = corruption
}

var errNewerKafka = errors.New("only a newer Kafka writes that")

// checkRelease fails if a log that cannot be opened is intact, but too new. An unknown control record or version of
// quorum-state would pass for corruption, whose fixes give up records.
func checkRelease(fsys disk.FS, dir string) error {
	var o Outline
	_, err := openAndLoad(readOnlyFS{FS: fsys}, dir, o.load)
	if err != nil || o.Skipped.What == "" {
		return nil
	}
	return fmt.Errorf("it has %s, and %w", o.Skipped.What, errNewerKafka)
}

// readBytes is how much of the log is read at once.
const readBytes = 1 << 20

// replay builds the image, and sets the marks.
func (c *Copy) replay(fsys disk.FS, log *raftlog.Log, recovered raft.Recovered, progress Progress) error {
	loader := metadata.NewLoader(metadata.SnapshotPolicy{}, 0)
	if n := len(recovered.Snapshots); n > 0 && recovered.Snapshots[n-1].ID.EndOffset > 0 {
		id := recovered.Snapshots[n-1].ID
		c.Snapshot = int64(id.EndOffset)
		c.Epoch = int32(id.Epoch)
		c.LastMillis = recovered.Snapshots[n-1].LastContainedLogTime
		in, err := fsys.Open(log.SnapshotPath(id))
		if err != nil {
			return err
		}
		defer in.Close()
		loaded := progress.start("Loading the snapshot", recovered.Snapshots[n-1].SizeBytes)
		c.setReplayErr(loader.LoadSnapshot(loaded.count(in), log.SnapshotPath(id), id, 0))
	}
	c.IdleFrom = int64(max(recovered.LogStart, 0))
	replayed := progress.start("Replaying the log", log.SizeBytes())
	for next := max(recovered.LogStart, 0); next < recovered.LogEnd; {
		batches, err := log.Read(raft.LogRange{From: next, End: recovered.LogEnd, MaxBytes: readBytes})
		if err != nil {
			return err
		}
		replayed.add(int64(len(batches)))
		for rest := batches; len(rest) > 0; {
			b := record.PeekBatch(rest)
			c.mark(&b)
			if !isIdle(&b, rest) {
				c.IdleFrom = b.LastOffset() + 1
			}
			next = raft.Offset(b.LastOffset()) + 1
			if next <= loader.NextOffset() { // the snapshot has it
				batches = rest[b.Size:]
			}
			rest = rest[b.Size:]
		}
		if c.ReplayErr == nil && len(batches) > 0 {
			c.setReplayErr(loader.Replay(batches))
		}
	}
	c.HighestEpoch = max(c.HighestEpoch, c.Epoch)
	if c.ReplayErr == nil {
		c.Image = loader.Image()
		_, c.Unfinished = loader.InTransaction()
	}
	return nil
}

// isIdle reports whether the batch at the start of data changes no metadata. header is its header.
func isIdle(header *record.Batch, data []byte) bool {
	if header.Control {
		return true
	}
	if header.LastOffset() != header.BaseOffset { // a leader writes each no-op alone
		return false
	}
	b, err := record.DecodeBatch(data)
	if err != nil {
		return false
	}
	for e, err := range b.Entries() {
		if err != nil {
			return false
		}
		if m, _ := record.Peek(e.Value); m != record.NoOpMessage {
			return false
		}
	}
	return true
}

func (c *Copy) setReplayErr(err error) {
	if err == nil {
		return
	}
	c.ReplayErr = err
	fix := "use the release of kstorage that matches the cluster"
	if metadata.IsNewer(err) {
		fix = metadata.FixNewer
	}
	c.problem("the metadata cannot be read to its end", err.Error(),
		fix+"; if Apache Kafka cannot read it either, use another node's copy")
}

func (c *Copy) mark(b *record.Batch) {
	if last := b.LastOffset(); b.LeaderEpoch != c.Epoch || b.BaseOffset/markEvery != (last+1)/markEvery {
		c.Marks = append(c.Marks, Mark{last, b.LeaderEpoch, b.CRC})
	}
	c.Epoch = b.LeaderEpoch
	c.LastMillis = b.Timestamp
}

// setVoters finds the newest voter set.
func (c *Copy) setVoters(recovered raft.Recovered) {
	version, newest := recovered.Quorum()
	c.Dynamic = version > 0
	if c.Dynamic && newest == nil && c.EndOffset > 0 {
		c.problem("the metadata log has no voter set, although kraft.version is "+fmt.Sprint(version), c.Path,
			"use the copy of another node")
	}
	if !c.Dynamic { // the files have only the ids of static voters, and their registrations have the addresses
		ids := recovered.QuorumState.Voters
		if len(ids) == 0 { // as on a node that has only controller.quorum.bootstrap.servers
			ids = LastElection(recovered)
		}
		for _, id := range ids {
			v := raft.Voter{Key: raft.ReplicaKey{NodeID: id}}
			if r := c.registration(int32(id)); r != nil {
				for _, e := range r.Endpoints {
					v.Endpoints = append(v.Endpoints, raft.Endpoint{Host: e.Host, Port: e.Port})
				}
			}
			newest = append(newest, v)
		}
	}
	c.Voters = []Voter{}
	for _, v := range newest {
		c.Voters = append(c.Voters, VoterOf(v))
	}
	slices.SortFunc(c.Voters, func(a, b Voter) int { return cmp.Compare(a.NodeID, b.NodeID) })
}

// checkDirectoryID compares the id of a formatted directory with what its log says.
func (c *Copy) checkDirectoryID(d metaprops.Dir) {
	_, voters := c.Recovered.Quorum()
	if p := LostVote(d, nil, voters); p != nil {
		c.Problems = append(c.Problems, p)
	}
	if c.Image == nil {
		return
	}
	if p := CopiedDisk(d, c.Image.Brokers()); p != nil {
		c.Problems = append(c.Problems, p)
	}
}

// LastElection returns the voters of the last election in the log, or nil.
func LastElection(recovered raft.Recovered) (ids []raft.NodeID) {
	for _, b := range recovered.Control {
		for _, r := range b.Control {
			if election, ok := r.(raft.LeaderChange); ok {
				ids = election.Voters
			}
		}
	}
	return ids
}

// registration returns the registration of a controller, or nil.
func (c *Copy) registration(id int32) *metadata.Controller {
	if c.Image == nil {
		return nil
	}
	return c.Image.Controller(id)
}

func (c *Copy) setRole() {
	votes := slices.ContainsFunc(c.Voters, func(v Voter) bool { return v.NodeID == c.NodeID })
	switch {
	case votes, c.registration(c.NodeID) != nil:
		c.Role = "controller"
	case c.Image != nil && c.Image.Broker(c.NodeID) != nil:
		c.Role = "broker"
	}
}

func (c *Copy) problem(what, where, fix string) {
	c.Problems = append(c.Problems, &problem.Problem{What: what, Where: where, Fix: fix})
}
