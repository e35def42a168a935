package controller

import "kstorage/features"

// Levels of metadata.version that change what the controller writes, beside those of package metadata.
const (
	noEpochBump              features.MetadataVersion = 12 // 3.6-IV0: a smaller ISR needs no new leader epoch
	addressRanges            features.MetadataVersion = 32 // 4.4-IV1: an ACL can have a range of hosts
	controllerUnregistration features.MetadataVersion = 33 // 4.4-IV2
)

// The version of a BrokerRegistrationChangeRecord is that of the newest field it has.
const (
	changeFenced       int16 = 0
	changeShuttingDown int16 = 1
	changeDirectories  int16 = 2
	changeCordoned     int16 = 3
)
