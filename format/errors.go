package format

import (
	"fmt"

	"kstorage/internal/base/problem"
	"kstorage/metaprops"
)

// AlreadyFormattedError reports a formatted directory in a run without Options.IgnoreFormatted.
type AlreadyFormattedError struct {
	Dir         string
	Unformatted []string    // the directories that are not formatted yet
	Unusable    []*DirError // the directories that cannot be formatted
	Hint        string      // what to do if the files are for a newer release than Options.Server; otherwise ""
}

// Error returns Kafka's message, which entrypoints of containers look for.
func (e *AlreadyFormattedError) Error() string {
	return fmt.Sprintf("Log directory %s is already formatted. "+
		"Use --ignore-formatted to ignore this directory and format the others.", e.Dir)
}

// Rule is a reason to refuse what the options ask for.
type Rule int

// The rules. From EmptyClusterID on, they are unlike Kafka, which formats regardless.
const (
	StaticQuorum         Rule = iota + 1 // Standalone and InitialControllers contradict StaticVoters
	StandaloneBroker                     // Standalone is for controllers
	NoFirstVoters                        // a controller needs Standalone, InitialControllers or NoInitialControllers
	BadVoter                             // an entry of InitialControllers is invalid
	ScramUnsupported                     // the metadata.version does not support users
	BadCredential                        // an argument of Scram is invalid
	ClusterIDRequired                    // the metadata.version requires a cluster id
	EmptyClusterID                       // ClusterID, or the id in a file, is empty
	BadClusterID                         // ClusterID is not UTF-8, has white space at an end, or has several lines
	ClusterIDNotStored                   // the controller learns the cluster id from the quorum
	EmptyProperties                      // a meta.properties is empty, or has only comments
	OneDirectory                         // two paths lead to the same directory
	LostProperties                       // a directory has a metadata log, but no meta.properties
	LostMetadata                         // the node has lost its metadata log, and would start a second cluster
	DirectoryIDTaken                     // InitialControllers has the id of another log directory
	ReplacedMeanwhile                    // another process formats the node
	ServerNeedsClusterID                 // Server requires a cluster id
	NoDirectory                          // LogDirs is empty, or has an empty path
	NoControllerListener                 // the first voters need ControllerListener
	RestoreJoins                         // Restore is for the first controllers of a cluster
	RestoreChanged                       // Restore excludes Release, Features and Scram
	RestoreOldServer                     // Server cannot restore a snapshot
	RestoreFormatted                     // Restore needs new directories
	RestoreClusterID                     // Restore needs a cluster id that is new
	RestoreMinInSync                     // MinInSyncReplicas is not what the snapshot has
	BadSnapshot                          // Restore cannot be read, or not be restored
	WrongServer                          // the server cannot read the files of the node, and they cannot be rewritten
	BrokerHasData                        // a broker has data, so it cannot get the cluster id that Server needs
	BadNodeID                            // NodeID is negative
)

// Refusal reports that a rule forbids formatting.
type Refusal struct {
	Rule   Rule
	Reason string // one line, in Kafka's words if it has the rule
	Hint   string // what New found that helps to solve the problem; often ""
}

func (e *Refusal) Error() string { return e.Reason }

// refuse returns a Refusal without a hint.
func refuse(rule Rule, reason string, args ...any) *Refusal {
	return &Refusal{Rule: rule, Reason: fmt.Sprintf(reason, args...)}
}

// DirError reports a directory that cannot be formatted.
type DirError struct {
	*metaprops.DirError
	Dir  string   // the log directory
	Done []string // the directories that Apply formatted before
	// Warnings are what the operator must know before freeing a directory that is in use.
	Warnings []string
}

func dirError(dir, op, path string, err error) *DirError {
	return &DirError{DirError: &metaprops.DirError{Op: op, Path: path, Err: err}, Dir: dir}
}

// UnusableError reports that no log directory can be used.
type UnusableError struct{ Dirs []*DirError }

// Error returns Kafka's message.
func (e *UnusableError) Error() string { return "No available log directories to format." }

// Unwrap returns the errors of the directories, joined.
func (e *UnusableError) Unwrap() error { return problem.Join(e.Dirs) }
