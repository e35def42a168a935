package backup

import (
	"io"
	"time"

	"kstorage/internal/kraft/snapshot"
)

// Stream writes the backup to a pipe, where it cannot be read back. A reader knows by the footer that it has all of it.
func (b *Backup) Stream(w io.Writer, now time.Time) error {
	h := b.Header
	h.AppendTime = now.UnixMilli()
	return snapshot.Write(w, h, b.Image.WriteSnapshot)
}
