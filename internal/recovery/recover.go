package recovery

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"kstorage/checkpoint"
	"kstorage/internal/config"
	"kstorage/internal/controller"
	"kstorage/internal/disk"
	"kstorage/internal/metadata"
	"kstorage/internal/problem"
	"kstorage/internal/raft"
	"kstorage/internal/snapshot"
	"kstorage/internal/storedlog"
)

// Options describe the controller to recover, and what the operator has confirmed.
type Options struct {
	Controller       raft.Voter        // the node, its directory id, and the addresses of its listeners
	Directory        string            // the log directory with its metadata log
	StaticVoters     []storedlog.Voter // controller.quorum.voters; none: the voters are in the metadata
	BootstrapServers []string          // controller.quorum.bootstrap.servers
	ClusterIDs       []string          // the furthest copy must have each one that is not ""
	Lost             []int32           // nodes whose disks will not come back
	Stopped          []int32           // controllers that the operator knows to be stopped
	Attempts         Attempts          // from Survey.Probe
	NowMillis        int64             // since the Unix epoch
}

func (o Options) self() int32 { return int32(o.Controller.Key.NodeID) }

func (o Options) declaresStopped(id int32) bool {
	return slices.Contains(o.Stopped, id) || slices.Contains(o.Lost, id)
}

// NewOptions returns the options that follow from the configuration of a controller.
func NewOptions(conf *config.Config, controller raft.Voter) Options {
	o := Options{Controller: controller, Directory: filepath.Clean(conf.MetadataLogDir)}
	for _, v := range conf.QuorumVoters {
		o.StaticVoters = append(o.StaticVoters, storedlog.Voter{NodeID: v.NodeID, Addresses: []string{v.Text()}})
	}
	for _, a := range conf.BootstrapServers {
		o.BootstrapServers = append(o.BootstrapServers, a.Text())
	}
	return o
}

// Plan is a recovery that has not happened yet.
type Plan struct {
	From       *storedlog.Copy
	File       string // that will be added
	Recovered  bool   // there is nothing to do: the node is the only voter already
	Topics     int
	Partitions int
	Unchecked  []int32 // controllers that could not be checked, and that the operator has declared stopped
	Lost       []int32 // the brokers that the recovery removes from all partitions

	logDir string
	header snapshot.Header
	image  *metadata.Image
}

// Plan plans a recovery from the furthest copy, with the controller of o as the only voter. Errors are joined
// *problem.Problem values: reasons why the cluster could lose more than it has lost already.
func (s *Survey) Plan(o Options) (*Plan, error) {
	for _, c := range s.Copies {
		if c.Path == o.Directory && c.Corrupt {
			logDir := filepath.Join(c.Path, checkpoint.MetadataDir)
			return nil, newProblem("the metadata log of this node is corrupt, so the node cannot start",
				c.Problems[0].Where,
				"move "+logDir+" to a new directory outside log.dirs, copy meta.properties there, and pass it with --from\n"+
					"do not start the node before it is recovered")
		}
	}
	if err := s.requireMetadata(o); err != nil {
		return nil, err
	}
	from := s.Copies[0]
	p := &Plan{From: from, logDir: filepath.Join(o.Directory, checkpoint.MetadataDir)}
	alone := reflect.DeepEqual(from.Voters, []storedlog.Voter{storedlog.VoterOf(o.Controller)})
	notStarted := from.Epoch-int32(from.Recovered.QuorumState.Epoch) > epochJump/2 // since a recovery
	recoveredStatic := notStarted && !from.Dynamic
	if from.Path == o.Directory && !from.Backup && (alone || recoveredStatic) {
		p.Recovered = true
		return p, cmp.Or(problem.Join(s.lostRecords()), requireClusterID(from, o))
	}
	unchecked, live := s.refuseLive(o)
	if err := problem.Join(append(live, s.refuse(o)...)); err != nil {
		return nil, err
	}
	p.Unchecked = unchecked
	for _, id := range o.Lost {
		if from.Image.Broker(id) != nil {
			p.Lost = append(p.Lost, id)
		}
	}
	epoch := int32(0)
	for _, c := range s.Copies {
		epoch = max(epoch, c.HighestEpoch)
	}
	if epoch > math.MaxInt32-3*epochJump {
		return nil, newProblem(fmt.Sprintf("the epoch %d is too high for another recovery", epoch), from.Path,
			"keep these disks, and bootstrap a new cluster on other ones: see docs/backup.md")
	}
	if err := requireClusterID(from, o); err != nil {
		return nil, err
	}
	// The time makes two recoveries of one cluster differ, on two survivors or after an undo: replicas could not
	// distinguish two leaders of the same epoch.
	id := snapshot.ID{EndOffset: from.EndOffset + 1, Epoch: epoch + epochJump + int32(o.NowMillis%epochJump)}
	p.File = filepath.Join(p.logDir, id.String())
	p.header = snapshot.Header{LeaderEpoch: id.Epoch, AppendTime: o.NowMillis, LastContainedLogTime: from.Image.Timestamp}
	if from.Dynamic {
		p.header.KRaftVersion = 1
		p.header.Voters = []raft.Voter{o.Controller}
	}
	// Otherwise the lost brokers would lead until the first controller fences them.
	p.image = controller.Without(from.Image, p.Lost)
	p.Topics, p.Partitions = p.image.Topics()
	return p, nil
}

// requireClusterID refuses a copy of another cluster. A copy without an id matches no id.
func requireClusterID(from *storedlog.Copy, o Options) error {
	for _, id := range o.ClusterIDs {
		if id != "" && id != from.ClusterID {
			return newProblem(fmt.Sprintf("the cluster id is %s, not %s", from.ClusterID, id), from.Path,
				"check that this is the right machine")
		}
	}
	return nil
}

// requireMetadata refuses copies of which even the furthest has no metadata.version.
func (s *Survey) requireMetadata(o Options) error {
	if len(s.Copies) > 0 {
		from := s.Copies[0]
		if from.Image == nil || from.Image.MetadataVersion() != 0 {
			return nil
		}
		if p, ok := errors.AsType[*problem.Problem](from.Image.CheckVersion()); ok {
			return newProblem(p.What, from.Path, "keep all copies: kstorage cannot recover a cluster at this level\n"+
				"if a majority of the controllers can start, "+metadata.FixOldVersion)
		}
	}
	return newProblem("there is no metadata to recover the cluster from", o.Directory,
		"pass the metadata directory of another node with --from: every broker has one")
}

// refuse returns the problems of the copies that forbid a recovery.
func (s *Survey) refuse(o Options) []*problem.Problem {
	from := s.Copies[0]
	problems := slices.Concat(s.otherClusters(), s.otherHistories())
	for _, c := range s.Copies {
		if c.NodeID < 0 || (c == from && c.ReplayErr != nil) {
			problems = append(problems, c.Problems...)
		}
	}
	switch {
	case from.ReplayErr != nil: // its state is unknown, and the loop has added that problem
	case from.Image == nil:
		problems = append(problems, newProblem("the newest copy is not on this machine", from.Path, fmt.Sprintf(
			"copy meta.properties and the directory %s of node %d to a local directory, and pass that with --from",
			checkpoint.MetadataDir, from.NodeID)))
	default:
		problems = append(problems, s.refuseState(o)...)
	}
	return problems
}

// refuseState returns the problems in the image of the furthest copy that forbid a recovery.
func (s *Survey) refuseState(o Options) (problems []*problem.Problem) {
	from := s.Copies[0]
	if p, ok := errors.AsType[*problem.Problem](from.Image.CheckMigration()); ok {
		problems = append(problems, newProblem(p.What, from.Path,
			"ZooKeeper still has the metadata: revert the brokers to ZooKeeper mode, as Kafka 3.9 documents it"))
	}
	var voters []int32
	for _, v := range o.StaticVoters {
		voters = append(voters, v.NodeID)
	}
	if !from.Dynamic && !slices.Equal(voters, []int32{o.self()}) {
		problems = append(problems, newProblem(
			"controller.quorum.voters defines this static quorum, and this node is not its only voter",
			"controller.quorum.voters: "+idList(voters),
			"list only this node in its own controller.quorum.voters; other nodes need no change"))
	}
	if unseen := s.unseenBrokers(o); len(unseen) > 0 {
		list := idList(unseen)
		problems = append(problems, newProblem("brokers "+list+" may have newer metadata than the copies here", from.Path,
			"pass their metadata with --from: a fresh copy of the directory, "+
				"or the output of kstorage check --json on it\nif their disks are lost: --lost "+
				idList(append(unseen, o.Lost...))))
	}
	return problems
}

// freshMillis is how much older the copy of a broker in service can be than the newest: it is milliseconds behind it.
const freshMillis = 60_000

// unseenBrokers returns the other brokers that are not lost, and of which no whole and fresh copy is here. Fenced
// brokers count too, with a copy of any age: records that all copies here lack may have unfenced them.
func (s *Survey) unseenBrokers(o Options) (unseen []int32) {
	for _, b := range s.Copies[0].Image.Brokers() {
		seen := slices.ContainsFunc(s.Copies, func(c *storedlog.Copy) bool {
			fresh := b.Fenced || s.Copies[0].LastMillis-c.LastMillis < freshMillis
			return c.NodeID == b.ID && !c.Corrupt && !c.Backup && fresh
		})
		if !seen && !slices.Contains(o.Lost, b.ID) && b.ID != o.self() {
			unseen = append(unseen, b.ID)
		}
	}
	return unseen
}

// write carries out the plan. If it is interrupted, the directory is as before, or recovered. If it fails, it is as
// before. The caller holds the lock of the directory.
func (p *Plan) write(fsys disk.FS) (err error) {
	kept := filepath.Join(p.logDir, storedlog.KeptPrefix+fmt.Sprint(p.header.LeaderEpoch))
	temp := p.File + ".part"
	defer func() {
		if err != nil { // files that cannot be removed do no harm
			fsys.Remove(p.File)
			fsys.Remove(temp)
			entries, _ := fsys.ReadDir(kept)
			for _, e := range entries {
				fsys.Remove(filepath.Join(kept, e.Name()))
			}
			fsys.Remove(kept)
		}
	}()
	if err := fsys.MkdirAll(kept, 0o755); err != nil {
		return err
	}
	err = disk.Temp(fsys, temp, 0o400, func(out io.Writer) error {
		buffered := bufio.NewWriterSize(out, 1<<20)
		fill := func(w *snapshot.Writer) error { return p.image.WriteSnapshotAhead(w, epochJump) }
		return errors.Join(snapshot.Write(buffered, p.header, fill), buffered.Flush())
	})
	if err != nil {
		return err
	}
	if err := p.keepOld(fsys, kept); err != nil {
		return err
	}
	return disk.Replace(fsys, temp, p.File)
}

// keepOld links the files of the log into the directory kept, because the first start removes them.
func (p *Plan) keepOld(fsys disk.FS, kept string) error {
	entries, err := fsys.ReadDir(p.logDir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir() || strings.HasSuffix(e.Name(), ".part") {
			continue
		}
		err := fsys.Link(filepath.Join(p.logDir, e.Name()), filepath.Join(kept, e.Name()))
		if err != nil && !errors.Is(err, fs.ErrExist) { // an interrupted recovery has done it
			return err
		}
	}
	// The directory of the log may be new.
	return errors.Join(fsys.SyncDir(kept), fsys.SyncDir(p.logDir), fsys.SyncDir(filepath.Dir(p.logDir)))
}
