package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"kstorage/features"
)

// belowDefault returns the default level of each feature that upgrade --latest leaves below that level on its way to a
// target. An operator may have lowered the feature, or an earlier upgrade may have raised only metadata.version.
// Every node supports these levels, because it supports the metadata.version whose defaults they are.
func (v *View) belowDefault(t *Target) (levels []features.Level) {
	version := cmp.Or(t.Version, v.metadataVersion())
	planned := v.newDefaults(version) // the plan raises these, or has a warning that says why it does not
	for _, f := range features.All() {
		l := features.Level{Name: f.Name(), Level: f.DefaultLevel(version)}
		if l.Name != features.KRaftVersionName && v.Raises(l) && !slices.Contains(planned, l) {
			levels = append(levels, l)
		}
	}
	return levels
}

// remarksOnDefaults returns paragraphs that say how to raise the features of belowDefault.
func (v *View) remarksOnDefaults(t *Target) (remarks []string) {
	var commands, oneWay []string
	for _, l := range v.belowDefault(t) {
		// This level gets no command, even if it is safe now. It takes min.insync.replicas from the file of the active
		// controller, and another one may lead when the command runs.
		if v.EnablesELR(l) {
			remarks = append(remarks, fmt.Sprintf("%s stays below its default. It can weaken acks=all, so before you\n"+
				`enable it, read "Keep min.insync.replicas" in docs/upgrade.md.`, l.Name))
			continue
		}
		commands = append(commands, "  "+v.Connection.Kfeatures("upgrade", "--feature", l.String()).String())
		if v.closesLevelZero(l) {
			oneWay = append(oneWay, levelZeroWarning(l)+".")
		}
	}
	if commands == nil {
		return remarks
	}
	intro := "--latest leaves some features below their defaults. Unless you have chosen those levels, run:"
	if t.Levels != nil {
		intro = "--latest leaves some features below their defaults. Unless you have chosen those levels, run afterwards:"
	}
	return slices.Insert(remarks, 0, strings.Join(slices.Concat([]string{intro}, commands, oneWay), "\n"))
}
