//go:build interop

package interop

import (
	"path/filepath"
	"slices"
	"strings"
)

// differences lists the deliberate differences that the trials can reach: kstorage exits with 1 where Kafka's tool
// succeeds.
var differences = []struct {
	command string
	reason  string
	when    func(tr trial) bool
}{
	{"format", "a cluster id that begins or ends with a blank is a mistake of the script", func(tr trial) bool {
		return strings.TrimSpace(tr.clusterID) != tr.clusterID
	}},
	{"format", "a reserved directory id does not identify a voter", func(tr trial) bool {
		return strings.Contains(tr.voters, zeroDirectoryID)
	}},
	{"format", "two brokers with one directory id cannot both register", func(tr trial) bool {
		dirs, metadata := tr.directories()
		if tr.setting("metadata.log.dir") != "" {
			dirs = dirs[:len(dirs)-1]
		}
		registers := strings.Contains(tr.setting("process.roles"), "broker") && slices.Contains(dirs, metadata)
		isListed := strings.ContainsAny(tr.setting("node.id")+tr.setting("broker.id"), "12")
		return strings.Count(tr.voters, ownDirectoryID) > 1 && isListed && registers && !tr.formatted(metadata)
	}},
	{"format", "a bad directory stops the first format, a bad metadata directory stops each", func(tr trial) bool {
		dirs, metadata := tr.directories()
		formatted := slices.ContainsFunc(dirs, tr.formatted)
		return tr.unreadable(metadata) || slices.ContainsFunc(dirs, tr.unreadable) && !formatted
	}},
	{"format", "--standalone would create a new cluster on a node that lost its metadata directory", func(tr trial) bool {
		dirs, metadata := tr.directories()
		lost := !tr.formatted(metadata) && !tr.unreadable(metadata)
		return tr.standalone && lost && slices.ContainsFunc(dirs, tr.formatted)
	}},
	{"format", "no node can connect to a voter with port 0", func(tr trial) bool {
		_, metadata := tr.directories()
		hasPort := !strings.HasSuffix(tr.setting("listeners"), ":0")
		isAdvertised := strings.Contains(tr.setting("advertised.listeners"), "CONTROLLER")
		return tr.standalone && !hasPort && !isAdvertised && !tr.formatted(metadata)
	}},
	{"info", "two directories have the same directory id", func(tr trial) bool {
		dirs, _ := tr.directories()
		return slices.Contains(dirs, "d1") && slices.Contains(dirs, "d2") &&
			strings.Contains(tr.before["d1/meta.properties"], firstDirectoryID) &&
			strings.Contains(tr.before["d2/meta.properties"], firstDirectoryID)
	}},
	{"info", "the zero checkpoint of a controller is corrupt", func(tr trial) bool {
		_, empty := tr.before["d1/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint"]
		_, metadata := tr.directories()
		return empty && metadata == "d1" && tr.formatted("d1") && tr.setting("process.roles") != "broker"
	}},
}

// formatted reports whether a directory has a meta.properties before the trial.
func (tr trial) formatted(dir string) bool { return tr.before[dir+"/meta.properties"] != "" }

// unreadable reports whether dir is not a directory, or its meta.properties is one.
func (tr trial) unreadable(dir string) bool {
	_, notDir := tr.before[dir]
	_, notFile := tr.before[dir+"/meta.properties/"]
	return notDir || notFile
}

// setting returns the value of a key in the configuration, or "" if it is not set.
func (tr trial) setting(key string) string {
	value := ""
	for _, s := range tr.settings {
		if s[0] == key {
			value = s[1]
		}
	}
	return value
}

// directories returns the base names of the log directories and of the metadata directory.
func (tr trial) directories() (dirs []string, metadata string) {
	list := tr.setting("log.dirs")
	if list == "" {
		list = tr.setting("log.dir")
	}
	for dir := range strings.SplitSeq(list, ",") {
		dirs = append(dirs, filepath.Base(strings.TrimSpace(dir)))
	}
	metadata = dirs[0]
	if own := tr.setting("metadata.log.dir"); own != "" {
		metadata = filepath.Base(own)
		dirs = append(dirs, metadata)
	}
	return dirs, metadata
}

// deliberate returns the reason why kstorage must fail, whatever Kafka's tool does. It is "" if there is none.
func (tr trial) deliberate(command string) string {
	for _, d := range differences {
		if d.command == command && d.when(tr) {
			return d.reason
		}
	}
	return ""
}
