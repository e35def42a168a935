package lifecycle

import (
	"log/slog"
	"time"
)

// A registration that fails during an election is normal. One that keeps failing is logged after firstWarning, and then
// once in each warningInterval.
const (
	firstWarning    = 5 * time.Second
	warningInterval = time.Minute
)

// failureLog logs a registration that keeps failing.
type failureLog struct {
	log          *slog.Logger
	role         string
	isController bool

	since  time.Time // the first failure after the last success; zero if there is none
	warned time.Time // the last warning after the last success; zero if there is none
}

// note takes the outcome of an attempt.
func (f *failureLog) note(err error) {
	now := time.Now()
	if err == nil {
		if !f.warned.IsZero() {
			f.log.Info(f.role + " registered")
		}
		f.since, f.warned = time.Time{}, time.Time{}
		return
	}
	if f.since.IsZero() {
		f.since = now
	}
	if now.Sub(f.since) < firstWarning || now.Sub(f.warned) < warningInterval {
		f.log.Debug(f.role+" registration failed", "error", err)
		return
	}
	f.warned = now
	f.log.Warn(f.role+" registration keeps failing, so changes of feature levels may be refused or stay unfinished",
		"error", err, "for", now.Sub(f.since).Round(time.Second), "fix", registrationFix(err, f.isController))
}
