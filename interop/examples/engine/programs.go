//go:build interop && linux

package engine

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Programs says where Docker's programs are.
type Programs struct {
	daemon, client, compose, iptables string

	path      []string // the directories with these programs, and with those that the daemon starts
	libraries []string // the variables with which unpacked programs find their libraries
}

// pluginDirs are where packages put the client's plugins.
var pluginDirs = []string{
	"/usr/libexec/docker/cli-plugins", "/usr/lib/docker/cli-plugins", "/usr/local/lib/docker/cli-plugins",
}

// Find looks for the programs below the directory INTEROP_DOCKER, and then on the machine. An error says what to
// install.
func Find() (Programs, error) {
	p := Programs{path: append(filepath.SplitList(os.Getenv("PATH")), "/usr/sbin", "/sbin")}
	plugins := slices.Clone(pluginDirs)
	unpacked := os.Getenv("INTEROP_DOCKER")
	if unpacked != "" {
		p.path = slices.Insert(p.path, 0, unpacked+"/usr/sbin", unpacked+"/usr/bin")
		for _, dir := range pluginDirs {
			plugins = slices.Insert(plugins, 0, unpacked+dir)
		}
		p.libraries = []string{"LD_LIBRARY_PATH=" + strings.Join(libraryDirs(unpacked), ":")}
	}
	p.daemon = lookUp("dockerd", p.path)
	p.client = lookUp("docker", p.path)
	p.iptables = lookUp("iptables", p.path)
	// Only the installation of the package would create the link iptables.
	if extensions, _ := filepath.Glob(unpacked + "/usr/lib/*/xtables"); unpacked != "" && len(extensions) > 0 {
		p.iptables = unpacked + "/usr/sbin/xtables-nft-multi"
		p.libraries = append(p.libraries, "XTABLES_LIBDIR="+extensions[0])
	}
	if p.daemon == "" || p.client == "" || p.iptables == "" {
		return p, errors.New("needs dockerd, docker and iptables (Debian: apt-get install docker.io), " +
			"or INTEROP_DOCKER with their unpacked packages, as in .ci/run")
	}
	for _, dir := range slices.Concat(plugins, p.path) {
		p.compose = filepath.Join(dir, "docker-compose")
		if isPlugin(p.compose) {
			return p, nil
		}
	}
	return p, fmt.Errorf("needs docker-compose 2 or newer, on the PATH or in %s (conda-forge has it)", pluginDirs[0])
}

// libraryDirs returns the directories with the unpacked libraries. Debian 12 still has libdevmapper below /lib.
func libraryDirs(unpacked string) []string {
	belowLib, _ := filepath.Glob(unpacked + "/lib/*-linux-*") // the patterns are valid
	belowUsr, _ := filepath.Glob(unpacked + "/usr/lib/*-linux-*")
	return slices.Concat(belowLib, belowUsr)
}

// lookUp returns the path of a program, or "" if no directory has it.
func lookUp(name string, dirs []string) string {
	for _, dir := range dirs {
		if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
			return path
		}
	}
	return ""
}

// isPlugin reports whether the client can run a program as its plugin. Compose 1 is none.
func isPlugin(path string) bool {
	return exec.Command(path, "docker-cli-plugin-metadata").Run() == nil
}
