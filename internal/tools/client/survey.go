package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// Survey selects what a command asks the nodes of a cluster. Their responses make a health.View. Every view has the
// quorum, the nodes that fetch from its leader, the feature levels, and the cluster of each bootstrap address.
type Survey struct {
	Doing string // completes "cannot ..." in errors

	Probes        bool // connect to the voters
	Registrations bool // through a controller, this reads the metadata log
	Partitions    bool // implies Registrations
	Logs          bool // with Partitions and AsksBrokers: ask the brokers for their logs of offline partitions
	Settings      bool // ask the nodes for their releases and for the settings in their files
	AsksBrokers   bool // with Settings: a broker must respond to count as in service
	Shared        bool // with Registrations: ask which broker responds at an address that brokers share
	Upgrade       bool // find out the release of the leader, also through a broker

	Voters     int    // how many the caller waits for; only for the fix of a timeout
	Stopping   *int32 // read min.insync.replicas of the topics on this node
	ExpectGone *int32 // watch this node for all of health.WatchTime, unless it is up
	// FormerBroker, with Settings, is a node whose broker should be gone: connect to its ports, and ask for its roles.
	FormerBroker *int32

	// Pending, if set, makes Run wait up to the timeout: for a leader, and for a view for which it returns "".
	Pending func(*health.View) string
}

// Run fetches the view. An error comes with the last view, if there is one. leaderless is set if no leader responds.
func (s Survey) Run(ctx context.Context, c *Cluster) (v *health.View, leaderless bool, err error) {
	v, leaderless, err = s.run(ctx, c)
	if leaderless && c.options.Controllers {
		err = c.Quorum().withoutLeader(ctx, err)
	}
	return v, leaderless, err
}

// run is Run for a caller that finds out itself why no leader responds.
func (s Survey) run(ctx context.Context, c *Cluster) (v *health.View, leaderless bool, err error) {
	if s.Partitions {
		s.Registrations = true
	}
	if s.Pending != nil {
		c.options.FullTimeout = true
	}
	run := &surveyor{Survey: s, cluster: c, task: task{doing: s.Doing, outlastsRestarts: true}, start: time.Now()}
	err = c.retry(ctx, run.task, run.attempt)
	if run.leaderless {
		return nil, true, err
	}
	if run.last != nil && errors.Is(err, context.DeadlineExceeded) && remote.MissingCredential(err) == nil {
		fix := fixWaitLonger
		if run.last.HasNodeDown() {
			fix = "start the nodes that are down, or check their logs; " + fix
		}
		if run.last.StartMayElect() {
			fix = "if partitions are offline, follow docs/offline-partitions.md before you start a broker: " +
				"after a crash, the wrong order can lose records\n" + fix
		}
		setFix(err, strings.Join(append(run.last.AdditionFixes(s.Voters), fix), "\n"))
	}
	return run.last, false, err
}

// surveyor is one run of a Survey.
type surveyor struct {
	Survey
	cluster *Cluster
	task    task
	start   time.Time

	// These belong to the current attempt.
	view      *health.View
	addresses map[int32][]Node // each node of view, at each address where the client may reach it
	readTime  time.Duration    // of the reads of the metadata log that have succeeded
	// sharesProtocol is set if an unfenced broker has registered a listener with the security protocol of the client.
	sharesProtocol bool

	// These outlive an attempt.
	last       *health.View // the newest complete view
	leaderless bool         // no leader has responded to the last attempt
	logErr     error        // why the metadata log cannot be read; once it is set, no attempt reads the log
	// A client that has reached such nodes once is not behind a firewall, so their silence later is evidence.
	reachedLeader, reachedVoters, reachedBrokers bool
}

// attempt makes one view.
func (s *surveyor) attempt(ctx context.Context) error {
	first, err := s.cluster.Quorum().askCommitted(ctx)
	isOutage := s.retries(err)
	if s.cluster.Remaining() > 0 || !s.reachedLeader { // an attempt that the timeout cut short leaves the last verdict
		s.leaderless = isOutage && remote.MissingCredential(err) == nil
	}
	if isOutage && s.Pending == nil {
		return noLeaderError{err}
	}
	if err != nil {
		return err
	}
	s.reachedLeader = true
	err = s.survey(ctx, first)
	if slow := s.checkReadTime(); slow != nil {
		err = slow
	}
	if s.last != nil && errors.As(err, new(slowReadError)) { // the last view says better why the wait has failed
		return pendingf("%v: %w", err, context.DeadlineExceeded)
	}
	if err != nil {
		return err
	}
	if remote.Expired(ctx) { // requests have failed for lack of time, which says nothing about the nodes
		return pendingf("not all nodes have responded yet: %w", context.DeadlineExceeded)
	}
	s.last = s.view
	if s.Pending == nil {
		return nil
	}
	if why := s.Pending(s.view); why != "" {
		return pendingError{errors.New(why)}
	}
	return nil
}

// retries reports whether the survey makes another attempt after an error.
func (s *surveyor) retries(err error) bool { return s.cluster.policy(s.task).retries(err) }

// timeFor returns how long a step may wait for nodes that need not respond. A short timeout shortens the steps of the
// first view only. If they shrank towards the end of a wait, the last view would miss the fault that caused the wait.
func (s *surveyor) timeFor(full time.Duration) time.Duration {
	if s.last != nil {
		return full
	}
	return min(full, s.cluster.Remaining()/2)
}

func (s *surveyor) unseen(format string, args ...any) {
	s.view.Unseen = append(s.view.Unseen, fmt.Sprintf(format, args...))
}

// newView returns a view that knows only how the user has named the cluster.
func (c *Cluster) newView() *health.View {
	o := &c.options
	return &health.View{Connection: o.Connection, KafkaConnection: o.kafkaToolTarget(), ThroughController: o.Controllers}
}

// survey fills a new view.
func (s *surveyor) survey(ctx context.Context, first *health.Quorum) error {
	s.view = s.cluster.newView()
	s.view.Watch = health.NewWatch(first)
	s.addresses = map[int32][]Node{}
	s.readTime = 0
	s.sharesProtocol = false
	brief := s.timeFor(health.WatchTime)
	addressesCtx, cancel := context.WithTimeout(ctx, brief)
	addresses := askAddresses(addressesCtx, s.cluster)
	defer addresses() // waits for the goroutines
	defer cancel()

	// The time that the log takes also counts for the watch. Then only its newest records are missing.
	if err := s.readLog(ctx, first); err != nil {
		return err
	}
	if err := s.watchNodes(ctx, brief); err != nil {
		return err
	}
	early := addresses()
	if err := s.addDetails(ctx); err != nil {
		return err
	}
	s.addAddresses(ctx, early)
	return nil
}

// watchNodes watches the fetches until the verdict is clear. Observers that do not decide it get only the brief time.
func (s *surveyor) watchNodes(ctx context.Context, brief time.Duration) error {
	w := s.view.Watch
	start := time.Now()
	return s.cluster.Quorum().watch(ctx, w, func() bool {
		if s.ExpectGone != nil {
			return w.IsUp(*s.ExpectGone) && w.HasMajority(w.Last.Voters)
		}
		doneWithObservers := !s.Registrations && time.Since(start) >= brief
		return w.Settled() || (doneWithObservers && w.VotersSettled())
	})
}

// addDetails adds what the leader's descriptions do not have.
func (s *surveyor) addDetails(ctx context.Context) error {
	q := s.view.Watch.Last
	n, err := s.cluster.discovery.responsible(ctx)
	if err != nil {
		return err
	}
	d, err := s.cluster.Features().askNode(ctx, n)
	if err != nil {
		return err
	}
	s.view.SetLevels(d.Levels, q)
	for r := range q.Replicas() {
		s.view.Node(r.NodeID)
	}
	if s.Probes {
		if err := s.probeVoters(ctx, n); err != nil {
			return err
		}
	}
	if s.cluster.options.Controllers {
		err = s.throughController(ctx, n)
	} else {
		err = s.throughBroker(ctx, n)
	}
	if err != nil {
		return err
	}
	if s.FormerBroker != nil {
		s.probeBroker(ctx, s.view.Node(*s.FormerBroker))
	}
	if s.Shared {
		s.checkSharedAddresses(ctx, n)
	}
	if s.Settings {
		outdated := s.askNodes(ctx)
		if err := s.awaitRegistrations(outdated); err != nil {
			return err
		}
	}
	if s.Logs {
		s.addLogs(ctx)
	}
	if s.Upgrade && s.view.Node(q.LeaderID).Newest.IsUnknown() {
		s.cluster.Features().askLeaderRelease(ctx, s.view)
	}
	if s.Upgrade && s.Settings && s.view.MayEnableELR() {
		s.addClusterMinISR(ctx, n)
	}
	return nil
}

// awaitRegistrations asks for another attempt while nodes run a newer release than they have registered. A node that
// was just upgraded fetches a moment before it registers. Until then it would hold back the upgrade.
func (s *surveyor) awaitRegistrations(outdated []int32) error {
	if !s.Upgrade || len(outdated) == 0 {
		return nil
	}
	err := fmt.Errorf("the nodes %s run a newer release than they have registered", problem.IDs(outdated))
	if len(outdated) == 1 {
		err = fmt.Errorf("node %d runs a newer release than it has registered", outdated[0])
	}
	if time.Since(s.start) < min(voterReportTime, s.cluster.Remaining()/2) {
		return pendingError{err}
	}
	s.unseen("%v", err)
	return nil
}
