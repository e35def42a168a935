package security

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/textfile"
	"kstorage/internal/config/javaprops"
)

// This file reads the file of -Djava.security.properties as java.security.Security does in Java 25. Since Java 24, the
// line "include PATH" stands for the lines of that file.

const securityFileProperty = "java.security.properties"

// jdkSecurityFile has Java's defaults. Java reads it with or without the option, and kstorage does not require it.
const jdkSecurityFile = "${java.home}/conf/security/java.security"

// Java has no such limits. But files that each include the next one twice take exponential time.
const (
	maxIncludeDepth = 16
	maxIncludes     = 100 // a file counts each time that it is included
)

// securityProperty is the value of a security property, and the line that has set it.
type securityProperty struct{ value, where string }

// securityFiles reads a file of security properties, and those that it includes.
type securityFiles struct {
	get      Lookup
	system   map[string]systemProperty
	option   string // names the option and its variable
	inEffect map[string]securityProperty
	includes int // how many include lines have been followed
}

// readSecurityFile returns the properties that the file of -Djava.security.properties sets. The problem is a file that
// may hide a restriction.
func readSecurityFile(get Lookup, system map[string]systemProperty) (map[string]securityProperty, *problem.Problem) {
	file := system[securityFileProperty]
	f := &securityFiles{
		get: get, system: system, inEffect: map[string]securityProperty{},
		option: fmt.Sprintf("(-D%s in %s)", securityFileProperty, file.variable),
	}
	value, unset := f.expand(strings.TrimPrefix(file.value, "="))
	if len(unset) > 0 {
		return nil, onlyJavaKnows(file.value, unset, f.option) // Java ignores a path that it cannot expand
	}
	path, err := locateSecurityFile(value)
	if err != nil {
		return nil, &problem.Problem{
			What:  "cannot read the security properties: " + err.Error(),
			Where: fmt.Sprintf("-D%s in %s", securityFileProperty, file.variable),
			Fix:   "give the option the path of a local file that has these properties",
		}
	}
	raw, err := textfile.ReadRaw(path)
	if errors.Is(err, textfile.ErrTooLarge) {
		return nil, f.unreadable(path, err)
	}
	if err != nil {
		return nil, nil // Java ignores a file that it cannot read
	}
	return f.inEffect, f.load(path, raw, nil)
}

// load adds the lines of a file. includers has the real paths of the files that have led to it.
func (f *securityFiles) load(path string, raw []byte, includers []string) *problem.Problem {
	text, err := textfile.Text(raw)
	lines, syntaxErr := javaprops.Parse(text)
	if err := cmp.Or(err, syntaxErr); err != nil {
		return f.unreadable(path, err)
	}
	includers = append(slices.Clip(includers), realPath(path))
	for _, line := range lines {
		where := fmt.Sprintf("%s line %d %s", path, line.Line, f.option)
		if line.Key != "include" {
			f.inEffect[line.Key] = securityProperty{line.Value, where}
			continue
		}
		if p := f.include(line.Value, where, includers); p != nil {
			return p
		}
	}
	return nil
}

// unreadable is the problem of a file that exists, but whose size or content kstorage does not accept.
func (f *securityFiles) unreadable(path string, err error) *problem.Problem {
	fix := textfile.Fix(err, "correct the file")
	if errors.Is(err, textfile.ErrTooLarge) {
		fix = "check that this is the right file, and shorten it"
	}
	return &problem.Problem{
		What: "cannot read the security properties: " + err.Error(), Where: path + " " + f.option, Fix: fix,
	}
}

// checkLimits returns a problem if one more include, at this depth, would exceed a limit.
func (f *securityFiles) checkLimits(depth int, where string) *problem.Problem {
	p := &problem.Problem{Where: where, Fix: "replace some includes with the lines of their files"}
	switch {
	case depth > maxIncludeDepth:
		p.What = fmt.Sprintf("the security properties have more than %d nested includes", maxIncludeDepth)
	case f.includes == maxIncludes:
		p.What = fmt.Sprintf("the security properties have more than %d includes", maxIncludes)
	default:
		return nil
	}
	return p
}

// include adds the lines of the file that the last of includers names. Java does not start if it cannot read that file,
// or if the includes form a cycle.
func (f *securityFiles) include(name, where string, includers []string) *problem.Problem {
	path, unset := f.expand(name) // here, Java takes a property without a value as empty
	if p := onlyJavaKnows(name, unset, where); p != nil {
		return p
	}
	if !filepath.IsAbs(path) {
		dir, _ := filepath.Split(includers[len(includers)-1])
		path = dir + path // filepath.Join would remove a ".." that follows a link
	}
	if slices.Contains(includers, realPath(path)) {
		return &problem.Problem{
			What: "the file of security properties " + path + " includes itself", Where: where, Fix: "remove that line",
		}
	}
	if p := f.checkLimits(len(includers), where); p != nil {
		return p
	}
	f.includes++
	raw, err := textfile.ReadRaw(path)
	if errors.Is(err, textfile.ErrTooLarge) {
		return f.unreadable(path, err)
	}
	if err != nil && name == jdkSecurityFile {
		return nil
	}
	if err != nil {
		return &problem.Problem{
			What:  fmt.Sprintf("cannot read the included security properties %q: %s", path, disk.Reason(err)),
			Where: where,
			Fix:   disk.FixRead(err, "correct the path in that line"),
		}
	}
	return f.load(path, raw, includers)
}

// onlyJavaKnows returns a problem if Java would find a file whose name has properties that are unset here.
func onlyJavaKnows(name string, unset []string, where string) *problem.Problem {
	i := slices.IndexFunc(unset, setByJVM.MatchString)
	if i < 0 || strings.TrimPrefix(name, "=") == jdkSecurityFile {
		return nil
	}
	return &problem.Problem{
		What:  fmt.Sprintf("cannot find a file of security properties: only Java knows ${%s}", unset[i]),
		Where: where,
		Fix:   fmt.Sprintf("replace ${%s} with its value", unset[i]),
	}
}

// realPath returns the absolute path without symbolic links, as far as it can be resolved.
func realPath(path string) string {
	resolved, _ := disk.RealPath(path)
	return cmp.Or(resolved, path)
}

// expand replaces each ${NAME} with the value of that system property. unset has the names that it has replaced with
// nothing.
func (f *securityFiles) expand(text string) (expanded string, unset []string) {
	expanded = propertyReference.ReplaceAllStringFunc(text, func(reference string) string {
		name := reference[len("${") : len(reference)-len("}")]
		if property, isSet := f.system[name]; isSet {
			return property.value
		}
		value := f.defaultOfJVM(name)
		if value == "" {
			unset = append(unset, name)
		}
		return value
	})
	return expanded, unset
}

// setByJVM matches the system properties that have a value without a -D.
var setByJVM = regexp.MustCompile(`^(java|user|os)\.`)

// defaultOfJVM returns the value that Kafka's JVM would give a system property, or "" if that is not known.
func (f *securityFiles) defaultOfJVM(name string) string {
	switch name {
	case "/", "file.separator":
		return string(filepath.Separator)
	case "java.home":
		home, _, _ := f.get("JAVA_HOME") // Kafka's scripts prefer this Java
		return home
	case "user.dir":
		dir, _ := os.Getwd()
		return dir
	case "user.home":
		if current, err := user.Current(); err == nil {
			return current.HomeDir
		}
	}
	return ""
}
