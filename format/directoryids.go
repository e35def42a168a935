package format

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"kstorage/checkpoint"
	"kstorage/internal/base/kafkaid"
	"kstorage/metaprops"

	"github.com/google/uuid"
)

// assignIDs chooses the directory ids and the voters. A directory that was started before it is formatted keeps its id,
// unless the initial controllers have another one.
func (p *planner) assignIDs() error {
	owners := map[metaprops.DirectoryID]string{}
	for _, d := range p.ensemble.In(metaprops.Formatted) {
		owners[d.Properties.DirectoryID] = d.Path
	}
	metadata := slices.IndexFunc(p.Format, func(d Directory) bool { return d.Path == p.options.MetadataLogDir })
	if v := p.voter(); metadata >= 0 && v != nil {
		if other, ok := owners[v.DirectoryID]; ok {
			r := refuse(DirectoryIDTaken, "the initial controllers give node %d the directory id %s, which %s has already",
				v.NodeID, v.DirectoryID, other)
			r.Hint = p.fixLogElsewhere()
			return r
		}
		if err := p.checkSharedDirectoryID(*v); err != nil {
			return err
		}
		p.Format[metadata].DirectoryID = v.DirectoryID
		owners[v.DirectoryID] = p.Format[metadata].Path
	}
	for i := range p.Format {
		d := &p.Format[i]
		owner, taken := owners[d.DirectoryID]
		takenByOther := taken && owner != d.Path
		if takenByOther || kafkaid.Reserved(uuid.UUID(d.DirectoryID)) { // or missing: the zero id is reserved
			id, err := kafkaid.New(p.options.Random)
			if err != nil {
				return err
			}
			d.DirectoryID = metaprops.DirectoryID(id)
		}
		owners[d.DirectoryID] = d.Path
	}
	if !p.zeroCheckpoint {
		return nil
	}
	if p.bootstrapsQuorum() && p.options.ControllerListener.Name == "" {
		return refuse(NoControllerListener, "the controller listener has no name")
	}
	p.Voters = p.initial
	if p.options.Standalone {
		v, err := p.standaloneVoter(p.Format[metadata].DirectoryID)
		if err != nil {
			return err
		}
		p.Voters = []checkpoint.Voter{v}
	}
	return nil
}

// checkSharedDirectoryID checks whether another initial controller has the directory id of this one, as Stackable's
// operator lists them. The quorum works, because a voter is the pair of its node id and its directory id. But of the
// brokers that have one id among their log directories, only the first can register.
func (p *planner) checkSharedDirectoryID(own checkpoint.Voter) error {
	shares := func(v checkpoint.Voter) bool { return v.NodeID != own.NodeID && v.DirectoryID == own.DirectoryID }
	i := slices.IndexFunc(p.initial, shares)
	if i < 0 {
		return nil
	}
	what := fmt.Sprintf("the initial controllers give nodes %d and %d the same directory id %s",
		own.NodeID, p.initial[i].NodeID, own.DirectoryID)
	if p.options.Broker && slices.Contains(p.options.LogDirs, p.options.MetadataLogDir) {
		return refuse(DirectoryIDTaken, "%s, but only one broker can register with that id", what)
	}
	p.warning("%s; that works as long as no broker has these directories in log.dirs", what)
	return nil
}

// standaloneVoter returns this node as the only voter. As in Kafka's tool, its host cannot be an IPv6 address, so that
// both write the same files or none.
func (p *planner) standaloneVoter(id metaprops.DirectoryID) (checkpoint.Voter, error) {
	listener := p.options.ControllerListener
	if listener.Port == 0 { // unlike Kafka, which writes it
		return checkpoint.Voter{}, refuse(NoControllerListener,
			"the controller listener %s has no port that other nodes can connect to", listener.Name)
	}
	isWildcard := net.ParseIP(strings.Trim(listener.Host, "[]")).IsUnspecified()
	if listener.Host == "" || isWildcard {
		listener.Host = p.options.LocalHostName()
		if looksLikeLocalhost(listener.Host) {
			p.warning("the controller listener %s has no host, so the voter's address is %s:%d, "+
				"which other nodes cannot reach: set advertised.listeners", listener.Name, listener.Host, listener.Port)
		}
	}
	if strings.Contains(listener.Host, ":") {
		// The message does not name the directory id: it may be random, and lost when the program ends.
		return checkpoint.Voter{}, refuse(BadVoter, "--standalone does not support IPv6 addresses; "+
			"use --initial-controllers %d@[%s]:%d:DIRECTORY-ID, with an id from random-uuid",
			p.NodeID, listener.Host, listener.Port)
	}
	return newVoter(p.NodeID, id, listener.Name, listener.Host, listener.Port), nil
}

// looksLikeLocalhost reports whether a host is a loopback address, or has a name such as localhost.localdomain.
func looksLikeLocalhost(host string) bool {
	return strings.HasPrefix(host, "localhost") || net.ParseIP(host).IsLoopback()
}
