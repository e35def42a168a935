// Package rescue forwards to package storedlog until its last importers have moved.
package rescue

import (
	"kstorage/internal/disk"
	"kstorage/internal/metadata"
	"kstorage/internal/raft"
	"kstorage/internal/storedlog"
)

// Copy is a storedlog.Copy with the former accessors.
type Copy struct {
	storedlog.Copy
	Damaged bool `json:"-"`
}

// Image returns the metadata, or why it cannot be read to its end.
func (c *Copy) Image() (*metadata.Image, error) { return c.Copy.Image, c.ReplayErr }

// Recovered returns what a starting node would find in the log.
func (c *Copy) Recovered() raft.Recovered { return c.Copy.Recovered }

// Read calls storedlog.Read.
func Read(fsys disk.FS, path string) (*Copy, error) {
	c, err := storedlog.Read(fsys, path)
	if err != nil {
		return nil, err
	}
	return &Copy{*c, c.Corrupt}, nil
}
