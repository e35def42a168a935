package metaprops

import (
	"errors"
	"fmt"
	"strings"

	"kstorage/internal/base/disk"
)

// ErrNotFormatted reports that no log directory of a node has a readable meta.properties.
//
//lint:ignore ST1005 Kafka's message
var ErrNotFormatted = errors.New("No readable meta.properties files found.")

// ValueError reports a property that is missing or has an invalid value. Its message is Kafka's.
type ValueError struct {
	Key   string
	Value string // "" if the key is missing
	text  string
}

func (e *ValueError) Error() string { return e.text }

// The values of DirError.Op.
const (
	opStat   = "stat"   // the directory
	opOpen   = "open"   // the directory, which is another kind of file
	opSearch = "search" // the directory, so it is unknown whether the file exists
	opRead   = "read"   // the file
	opDecode = "decode" // the file
)

// DirError reports a log directory that cannot be used.
type DirError struct {
	Op   string // the step that failed, such as read
	Path string // the directory or its meta.properties
	Err  error  // for example a *ValueError or the error of the operating system
}

// Error returns a message that has the id of the user if permissions are missing.
func (e *DirError) Error() string {
	return disk.Failure(e.Op, e.Path, e.Err)
}

func (e *DirError) Unwrap() error { return e.Err }

// ClusterIDError reports a file with an unexpected cluster id. Its message begins as Kafka's does.
type ClusterIDError struct {
	Path             string // the file
	Stored, Expected string
	From             string // where the expected id comes from: Expect.ClusterIDFrom or another file
}

func (e *ClusterIDError) Error() string {
	return fmt.Sprintf("Invalid cluster.id in: %s. Expected %s, but read %s (on disk: %s; %s: %s)",
		e.Path, e.Expected, e.Stored, e.Stored, e.From, e.Expected)
}

// NodeIDError reports a file with an unexpected node id. Its message begins as Kafka's does.
type NodeIDError struct {
	Path             string // the file
	Stored, Expected int32
	From             string // where the expected id comes from: Expect.NodeIDFrom or another file
}

func (e *NodeIDError) Error() string {
	return fmt.Sprintf("Stored node id %d doesn't match previous node id %d in %s. %d is on disk, %d comes from %s.",
		e.Stored, e.Expected, e.Path, e.Stored, e.Expected, e.From)
}

// DirectoryIDError reports a directory id that Kafka reserves, or that several directories have.
type DirectoryIDError struct {
	ID       DirectoryID
	Dirs     []string // the directories with this id
	Reserved bool     // whether Kafka reserves it
}

func (e *DirectoryIDError) Error() string {
	dirs := strings.Join(e.Dirs, " and ")
	if e.Reserved {
		return fmt.Sprintf("Invalid reserved directory ID %s found in %s", e.ID, dirs)
	}
	return fmt.Sprintf("Duplicate directory ID %s found in %s: one of them is a copy", e.ID, dirs)
}
