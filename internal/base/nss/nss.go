// Package nss explains why a host name that Kafka resolves may not resolve for a static program.
//
// Java asks the C library, which loads the modules of the Name Service Switch that /etc/nsswitch.conf lists. A static
// program cannot load them, so it knows only /etc/hosts and the DNS. For example, many machines have their own name
// only from the module myhostname. The package guesses no address, because a wrong one could lead to another node.
package nss

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"

	"kstorage/internal/base/rootdir"
)

// Gap is a name that this program has not resolved, although other programs on this machine may.
type Gap struct {
	Host    string
	IsOwn   bool     // it is this machine's name
	Modules []string // of nsswitch.conf, that may know the name
}

// Find returns the gap that may have caused err, or nil.
func Find(err error) *Gap {
	failed, isLookup := errors.AsType[*net.DNSError](err)
	if !isLookup || runtime.GOOS != "linux" { // on macOS, Go asks the system's resolver
		return nil
	}
	ownName, _ := os.Hostname()
	nsswitch, _ := fs.ReadFile(rootdir.FS, "etc/nsswitch.conf") // without the file, there are no modules
	return judge(failed.Name, ownName, string(nsswitch))
}

func judge(host, ownName, nsswitch string) *Gap {
	name := strings.ToLower(strings.TrimSuffix(host, "."))
	g := &Gap{Host: host, IsOwn: name != "" && strings.EqualFold(name, ownName)}
	for _, module := range hostModules(nsswitch) {
		if mayKnow(module, name, g.IsOwn) {
			g.Modules = append(g.Modules, module)
		}
	}
	if !g.IsOwn && g.Modules == nil {
		return nil
	}
	return g
}

// hostModules returns the modules in the line "hosts:", without actions such as [NOTFOUND=return].
func hostModules(nsswitch string) (modules []string) {
	for line := range strings.Lines(nsswitch) {
		line, _, _ = strings.Cut(line, "#")
		database, sources, _ := strings.Cut(line, ":")
		if strings.TrimSpace(database) != "hosts" {
			continue
		}
		for sources != "" {
			var names string
			names, sources, _ = strings.Cut(sources, "[")
			modules = append(modules, strings.Fields(names)...)
			_, sources, _ = strings.Cut(sources, "]")
		}
	}
	return modules
}

// mayKnow reports whether a module may resolve a name that is neither in /etc/hosts nor in the DNS. Most machines list
// myhostname or mdns4_minimal, which know only a few names, and so are no reason for a mistyped one.
func mayKnow(module, name string, isOwn bool) bool {
	switch {
	case module == "files", module == "dns":
		return false
	case module == "myhostname":
		hasLocalhost := slices.Contains(strings.Split(name, "."), "localhost")
		return isOwn || hasLocalhost || strings.HasPrefix(name, "_") // such as _gateway
	case strings.HasPrefix(module, "mdns") && strings.HasSuffix(module, "_minimal"):
		return strings.HasSuffix(name, ".local")
	}
	return true
}

// LeadsHere reports whether other programs are certain to resolve the name to this machine.
func (g *Gap) LeadsHere() bool { return g.IsOwn && slices.Contains(g.Modules, "myhostname") }

// Reason says why the name does not resolve.
func (g *Gap) Reason() string {
	name := "the name " + g.Host
	if g.IsOwn {
		name = "this machine's own name " + g.Host
	}
	reason := "neither /etc/hosts nor the DNS resolves " + name
	if g.Modules != nil {
		reason += fmt.Sprintf(", and this static program cannot load %s of /etc/nsswitch.conf",
			strings.Join(g.Modules, " and "))
	}
	return reason
}

// Fix is the way out.
func (g *Gap) Fix() string {
	if g.IsOwn {
		return "add " + g.Host + " with this machine's IP address to /etc/hosts"
	}
	return "if other programs resolve " + g.Host + ", add it with its IP address to /etc/hosts; " +
		"otherwise check the host name and the DNS server"
}
