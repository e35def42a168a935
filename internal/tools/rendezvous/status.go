package rendezvous

import (
	"crypto/sha256"
	"fmt"

	"github.com/google/uuid"

	"kstorage/internal/base/kafkaid"
)

// Voter is an initial voter with its present disk.
type Voter struct {
	Address     string    `json:"address"` // its entry in the list of initial voters
	NodeID      int32     `json:"nodeId"`
	DirectoryID uuid.UUID `json:"directoryId"`
}

// State is what an initial voter stores.
type State struct {
	Voter
	Proposal  []Voter `json:"proposal"` // sorted by address; nil if the node is empty
	Formatted bool    `json:"-"`
	// Release is the release of Kafka on which the voters of the proposal have agreed. Only the host uses it.
	Release string `json:"release,omitempty"`
}

// ClusterID returns the id of the proposal, or "".
func (s State) ClusterID() string { return clusterID(s.Proposal) }

// clusterID hashes the voters into an id of the usual form.
func clusterID(voters []Voter) string {
	if voters == nil {
		return ""
	}
	var text []byte
	for _, v := range voters {
		text = fmt.Appendf(text, "%d@%s:%s,", v.NodeID, v.Address, v.DirectoryID)
	}
	for {
		id := uuid.NewHash(sha256.New(), uuid.Nil, text, 4)
		if s := kafkaid.String(id); s[0] != '-' { // a command line would take it for an option
			return s
		}
		text = id[:]
	}
}

// Status is what an initial voter reports to its peers, in requests and in responses.
type Status struct {
	Voter
	ClusterID string `json:"clusterId"` // of its proposal, or ""
	Formatted bool   `json:"formatted"`
}

// Settings has the values by name that all initial voters must share. A value that only one side has is not compared.
type Settings map[string]string

// VotersSetting names the setting with a node's list of initial voters.
const VotersSetting = "the list of initial voters"

// Kind is the kind of node that responds at an address.
type Kind int

// The kinds of responses.
const (
	Silent  Kind = iota // nothing responded
	Waiting             // an initial voter that follows this rule and does not run yet
	Running             // a controller
)

// Response is the outcome of one request.
type Response struct {
	Kind Kind
	// Of a running controller, Status has only the cluster id, and only if the controller has reported or confirmed it.
	Status
	Settings  Settings // of a waiting node
	HasLeader bool     // a running controller knows a leader
}

// BootstrapsAlone reports whether a waiting node lists only itself as an initial voter.
func (r Response) BootstrapsAlone() bool {
	voters, ok := r.Settings[VotersSetting]
	return ok && r.Kind == Waiting && voters == r.Address
}

// mayPropose reports whether a peer can still take part in a bootstrap with this node.
func (r Response) mayPropose() bool { return r.Kind == Waiting && !r.Formatted && !r.BootstrapsAlone() }

// Caller is a node or a client that takes this node for a controller of its cluster.
type Caller struct {
	Name      string // for messages
	ClusterID string
}

// Disagreement is a setting in which a peer differs from this node.
type Disagreement struct {
	Address, Setting, Own, Theirs string
}
