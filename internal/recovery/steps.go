package recovery

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"kstorage/features"
	"kstorage/internal/metadata"
	"kstorage/internal/problem"
	"kstorage/internal/raft"
)

// Step is something that the operator does after a recovery.
type Step struct {
	NodeID  int32  `json:"nodeId"`  // on the machine of this node
	Text    string `json:"text"`    // whole sentences
	Command string `json:"command"` // "" if the text says all
}

// steps returns the way from a recovered controller with this image back to a whole quorum.
func (s *Survey) steps(o Options, image *metadata.Image) []Step {
	steps := []Step{{NodeID: o.self(), Text: fmt.Sprintf("Start node %d, and leave the brokers running.", o.self())}}
	voters := s.formerVoters(o)
	if len(voters) > 0 && !s.Copies[0].Dynamic {
		steps[0].Text += " Keep it as the only entry of its controller.quorum.voters for now."
	}
	if o.LacksReplicas && image.Replicas(o.self()) > 0 {
		accept := Step{o.self(), "If its service runs format --auto, accept that this broker has lost its replicas.",
			"kstorage format --auto " + o.Arguments + " --accept-lost-replicas"}
		steps = slices.Insert(steps, 0, accept)
	}
	if behind := s.brokersBehind(o); len(behind) > 0 {
		steps = append(steps, Step{NodeID: behind[0], Text: "Restart brokers " + idList(behind) + " if they run, " +
			"one at a time. They have missed changes, and may keep leading partitions that have moved away."})
	}
	if count := offlinePartitions(image); count > 0 && len(o.Lost) > 0 {
		steps = append(steps, Step{NodeID: o.self(), Text: fmt.Sprintf("Partitions without a leader: %d. "+
			"Before a lost broker starts on an empty disk, see \"After the recovery\" in docs/disaster-recovery.md.", count)})
	}
	if len(voters) == 0 {
		return steps
	}
	if s.Copies[0].Dynamic {
		for _, p := range voters {
			steps = append(steps, s.dynamicSteps(p, o)...)
		}
	} else {
		for _, p := range voters {
			steps = append(steps, s.staticSteps(p, o)...)
		}
		steps = append(steps, restoreListStep(voters, o))
	}
	return append(steps, Step{o.self(), "Wait for all voters.",
		fmt.Sprintf("kstorage status %s --voters %d --wait", o.Arguments, len(voters)+1)})
}

// brokersBehind returns the brokers that lack changes of the furthest copy. A running Kafka broker gets them as a
// snapshot, from which it does not learn which replicas it has lost.
func (s *Survey) brokersBehind(o Options) (ids []int32) {
	if s.isRecovered(o) {
		return nil // the snapshot does not show its last change
	}
	from := s.Copies[0]
	ends := map[int32]raft.EpochEnd{}
	for _, c := range slices.Backward(s.Copies) { // the furthest of a node counts
		ends[c.NodeID] = endOf(c)
	}
	for _, f := range o.Heard.furthest() {
		ends[f.NodeID] = f.End
	}
	for _, b := range s.otherBrokers(o) {
		end, known := ends[b.ID]
		current := end.EndOffset >= raft.Offset(from.IdleFrom) && isPrefix(end, from)
		if known && !current && b.StoresTopics() && !slices.Contains(o.Lost, b.ID) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

func offlinePartitions(image *metadata.Image) (count int) {
	for _, p := range image.AllPartitions() {
		if p.Leader < 0 {
			count++
		}
	}
	return count
}

// formerVoters returns the other voters of the quorum that the recovery replaces. The snapshot of a recovery does not
// name them, so a repeated run takes the controllers that the configuration or a registration shows.
func (s *Survey) formerVoters(o Options) []peer {
	from := s.Copies[0]
	peers, _ := s.peers(o)
	return slices.DeleteFunc(peers, func(p peer) bool {
		switch {
		case !s.isRecovered(o):
			return !p.votes
		case !awaitsFirstStart(from):
			return true
		case from.Dynamic:
			return !slices.ContainsFunc(p.addresses, func(a string) bool { return slices.Contains(o.BootstrapServers, a) })
		}
		return false
	})
}

// name returns the node id, with the host if that is known.
func (p peer) name() string {
	if len(p.addresses) == 0 {
		return fmt.Sprint("node ", p.nodeID)
	}
	host, _, _ := net.SplitHostPort(p.addresses[0])
	return fmt.Sprintf("node %d on %s", p.nodeID, host)
}

// formatText does not say to empty a directory whose log is intact: the recovery may lack its records.
func (p peer) formatText() string {
	return "Give " + p.name() + " an empty metadata directory, unless its log is intact. " +
		"Format it as the node's user, and start it."
}

// argumentsOf returns the options that give a command the configuration of another node. Nodes usually have their files
// at the same path, unless the path has a number.
func (o Options) argumentsOf(p peer) string {
	if strings.ContainsAny(o.Arguments, "0123456789") || strings.Contains(o.Arguments, "--override") {
		return fmt.Sprintf("--config NODE%d.properties", p.nodeID)
	}
	return o.Arguments
}

// hasDisk reports whether a copy shows that a controller still has its log.
func (s *Survey) hasDisk(p peer, o Options) bool {
	for _, c := range s.Copies {
		if c.NodeID == p.nodeID && isWhole(c) && c.EndOffset > 0 {
			return !p.waitsEmpty(o.Attempts)
		}
	}
	return false
}

func (s *Survey) dynamicSteps(p peer, o Options) []Step {
	var steps []Step
	switch {
	case p.waitsEmpty(o.Attempts):
		steps = append(steps, Step{NodeID: p.nodeID, Text: "Leave " + p.name() + " running. It is empty, and joins."})
	case s.hasDisk(p, o):
		steps = append(steps, Step{NodeID: p.nodeID, Text: "Start " + p.name() + " on its old disk."})
	default:
		steps = append(steps, Step{p.nodeID, p.formatText(),
			"kstorage format --auto " + o.argumentsOf(p)})
	}
	if o.AutoJoin {
		steps[0].Text += " Auto-join makes it a voter, except on Kafka before 4.2."
		return steps
	}
	command := "kstorage quorum --bootstrap-controller " + o.address()
	if o.Secured {
		command += " --command-config CLIENT.properties"
	}
	command += " add-controller " + o.argumentsOf(p) + " --replace"
	return append(steps, Step{p.nodeID, fmt.Sprintf("On the machine of node %d, make it a voter.", p.nodeID), command})
}

// staticSteps brings back one voter. Two that start empty together could elect a leader without any topics.
func (s *Survey) staticSteps(p peer, o Options) []Step {
	from := s.Copies[0]
	start := Step{p.nodeID, p.formatText(),
		"kstorage format " + o.argumentsOf(p) + " --cluster-id " + problem.ShellWord(from.ClusterID) +
			releaseOption(from.Image.MetadataVersion()) + " --ignore-formatted"}
	if p.waitsEmpty(o.Attempts) {
		start.Text = "Stop " + p.name() + ", which would keep waiting. Format it as the node's user, and start it."
	}
	if s.hasDisk(p, o) {
		start = Step{NodeID: p.nodeID, Text: "Start " + p.name() + " on its old disk."}
	}
	steps := []Step{start}
	if from.Image.Broker(p.nodeID) != nil { // the guard for lost replicas waits for a leader with the same voters
		steps = append(steps, Step{p.nodeID,
			fmt.Sprintf("If the service of node %d runs format --auto and still waits, overrule that.", p.nodeID),
			"kstorage format --auto " + o.argumentsOf(p) + " --accept-lost-replicas"})
	}
	return append(steps, Step{o.self(),
		fmt.Sprintf("Go on only when node %d has the lag 0. Otherwise empty voters could elect a leader.", p.nodeID),
		"kstorage status " + o.Arguments})
}

// releaseOption makes format write files that every server reads which supports the level.
func releaseOption(level features.MetadataVersion) string {
	if !level.Production() || level.SupportsZeroCheckpoint() {
		return ""
	}
	release := "3.9"
	if _, err := features.ParseRelease(level.Release()); err == nil {
		release = level.Release()
	}
	return " --kafka-version " + release
}

func restoreListStep(voters []peer, o Options) Step {
	list := "as the other nodes have it"
	byID := map[int32]string{o.self(): o.ownVoterEntry()}
	for _, p := range voters {
		if addresses := slices.Compact(slices.Clone(p.addresses)); len(addresses) == 1 {
			byID[p.nodeID] = fmt.Sprintf("%d@%s", p.nodeID, addresses[0])
		}
	}
	if len(byID) == len(voters)+1 {
		var entries []string
		for _, id := range slices.Sorted(maps.Keys(byID)) {
			entries = append(entries, byID[id])
		}
		list = "to " + strings.Join(entries, ",")
	}
	return Step{NodeID: o.self(),
		Text: fmt.Sprintf("On node %d, set controller.quorum.voters back %s, and restart the node.", o.self(), list)}
}
