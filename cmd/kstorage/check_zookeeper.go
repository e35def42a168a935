package main

import "kstorage/internal/storage/storedlog"

// warnOfMigration explains why the voters of a copy may be gone for good, or why it has no topics. Only the furthest
// copy has an image.
func (s *session) warnOfMigration(copies []*storedlog.Copy) {
	for _, c := range copies {
		if c.Image != nil && c.Image.CheckMigration() != nil {
			s.Warn(storedlog.UnfinishedCopy(c.Path))
		}
	}
}
