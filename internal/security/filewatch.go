package security

import (
	"errors"
	"os"
	"time"
)

// retryInterval is how often an unusable store is reloaded although its file is unchanged. Its permissions may have
// been corrected, or its certificate may have become valid. Decrypting it delays handshakes.
const retryInterval = 5 * time.Second

// watchedFile decides when the file of a store is read again.
type watchedFile struct {
	path    string      // "": the store has no file
	seen    os.FileInfo // at the last check; nil: the file was missing
	isStale bool        // the file or the settings of the store have changed since the last reload
	failure string      // the last one that was reported; "": the file is in use
	retryAt time.Time   // while failure is set, the file is read again from then on
}

// refusal is the error about a file that is complete, but must not replace the previous one.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

// changed reports whether the file was written, replaced or removed since the last call.
func (f *watchedFile) changed() bool {
	if f.path == "" {
		return false
	}
	before := f.seen
	now, err := os.Stat(f.path)
	if err != nil {
		f.seen = nil
		return before != nil
	}
	f.seen = now
	return before == nil || !os.SameFile(before, now) || before.Size() != now.Size() ||
		!before.ModTime().Equal(now.ModTime())
}

// poll reports whether the file or its settings have changed since the last reload.
func (f *watchedFile) poll() bool {
	f.isStale = f.changed() || f.isStale
	return f.isStale
}

// reload calls read if that is due, and reports whether it has succeeded. report may be nil.
func (f *watchedFile) reload(read func() error, report func(error)) bool {
	changed := f.poll()
	f.isStale = false
	if !changed && (f.failure == "" || time.Now().Before(f.retryAt)) {
		return false
	}
	err := read()
	f.retryAt = time.Now().Add(retryInterval)
	isComplete := !changed || errors.As(err, new(refusal))
	failsDifferently := err != nil && isComplete && f.failure != err.Error()
	switch {
	case err == nil:
		f.failure = ""
	case f.failure == "" || failsDifferently:
		f.failure = err.Error()
	default: // a file that is being written may be corrupt in several ways, and one report is enough
		return false
	}
	if report != nil {
		report(err)
	}
	return err == nil
}
