package health

import (
	"fmt"

	"kstorage/features"
)

// oldestRelease is the metadata.version of the oldest release that the commands are for.
var oldestRelease = features.OldestRelease().DefaultVersion(false)

// ControllerRegistration is the level from which controllers register, and serve clients.
var ControllerRegistration = metadataLevel(features.FirstWith(features.MetadataVersion.SupportsControllerRegistration))

// hidesControllers reports whether the cluster is below ControllerRegistration. v needs only its Levels.
func (v *View) hidesControllers() bool {
	hasLevel := v.metadataVersion() != 0 // Confluent Server has none
	return hasLevel && v.Raises(ControllerRegistration)
}

// IfControllersServe returns advice that names --bootstrap-controller or --config, or "" if it cannot work yet.
func (v *View) IfControllersServe(advice string) string {
	if v.hidesControllers() {
		return ""
	}
	return advice
}

// NeedsRegistration reports whether an upgrade to these levels must first go to ControllerRegistration. The leader
// would otherwise accept a level at which a standby controller of an older release exits.
func (v *View) NeedsRegistration(levels []features.Level) bool {
	version := VersionIn(levels)
	return v.hidesControllers() && version > oldestRelease
}

// isUncheckedVoter reports whether a node is a standby controller of an unknown release. The leader checks the
// registrations and itself. It does not check a voter without a registration.
func (v *View) isUncheckedVoter(n *Node) bool {
	return v.Votes(n.ID) && n.ID != v.leader().ID && n.Newest.IsUnknown()
}

// RegistrationWarnings says what a plan or a dry run could not check, because it changes no level.
func (v *View) RegistrationWarnings(levels []features.Level) []string {
	if !v.NeedsRegistration(levels) {
		return nil
	}
	return []string{fmt.Sprintf("the voters are not checked yet: the upgrade first goes to %v, where they register "+
		"the levels that they support. It then goes only as far as all voters support", ControllerRegistration)}
}
