package raft

import (
	"fmt"

	"github.com/google/uuid"
)

// check reports identities with which a core would miscount votes, and nodes without an endpoint.
func (c *Config) check() error {
	if c.DirectoryID == uuid.Nil {
		return fmt.Errorf("node %d has no directory id", c.NodeID)
	}
	if c.Unformatted && (voterByID(c.StaticVoters, c.NodeID) == nil || len(c.StaticVoters) < 2) {
		return fmt.Errorf("node %d is not one of several static voters, so it must be formatted", c.NodeID)
	}
	if _, ok := endpoint(c.Listeners, c.DefaultListener); !ok && c.CanBeVoter {
		return fmt.Errorf("the controller has no endpoint for listener %q", c.DefaultListener)
	}
	for i, v := range c.StaticVoters {
		_, ok := endpoint(v.Endpoints, c.DefaultListener)
		if v.Key.NodeID < 0 || v.Key.DirectoryID != uuid.Nil || !ok || voterByID(c.StaticVoters[:i], v.Key.NodeID) != nil {
			return fmt.Errorf("configured voter %v is a duplicate, has a negative id or a directory id, "+
				"or has no endpoint for listener %q", v.Key, c.DefaultListener)
		}
	}
	return nil
}
