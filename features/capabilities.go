package features

// The level with which each capability came. Other packages ask for a capability, and know no such number.
const (
	zooKeeperMigration       MetadataVersion = 8  // 3.4-IV0
	scram                    MetadataVersion = 11 // 3.5-IV2
	noEpochBump              MetadataVersion = 12 // 3.6-IV0
	transactions             MetadataVersion = 13 // 3.6-IV1
	controllerRegistration   MetadataVersion = 15 // 3.7-IV0
	directoryAssignment      MetadataVersion = 17 // 3.7-IV2
	withoutZooKeeper         MetadataVersion = 22 // 4.0-IV0
	eligibleReplicas         MetadataVersion = 23 // 4.0-IV1
	quorumUpgrade            MetadataVersion = 27 // 4.1-IV1
	autoJoin                 MetadataVersion = 28 // 4.2-IV0
	cordonedDirectories      MetadataVersion = 30 // 4.3-IV0
	zeroCheckpointIsProposal MetadataVersion = 30 // 4.3-IV0
	zeroCheckpoint           MetadataVersion = 31 // 4.4-IV0
	addressRanges            MetadataVersion = 32 // 4.4-IV1
	controllerUnregistration MetadataVersion = 33 // 4.4-IV2
)

// FirstWith returns the lowest level that has a capability, such as MetadataVersion.SupportsScram, or 0 if none has it.
func FirstWith(capability func(MetadataVersion) bool) MetadataVersion {
	for _, v := range Versions() {
		if capability(v) {
			return v
		}
	}
	return 0
}

// SupportsZooKeeperMigration reports whether a broker's registration says if it migrates from ZooKeeper (KIP-866).
func (v MetadataVersion) SupportsZooKeeperMigration() bool { return v.Includes(zooKeeperMigration) }

// SupportsScram reports whether a cluster can start with SCRAM users (KIP-900).
func (v MetadataVersion) SupportsScram() bool { return v.Includes(scram) }

// ShrinksISRWithinEpoch reports whether a smaller ISR needs no new leader epoch.
func (v MetadataVersion) ShrinksISRWithinEpoch() bool { return v.Includes(noEpochBump) }

// SupportsMetadataTransactions reports whether one atomic change of the metadata can span batches (KIP-868).
func (v MetadataVersion) SupportsMetadataTransactions() bool { return v.Includes(transactions) }

// SupportsControllerRegistration reports whether each running controller registers in the metadata (KIP-919).
func (v MetadataVersion) SupportsControllerRegistration() bool {
	return v.Includes(controllerRegistration)
}

// SupportsDirectoryAssignment reports whether the metadata has the log directory of each replica (KIP-858).
func (v MetadataVersion) SupportsDirectoryAssignment() bool { return v.Includes(directoryAssignment) }

// ExcludesZooKeeper reports whether the level is beyond the stable ones of each release that supports ZooKeeper.
func (v MetadataVersion) ExcludesZooKeeper() bool { return v.Includes(withoutZooKeeper) }

// SupportsEligibleReplicas reports whether a partition's records can have eligible leader replicas (KIP-966).
func (v MetadataVersion) SupportsEligibleReplicas() bool { return v.Includes(eligibleReplicas) }

// SupportsCordonedDirectories reports whether a broker can close a log directory to new replicas (KIP-1066).
func (v MetadataVersion) SupportsCordonedDirectories() bool { return v.Includes(cordonedDirectories) }

// SupportsZeroCheckpoint reports whether all servers that support the level find the first metadata records in the
// zero checkpoint (KIP-1170).
func (v MetadataVersion) SupportsZeroCheckpoint() bool { return v.Includes(zeroCheckpoint) }

// SupportsHostRanges reports whether an ACL can have a range of hosts.
func (v MetadataVersion) SupportsHostRanges() bool { return v.Includes(addressRanges) }

// SupportsControllerUnregistration reports whether a Kafka controller can remove the registration of a controller.
func (v MetadataVersion) SupportsControllerUnregistration() bool {
	return v.Includes(controllerUnregistration)
}

// UpgradesQuorum reports whether a leader whose highest stable level is newest can make a static quorum dynamic. Older
// leaders accept the request, and change only the level that they report. newest may be an unknown level.
func UpgradesQuorum(newest MetadataVersion) bool { return newest >= quorumUpgrade }

// JoinsAutomatically reports whether controllers of the release honour controller.quorum.auto.join.enable.
func (r *Release) JoinsAutomatically() bool { return r.DefaultVersion(false).Includes(autoJoin) }

// ReplaysZeroCheckpoint reports whether servers of the release load the metadata records in the zero checkpoint as if
// they were committed. Such a server stops there at a level that it does not know.
func (r *Release) ReplaysZeroCheckpoint() bool {
	return !r.DefaultVersion(false).Includes(zeroCheckpointIsProposal)
}
