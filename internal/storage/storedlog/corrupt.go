package storedlog

import (
	"fmt"

	"kstorage/internal/base/problem"
	"kstorage/internal/storage/raftlog"
)

// CorruptLog returns the problem with which the server and the tools report a corrupt file of a metadata log.
func CorruptLog(corruption *raftlog.CorruptError, fix string) *problem.Problem {
	return &problem.Problem{
		What:  "the metadata log is corrupt: " + corruption.Reason,
		Where: fmt.Sprintf("%s, byte %d", corruption.File, corruption.Offset),
		Fix:   fix,
	}
}
