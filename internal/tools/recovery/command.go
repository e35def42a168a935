package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/tools/autoformat"
	"kstorage/internal/tools/client"
	"kstorage/metaprops"
)

// Stdin, in Command.From, stands for a tar stream of a metadata directory.
const Stdin = "-"

// Command is one run of recover.
type Command struct {
	Config    *config.Config // of the controller to recover
	From      []string       // metadata directories, reports of check --json, or Stdin
	Lost      []int32        // nodes whose metadata logs will not come back
	LostDisks []int32        // nodes whose partitions will not come back either
	Stopped   []int32        // controllers that the operator knows to be stopped
	ClusterID string         // confirms the plan; "": write nothing
	DryRun    bool           // write nothing, even if the plan is confirmed
	Timeout   time.Duration  // of the wait for the calls of a running broker; 0: the default

	// These are the command's access to the network, the machine and the operator.
	Dial          wire.DialFunc                              // connects, without TLS and SASL
	Listen        func(address string) (net.Listener, error) // binds a TCP address; nil: the real one
	Lookup        func(ctx context.Context, network, host string) ([]netip.Addr, error)
	Root          fs.FS // the root directory, for the mounted volumes; nil: none
	Stdin         io.Reader
	Random        io.Reader
	Now           func() time.Time
	LocalHostName func() string
	Progress      func(line string)
	FileProgress  storedlog.Progress // of reading and writing the metadata

	prober autoformat.Prober // set by Run
}

// Result is a recovery that is planned, or done.
type Result struct {
	*Plan
	Survey    *Survey
	Heard     []Position // of the running brokers
	Formatted []string   // the directories that the recovery formats
	Written   bool       // by this run
	Confirm   string     // the command that carries out the plan
	Warnings  []string
}

// target is the disk of the controller to recover: a *Directory if it is formatted, else an *emptyNode.
type target interface{ Write(disk.FS, *Plan) error }

// Run gathers the evidence, judges it, and carries out the plan if it is confirmed. Errors are joined *problem.Problem
// values, except for those of the file system.
func (c *Command) Run(ctx context.Context) (*Result, error) {
	if !c.Config.IsController {
		return nil, newProblem(fmt.Sprintf("node %d is not a controller", c.Config.NodeID),
			"process.roles, "+c.Config.Source("process.roles"), "pass the configuration of the controller to recover")
	}
	dirs := metaprops.Load(c.Config.LogDirs, c.Config.MetadataLogDir, nil)
	if p := storedlog.ReadMigration(disk.OS, dirs).Refusal(); p != nil {
		return nil, p
	}
	if p := storedlog.MisplacedLog(disk.OS, dirs, c.Config.NodeID); p != nil { // the recovery would miss that log
		return nil, p
	}
	c.prober = autoformat.NewProber(c.Config)
	if metaprops.Load(nil, c.Config.MetadataLogDir, nil).Dirs[0].State == metaprops.Empty {
		return c.runEmpty(ctx)
	}
	if c.Config.IsBroker { // the plan would miss the replicas in the real directory
		if err := logdir.RefuseUnreplacedFor("look for this node's replicas in", c.Config); err != nil {
			return nil, err
		}
	}
	if err := requireOwnDirectories(dirs, c.Config); err != nil {
		return nil, err
	}
	controller, err := client.ReadController(c.Config, c.LocalHostName)
	if err != nil {
		return nil, err
	}
	o := NewOptions(c.Config, controller.Voter())
	o.ClusterIDs = []string{controller.ClusterID}
	dir, err := Lock(o.Directory, o.Arguments)
	if err != nil {
		return nil, err
	}
	defer dir.Unlock()
	paths := c.From
	if dir.HasLog {
		paths = slices.Concat([]string{o.Directory}, c.From)
	}
	return c.run(ctx, dir, o, paths)
}

// runEmpty recovers a controller that is not formatted.
func (c *Command) runEmpty(ctx context.Context) (*Result, error) {
	if err := logdir.RefuseUnreplaced(c.Config); err != nil {
		return nil, err
	}
	if err := c.Config.CheckControllerLists(); err != nil {
		return nil, err
	}
	if err := autoformat.RequireMounted(c.Root, c.Config); err != nil {
		return nil, err
	}
	empty, err := readEmptyNode(disk.OS, c.Config, c.Random)
	if err != nil {
		return nil, err
	}
	voter, err := empty.voter(c.Config, c.LocalHostName)
	if err != nil {
		return nil, err
	}
	o := NewOptions(c.Config, voter)
	if err := c.requireNotWaiting(ctx, o); err != nil {
		return nil, err
	}
	clusterID, _ := empty.dirs.ClusterID()
	o.ClusterIDs = []string{clusterID}
	ownerWarnings := empty.ownerWarnings() // before the directories exist
	r, err := c.run(ctx, empty, o, c.From)
	if err != nil {
		return nil, err
	}
	r.Warnings = append(r.Warnings, ownerWarnings...)
	for _, f := range empty.files {
		r.Formatted = append(r.Formatted, f.Dir)
	}
	return r, nil
}

// requireNotWaiting refuses an empty node whose service still waits under --auto. That process holds no lock, and would
// not notice the recovery: it would keep waiting, or bootstrap a new cluster with the other empty controllers.
//
// Any other response at the node's address passes, because a proxy may accept connections for a stopped node.
func (c *Command) requireNotWaiting(ctx context.Context, o Options) error {
	if Connect(ctx, c.Dial, o.address()).Outcome != Accepted {
		return nil
	}
	waiting, known := c.findEmptyVoter(ctx, o.address()).Get()
	if !known || waiting.NodeID != o.self() {
		return nil
	}
	return newProblem(fmt.Sprintf("node %d is still running: --auto is waiting there with an empty disk", o.self()),
		o.address(), "stop the node's service, and run the command again")
}

// run recovers a node from the copies at paths.
func (c *Command) run(ctx context.Context, files target, o Options, paths []string) (*Result, error) {
	o.From = c.From
	o.Lost = c.Lost
	o.LostDisks = c.LostDisks
	o.CleanShutdown = readCleanShutdown(c.Config)
	o.Stopped = c.Stopped
	o.Timeout = c.Timeout
	o.OwnReplicas = listReplicas(c.Config)
	o.ClusterIDs = slices.Insert(o.ClusterIDs, 0, c.ClusterID)
	copies, err := c.readCopies(paths)
	if err != nil {
		return nil, err
	}
	s := Compare(copies, nil)
	o.earlier = s.readSummary(disk.OS, o)
	o = c.gather(ctx, s, o)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	plan, err := s.Plan(o)
	if err != nil {
		return nil, err
	}
	r := &Result{
		Plan:     plan,
		Survey:   s,
		Heard:    o.Heard.Positions(),
		Confirm:  o.command(c.From).WithOption("--cluster-id", plan.From.ClusterID).String(),
		Warnings: warnings(plan, o),
	}
	a, err := readAccess(o.Directory)
	if err != nil {
		return nil, accessError("cannot read the node's directory", err)
	}
	plan.Steps = slices.Concat(a.ownerSteps(o), plan.Steps)
	if plan.Recovered {
		return r, nil
	}
	r.Warnings = append(r.Warnings, a.warnings()...)
	if c.ClusterID == "" || c.DryRun {
		return r, nil
	}
	fsys, err := a.assume()
	if err != nil {
		return nil, writeError(err, "run the command as the user of the node")
	}
	c.FileProgress.Show("Writing the snapshot")
	defer c.FileProgress.Show("")
	if err := files.Write(fsys, plan); err != nil {
		return nil, err
	}
	r.Written = true
	return r, nil
}

func (c *Command) readCopies(paths []string) ([]*storedlog.Copy, error) {
	files := slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return path == Stdin })
	copies, err := CopyReader{Progress: c.FileProgress}.Read(files)
	if len(files) == len(paths) {
		return copies, err
	}
	// A container may have nothing writable but the node's volume.
	dir := filepath.Clean(c.Config.MetadataLogDir)
	piped, pipeErr := storedlog.SalvageArchive(c.Stdin, "stdin", c.FileProgress, os.TempDir(), dir, filepath.Dir(dir))
	if err := errors.Join(err, pipeErr); err != nil {
		return nil, err
	}
	copies = append(copies, piped)
	DropImages(copies)
	return copies, nil
}

// gather returns o with the evidence from the network. It listens for brokers only if that can change the verdict.
func (c *Command) gather(ctx context.Context, s *Survey, o Options) Options {
	o.Attempts = c.probeControllers(ctx, s, o)
	_, refusal := s.judgeControllers(o)
	if refusal == nil && !s.hasAllCopies(o) {
		// No probe runs while the command listens. An address of another controller may resolve to this machine, and the
		// probe would take the listener for that controller.
		o.Heard = c.listen(ctx, s, o)
		o.Attempts = c.probeControllers(ctx, s, o) // a controller may have started
		s.probeBrokers(ctx, c.Dial, o, s.silentBrokers(o))
	}
	o.NowMillis = c.Now().UnixMilli()
	return o
}

// warnings says which brokers the plan could not check, and how the plan differs from that of the first run.
func warnings(p *Plan, o Options) (texts []string) {
	if o.Heard.Err != nil {
		texts = append(texts, "this command could not listen for brokers, so it has checked only those that the copies "+
			"list: "+problem.Line(o.Heard.Err))
	}
	if len(p.Unheard) > 0 {
		texts = append(texts, problem.Named("broker", p.Unheard)+problem.ForCount(p.Unheard,
			" has not reported where its metadata log ends. "+
				"If this node's disk may be older than that broker's, pass its copy with --from",
			" have not reported where their metadata logs end. "+
				"If this node's disk may be older than theirs, pass their copies with --from"))
	}
	if !p.Recovered && !o.earlier.IsUnknown() {
		texts = append(texts, "this recovery follows an earlier recovery with other settings. "+
			"To undo both, also run the undo command of the earlier one")
	}
	if ids := o.noLongerLost(); len(ids) > 0 {
		texts = append(texts, "the recovery has counted "+problem.Named("broker", ids)+" as lost, but these steps do not. "+
			"If a broker is still lost, run this command again with it in --lost or --lost-disks. "+
			"If it is running, restart it before you start this node")
	}
	return texts
}
