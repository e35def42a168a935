package config

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"kstorage/internal/base/disk"
)

// allowedPaths is allowed.paths of a config provider. The zero value allows all paths.
//
// Since 4.3.2, Kafka resolves symbolic links before it compares paths (KAFKA-20700). Older releases compare the texts.
// Each rule allows paths that the other one refuses.
type allowedPaths struct {
	written []string // without . and ..
	real    []string // the same without links
	lenient bool     // the older rule allows a path too
}

// refusedPath says why a provider may not read a path. As in Kafka, the reference then stays as it is.
type refusedPath string

func (r refusedPath) Error() string { return string(r) }

// missingPath says why a path that is allowed as it is written leads to no file.
//
// Unlike Kafka since 4.3.2, which leaves the reference as it is. A volume with secrets that is not mounted would then
// make the text of the reference a password.
type missingPath string

func (m missingPath) Error() string { return string(m) }

// readAllowedPaths returns false if it has reported a problem.
func (l *loader) readAllowedPaths(key string) (a allowedPaths, ok bool) {
	list, given := l.given(key)
	if !given || list.Value == "" {
		return a, true
	}
	a.lenient = l.lenient
	for path := range strings.SplitSeq(strings.TrimRight(list.Value, ","), ",") {
		if !filepath.IsAbs(path) {
			l.fail(key, fmt.Sprintf("path %q is not absolute", path), "write absolute paths, without blanks around the commas")
			return a, false
		}
		written := filepath.Clean(path) // here, all releases drop .. before they follow a link
		real, err := filepath.EvalSymlinks(written)
		if err != nil {
			l.fail(key, fmt.Sprintf("path %q: %s", path, disk.Reason(err)), "write a path that exists")
			return a, false
		}
		a.written = append(a.written, written)
		a.real = append(a.real, real)
	}
	return a, true
}

// toRead returns the path that a provider reads for the path of a reference. The error is a refusedPath or a
// missingPath.
func (a allowedPaths) toRead(path string) (string, error) {
	if a.written == nil {
		return path, nil
	}
	real, err := disk.RealPath(path)
	if err == nil && isInAny(a.real, real) {
		return real, nil
	}
	written := filepath.Clean(path)
	switch {
	case !isInAny(a.written, written):
		return "", refusedPath("the path is outside the provider's allowed.paths")
	case a.lenient:
		return written, nil
	case err != nil:
		return "", missingPath(disk.Reason(err))
	}
	return "", refusedPath(fmt.Sprintf("a symbolic link leads to %q, outside the provider's allowed.paths", real))
}

// isInAny reports whether a path is one of dirs, or below one. All of them must be clean.
func isInAny(dirs []string, path string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
	})
}
