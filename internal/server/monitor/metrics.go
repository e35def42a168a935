package monitor

import (
	"strconv"
	"strings"
	"time"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// metrics returns all metrics of a state.
func metrics(s *State) []byte {
	e := &exposition{}
	e.node(s)
	if q := s.Quorum; q != nil {
		e.quorum(s.Now, q)
	}
	if m := s.Metadata; m != nil {
		e.metadata(s, m)
		if s.Controller != nil {
			e.controller(s, m)
			e.decisions(s.Controller.Counts)
		}
		if s.Broker != nil {
			e.broker(s, m)
		}
	}
	if s.Operations != nil {
		e.operations(s.Operations)
	}
	e.certificates(s.Certificates)
	e.process(s)
	return e.Bytes()
}

func (e *exposition) node(s *State) {
	e.family("kstorage_node_info", gauge, "The identity of this node. cluster_id is empty while it is unknown.")
	e.value(1, "version", s.Version, "node_id", strconv.Itoa(int(s.NodeID)), "roles", s.Roles, "cluster_id", s.ClusterID)
	e.one("kstorage_ready", gauge, "1 if the node is ready, as in /readyz.", truth(s.ready()))
	e.one("kstorage_disk_wait_seconds", gauge,
		"The age of the oldest fsync, write or read that has not returned; 0 if none. From 5 on, the node is not ready.",
		s.Disk.Running.Seconds())
}

func (e *exposition) quorum(now time.Time, q *Quorum) {
	const p = "kafka_server_raft_metrics_"
	for _, name := range []string{"current_state_info", "current_state"} { // older rules of the JMX exporter: the second
		e.family(p+name, gauge,
			"The state of this node in the quorum: leader, follower, observer, candidate, prospective or unattached.")
		e.value(1, "state", q.State())
	}
	e.one(p+"current_leader", gauge, "The id of the leader of the quorum; -1 if unknown.", float64(q.LeaderID))
	e.one(p+"current_vote", gauge, "The id of the node that this node voted for in this epoch; -1 if none.",
		float64(q.Vote()))
	e.one(p+"current_epoch", gauge, "The current epoch of the quorum.", float64(q.Epoch))
	e.one(p+"high_watermark", gauge, "The end offset of the committed records; -1 if unknown.", float64(q.HighWatermark))
	e.one(p+"log_end_epoch", gauge, "The epoch of the last record in this node's log.", float64(q.LastEpoch))
	e.one(p+"log_end_offset", gauge, "The end offset of this node's log.", float64(q.LogEnd))
	e.one(p+"number_of_voters", gauge, "The number of voters in the latest voter set.", float64(len(q.Voters)))
	if q.Replicas != nil {
		n := q.voters(now)
		e.one("kstorage_quorum_voters_up", gauge,
			"The number of voters that have fetched from the leader in the last 3 seconds.", float64(n[behind]+n[current]))
		e.one(p+"number_of_observers", gauge, "The number of observers that the leader knows.", float64(q.Observers()))
		e.one(p+"uncommitted_voter_change", gauge, "1 if the latest voter set is not committed yet.",
			truth(q.VotersOffset >= q.HighWatermark && q.VotersOffset >= 0))
	}
	e.one(p+"commit_latency_avg", gauge, "Average milliseconds from the append of a record on the leader to its commit.",
		q.Rates.Commit.Avg)
	e.one(p+"commit_latency_max", gauge, "Maximum milliseconds from the append of a record on the leader to its commit.",
		q.Rates.Commit.Max)
	e.one(p+"election_latency_avg", gauge, "Average milliseconds from the first request for votes to a known leader.",
		q.Rates.Election.Avg)
	e.one(p+"election_latency_max", gauge, "Maximum milliseconds from the first request for votes to a known leader.",
		q.Rates.Election.Max)
	e.one(p+"append_records_rate", gauge, "Records per second that this node appends as the leader.", q.Rates.Append)
	e.one(p+"fetch_records_rate", gauge, "Records per second that this node fetches from the leader.", q.Rates.Fetch)
	e.family("kstorage_quorum_replica_lag", gauge,
		"The number of records that a replica is behind the leader; -1 if it has not fetched yet.")
	for _, r := range q.Replicas {
		e.value(float64(lag(q.LogEnd, r)), "replica_id", strconv.Itoa(int(r.Key.NodeID)),
			"directory_id", kafkaid.String(r.Key.DirectoryID), "voter", strconv.FormatBool(r.Voter))
	}
}

// lag returns how many records a replica is behind the end of the leader's log, or -1 if that is unknown.
func lag(end raft.Offset, r Replica) int64 {
	if end == raft.Unknown || r.LogEnd == raft.Unknown {
		return -1
	}
	return int64(end - min(r.LogEnd, end))
}

func (e *exposition) metadata(s *State, m *Metadata) {
	const p = "kafka_server_metadataloader_"
	leader := raft.None
	if s.Quorum != nil {
		leader = s.Quorum.LeaderID
	}
	e.one(p+"currentcontrollerid", gauge, "The id of the active controller; -1 if unknown.", float64(leader))
	e.one(p+"currentmetadataversion", gauge, "The finalized level of metadata.version; 0 if none.", float64(m.Version))
	e.family(p+"finalizedlevel", gauge, "The finalized level of a feature.")
	for _, l := range m.Levels {
		e.value(float64(l.Level), "featureName", camel(l.Name))
	}
	e.one(p+"handleloadsnapshotcount", counter, "The number of snapshots loaded since the start.", float64(m.Loads))
	e.one("kstorage_snapshot_failures_total", counter,
		"Snapshots that this node could not write, its own and the leader's.", float64(m.SnapshotFailures))
	e.one("kstorage_cleanup_failures_total", counter,
		"Failed deletions of old segments and snapshots, and failed steps of a downgrade.", float64(m.CleanupFailures))
	if !m.Snapshot.Written.IsZero() {
		const p = "kafka_server_snapshotemitter_latestsnapshotgenerated"
		e.one(p+"bytes", gauge, "The size of the latest snapshot that this node has written.", float64(m.Snapshot.SizeBytes))
		e.one(p+"agems", gauge, "Milliseconds since this node wrote its latest snapshot.",
			milliseconds(s.Now.Sub(m.Snapshot.Written)))
	}
}

// camel returns a feature name as Kafka's metrics spell it, such as metadataVersion.
func camel(feature string) string {
	words := strings.Split(feature, ".")
	for i, w := range words {
		if i > 0 && w != "" {
			words[i] = strings.ToUpper(w[:1]) + w[1:]
		}
	}
	return strings.Join(words, "")
}

// Kafka's numbers for the state of a broker registration.
const (
	fenced             = 10
	controlledShutdown = 20
	activeBroker       = 30
)

func registrationState(b *metadata.Broker) (code int, name string) {
	switch {
	case b.Fenced:
		return fenced, "fenced"
	case b.InControlledShutdown:
		return controlledShutdown, "in controlled shutdown"
	}
	return activeBroker, "active"
}

// Help texts that controllers and brokers share.
const (
	lastOffset    = "The offset of the last metadata record that this node has applied; -1 if none."
	lastTimestamp = "The time of the last metadata record that this node has applied, in milliseconds since 1970."
	lastLag       = "Milliseconds since the time of the last metadata record that this node has applied."
)

func (e *exposition) controller(s *State, m *Metadata) {
	const p = "kafka_controller_kafkacontroller_"
	brokers := map[int]int{}
	for _, b := range m.Brokers {
		state, _ := registrationState(b)
		brokers[state]++
	}
	e.one(p+"activecontrollercount", gauge, "1 if this node is the active controller.", truth(s.Controller.Active))
	e.one(p+"newactivecontrollerscount", counter, "How often this node has seen a node become the active controller.",
		float64(s.Controller.Claims))
	e.one(p+"activebrokercount", gauge, "The number of registered brokers that are not fenced.",
		float64(len(m.Brokers)-brokers[fenced]))
	e.one(p+"fencedbrokercount", gauge, "The number of registered brokers that are fenced.", float64(brokers[fenced]))
	e.one(p+"controlledshutdownbrokercount", gauge, "The number of brokers in controlled shutdown.",
		float64(brokers[controlledShutdown]))
	e.family(p+"brokerregistrationstate", gauge, "The state of a broker: 10 fenced, 20 in controlled shutdown, 30 active.")
	for _, b := range m.Brokers {
		state, _ := registrationState(b)
		e.value(float64(state), "broker", strconv.Itoa(int(b.ID)))
	}
	e.one(p+"globaltopiccount", gauge, "The number of topics in the cluster.", float64(m.Topics))
	e.one(p+"globalpartitioncount", gauge, "The number of partitions in the cluster.", float64(m.Partitions))
	e.one(p+"offlinepartitionscount", gauge, "The number of partitions without a leader.", float64(m.Offline))
	e.one(p+"preferredreplicaimbalancecount", gauge,
		"The number of partitions that are not led by their preferred replica, the first one.", float64(m.Unbalanced))
	e.one(p+"metadataerrorcount", counter, "Always 0: a node stops if it cannot apply a record.", 0)
	e.one(p+"lastappliedrecordoffset", gauge, lastOffset, float64(m.Offset))
	e.one(p+"lastappliedrecordtimestamp", gauge, lastTimestamp, float64(m.Timestamp))
	e.one(p+"lastappliedrecordlagms", gauge, lastLag, lagMillis(s, m))
	if s.Quorum != nil {
		e.one(p+"lastcommittedrecordoffset", gauge, "The offset of the last committed record; -1 if unknown.",
			float64(max(s.Quorum.HighWatermark-1, raft.Unknown)))
	}
}

func (e *exposition) broker(s *State, m *Metadata) {
	e.one("kafka_server_kafkaserver_brokerstate", gauge,
		"The state of this broker: 1 starting, 2 recovery, 3 running, 6 pending controlled shutdown.",
		float64(s.Broker.StateCode))
	const p = "kafka_server_broker_metadata_metrics_"
	e.one(p+"last_applied_record_offset", gauge, lastOffset, float64(m.Offset))
	e.one(p+"last_applied_record_timestamp", gauge, lastTimestamp, float64(m.Timestamp))
	e.one(p+"last_applied_record_lag_ms", gauge, lastLag, lagMillis(s, m))
	e.one(p+"metadata_load_error_count", gauge, "Always 0: a node stops if it cannot load metadata.", 0)
	e.one(p+"metadata_apply_error_count", gauge, "Always 0: a node stops if it cannot apply metadata.", 0)
}

// lagMillis returns the age of the last applied record.
func lagMillis(s *State, m *Metadata) float64 {
	if m.Offset == raft.Unknown {
		return 0
	}
	return float64(max(s.Now.UnixMilli()-m.Timestamp, 0))
}

func (e *exposition) process(s *State) {
	e.family("go_info", gauge, "The release of Go that built this program.")
	e.value(1, "version", s.Process.GoVersion)
	p := &s.Process
	e.one("process_start_time_seconds", gauge, "The start time of the process, in seconds since 1970.",
		float64(s.Started.UnixMilli())/1000)
	for _, m := range []struct {
		name, kind, help string
		v                float64
	}{
		{"process_cpu_seconds_total", counter, "User and system CPU time, in seconds.", p.CPUSeconds},
		{"process_resident_memory_bytes", gauge, "Resident memory, in bytes.", p.ResidentBytes},
		{"process_virtual_memory_bytes", gauge, "Virtual memory, in bytes.", p.VirtualBytes},
		{"process_open_fds", gauge, "The number of open file descriptors.", p.OpenFiles},
		{"process_max_fds", gauge, "The maximum number of open file descriptors.", p.MaxFiles},
		{"go_goroutines", gauge, "The number of goroutines.", p.Goroutines},
		{"go_memstats_alloc_bytes", gauge, "Bytes of heap objects, including uncollected ones.", p.HeapBytes},
		{"go_memstats_sys_bytes", gauge, "Bytes that the runtime has obtained from the system.", p.RuntimeBytes},
		{"go_gc_cycles_total_gc_cycles_total", counter, "The number of completed garbage collections.", p.Collections},
	} {
		if m.v >= 0 {
			e.one(m.name, m.kind, m.help, m.v)
		}
	}
}

func truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
