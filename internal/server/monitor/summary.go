package monitor

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"kstorage/internal/base/problem"
)

// A voter is up if it has fetched from the leader this recently. Voters fetch at least twice a second. A leader that
// misses a majority for as long resigns, with Kafka's default settings.
const upFor = 3 * time.Second

// tone is the severity of a text. It is also a class in the style sheet.
type tone string

const (
	plain tone = "plain"
	good  tone = "good"
	warn  tone = "warn"
	bad   tone = "bad"
)

// line is a sentence at the top of the page. More explains it.
type line struct {
	Tone       tone
	Text, More string
}

func (l line) alarming() bool { return l.Tone == warn || l.Tone == bad }

// summary returns what an operator wants to know first: what the node waits for, then what it knows about the cluster.
func summary(s *State) []line {
	var lines []line
	if s.Disk.Hangs() {
		lines = append(lines, line{bad, "The disk hangs", ": " + s.Disk.String()})
	}
	switch {
	case s.Fault != "":
		lines = append(lines, line{bad, "Fault", ": " + s.Fault})
	case s.Waits != "":
		end := len(s.Waits)
		for _, mark := range []string{": ", "; ", ". "} {
			if i := strings.Index(s.Waits, mark); i >= 0 {
				end = min(end, i)
			}
		}
		l := line{warn, "Waiting for " + s.Waits[:end], s.Waits[end:]}
		if s.lostLeader() {
			l.Tone = bad
		}
		lines = append(lines, l)
	}
	if s.Quorum != nil && s.Quorum.Replicas != nil {
		lines = append(lines, votersLine(s.Now, s.Quorum))
	}
	if s.Metadata != nil && len(s.Metadata.Brokers) > 0 {
		lines = append(lines, brokersLine(s.Metadata))
	}
	if s.Metadata != nil && s.Metadata.Offline > 0 {
		text := share(s.Metadata.Offline, s.Metadata.Partitions, "partition") + " offline"
		lines = append(lines, line{bad, text, ": no broker that could lead is active"})
	}
	return lines
}

// following is how a replica follows the leader.
type following int

const (
	unheard following = iota // it has not fetched yet, but the leader is new
	silent                   // it does not fetch
	behind                   // it fetches, but has not had the whole log recently
	current
)

// following also returns for how long the replica has not fetched.
func (q *Quorum) following(now time.Time, r Replica) (following, time.Duration) {
	last := r.LastFetch
	if last.IsZero() {
		last = q.LeaderSince
	}
	silence := now.Sub(last)
	switch {
	case silence > upFor:
		return silent, silence
	case r.LastFetch.IsZero():
		return unheard, silence
	case now.Sub(r.LastCaughtUp) > upFor:
		return behind, silence
	}
	return current, silence
}

// voters counts the voters by how they follow the leader.
func (q *Quorum) voters(now time.Time) (n [current + 1]int) {
	for _, r := range q.Replicas {
		if r.Voter {
			how, _ := q.following(now, r)
			n[how]++
		}
	}
	return n
}

// votersLine says how many voters are up, and how many more can fail before the cluster stops.
func votersLine(now time.Time, q *Quorum) line {
	n := q.voters(now)
	up := n[behind] + n[current]
	all := up + n[unheard] + n[silent]
	majority := all/2 + 1
	l := line{good, share(up, all, "voter") + " up", ""}
	switch {
	case n[unheard] > 0:
		l.Tone = plain
		l.More = fmt.Sprintf(", %d not heard from yet", n[unheard])
		return l
	case up < majority:
		l.Tone = bad
		l.More = fmt.Sprintf(", %d needed: the cluster cannot commit anything", majority)
		return l
	case up < all:
		l.Tone = warn
	}
	if n[behind] > 0 {
		l.Tone = warn
		l.Text += fmt.Sprintf(", %d behind", n[behind])
		if n[current] < majority {
			l.Tone = bad
			l.More = ": the cluster commits nothing new until a majority has caught up"
			return l
		}
	}
	spare := n[current] - majority
	l.Text += ", " + tolerated(spare, up < all)
	switch {
	case n[behind] > 0:
		l.More = " until all have caught up"
	case up == all && spare == 0:
		l.Tone = plain // as it was set up, but not safe
	}
	return l
}

// tolerated says how many voters can fail. further: some have failed already.
func tolerated(losses int, further bool) string {
	text := "no "
	if losses > 0 {
		text = strconv.Itoa(losses) + " "
	}
	if further {
		text += "further "
	}
	text += "loss"
	if losses > 1 {
		text += "es"
	}
	return text + " tolerated"
}

// brokersLine says how many brokers are in service, and names the others.
func brokersLine(m *Metadata) line {
	const shown = 12
	var fencedIDs, leavingIDs []string
	for _, b := range m.Brokers {
		switch code, _ := registrationState(b); code {
		case fenced:
			fencedIDs = append(fencedIDs, number(b.ID))
		case controlledShutdown:
			leavingIDs = append(leavingIDs, number(b.ID))
		}
	}
	all := len(m.Brokers)
	l := line{good, share(all-len(fencedIDs)-len(leavingIDs), all, "broker") + " active", ""}
	if len(fencedIDs) > 0 {
		l.Tone, l.More = warn, ", fenced: "+problem.Abbreviate(fencedIDs, shown)
	}
	if len(leavingIDs) > 0 {
		l.Tone, l.More = warn, l.More+", in controlled shutdown: "+problem.Abbreviate(leavingIDs, shown)
	}
	if m.Stale {
		l.Tone, l.More = plain, l.More+", as far as this node has heard"
	}
	return l
}

// note explains the states of the voters where they need it.
func note(s *State) string {
	q := s.Quorum
	switch {
	case q == nil || q.Leaderless():
		return ""
	case q.Replicas == nil:
		return fmt.Sprintf("The state of the voters is unknown: the leader, node %d, did not report it.", q.LeaderID)
	case q.voters(s.Now)[silent] > 0:
		return fmt.Sprintf("A voter is up if it has fetched from the leader in the last %v.", span(upFor))
	}
	return ""
}

// share says how many of all there are.
func share(n, all int, what string) string {
	return fmt.Sprintf("%d of %s", n, problem.Counted(all, what))
}
