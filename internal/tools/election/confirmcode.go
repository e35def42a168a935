package election

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// The value of --confirm is a digest of the elections, and a mark for each lost broker whose node is a controller too:
//
//	5f0c1d9e8a7b6c4d_3e1207_4e
//
// Such a node fetches the metadata log even without its broker, so only a change since the plan shows that its broker
// is starting. A mark has the node id and the broker epoch. A client of the brokers cannot see that epoch. It marks
// only the nodes that do not fetch, without an epoch.
const (
	markSeparator  = "_"
	epochSeparator = "e"
)

// Code returns the value of --confirm, or "" if the plan has no election.
func (p Plan) Code(clusterID string) string {
	marks := map[string]bool{}
	for _, d := range p.With(Elect, Reorder) {
		for _, r := range d.seen.Replicas {
			epoch, hasEpoch := r.BrokerEpoch.Get()
			switch {
			case r.Running, r.Failed, !r.IsController:
			case hasEpoch:
				marks[fmt.Sprint(r.Broker, epochSeparator, epoch)] = true
			case !r.Fetches:
				marks[fmt.Sprint(r.Broker, epochSeparator)] = true
			}
		}
	}
	parts := append([]string{p.digest(clusterID)}, slices.Sorted(maps.Keys(marks))...)
	return strings.Join(parts, markSeparator)
}

// digest does not depend on the order of the replicas, so it still holds after a run that has only reordered them. It
// covers the diverged logs, so an old line deletes no records of which its step has not warned.
func (p Plan) digest(clusterID string) string {
	var lines []string
	for _, d := range p.With(Elect, Reorder) {
		lines = append(lines, fmt.Sprintln(d.seen.TopicID, d.Partition, d.seen.LeaderEpoch, d.Leader))
		for _, broker := range d.diverged() {
			lines = append(lines, fmt.Sprintln(d.seen.TopicID, d.Partition, "truncates", broker))
		}
	}
	if lines == nil {
		return ""
	}
	slices.Sort(lines)
	sum := sha256.Sum256([]byte(strings.Join(lines, "") + clusterID))
	return hex.EncodeToString(sum[:8])
}

// confirmation is a value of --confirm.
type confirmation struct {
	digest string
	epochs map[string]string // of the marks, by node id
}

func parseCode(code string) confirmation {
	parts := strings.Split(code, markSeparator)
	c := confirmation{digest: parts[0], epochs: map[string]string{}}
	for _, mark := range parts[1:] {
		node, epoch, _ := strings.Cut(mark, epochSeparator)
		c.epochs[node] = epoch
	}
	return c
}

// noteReturns sets Replica.hasReturned in a partition.
func (c confirmation) noteReturns(p Partition) {
	for i, r := range p.Replicas {
		planned, isMarked := c.epochs[strconv.Itoa(int(r.Broker))]
		epoch, hasEpoch := r.BrokerEpoch.Get()
		isSameRegistration := hasEpoch && planned == strconv.FormatInt(epoch, 10)
		p.Replicas[i].hasReturned = isMarked && !isSameRegistration
	}
}
