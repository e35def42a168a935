package election

import (
	"context"
	"iter"
	"slices"

	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
)

// Outage is what a survey has found.
type Outage struct {
	ClusterID  string
	Partitions []Partition                      // all that have no leader, with their logs
	Online     iter.Seq2[Key, metadata.Brokers] // the other partitions, with their ISRs; nil: none
	Down       []int32                          // the brokers with replicas whose nodes do not fetch the metadata
	Starting   []int32                          // those whose nodes fetch it, but that are not in service
	Addresses  map[int32]string                 // of the brokers
	Voters     int
	VotersUp   []int32
	// FailedLeaders describes each broker that has failed, but leads partitions until it is fenced.
	FailedLeaders []string
	// MayNeverFence is set if the leader may fence these brokers only once a broker runs.
	MayNeverFence bool
	// Unchecked says why a leader may have crashed unnoticed, if the timeout was too short to find that out.
	Unchecked string
	// Unclean has the setting of each topic in which a replica is out of sync, if any partition is offline.
	Unclean map[string]Unclean
	Admin   shell.Target // the options that name the cluster for Kafka's tools
}

// Assignment is an order of the replicas that a partition already has.
type Assignment struct {
	Key
	Replicas []int32
}

// Refusals has the partitions that the controller has not changed, with its reasons.
type Refusals map[Key]error

// Cluster is what Run needs of a running cluster. Each look includes all changes that were committed before the call.
type Cluster interface {
	// Survey finds the partitions that have no leader.
	Survey(ctx context.Context, lost Lost) (*Outage, error)
	// Look returns those of the partitions that still exist, without their logs.
	Look(ctx context.Context, keys []Key) (map[Key]Partition, error)
	// LookAtLogs is Look with the logs of the offline partitions. It ends with a check that the rest is still current.
	LookAtLogs(ctx context.Context, keys []Key) (map[Key]Partition, error)
	// LookAtEpochs returns those of the partitions that are offline, with the epoch of each log that has records.
	LookAtEpochs(ctx context.Context, keys []Key) (map[Key]Partition, error)
	// Reorder and Elect each send one request, once. After an error, that request may still have taken effect.
	Reorder(ctx context.Context, assignments []Assignment) (Refusals, error)
	Elect(ctx context.Context, keys []Key) (Refusals, error)
}

// Result is the outcome of Run.
type Result struct {
	Elected Plan // the decisions that were carried out
	// Reordered counts the partitions that may have another preferred leader than before the run.
	Reordered int
	Outage    *Outage  // what is left; nil after an error
	Plan      Plan     // for what is left
	Lost      Lost     // for the next run
	Outdated  bool     // the code is not that of Plan, so nothing was changed
	Warnings  []string // about the requests of this run
	Risks     []string // Plan.Warnings of the last survey that has succeeded
}

// Done reports whether each partition with a surviving replica has a leader. See StartEmpty for the others.
func (r Result) Done() bool {
	return r.Outage != nil && len(r.Outage.FailedLeaders) == 0 && len(r.Plan.With(StartEmpty)) == len(r.Plan)
}

// batchSize is what Kafka's own periodic elections take. Its controller handles no heartbeat during a request, and logs
// each unclean election.
const batchSize = 1000

// run is one call of Run.
type run struct {
	Result
	cluster   Cluster
	confirmed confirmation
	refused   Refusals // of reorderings
}

// Run makes a plan, and carries it out if code is its Code. Between two batches, it reports how many of the planned
// partitions have got their leader. An error comes with what was done up to then.
func Run(
	ctx context.Context, cluster Cluster, lost Lost, code string, report func(elected, planned int),
) (Result, error) {
	r := &run{Result: Result{Lost: lost}, cluster: cluster, confirmed: parseCode(code), refused: Refusals{}}
	if err := r.survey(ctx); err != nil {
		return r.Result, err
	}
	ready := r.Plan.With(Elect, Reorder)
	if code == "" || len(ready) == 0 {
		return r.Result, nil
	}
	if r.confirmed.digest != r.Plan.digest(r.Outage.ClusterID) {
		r.Outdated = true
		return r.Result, nil
	}
	r.Result = Result{Lost: lost.narrowed(r.Plan, ready.Leaders()), Risks: r.Risks}
	planned := len(ready)
	for batch := range slices.Chunk(ready, batchSize) {
		ready = ready[len(batch):]
		if err := r.carryOut(ctx, batch, ready); err != nil {
			return r.Result, err
		}
		if len(ready) > 0 {
			report(len(r.Elected), planned)
		}
	}
	err := r.survey(ctx)
	return r.Result, err
}

func (r *run) survey(ctx context.Context) error {
	outage, err := r.cluster.Survey(ctx, r.Lost)
	if err != nil {
		return err
	}
	for i, p := range outage.Partitions {
		r.confirmed.noteReturns(p)
		if r.refused[p.Key()] != nil {
			outage.Partitions[i].FixedOrder = true
		}
	}
	r.Outage = outage
	r.Plan = NewPlan(outage.Partitions, r.Lost)
	r.addEpochs(ctx)
	r.Risks = r.Plan.Warnings(outage, r.Lost)
	return nil
}
