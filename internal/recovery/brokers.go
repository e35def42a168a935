package recovery

import (
	"fmt"
	"slices"
	"strings"

	"kstorage/checkpoint"
	"kstorage/internal/metadata"
	"kstorage/internal/problem"
	"kstorage/internal/raft"
	"kstorage/internal/storedlog"
	"kstorage/metaprops"
)

// freshMillis is how much older the copy of a broker in service can be than the newest: it is milliseconds behind it.
const freshMillis = 60_000

// otherBrokers returns the brokers of the furthest copy, except this node.
func (s *Survey) otherBrokers(o Options) []*metadata.Broker {
	return slices.DeleteFunc(s.Copies[0].Image.Brokers(), func(b *metadata.Broker) bool { return b.ID == o.self() })
}

// isCopied reports whether a whole and fresh copy of a broker is here. That of a fenced broker may have any age.
func (s *Survey) isCopied(b *metadata.Broker) bool {
	return slices.ContainsFunc(s.Copies, func(c *storedlog.Copy) bool {
		fresh := b.Fenced || s.Copies[0].LastMillis-c.LastMillis < freshMillis
		return c.NodeID == b.ID && isWhole(c) && fresh
	})
}

func isWhole(c *storedlog.Copy) bool { return !c.Corrupt && !c.Backup }

// hasAllCopies reports whether the copies say all that the brokers could. A log without brokers may predate them.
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
		// A broker in service has had records. Its empty log may be on a new disk, while the old one is not mounted.
		hasItsLog := f.End.EndOffset > 0 || b.Fenced
		reported := o.Heard.Err == nil && f.Steady && hasItsLog
		if !reported && !s.isCopied(b) && !slices.Contains(o.Lost, b.ID) {
			silent = append(silent, b.ID)
		}
	}
	return silent
}

// refuseBrokers returns the reasons why a broker may have records that the furthest copy lacks.
func (s *Survey) refuseBrokers(o Options) []*problem.Problem {
	if p := refuseLedBrokers(o); p != nil {
		return []*problem.Problem{p} // a copy would be the wrong way out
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

// refuseLedBrokers refuses brokers whose logs grow. Only a leader has records to give.
func refuseLedBrokers(o Options) *problem.Problem {
	led := fetcherIDs(o, func(f Fetcher) bool { return f.Advanced })
	if led == nil {
		return nil
	}
	return newProblem("brokers "+idList(led)+" get records from a leader: a recovery would create two clusters",
		"their logs have grown while this command listened",
		"find that leader in their logs. If it has a majority, start this node instead. Otherwise stop it")
}

// refuseOtherCluster refuses a log that no broker shares, while the brokers at this address have another cluster id.
func (s *Survey) refuseOtherCluster(o Options) *problem.Problem {
	shared := len(o.Heard.Fetchers) > 0 || slices.ContainsFunc(s.otherBrokers(o), s.isCopied)
	if len(o.Heard.Foreign) == 0 || shared {
		return nil
	}
	c := slices.MinFunc(o.Heard.Foreign, compareCallers)
	return newProblem(
		fmt.Sprintf("the nodes that call this address belong to the cluster %s, not %s", c.ClusterID, s.Copies[0].ClusterID),
		fmt.Sprintf("node %d at %s", c.NodeID, c.Host),
		"if this controller has created a new cluster on an empty disk, see docs/disaster-recovery.md\n"+
			"otherwise stop those nodes, or correct their controller addresses")
}

// refuseFoundBrokers refuses brokers that are declared lost, but still have a log. One with a new disk is lost indeed.
func refuseFoundBrokers(o Options) *problem.Problem {
	found := fetcherIDs(o, func(f Fetcher) bool { return slices.Contains(o.Lost, f.NodeID) && f.End.EndOffset > 0 })
	if found == nil {
		return nil
	}
	o.Lost = slices.DeleteFunc(slices.Clone(o.Lost), func(id int32) bool { return slices.Contains(found, id) })
	return newProblem("brokers "+idList(found)+" are not lost: they call this address, and have their metadata", "--lost",
		"take them out of --lost: "+o.command(o.From))
}

// refusePositions refuses the furthest position that is not known to be part of the furthest copy. The copy of that one
// broker usually settles the other positions too.
func (s *Survey) refusePositions(o Options) *problem.Problem {
	from := s.Copies[0]
	// A log that was begun again under the old cluster id has the same epochs as the old one, but not its brokers.
	related := slices.ContainsFunc(s.otherBrokers(o), s.isCopied) ||
		fetcherIDs(o, func(f Fetcher) bool { return from.Image.Broker(f.NodeID) != nil }) != nil
	doubtful := slices.DeleteFunc(slices.Clone(o.Heard.Fetchers), func(f Fetcher) bool {
		fits := related && isPrefix(f.End, from)
		return f.End.EndOffset == 0 || fits || s.hasCopyOf(f)
	})
	if len(doubtful) == 0 {
		return nil
	}
	f := slices.MinFunc(doubtful, func(a, b Fetcher) int {
		if order := -compareEnds(a.End, b.End); order != 0 {
			return order
		}
		return compareCallers(a.Caller, b.Caller)
	})
	what := fmt.Sprintf("broker %d may have another history than the copies here", f.NodeID)
	if compareEnds(f.End, endOf(from)) > 0 {
		what = fmt.Sprintf("broker %d has newer metadata than the copies here", f.NodeID)
	}
	return newProblem(what,
		fmt.Sprintf("its log at %s ends at offset %d in epoch %d, and %s at offset %d in epoch %d",
			f.Host, f.End.EndOffset, f.End.Epoch, from.Path, from.EndOffset, from.Epoch),
		"pass its copy:\n"+o.pipeCommand(s.hostOf(f, o)))
}

func endOf(c *storedlog.Copy) raft.EpochEnd {
	return raft.EpochEnd{Epoch: raft.Epoch(c.Epoch), EndOffset: raft.Offset(c.EndOffset)}
}

// hasCopyOf reports whether a copy has all records of a fetcher. The checksums of the copy then decide.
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
	next := raft.Epoch(c.Epoch)
	for _, e := range slices.Backward(c.Recovered.EpochStarts) {
		if e.Start < end.EndOffset {
			return e.Epoch == end.Epoch
		}
		next = min(next, e.Epoch)
	}
	return end.Epoch <= next // a snapshot has replaced that part of the copy
}

// hostOf returns the name under which the operator knows the machine of a fetcher.
func (s *Survey) hostOf(f Fetcher, o Options) string {
	b := s.Copies[0].Image.Broker(f.NodeID)
	hasTwin := slices.ContainsFunc(o.Heard.Fetchers, func(other Fetcher) bool {
		return other.NodeID == f.NodeID && other.Host != f.Host
	})
	if b == nil || len(b.Endpoints) == 0 || hasTwin {
		return f.Host
	}
	return b.Endpoints[0].Host
}

// pipeCommand returns the lines of a fix that pass the copy of one broker.
func (o Options) pipeCommand(host string) string {
	from := slices.DeleteFunc(slices.Clone(o.From), func(path string) bool { return path == Stdin })
	text := fmt.Sprintf("ssh %s tar -C %s -cf - %s %s | %s\n(after -C comes the metadata directory of that broker)",
		problem.ShellWord(host), problem.ShellWord(o.Directory), metaprops.FileName, checkpoint.MetadataDir,
		o.command(append(from, Stdin)))
	if len(from) < len(o.From) {
		text += "\nto keep the copy on stdin as well, unpack it into a directory, and pass that with --from"
	}
	return text
}

const fixCopy = "pass their metadata with --from: a fresh copy of the directory, " +
	"or the output of kstorage check --json on it"

// refuseSilent refuses the brokers whose logs are unknown. One that runs may have a leader, so it never counts as lost.
func (s *Survey) refuseSilent(o Options) (problems []*problem.Problem) {
	var running, others []int32
	for _, id := range s.silentBrokers(o) {
		if s.brokerRuns(id, o) {
			running = append(running, id)
		} else {
			others = append(others, id)
		}
	}
	const what = "brokers %s may have newer metadata than the copies here"
	if running != nil {
		where := "they run, but do not keep calling " + o.address()
		fix := "they may have a leader: see their logs. If it has a majority, start this node instead\n" +
			"if they cannot reach this address, or do not have it in their configuration, repair that\n" +
			"if they have no leader, you can also " + fixCopy
		if o.Heard.Err != nil {
			where = "they run, and this command cannot hear them: " + o.Heard.Err.Error()
			fix = "they may have a leader: see their logs. If they have none, " + fixCopy
		}
		problems = append(problems, newProblem(fmt.Sprintf(what, idList(running)), where, fix))
	}
	if others != nil {
		problems = append(problems, newProblem(fmt.Sprintf(what, idList(others)), s.whySilent(others, o),
			"if they can run, start them or repair the network, and run this command again\n"+
				"if their disks can be read, "+fixCopy+"\n"+
				"only if their metadata logs are lost: --lost "+idList(slices.Concat(others, o.Lost))))
	}
	return problems
}

// brokerRuns reports whether a broker is known to run on the disk that has its log.
func (s *Survey) brokerRuns(id int32, o Options) bool {
	fetchers := fetcherIDs(o, func(f Fetcher) bool { return f.End.EndOffset > 0 })
	return slices.Contains(fetchers, id) || slices.ContainsFunc(s.brokerAddresses(id), func(address string) bool {
		return o.Attempts[address].Outcome == Accepted
	})
}

func (s *Survey) brokerAddresses(id int32) []string {
	return addressesOf(s.Copies[0].Image.Broker(id).Endpoints)
}

// hasEmptyDisk reports whether a node has shown that its metadata directory is empty.
func (s *Survey) hasEmptyDisk(id int32, o Options) bool {
	peers, _ := s.peers(o)
	waits := slices.ContainsFunc(peers, func(p peer) bool { return p.nodeID == id && p.waitsEmpty(o.Attempts) })
	return waits || slices.ContainsFunc(o.Heard.furthest(), func(f Fetcher) bool {
		return f.NodeID == id && f.Steady && f.End.EndOffset == 0
	})
}

// whySilent says what is known about brokers that do not run.
func (s *Survey) whySilent(ids []int32, o Options) string {
	var reasons []string
	for _, id := range ids {
		reason := fmt.Sprintf("node %d does not call", id)
		if s.hasEmptyDisk(id, o) {
			reason = fmt.Sprintf("node %d has an empty metadata directory", id)
		} else if addresses := s.brokerAddresses(id); len(addresses) > 0 && o.Attempts[addresses[0]].Err != nil {
			reason = fmt.Sprintf("node %d at %s: %v", id, addresses[0], o.Attempts[addresses[0]].Err)
		}
		reasons = append(reasons, reason)
	}
	parts := []string{problem.Abbreviate(reasons, 5)}
	if o.Heard.Err != nil {
		parts = append(parts, "this command cannot hear brokers: "+o.Heard.Err.Error())
	}
	return strings.Join(parts, "; ")
}
