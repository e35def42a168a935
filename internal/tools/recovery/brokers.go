package recovery

import (
	"cmp"
	"fmt"
	"slices"

	"kstorage/checkpoint"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

// freshMillis is the age at which the copy of an unfenced broker counts as outdated, compared with the furthest copy.
// A running broker is only milliseconds behind the leader.
const freshMillis = 60_000

// otherBrokers returns the brokers of the furthest copy, except this node.
func (s *Survey) otherBrokers(o Options) []*metadata.Broker {
	return slices.DeleteFunc(s.furthest().Image.Brokers(), func(b *metadata.Broker) bool { return b.ID == o.self() })
}

// isCopied reports whether the survey has a whole and fresh copy of a broker. A fenced broker may have been down for
// long, so its copy may have any age.
func (s *Survey) isCopied(b *metadata.Broker) bool {
	return slices.ContainsFunc(s.Copies, func(c *storedlog.Copy) bool {
		fresh := b.Fenced || s.furthest().LastMillis-c.LastMillis < freshMillis
		return c.NodeID == b.ID && isWhole(c) && fresh
	})
}

// isWhole reports whether a copy has all records that its node has.
func isWhole(c *storedlog.Copy) bool { return !c.Corrupt && !c.Backup }

// hasAllCopies reports whether the survey has a copy of every other broker. It is false for a log without brokers,
// because that log may be older than their registrations.
func (s *Survey) hasAllCopies(o Options) bool {
	brokers := s.otherBrokers(o)
	return len(brokers) > 0 && !slices.ContainsFunc(brokers, func(b *metadata.Broker) bool { return !s.isCopied(b) })
}

// silentBrokers returns the other brokers that are not lost, and that have shown their log neither in a copy nor in a
// Fetch. Fenced brokers count too: records that all copies here lack may have unfenced them.
func (s *Survey) silentBrokers(o Options) (silent []int32) {
	heard := map[int32]Fetcher{}
	for _, f := range o.Heard.furthest() {
		heard[f.NodeID] = f
	}
	for _, b := range s.otherBrokers(o) {
		f := heard[b.ID]
		// An unfenced broker has had records. If its log is empty, the disk with these records may just be unmounted.
		hasItsLog := !f.isEmpty() || b.Fenced
		reported := o.Heard.Err == nil && f.Steady && hasItsLog
		if !reported && !s.isCopied(b) && !o.declaresLost(b.ID) {
			silent = append(silent, b.ID)
		}
	}
	return silent
}

// refuseBrokers returns the reasons why a broker may have records that the furthest copy lacks.
func (s *Survey) refuseBrokers(o Options) []*problem.Problem {
	if p := refuseLedBrokers(o); p != nil {
		return []*problem.Problem{p} // the other refusals advise to pass copies, which is wrong beside a leader
	}
	problems := []*problem.Problem{s.refuseOtherCluster(o), refuseFoundBrokers(o), s.refusePositions(o)}
	if !s.isRecovered(o) {
		problems = append(problems, s.refuseSilent(o)...)
	}
	return slices.DeleteFunc(problems, func(p *problem.Problem) bool { return p == nil })
}

// fetcherIDs returns the node ids of the fetchers that match, each once.
func fetcherIDs(o Options, matches func(Fetcher) bool) (ids []int32) {
	for _, f := range o.Heard.Fetchers {
		if matches(f) && !slices.Contains(ids, f.NodeID) {
			ids = append(ids, f.NodeID)
		}
	}
	return ids
}

// refuseLedBrokers refuses a recovery if the log of a broker grows. That broker still has a leader.
func refuseLedBrokers(o Options) *problem.Problem {
	led := fetcherIDs(o, func(f Fetcher) bool { return f.Advanced })
	if len(led) == 0 {
		return nil
	}
	what := problem.Named("broker", led) + problem.ForCount(led, " still gets", " still get") + " records from a leader"
	return newProblem(what+": a recovery would create two clusters",
		problem.ForCount(led, "its metadata log has", "their metadata logs have")+" grown while this command was running",
		problem.ForCount(led, "its server log names", "their server logs name")+
			" that leader. If it has a majority of the voters, start this node instead of recovering it\n"+
			"otherwise stop that leader, and run this command again")
}

// refuseOtherCluster refuses a recovery if only nodes of another cluster call, and no broker has the cluster id of the
// copies. This controller may then have bootstrapped a new cluster, which is not the one to recover.
func (s *Survey) refuseOtherCluster(o Options) *problem.Problem {
	shared := len(o.Heard.Fetchers) > 0 || slices.ContainsFunc(s.otherBrokers(o), s.isCopied)
	if len(o.Heard.Foreign) == 0 || shared {
		return nil
	}
	c := slices.MinFunc(o.Heard.Foreign, compareCallers)
	own := s.furthest().ClusterID
	return newProblem(
		fmt.Sprintf("the nodes that fetch from this address belong to the cluster %s, not %s", c.ClusterID, own),
		fmt.Sprintf("node %d at %s", c.NodeID, c.Host),
		"if this controller has created a new cluster on an empty disk, see docs/disaster-recovery.md\n"+
			"otherwise stop those nodes, or correct their controller addresses")
}

// refuseFoundBrokers refuses a recovery if a broker in --lost calls with records. A broker that calls with an empty log
// has a new disk, and is lost indeed.
func refuseFoundBrokers(o Options) *problem.Problem {
	found := fetcherIDs(o, func(f Fetcher) bool { return o.declaresLost(f.NodeID) && !f.isEmpty() })
	if len(found) == 0 {
		return nil
	}
	isFound := func(id int32) bool { return slices.Contains(found, id) }
	option := "--lost"
	if slices.ContainsFunc(o.LostDisks, isFound) {
		option = "--lost-disks"
	}
	o.Lost = slices.DeleteFunc(slices.Clone(o.Lost), isFound)
	o.LostDisks = slices.DeleteFunc(slices.Clone(o.LostDisks), isFound)
	what := problem.Named("broker", found) + problem.ForCount(found,
		" is not lost: it is running, and has its metadata",
		" are not lost: they are running, and have their metadata")
	fix := problem.ForCount(found, "take it", "take them") + " out of " + option + ": " + o.command(o.From).String()
	return newProblem(what, option, fix)
}

// refusePositions refuses a recovery if a broker may have records that the furthest copy lacks. It names only the
// broker with the furthest position, because the copy of that broker usually includes the other positions.
func (s *Survey) refusePositions(o Options) *problem.Problem {
	from := s.furthest()
	// A log that was begun again under the old cluster id has the same epochs as the old one, so positions seem to fit
	// it. But it lacks the old brokers.
	sameHistory := s.knowsAnyBroker(o)
	doubtful := slices.DeleteFunc(slices.Clone(o.Heard.Fetchers), func(f Fetcher) bool {
		fits := sameHistory && isPrefix(f.End, from)
		return f.isEmpty() || fits || s.hasCopyOf(f)
	})
	if len(doubtful) == 0 {
		return nil
	}
	f := slices.MinFunc(doubtful, func(a, b Fetcher) int {
		return cmp.Or(compareEnds(b.End, a.End), compareCallers(a.Caller, b.Caller))
	})
	what := fmt.Sprintf("broker %d may have another history than the copies here: "+
		"its metadata log may have diverged from them", f.NodeID)
	if compareEnds(f.End, endOf(from)) > 0 {
		what = fmt.Sprintf("broker %d has newer metadata than the copies here", f.NodeID)
	}
	return newProblem(what,
		fmt.Sprintf("its log at %s ends at offset %d in epoch %d, and %s at offset %d in epoch %d",
			f.Host, f.End.EndOffset, f.End.Epoch, from.Path, from.EndOffset, from.Epoch),
		s.fixPosition(f, o))
}

// fixPosition returns the way out if the copies may lack records of a running broker.
func (s *Survey) fixPosition(f Fetcher, o Options) string {
	pipe := o.pipeCommand(s.hostOf(f, o))
	isCorruptCopy := func(c *storedlog.Copy) bool { return c.NodeID == f.NodeID && c.Corrupt }
	if !slices.ContainsFunc(s.Copies, isCorruptCopy) {
		return "pass a copy of its metadata:\n" + pipe
	}
	return "the copy that you have passed is corrupt, so take another one:\n" + pipe + "\n" +
		"only if each copy is corrupt, give up its newest records: stop that broker, and add " + o.lostOption(f.NodeID)
}

// knowsAnyBroker reports whether the furthest copy has the registration of a broker that has called, or was copied.
func (s *Survey) knowsAnyBroker(o Options) bool {
	isRegistered := func(f Fetcher) bool { return s.furthest().Image.Broker(f.NodeID) != nil }
	return slices.ContainsFunc(o.Heard.Fetchers, isRegistered) || slices.ContainsFunc(s.otherBrokers(o), s.isCopied)
}

func endOf(c *storedlog.Copy) raft.EpochEnd {
	return raft.EpochEnd{Epoch: raft.Epoch(c.Epoch), EndOffset: raft.Offset(c.EndOffset)}
}

// hasCopyOf reports whether a copy from a fetcher's node has all records of that fetcher. Its position then needs no
// check, because otherHistories compares the checksums of the copies.
func (s *Survey) hasCopyOf(f Fetcher) bool {
	return slices.ContainsFunc(s.Copies, func(c *storedlog.Copy) bool {
		return c.NodeID == f.NodeID && isWhole(c) && compareEnds(endOf(c), f.End) >= 0
	})
}

// isPrefix reports whether a log that ends at end can be the beginning of a copy.
func isPrefix(end raft.EpochEnd, c *storedlog.Copy) bool {
	if end.EndOffset > raft.Offset(c.EndOffset) {
		return false
	}
	oldest := raft.Epoch(c.Epoch)
	for _, e := range slices.Backward(c.Recovered.EpochStarts) {
		if e.Start < end.EndOffset {
			return e.Epoch == end.Epoch
		}
		oldest = min(oldest, e.Epoch)
	}
	// A snapshot has replaced that part of the copy, so its epochs are unknown. None can be higher than a later one.
	return end.Epoch <= oldest
}

// hostOf returns the registered host name of a fetcher. It returns the IP address if there is no such name, or if
// several machines have the node id.
func (s *Survey) hostOf(f Fetcher, o Options) string {
	b := s.furthest().Image.Broker(f.NodeID)
	hasTwin := slices.ContainsFunc(o.Heard.Fetchers, func(other Fetcher) bool {
		return other.NodeID == f.NodeID && other.Host != f.Host
	})
	if b == nil || len(b.Endpoints) == 0 || hasTwin {
		return f.Host
	}
	return b.Endpoints[0].Host
}

// pipeCommand returns the lines of a fix that pipe the copy of one broker into recover.
func (o Options) pipeCommand(host string) string {
	from := slices.DeleteFunc(slices.Clone(o.From), func(path string) bool { return path == Stdin })
	pack := shell.Program("tar", "-C", shell.Path(o.Directory), "-cf", "-", metaprops.FileName, checkpoint.MetadataDir)
	text := fmt.Sprintf("%v | %v", pack.OverSSH(host), o.command(append(from, Stdin)))
	text += "\n(change the path after -C if that broker has another metadata directory)"
	if slices.Contains(o.From, Stdin) {
		text += "\nonly one copy can come from stdin: unpack the earlier one into a directory, and pass that with --from"
	}
	return text
}

func fixCopy(brokers []int32) string {
	return problem.ForCount(brokers, "pass its", "pass their") + " metadata with --from: a fresh copy of the directory, " +
		"or the output of " + shell.Kstorage("check", "--json", "DIRECTORY").String()
}

// refuseSilent refuses a recovery while the log of a broker is unknown. A silent broker that runs may have a leader, so
// the fix never offers --lost for it.
func (s *Survey) refuseSilent(o Options) (problems []*problem.Problem) {
	var running, others []int32
	for _, id := range s.silentBrokers(o) {
		if s.brokerRuns(id, o) {
			running = append(running, id)
		} else {
			others = append(others, id)
		}
	}
	const what = " may have newer metadata than the copies here"
	if len(running) > 0 {
		where, fix := explainRunning(running, o)
		p := newProblem(problem.Named("broker", running)+what, where, fix)
		if o.Heard.Err == nil { // the command has listened until its timeout
			p.Err = problem.ErrGaveUp
		}
		problems = append(problems, p)
	}
	if len(others) > 0 {
		who := problem.Named("broker", others)
		problems = append(problems, newProblem(who+what, s.whySilent(others, o), s.fixSilent(others, o)))
	}
	return problems
}

// explainRunning returns the reason and the fix for silent brokers that run.
func explainRunning(ids []int32, o Options) (where, fix string) {
	say := func(one, many string) string { return problem.ForCount(ids, one, many) }
	where = say("it is running, but ", "they are running, but ")
	fix = say("it may still follow a leader of the quorum: see its server log. ",
		"they may still follow a leader of the quorum: see their server logs. ")
	if o.Heard.Err != nil {
		where += "this command cannot receive " + say("its", "their") + " Fetch requests: " + problem.Line(o.Heard.Err)
		fix += say("If it has none, ", "If they have none, ") + fixCopy(ids)
		return where, fix
	}
	where += say("has", "have") + " not kept sending Fetch requests to " + o.address()
	fix += "If that leader has a majority, start this node instead\n" +
		say("if it cannot reach this address, or does not have it in its configuration, repair that\n",
			"if they cannot reach this address, or do not have it in their configuration, repair that\n") +
		"if this node has a new IP address, " + say("the broker", "they") +
		" may still use the old one: run this command again\n" +
		"if the machines of other controllers do not respond, Fetch requests can be a minute apart: " +
		"pass a longer --timeout\n" +
		say("if the broker has", "if they have") + " no leader, you can also " + fixCopy(ids)
	return where, fix
}

// fixSilent returns the fix for silent brokers that are not known to run.
func (s *Survey) fixSilent(ids []int32, o Options) string {
	say := func(one, many string) string { return problem.ForCount(ids, one, many) }
	start := say("if it can run, start it", "if they can run, start them") +
		" or repair the network, and run this command again\n"
	if s.mayHaveSecondReplica(o) {
		start = say("if it has crashed or lost power, do not start it",
			"if they have crashed or lost power, do not start them") +
			" yet: the order in which brokers start decides which records survive\notherwise, " + start
	}
	return start +
		say("if its disks can be read, ", "if their disks can be read, ") + fixCopy(ids) + "\n" +
		say("only if all its disks are lost: ", "only if all their disks are lost: ") + o.lostDisksOption(ids...) + "\n" +
		say("only if its metadata log is lost, but it may still have partitions: ",
			"only if their metadata logs are lost, but they may still have partitions: ") + o.lostOption(ids...)
}

// mayHaveSecondReplica reports whether a partition may have two replicas that have kept their disks. It also counts the
// brokers, because the newer metadata of a silent broker may have topics that the copies lack.
func (s *Survey) mayHaveSecondReplica(o Options) bool {
	image := s.furthest().Image
	lostDisks := o.lostDisks(image)
	withDisks := slices.DeleteFunc(image.Brokers(), func(b *metadata.Broker) bool {
		return !b.StoresTopics() || slices.Contains(lostDisks, b.ID)
	})
	return len(withDisks) > 1 || o.crashWarning(image) != ""
}

// brokerRuns reports whether a broker has called with records, or accepts connections.
func (s *Survey) brokerRuns(id int32, o Options) bool {
	callsWithRecords := func(f Fetcher) bool { return f.NodeID == id && !f.isEmpty() }
	accepts := func(address string) bool { return o.Attempts[address].Outcome == Accepted }
	return slices.ContainsFunc(o.Heard.Fetchers, callsWithRecords) || slices.ContainsFunc(s.brokerAddresses(id), accepts)
}

func (s *Survey) brokerAddresses(id int32) []string {
	return addressesOf(s.furthest().Image.Broker(id).Endpoints)
}

// hasEmptyDisk reports whether a node has shown that its metadata directory is empty.
func (s *Survey) hasEmptyDisk(id int32, o Options) bool {
	peers, _ := s.peers(o)
	waitsEmpty := func(p peer) bool { return p.nodeID == id && p.waitsEmpty(o.Attempts) }
	fetchesEmpty := func(f Fetcher) bool { return f.NodeID == id && f.Steady && f.isEmpty() }
	return slices.ContainsFunc(peers, waitsEmpty) || slices.ContainsFunc(o.Heard.furthest(), fetchesEmpty)
}

// whySilent says what is known about brokers that do not run.
func (s *Survey) whySilent(ids []int32, o Options) string {
	var reasons []string
	for _, id := range ids {
		reasons = append(reasons, s.silenceOf(id, o))
	}
	text := problem.Abbreviate(reasons, 5)
	if o.Heard.Err != nil {
		text += "; this command cannot receive the Fetch requests of brokers: " + problem.Line(o.Heard.Err)
	}
	return text
}

func (s *Survey) silenceOf(id int32, o Options) string {
	if s.hasEmptyDisk(id, o) {
		return fmt.Sprintf("node %d has an empty metadata directory", id)
	}
	if addresses := s.brokerAddresses(id); len(addresses) > 0 {
		if err := o.Attempts[addresses[0]].Err; err != nil {
			return fmt.Sprintf("node %d at %s: %v", id, addresses[0], err)
		}
	}
	return fmt.Sprintf("node %d has not reported where its metadata log ends", id)
}
