package cli

import "runtime/debug"

// BuildVersion returns the version of this program. linked is what the linker has set, or "".
func BuildVersion(linked string) string {
	if linked != "" {
		return linked
	}
	info, _ := debug.ReadBuildInfo()
	return versionOf(info)
}

// versionOf returns the version of the main module, else its revision as git describe --dirty prints it, else "devel".
// info may be nil.
func versionOf(info *debug.BuildInfo) string {
	if info == nil {
		return "devel"
	}
	if v := info.Main.Version; v != "" && v != "(devel)" {
		return v
	}
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	revision := settings["vcs.revision"]
	if revision == "" {
		return "devel"
	}
	if revision = revision[:min(len(revision), 12)]; settings["vcs.modified"] == "true" {
		revision += "-dirty"
	}
	return revision
}
