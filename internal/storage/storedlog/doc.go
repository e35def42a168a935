// Package storedlog reads the metadata on disk: a log directory, a snapshot or a backup. It writes and locks nothing,
// so a node may run on the files meanwhile.
//
//	reader        returns                       memory     a corrupt file
//	Scan          records of some types         one batch  is skipped or is an error, as the caller chooses with Skip
//	Read          a node's image and positions  the image  is reported in Copy.Problems, and there is no image
//	Salvage       the same                      the image  is reported in Copy.Problems, and left out of the image
//	ReadOutline   what we know of a newer log   the image  is an error that says whether the file can be deleted
//	ReadBroker    the same, for one broker      its part   likewise
//	ReadTenures   when replicas came back       one batch  is skipped
//	ReadSnapshot  the image in one file         the image  is an error
//	ReadBackup    a restorable image            the image  is an error
//
// Read opens the log as a starting node would, but on a file system that discards writes. So it has the node's rules
// for torn tails, epochs and snapshots. Scan has no such rules. Neither knows which records are committed.
// SalvageArchive reads a log directory from a tar stream.
package storedlog
