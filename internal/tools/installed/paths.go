package installed

import (
	"cmp"
	"io/fs"
	"path"
	"path/filepath"
	"strings"
)

// maxLinks ends a cycle of symbolic links.
const maxLinks = 40

// inRoot returns the name of an absolute path in Machine.Root.
func inRoot(absolute string) string { return cmp.Or(strings.TrimPrefix(absolute, "/"), ".") }

// resolve returns the absolute path without symbolic links. It follows them itself, because an fs.FS need not follow
// one with an absolute target.
func (m Machine) resolve(name string) string {
	if !path.IsAbs(name) {
		name = m.WorkingDir + "/" + name
	}
	resolved := "/"
	rest := strings.Split(name, "/")
	for links := 0; len(rest) > 0; {
		next := path.Join(resolved, rest[0])
		rest = rest[1:]
		target, err := fs.ReadLink(m.Root, inRoot(next))
		if err != nil || links == maxLinks {
			resolved = next
			continue
		}
		links++
		if path.IsAbs(target) {
			resolved = "/"
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	return resolved
}

// dirsOfLinks returns the directory of a file, and of each further step if the file is a symbolic link. They have no
// links themselves, and are relative where the file's path is. It returns nil for "".
func (m Machine) dirsOfLinks(file string) (dirs []string) {
	relative := !path.IsAbs(file)
	for file != "" && len(dirs) < maxLinks {
		parent, name := path.Split(file)
		dir := m.resolve(parent)
		shown := dir
		if below, err := filepath.Rel(m.resolve("."), dir); relative && err == nil && filepath.IsLocal(below) {
			shown = below
		}
		dirs = append(dirs, shown)
		target, err := fs.ReadLink(m.Root, inRoot(path.Join(dir, name)))
		if err != nil {
			break
		}
		file = target
		if !path.IsAbs(target) {
			file = dir + "/" + target
		}
	}
	return dirs
}

// lookPath returns the file that a shell runs for a command, or "".
func (m Machine) lookPath(command string) string {
	if strings.Contains(command, "/") {
		return command
	}
	dirs, _ := m.Env("PATH")
	for _, dir := range filepath.SplitList(dirs) {
		file := path.Join(dir, command)
		info, err := fs.Stat(m.Root, inRoot(m.resolve(file)))
		if err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0 {
			return file
		}
	}
	return ""
}
