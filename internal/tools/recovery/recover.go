package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"kstorage/checkpoint"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/storedlog"
)

// Options describe the controller to recover, what the operator has confirmed, and what the network has shown.
type Options struct {
	Controller       raft.Voter        // the node, its directory id, and the addresses of its listeners
	Directory        string            // the log directory with its metadata log
	StaticVoters     []storedlog.Voter // controller.quorum.voters; none: the voters are in the metadata
	BootstrapServers []string          // controller.quorum.bootstrap.servers
	UsesMachineName  bool              // the configuration has no host for Controller
	AutoJoin         bool              // controller.quorum.auto.join.enable
	Secured          bool              // the controller listener has TLS or SASL
	Arguments        shell.Target      // the options that give a command the node's configuration
	IsBroker         bool              // it is a combined node
	BrokerListener   string            // its inter.broker.listener.name, or ""
	BrokerAddress    config.Listener   // what it advertises for that listener
	OwnReplicas      Replicas          // in its data directories

	From       []string // the values of --from
	ClusterIDs []string // each must be "", or the cluster id of the furthest copy
	Lost       []int32  // nodes whose metadata logs will not come back
	LostDisks  []int32  // nodes whose partitions will not come back either
	Stopped    []int32  // controllers that the operator knows to be stopped

	Timeout time.Duration // the value of --timeout; 0: defaultTimeout

	CleanShutdown evidence.Value[int64] // the epoch in which the node's broker has shut down cleanly

	Attempts  Attempts // to connect to the controllers, and to the brokers that were not heard
	Heard     Hearing
	NowMillis int64 // since the Unix epoch

	earlier evidence.Value[summary] // of the recovery that this run repeats
}

func (o Options) self() int32 { return int32(o.Controller.Key.NodeID) }

func (o Options) declaredLost() []int32 { return slices.Concat(o.Lost, o.LostDisks) }

func (o Options) declaresLost(id int32) bool { return slices.Contains(o.declaredLost(), id) }

func (o Options) declaresStopped(id int32) bool {
	return slices.Contains(o.Stopped, id) || o.declaresLost(id)
}

// lostOption returns --lost with the ids that the operator has passed, and more.
func (o Options) lostOption(more ...int32) string {
	return "--lost " + idList(slices.Concat(o.Lost, more))
}

// lostDisksOption returns --lost-disks with the ids that the operator has passed, and more.
func (o Options) lostDisksOption(more ...int32) string {
	return "--lost-disks " + idList(slices.Concat(o.LostDisks, more))
}

// stoppedOption returns --stopped with the ids that the operator has passed, and more.
func (o Options) stoppedOption(more ...int32) string {
	return "--stopped " + idList(slices.Concat(o.Stopped, more))
}

// NewOptions returns the options that follow from the configuration of a controller.
func NewOptions(conf *config.Config, controller raft.Voter) Options {
	o := Options{
		Controller: controller,
		Directory:  filepath.Clean(conf.MetadataLogDir),
		AutoJoin:   conf.AutoJoin,
		Secured:    conf.Protocols[conf.ControllerListener()] != "PLAINTEXT",
		Arguments:  conf.Arguments,
		IsBroker:   conf.IsBroker,
	}
	o.UsesMachineName = conf.AdvertisedControllerListeners[0].Host == ""
	if conf.IsBroker {
		o.BrokerListener = conf.BrokerListener
	}
	for _, l := range conf.AdvertisedListeners {
		if l.Name == o.BrokerListener {
			o.BrokerAddress = l
		}
	}
	for _, v := range conf.QuorumVoters {
		o.StaticVoters = append(o.StaticVoters, storedlog.Voter{NodeID: v.NodeID, Addresses: []string{v.Text()}})
	}
	for _, a := range conf.BootstrapServers {
		o.BootstrapServers = append(o.BootstrapServers, a.Text())
	}
	return o
}

// command returns the command line of recover with these copies, and without the cluster id.
func (o Options) command(from []string) shell.Command {
	command := o.Arguments.Kstorage("recover")
	for _, path := range from {
		command = command.WithOption("--from", path)
	}
	if len(o.Lost) > 0 {
		command = command.With("--lost", idList(o.Lost))
	}
	if len(o.LostDisks) > 0 {
		command = command.With("--lost-disks", idList(o.LostDisks))
	}
	if len(o.Stopped) > 0 {
		command = command.With("--stopped", idList(o.Stopped))
	}
	if o.Timeout != 0 {
		command = command.With("--timeout", o.Timeout.String())
	}
	return command
}

// Plan is a recovery that has not happened yet.
type Plan struct {
	From       *storedlog.Copy
	File       string // the snapshot that the recovery adds
	Recovered  bool   // there is nothing to do: the node is the only voter already
	Topics     int
	Partitions int
	Unchecked  []int32  // controllers that could not be checked, and that the operator has declared stopped
	Lost       []int32  // the brokers that the recovery fences
	LostDisks  []int32  // those of them that no election prefers any more
	Missing    []string // the replicas that the node has lost, if it still has others
	Strays     []string // the partitions that the node has, and the recovered metadata lacks
	Restarted  []int32  // the brokers that have started during the outage, and must stop before the node starts
	Silent     []int32  // those that have not called, and must stop too if they have restarted
	Offline    []string // the partitions that have no leader once the node runs
	Unheard    []int32  // only if Recovered: brokers that may have newer metadata
	Steps      []Step   // what is left to do afterwards

	// LostRecords names the copies from before an earlier recovery that have records which the recovery lacked. From has
	// followed that recovery, so this plan lacks them too.
	LostRecords []*problem.Problem

	logDir  string
	header  snapshot.Header
	image   *metadata.Image
	summary summary
}

// Plan plans a recovery from the furthest copy, with the controller of o as the only voter. Errors are joined
// *problem.Problem values: the reasons why a recovery could make the loss worse.
func (s *Survey) Plan(o Options) (*Plan, error) {
	unchecked, err := s.judgeControllers(o)
	if err != nil {
		return nil, err
	}
	if err := problem.Join(s.refuseBrokers(o)); err != nil {
		return nil, err
	}
	from := s.furthest()
	p := &Plan{From: from, Unchecked: unchecked, logDir: filepath.Join(o.Directory, checkpoint.MetadataDir)}
	if s.isRecovered(o) {
		p.Recovered = true
		p.Unheard = s.silentBrokers(o)
		if awaitsFirstStart(from) {
			p.Restarted = s.restartedBrokers(o)
		}
		p.Offline = offlineAfterStart(from.Image, o)
		p.Steps = s.steps(o, from.Image, p.Offline)
		return p, nil
	}
	p.LostRecords = s.recordsLeftOut()
	p.Lost = registered(o.declaredLost(), from.Image)
	p.LostDisks = o.lostDisks(from.Image)
	p.Restarted = s.restartedBrokers(o)
	epoch, err := s.recoveryEpoch(o)
	if err != nil {
		return nil, err
	}
	id := snapshot.ID{EndOffset: from.EndOffset + 1, Epoch: epoch} // the package comment explains the offset
	p.File = filepath.Join(p.logDir, id.String())
	p.header = snapshot.Header{LeaderEpoch: id.Epoch, AppendTime: o.NowMillis, LastContainedLogTime: from.Image.Timestamp}
	if from.Dynamic {
		p.header.KRaftVersion = 1
		p.header.Voters = []raft.Voter{o.Controller}
	}
	missing := o.missingReplicas(from.Image)
	p.Missing = slices.Sorted(maps.Values(missing))
	p.Strays = o.strayReplicas(from.Image)
	p.image = p.withoutLosses(from.Image, o.self(), missing)
	p.Topics, p.Partitions = p.image.Topics()
	p.Offline = offlineAfterStart(p.image, o)
	isRestarted := func(id int32) bool { return slices.Contains(p.Restarted, id) }
	p.Silent = slices.DeleteFunc(s.roster(o, p.image).stopsIfRestarted, isRestarted)
	p.Steps = s.steps(o, p.image, p.Offline)
	p.summary = s.summarize(o)
	return p, nil
}

// recoveryEpoch returns the epoch of the recovered log. It is far above every epoch that a copy or a broker knows, so
// that no old leader can overtake it.
func (s *Survey) recoveryEpoch(o Options) (int32, error) {
	var highest int32
	for _, c := range s.Copies {
		highest = max(highest, c.HighestEpoch)
	}
	for _, f := range o.Heard.Fetchers {
		highest = max(highest, int32(f.Epoch))
	}
	if highest > math.MaxInt32-3*storedlog.EpochJump {
		return 0, newProblem(fmt.Sprintf("the epoch %d is too high for another recovery", highest), s.furthest().Path,
			"keep these disks, and bootstrap a new cluster on other ones: see docs/backup.md")
	}
	// A cluster may be recovered twice, on two survivors or after an undo. The time gives these recoveries different
	// epochs, because replicas could not distinguish two leaders of the same epoch.
	return highest + storedlog.EpochJump + int32(o.NowMillis%storedlog.EpochJump), nil
}

// judgeControllers returns the reasons against a recovery that do not depend on the brokers. If there is none, the
// furthest copy has an image. unchecked is as in Plan.
func (s *Survey) judgeControllers(o Options) (unchecked []int32, err error) {
	if err := cmp.Or(s.requireOwnLog(o), s.requireMetadata(o)); err != nil {
		return nil, err
	}
	var problems []*problem.Problem
	if !s.isRecovered(o) {
		unchecked, problems = s.refuseLive(o)
		problems = append(problems, s.refuseCopies(o)...)
	}
	problems = append(problems, s.refuseLostRecords(o)...)
	if len(problems) > 0 {
		return nil, problem.Join(problems)
	}
	return unchecked, requireClusterID(s.furthest(), o)
}

// refuseLostRecords refuses copies with records that an earlier recovery lacks. The epoch of that recovery makes its
// snapshot the furthest copy, so this run would not use them.
func (s *Survey) refuseLostRecords(o Options) []*problem.Problem {
	canUndo := !o.earlier.IsUnknown()
	if !canUndo && !s.isRecovered(o) {
		return nil
	}
	problems := s.lostRecords()
	if canUndo {
		for _, p := range problems {
			p.Fix = "if you need these records, first run each undo command that recover has printed, " +
				"and then repeat this command"
		}
	}
	return problems
}

// recordsLeftOut is lostRecords for a plan that refuseLostRecords has let pass.
func (s *Survey) recordsLeftOut() []*problem.Problem {
	problems := s.lostRecords()
	for _, p := range problems {
		p.Fix = "if you need these records, do not go on with this plan, " +
			"and see \"If the plan leaves out records\" in docs/disaster-recovery.md"
	}
	return problems
}

// isRecovered reports whether the node has the furthest copy, and is its only voter.
func (s *Survey) isRecovered(o Options) bool {
	if !s.continuesOwnLog(o) || s.furthest().Resumed { // a mere start would discard the records after the snapshot
		return false
	}
	from := s.furthest()
	isOnlyVoter := reflect.DeepEqual(from.Voters, []storedlog.Voter{storedlog.VoterOf(o.Controller)})
	recoveredStatic := !from.Dynamic && awaitsFirstStart(from) // the snapshot of a static quorum has no voters
	return isOnlyVoter || recoveredStatic
}

// continuesOwnLog reports whether the node has the furthest copy, and that copy is readable.
func (s *Survey) continuesOwnLog(o Options) bool {
	if len(s.Copies) == 0 {
		return false
	}
	from := s.furthest()
	return from.Path == o.Directory && !from.Backup && from.Image != nil
}

// awaitsFirstStart reports whether the node of a copy was recovered, and has not run since.
func awaitsFirstStart(c *storedlog.Copy) bool {
	return storedlog.RecoveredBetween(int32(c.Recovered.QuorumState.Epoch), c.Epoch)
}

// requireOwnLog refuses a node whose own log is corrupt.
func (s *Survey) requireOwnLog(o Options) error {
	for _, c := range s.Copies {
		if c.Path == o.Directory && c.Corrupt {
			logDir := filepath.Join(c.Path, checkpoint.MetadataDir)
			return newProblem("the metadata log of this node is corrupt, so the node cannot start",
				c.Problems[0].Where,
				"move "+logDir+" to a new directory outside log.dirs, copy meta.properties there, and pass it with --from\n"+
					"do not start the node before it is recovered")
		}
	}
	return nil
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
	if len(s.Copies) == 0 {
		return noMetadataError(o)
	}
	from := s.furthest()
	if from.Image == nil { // refuseCopies explains why
		return nil
	}
	if from.Image.MetadataVersion() != 0 {
		return nil
	}
	if p := metadata.UnsupportedServer(from.Image.FinalizedFeatures()); p != nil {
		return newProblem(p.What, from.Path, p.Fix)
	}
	if p, ok := errors.AsType[*problem.Problem](from.Image.CheckVersion()); ok {
		return newProblem(p.What, from.Path, "keep all copies: kstorage cannot recover a cluster at this metadata.version\n"+
			"if a majority of the controllers can start, "+metadata.FixOldVersion)
	}
	return noMetadataError(o)
}

func noMetadataError(o Options) error {
	return newProblem("there is no metadata to recover the cluster from", o.Directory,
		"check that the node's disk is mounted\n"+
			"pass the metadata directory of another node with --from: every broker has one\n"+o.pipeCommand("BROKER"))
}

// refuseCopies returns the problems of the copies that forbid a recovery.
func (s *Survey) refuseCopies(o Options) []*problem.Problem {
	from := s.furthest()
	problems := slices.Concat(s.otherClusters(), s.otherHistories())
	for _, c := range s.Copies {
		isUnreadableSource := c == from && c.ReplayErr != nil
		if isUnreadableSource || !hasNodeID(c) { // a copy without meta.properties may be of any cluster
			problems = append(problems, c.Problems...)
		}
	}
	switch {
	case from.ReplayErr != nil: // its state is unknown, and the loop has added that problem
		return problems
	case from.Image == nil: // it is the output of check --json
		problems = append(problems, newProblem("the newest copy is not on this machine", from.Path, fmt.Sprintf(
			"copy meta.properties and the directory %s of node %d to a local directory, and pass that with --from",
			checkpoint.MetadataDir, from.NodeID)))
	default:
		problems = append(problems, s.refuseState(o)...)
	}
	return problems
}

// notOnlyStaticVoter refuses the list of a static quorum. A missing list may itself have caused the outage.
func (o Options) notOnlyStaticVoter(voters []int32) *problem.Problem {
	p := newProblem("controller.quorum.voters defines this static quorum, and this node is not its only voter",
		"controller.quorum.voters: "+idList(voters),
		"list only this node in its own controller.quorum.voters; other nodes need no change:\n"+
			"controller.quorum.voters="+o.ownVoterEntry())
	if len(voters) == 0 {
		p.Where = "controller.quorum.voters is missing"
		p.Fix = "if all voters have their disks, put that setting back as it was, and start them without a recovery\n" +
			"otherwise " + p.Fix
	}
	return p
}

// refuseState returns the problems in the image of the furthest copy that forbid a recovery.
func (s *Survey) refuseState(o Options) (problems []*problem.Problem) {
	from := s.furthest()
	if p, ok := errors.AsType[*problem.Problem](from.Image.CheckMigration()); ok {
		problems = append(problems, newProblem(p.What, from.Path,
			"ZooKeeper still has the metadata: revert the brokers to ZooKeeper mode, as Kafka 3.9 documents it"))
	}
	var voters []int32
	for _, v := range o.StaticVoters {
		voters = append(voters, v.NodeID)
	}
	if !from.Dynamic && !slices.Equal(voters, []int32{o.self()}) {
		problems = append(problems, o.notOnlyStaticVoter(voters))
	}
	if o.hasLostReplicas(from.Image) && !o.declaresLost(o.self()) {
		problems = append(problems, newProblem(
			fmt.Sprintf("node %d is also a broker, and its directories have none of its replicas", o.self()), o.Directory,
			"check that its disks are mounted\nif they are lost: "+o.lostDisksOption(o.self())))
	}
	return problems
}

// hasLostReplicas reports whether the metadata assigns replicas to this node, although its directories have none.
func (o Options) hasLostReplicas(image *metadata.Image) bool {
	return o.IsBroker && len(o.OwnReplicas) == 0 && image.Replicas(o.self()) > 0
}

// ownVoterEntry returns the node's entry in controller.quorum.voters.
func (o Options) ownVoterEntry() string {
	for _, v := range o.StaticVoters {
		if v.NodeID == o.self() {
			return fmt.Sprintf("%d@%s", v.NodeID, v.Addresses[0])
		}
	}
	return fmt.Sprintf("%d@%s", o.self(), o.address())
}

// address returns the address at which other nodes reach the controller.
func (o Options) address() string { return o.Controller.Endpoints[0].Address() }
