package client

import (
	"context"
	"fmt"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/tools/remote"
)

const fixWaitLonger = "to wait longer, pass --timeout"

// slowReadError means that reading the metadata has used up the timeout. The request that the timeout has interrupted
// would blame a leader that may be healthy.
type slowReadError struct {
	text   string
	silent bool // the leader had stopped sending
}

func (e slowReadError) Error() string { return e.text }

func (e slowReadError) Unwrap() error { return context.DeadlineExceeded }

func (t task) readTooSlowly(e slowReadError, timeout time.Duration) error {
	fix := fixWaitLonger
	if e.silent {
		fix = "check that node and the network; " + fix
	}
	return &problem.Problem{What: fmt.Sprintf("cannot %s within %v", t.doing, timeout), Where: e.text, Fix: fix, Err: e}
}

// readPosition is the last report of a remote.Progress.
type readPosition struct {
	part        string
	done, total int64
	at          time.Time
}

func mebibytes(bytes int64) float64 { return float64(bytes) / (1 << 20) }

// interrupted returns the error of a read from a leader that the timeout has ended at this position.
func (p readPosition) interrupted(leader Node) slowReadError {
	if p.done == 0 {
		const text = "the first part of the metadata has not arrived from %v within %v"
		return slowReadError{text: fmt.Sprintf(text, leader, time.Since(p.at).Round(100*time.Millisecond)), silent: true}
	}
	amount := fmt.Sprintf("the metadata log up to offset %d of %d", p.done, p.total)
	if p.part == remote.SnapshotPart {
		amount = fmt.Sprintf("%.1f of %.1f MiB of the metadata snapshot", mebibytes(p.done), mebibytes(p.total))
	}
	e := slowReadError{text: fmt.Sprintf("the client has read %s from %v", amount, leader)}
	if silence := time.Since(p.at); silence >= remote.ReportAfter {
		e.text += fmt.Sprintf(", and has waited %v for more", silence.Round(time.Second))
		e.silent = true
	}
	return e
}
