package health

import (
	"fmt"

	"kstorage/features"
	"kstorage/internal/base/problem"
)

// oldestRelease is the metadata.version of the oldest release that the commands are for.
var oldestRelease = features.OldestRelease().DefaultVersion(false)

// controllerRegistration is the metadata.version from which controllers register.
var controllerRegistration = features.FirstWith(features.MetadataVersion.SupportsControllerRegistration)

// SkipsVoterCheck reports whether a standby controller may lack a version, and the leader would accept the upgrade
// anyway, because controllers do not register at the present level. v needs only its Levels.
func (v *View) SkipsVoterCheck(version features.MetadataVersion) bool {
	hasLevel := v.metadataVersion() != 0 // Confluent Server has none
	return hasLevel && v.metadataVersion() < controllerRegistration && version > oldestRelease
}

// isUncheckedVoter reports whether a node is a standby controller of an unknown release. The leader checks the
// registrations and itself. It does not check a voter without a registration.
func (v *View) isUncheckedVoter(n *Node) bool {
	return v.Votes(n.ID) && n.ID != v.leader().ID && n.Newest.IsUnknown()
}

// UncheckedVoterWarnings warns of the voters that an upgrade to a version can stop: see SkipsVoterCheck.
func (v *View) UncheckedVoterWarnings(version features.MetadataVersion) []string {
	if !v.SkipsVoterCheck(version) {
		return nil
	}
	voters := "any standby controller"
	if v.Watch != nil {
		var ids []int32
		for _, n := range v.members() {
			if v.isUncheckedVoter(n) {
				ids = append(ids, n.ID)
			}
		}
		if ids == nil {
			return nil
		}
		voters = problem.Named("voter", ids)
	}
	return []string{fmt.Sprintf("cannot check the release of %s: controllers register only from %v on. "+
		"A voter that does not support %v exits, and the quorum can lose its majority; to prevent that, %s",
		voters, controllerRegistration, metadataLevel(version), v.fixUncheckedVoters())}
}

// fixUncheckedVoters returns the step that makes the controllers register.
func (v *View) fixUncheckedVoters() string {
	return fmt.Sprintf("check that every voter runs Kafka %s or newer, and first go to that level: %v",
		oldestRelease.Release(), v.Connection.Kfeatures("upgrade", "--latest"))
}
