// Package installed finds the release of Kafka that is installed on a machine, by the name of its kafka-clients jar.
//
// It looks in these places, and stops at the first one that has such a jar:
//
//  1. the distribution that contains this program
//  2. the distribution that contains the configuration file
//  3. the directory in KAFKA_HOME
//  4. the distribution of kafka-server-start on the PATH
//  5. the directories of the images and packages of Apache, Strimzi, Confluent and Bitnami
//
// Among the jars of one place it takes the oldest, because newer servers read the files of older ones. Only the first
// place shows which server will run. A jar in any other may be left from an earlier installation. But in an image of
// Kafka whose jars are all too old, the server is too old as well.
//
// The search reads nothing but an fs.FS and the given variables. A directory that it cannot read has no jar.
//
// The package also decides what format makes of a release that is only a guess. For that, it reads the log directories.
package installed

import (
	"errors"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"kstorage/features"
)

// Machine is what Find looks at. Paths are those of the operating system, and may be relative.
type Machine struct {
	Root       fs.FS  // the root directory
	WorkingDir string // absolute
	Env        func(string) (string, bool)
	Program    string // the name or path by which this program was called
	Config     string // the node's configuration file, or ""
}

// Kafka is an installed release.
type Kafka struct {
	Jar string // the path of the jar that names it
	// Release is nil if it is older than all known ones. For one that is newer, it is the newest known release, because
	// Kafka's servers start from what older tools have formatted.
	Release *features.Release
	// Newer is the jar's release of Apache Kafka if that is newer than all known ones, and "" otherwise.
	Newer string
	// Unsupported is a *features.UnknownReleaseError if Release is nil.
	Unsupported error
	// BesideProgram is set if this program is part of the distribution.
	BesideProgram bool
	// OldImage is set if the machine is a container of a Kafka image, and none of the places has a supported release.
	OldImage bool
}

// jarDirs are the directories of the jars, below the home directories of Apache, Confluent and Homebrew.
var jarDirs = []string{"libs", "share/java/kafka", "libexec/libs"}

// usualHomes are the home directories in the images of Apache and Strimzi, in the image and the packages of Confluent,
// and in the image of Bitnami.
var usualHomes = []string{"/opt/kafka", "/usr", "/opt/bitnami/kafka"}

// imageScripts start the server in the images of Apache, Confluent, Bitnami and Strimzi. No package has them.
var imageScripts = []string{
	"/etc/kafka/docker/run", "/etc/confluent/docker/run", "/opt/bitnami/scripts/kafka/run.sh", "/opt/kafka/kafka_run.sh",
}

// configDepth is how far a configuration file can be below the home directory, as in etc/kafka/kraft.
const configDepth = 3

// Find returns the installed release, or nil.
func Find(m Machine) *Kafka {
	if k := Beside(m); k != nil {
		return k
	}
	for _, homes := range m.places() {
		if k := m.oldest(homes()); k != nil {
			k.OldImage = k.Release == nil && m.isImage() && !m.hasSupportedRelease()
			return k
		}
	}
	return nil
}

// places returns the places after the first. Each is a function, so that Find reads only those that it reaches.
func (m Machine) places() []func() []string {
	return []func() []string{m.configHomes, m.variableHomes, m.pathHomes, func() []string { return usualHomes }}
}

func (m Machine) isImage() bool {
	return slices.ContainsFunc(imageScripts, func(script string) bool {
		_, err := fs.Stat(m.Root, inRoot(m.resolve(script)))
		return err == nil
	})
}

func (m Machine) hasSupportedRelease() bool {
	return slices.ContainsFunc(m.places(), func(homes func() []string) bool {
		return slices.ContainsFunc(m.releases(homes()), func(k *Kafka) bool { return k.Release != nil })
	})
}

// Beside is Find for the first place alone.
func Beside(m Machine) *Kafka {
	for _, home := range m.homesOfProgram(m.Program) {
		if k := m.oldest([]string{home}); k != nil {
			k.BesideProgram = true
			return k
		}
	}
	return nil
}

// homesOfProgram returns the parent of each directory in which a program has a name. The program can be a link in the
// distribution to somewhere else, or the target of a link from elsewhere.
func (m Machine) homesOfProgram(name string) (homes []string) {
	for _, dir := range m.dirsOfLinks(m.lookPath(name)) {
		homes = append(homes, path.Join(dir, ".."))
	}
	return homes
}

func (m Machine) configHomes() (homes []string) {
	for _, dir := range m.dirsOfLinks(m.Config) {
		for range configDepth + 1 {
			if m.oldest([]string{dir}) != nil {
				homes = append(homes, dir)
				break // one further up is less specific
			}
			dir = path.Join(dir, "..")
		}
	}
	return homes
}

func (m Machine) variableHomes() []string {
	if home, _ := m.Env("KAFKA_HOME"); home != "" {
		return []string{home}
	}
	return nil
}

func (m Machine) pathHomes() []string {
	return append(m.homesOfProgram("kafka-server-start.sh"), m.homesOfProgram("kafka-server-start")...)
}

// oldest returns the oldest release in these home directories, or nil.
func (m Machine) oldest(homes []string) (oldest *Kafka) {
	for _, k := range m.releases(homes) {
		if k.isBefore(oldest) {
			oldest = k
		}
	}
	return oldest
}

// releases returns one release for each jar in these home directories.
func (m Machine) releases(homes []string) (all []*Kafka) {
	for _, home := range homes {
		for _, jarDir := range jarDirs {
			dir := path.Join(home, jarDir)
			entries, _ := fs.ReadDir(m.Root, inRoot(m.resolve(dir)))
			for _, e := range entries {
				if k := kafkaOf(path.Join(dir, e.Name())); k != nil {
					all = append(all, k)
				}
			}
		}
	}
	return all
}

// isBefore reports whether k is older than other, which may be nil.
func (k *Kafka) isBefore(other *Kafka) bool {
	switch {
	case other == nil:
		return true
	case other.Release == nil:
		return false
	case other.Newer != "":
		return !k.MayKnow(other.Newer)
	}
	return k.Release == nil || k.Release.Before(other.Release)
}

// MayKnow reports whether a name is that of a release or a level after the known ones, and not after k.
func (k *Kafka) MayKnow(name string) bool {
	return k != nil && (&features.UnknownVersionError{Release: name}).MayBeIn(k.Newer)
}

// clientsJar matches the first two numbers of the version, and the suffix of Confluent's builds.
var clientsJar = sync.OnceValue(func() *regexp.Regexp { // most commands start without it
	return regexp.MustCompile(`^kafka-clients-(\d+\.\d+)\..*?(-ccs|-ce)?\.jar$`)
})

// kafkaOf returns the release that a file names, or nil.
func kafkaOf(file string) *Kafka {
	match := clientsJar().FindStringSubmatch(path.Base(file))
	if match == nil {
		return nil
	}
	release, err := features.ParseRelease(strings.Join(match[1:], ""))
	if unknown, ok := errors.AsType[*features.UnknownReleaseError](err); ok && unknown.Newer() {
		return &Kafka{Jar: file, Release: features.NewestRelease(), Newer: unknown.Release()}
	}
	return &Kafka{Jar: file, Release: release, Unsupported: err}
}
